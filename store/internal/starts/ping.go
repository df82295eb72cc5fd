package starts

import (
	"hash/fnv"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job elsewhere is a job that something outside the cluster runs, and that reports its starts and ends by pings. It
// is scheduled like any other job, so edits, calendars, pauses and deadlines need no special rules. The difference is
// that pings, instead of a member, start and end the single attempt of each execution.
//
//	due time ──▶ expected ──start──▶ running ──end──▶ succeeded, failed
//	                │                 ▲   ├──deadline──▶ failed
//	   start_deadline, next due time  │   └──another start──▶ lost
//	                ▼                 │
//	         skipped and reported     a start while no execution is expected
//
// A ping that reports an end while no execution is running counts as both the start and the end. An attempt that a ping
// starts has no incarnation, and records the sender's address as its member.

const (
	// samePingWithin is the period in which a ping that equals the previous ping counts as a client's retry. It covers
	// curl --retry 4, which waits for 1, 2, 4 and 8 seconds.
	samePingWithin = 30 * time.Second

	// maxRunsElsewhere limits the open executions of a job elsewhere. They pile up if a client reports starts with new
	// run ids and never reports the ends. At the limit, another start ends the oldest execution as lost.
	maxRunsElsewhere = 100
)

var pingCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Ping]{
	Permit: func(tx *txn.Tx, command *orrerypb.Ping) error {
		return tx.CheckRole(access.RolePing, tx.ScopeOf(command.Base.GetUid()), nil)
	},
	Apply:   ping,
	NoAudit: apply.Routine,
})

// ping records the start, the end or some output of a run outside the cluster. If the run may belong to a due time that
// is not decided yet, the command carries the decision for that due time. The answer names the affected execution, or
// none if the ping was ignored.
func ping(tx *txn.Tx, command *orrerypb.Ping) *orrerypb.Answer {
	j, p := tx.Job(command.Base.GetUid()), command.Request
	if j == nil || j.Deleted || j.Version != command.Base.GetVersion() {
		return apply.Outdated("the job changed while its ping was computed")
	}
	// A pause, a calendar or another named definition has changed since the command was computed. Even a command
	// without a decision is then outdated, because a pause may have been the reason that it has none.
	if tx.CatalogChanged {
		return answers.OutdatedByRevision()
	}
	if next := command.Decision.GetNextNs(); next != 0 && next <= tx.At && !tx.Meta.Paused {
		return apply.Outdated("job %q has due times that are to be decided before its ping", j.Name)
	}
	early := command.Decision.GetDueNs() > tx.At
	if !early {
		decideForPing(tx, j, command.Decision)
	}
	answer := &orrerypb.Answer{Uid: j.Uid, Version: j.Version}
	if deduplicatePing(tx, j, p) {
		return answer
	}
	x := runningElsewhere(tx, j, p.RunId)
	if p.GetStart() && x != nil {
		life.EndElsewhere(tx, x, execution.OutcomeLost, execution.ReasonReplaced)
		x = nil
	}
	if x == nil && !p.GetLog() {
		// A ping shortly before a due time claims that due time. But if the ping reports an end while an earlier
		// execution is still expected, it belongs to the earlier execution: a long run also ends near the next due
		// time.
		if early && (p.GetStart() || life.AwaitingPing(tx, j) == nil) {
			decideForPing(tx, j, command.Decision)
		}
		x = startElsewhere(tx, j, command)
	}
	if x != nil {
		answer.Execution = x.Id
		answer.Changed = true
		recordPing(tx, x, p)
	}
	return answer
}

// decideForPing applies the decision that a ping carries. It does nothing if there is no decision, if a Fire command
// has decided the due time first, or if the scheduler is paused.
func decideForPing(tx *txn.Tx, j *txn.Job, d *orrerypb.Decision) {
	if !tx.Meta.Paused && CheckDecision(j, d) == nil {
		applyDecision(tx, j, d, nil)
	}
}

// deduplicatePing reports whether p is a duplicate, which a client has sent again because it got no answer. If not, it
// remembers p in the job, for comparison with the next ping.
//
// A ping is a duplicate if its run id shows that it is recorded already, or if it equals the previous ping and follows
// within [samePingWithin]. The second rule does not apply while a due time waits for its ping, because a frequent job
// sends equal pings for successive runs. Parallel runs can be told apart only by their run ids.
func deduplicatePing(tx *txn.Tx, j *txn.Job, p *orrerypb.PingRequest) (duplicate bool) {
	hash := fnv.New64a()
	hash.Write([]byte(records.Encode(p)))
	digest := hash.Sum64()
	equal := j.PingDigest == digest && time.Duration(tx.At-j.PingNs).Abs() < samePingWithin &&
		life.AwaitingPing(tx, j) == nil
	if (equal || isRecordedRun(tx, j, p)) && !tx.Knob("count-repeated-pings") {
		return true
	}
	j.PingDigest = digest
	j.PingNs = tx.At
	tx.SaveJob(j)
	return false
}

// isRecordedRun reports whether the run id of p shows that p brings nothing new: p reports the start of a run that is
// running already, or names a run that has ended within [samePingWithin]. It is false for a ping without a run id.
func isRecordedRun(tx *txn.Tx, j *txn.Job, p *orrerypb.PingRequest) (known bool) {
	if p.RunId == "" || runningElsewhere(tx, j, p.RunId) != nil {
		return p.RunId != "" && p.GetStart()
	}
	left := maxRunsElsewhere
	tx.KV.ScanDown(records.Runs.Of(j.Uid), "", func(key, _ string) bool {
		x := tx.Execution(records.LastNumber(key))
		known = x.RunId == p.RunId && time.Duration(tx.At-x.ClosedNs).Abs() < samePingWithin
		left--
		return !known && left > 0
	})
	return known
}

// runningElsewhere returns the open execution of j that a ping with the given run id has started, or nil. An empty
// runID matches an execution that was started without a run id.
func runningElsewhere(tx *txn.Tx, j *txn.Job, runID string) *txn.Execution {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x.Elsewhere && len(x.Slots) > 0 && x.RunId == runID {
			return x
		}
	}
	return nil
}

// startElsewhere starts and returns the execution of j that is waiting for its ping. If no execution is waiting, it
// starts a new execution without a due time, or returns nil if the job is disabled, is over, or is run by the cluster's
// members.
func startElsewhere(tx *txn.Tx, j *txn.Job, command *orrerypb.Ping) *txn.Execution {
	x := life.AwaitingPing(tx, j)
	if x == nil || tx.Knob("ping-claims-nothing") {
		if !j.Def.Job.Elsewhere() {
			j.StrayPingNs = tx.At
		}
		if !j.Def.Job.Elsewhere() || j.Disabled || life.IsOver(tx, j) {
			return nil
		}
		x = tx.NewExecution(j, execution.CausePing)
		x.Date = command.Date
		owed.Mark(tx, j, x)
		tx.EmitCreated(x)
	}
	if open := load.OpenIDs(tx.KV, j.Uid); len(open) >= maxRunsElsewhere {
		if oldest := tx.Execution(open[0]); oldest.Elsewhere && oldest != x {
			life.EndElsewhere(tx, oldest, execution.OutcomeLost, execution.ReasonReplaced)
		}
	}
	x.RunId = command.Request.RunId
	life.MarkReleased(tx, x) // the execution's deadline counts from now
	attempts.CreateSlots(tx, x, []*orrerypb.Place{{Member: command.Request.From}})
	facts.LastAttempt(x.Slots[0]).Result = &orrerypb.Result{}
	if command.Request.GetStart() {
		facts.LastAttempt(x.Slots[0]).Result.StartedNs = tx.At
	}
	return x
}

// recordPing appends the output in p to the running execution x. If p reports an end, recordPing closes x: as succeeded
// for exit code 0, and as failed otherwise.
func recordPing(tx *txn.Tx, x *txn.Execution, p *orrerypb.PingRequest) {
	a := facts.LastAttempt(x.Slots[0])
	a.Result = runs.TrimResult(&orrerypb.Result{
		StartedNs: a.Result.StartedNs,
		Output:    slices.Concat(a.Result.Output, p.Output),
		Truncated: a.Result.Truncated || p.Truncated,
	})
	if p.GetStart() || p.GetLog() {
		tx.SaveExecution(x)
		return
	}
	a.Result.FinishedNs = tx.At
	a.Result.Succeeded = p.GetExitCode() == 0
	a.Result.ExitCode = int64(p.GetExitCode())
	a.Result.ExitCode = int64(int32(p.GetExitCode()))
	if !a.Result.Succeeded {
		a.Result.Reason = string(execution.ReasonExit)
	}
	if a.Result.StartedNs != 0 { // without a ping for the start, the run time is unknown
		stats.RecordRunTime(tx, x, runs.OutcomeOf(a.Result), a.Result)
	}
	life.EndElsewhere(tx, x, runs.OutcomeOf(a.Result), execution.Reason(a.Result.Reason))
}
