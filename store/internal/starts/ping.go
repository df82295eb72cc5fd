package starts

import (
	"hash/fnv"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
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

// A job elsewhere is scheduled like any other, so edits, calendars, pauses and deadlines need no rules
// of their own. Its executions differ in who starts and ends their one attempt: pings, not a member.
//
//	due time ──▶ expected ──start──▶ running ──end──▶ succeeded, failed
//	                │                 ▲   ├──deadline──▶ failed
//	   start_deadline, next due time  │   └──another start──▶ lost
//	                ▼                 │
//	         skipped and reported     a start that finds none expected
//
// An end that finds no running execution is its own start. Such an attempt has no incarnation, and
// its member is the address that the ping came from.

const (
	// samePingWithin is how long a ping that equals the previous one counts as its repetition.
	// It covers curl --retry 4, whose waits double from a second.
	samePingWithin = 30 * time.Second

	// maxRunsElsewhere bounds the open runs of a job whose starts have run ids and no ends.
	maxRunsElsewhere = 100
)

var pingCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Ping]{
	Since: feature.Pings,
	Permit: func(tx *txn.Tx, command *orrerypb.Ping) error {
		return tx.CheckRole(orrery.RolePing, tx.ScopeOf(command.Base.GetUid()), nil)
	},
	Apply:   ping,
	NoAudit: apply.Routine,
})

// ping records what a run elsewhere reports.
func ping(tx *txn.Tx, command *orrerypb.Ping) *orrerypb.Answer {
	j, p := tx.Job(command.Base.GetUid()), command.Request
	if j == nil || j.Deleted || j.Version != command.Base.GetVersion() {
		return apply.Outdated("the job changed while its ping was computed")
	}
	if tx.Revised && (Decides(command.Decision) || tx.Has(feature.Resumed)) { // a pause may have kept it from deciding
		return answers.OutdatedByRevision()
	}
	if next := command.Decision.GetNextNs(); next != 0 && next <= tx.At && !tx.Meta.Paused && tx.Has(feature.Claims) {
		return apply.Outdated("job %q has due times that are to be decided before its ping", j.Name)
	}
	early := command.Decision.GetDueNs() > tx.At
	if !early {
		decideForPing(tx, j, command.Decision)
	}
	answer := &orrerypb.Answer{Uid: j.Uid, Version: j.Version}
	if repeatsPing(tx, j, p) {
		return answer
	}
	x := runningElsewhere(tx, j, p.RunId)
	if p.GetStart() && x != nil {
		life.EndElsewhere(tx, x, orrery.OutcomeLost, orrery.ReasonReplaced)
		x = nil
	}
	if x == nil && !p.GetLog() {
		if early && (p.GetStart() || life.AwaitingPing(tx, j) == nil) { // the end of a long run is near the next due time too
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

// decideForPing applies a decision, unless the Scheduler was faster or the schedule was paused since.
func decideForPing(tx *txn.Tx, j *txn.Job, d *orrerypb.Decision) {
	if !tx.Meta.Paused && checkDecision(j, d) == nil {
		Decide(tx, j, d, nil)
	}
}

// repeatsPing reports whether a client has sent a ping again because it got no answer. While a due time
// waits, an equal ping is the next run of a frequent job. Only run ids tell parallel runs apart.
func repeatsPing(tx *txn.Tx, j *txn.Job, p *orrerypb.PingRequest) bool {
	hash := fnv.New64a()
	hash.Write([]byte(records.Encode(p)))
	digest := hash.Sum64()
	equal := j.PingDigest == digest && time.Duration(tx.At-j.PingNs).Abs() < samePingWithin && life.AwaitingPing(tx, j) == nil
	if (equal || knowsRun(tx, j, p)) && !tx.Knob("count-repeated-pings") {
		return true
	}
	j.PingDigest = digest
	j.PingNs = tx.At
	tx.SaveJob(j)
	return false
}

// knowsRun reports whether the start or the end of the run that a ping names is already recorded.
func knowsRun(tx *txn.Tx, j *txn.Job, p *orrerypb.PingRequest) (known bool) {
	if p.RunId == "" || runningElsewhere(tx, j, p.RunId) != nil {
		return p.RunId != "" && p.GetStart()
	}
	left := maxRunsElsewhere
	tx.KV.ScanDown(records.Runs.Of(j.Uid), "", func(key, _ string) bool {
		x := tx.Execution(records.LastNumber(key))
		known, left = x.RunId == p.RunId && time.Duration(tx.At-x.ClosedNs).Abs() < samePingWithin, left-1
		return !known && left > 0
	})
	return known
}

// runningElsewhere returns the open run of a job with a run id, which may be "", or nil.
func runningElsewhere(tx *txn.Tx, j *txn.Job, runID string) *txn.Execution {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x.Elsewhere && len(x.Slots) > 0 && x.RunId == runID {
			return x
		}
	}
	return nil
}

// startElsewhere starts the expected execution of a job, or else one without a due time. It returns nil
// if the job takes no new runs.
func startElsewhere(tx *txn.Tx, j *txn.Job, command *orrerypb.Ping) *txn.Execution {
	x := life.AwaitingPing(tx, j)
	if x == nil || tx.Knob("ping-claims-nothing") {
		if !j.Def.Job.Elsewhere() {
			j.StrayPingNs = tx.At
		}
		if !j.Def.Job.Elsewhere() || j.Disabled || life.IsOver(tx, j) {
			return nil
		}
		x = tx.NewExecution(j, orrery.CausePing)
		x.Date = command.Date
		owed.Mark(tx, j, x)
		tx.EmitCreated(x)
	}
	if open := load.OpenIDs(tx.KV, j.Uid); len(open) >= maxRunsElsewhere {
		if oldest := tx.Execution(open[0]); oldest.Elsewhere && oldest != x {
			life.EndElsewhere(tx, oldest, orrery.OutcomeLost, orrery.ReasonReplaced)
		}
	}
	x.RunId = command.Request.RunId
	life.MarkReleased(tx, x) // its deadline begins
	attempts.CreateSlots(tx, x, []*orrerypb.Place{{Member: command.Request.From}})
	facts.LastAttempt(x.Slots[0]).Result = &orrerypb.Result{}
	if command.Request.GetStart() {
		facts.LastAttempt(x.Slots[0]).Result.StartedNs = tx.At
	}
	return x
}

// recordPing adds the output of a ping to a running execution, and ends it if the ping says so.
func recordPing(tx *txn.Tx, x *txn.Execution, p *orrerypb.PingRequest) {
	a := facts.LastAttempt(x.Slots[0])
	a.Result = runs.TrimResult(&orrerypb.Result{
		StartedNs: a.Result.StartedNs,
		Output:    slices.Concat(a.Result.Output, p.Output),
		Truncated: a.Result.Truncated || p.Truncated,
	})
	if p.GetStart() || p.GetLog() {
		tx.Save(x)
		return
	}
	a.Result.FinishedNs = tx.At
	a.Result.Succeeded = p.GetExitCode() == 0
	a.Result.ExitCode = int64(p.GetExitCode())
	if tx.Has(feature.SignedExit) {
		a.Result.ExitCode = int64(int32(p.GetExitCode()))
	}
	if !a.Result.Succeeded {
		a.Result.Reason = string(orrery.ReasonExit)
	}
	if a.Result.StartedNs != 0 { // otherwise its duration is unknown
		stats.RecordRunTime(tx, x, runs.OutcomeOf(a.Result), a.Result)
	}
	life.EndElsewhere(tx, x, runs.OutcomeOf(a.Result), orrery.Reason(a.Result.Reason))
}
