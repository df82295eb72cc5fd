package concerns

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/spans"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution is stuck if it is not expected to end by itself: it hangs, or waits for a job that will not run. Like
// every concern, this is derived on request. The state records only that a notification was queued, so that receivers
// are notified once, and later learn of the recovery.

// checkStuck adds a concern for the oldest stuck execution of a job, if there is one.
func (in *inspection) checkStuck(uid uint64) {
	if in.HidesJob(uid) {
		return
	}
	var j *orrerypb.JobState
	left := txn.MaxInspected
	in.KV.Scan(records.Open.Of(uid), "", func(key, _ string) bool {
		left--
		open := &lazy.Execution{Query: in.Query, ID: records.LastNumber(key)}
		if !open.Visible() {
			return left > 0
		}
		if j == nil {
			j = (&lazy.Job{Query: in.Query, UID: uid}).Brief().State
		}
		x := open.Decoded()
		why := cmp.Or(in.whyHanging(j, x), in.whyWaitingInVain(j, x))
		if why == nil {
			return left > 0
		}
		c := in.add(j, attention.Stuck, why.SinceNs, in.now.UnixNano())
		c.Execution = x.Id
		c.Stuck = why
		c.Unreported = alerts.ShouldReportStuck(in.State, in.KV, j, x)
		return false
	})
}

// whyHanging returns the evidence that a running execution is stuck, or nil if it is not stuck. Only the age of the
// oldest running attempt counts, not the time spent in back-offs or on earlier items. slow_after is taken from the
// job's current version, so that raising it ends a false alarm.
func (in *inspection) whyHanging(j *orrerypb.JobState, x *orrerypb.ExecutionRecord) *orrerypb.Stuck {
	if !facts.IsRunning(x) || x.Cancelling != "" {
		return nil
	}
	def := in.State.Definition(in.KV, j.Uid, j.Version)
	// Test the age of the whole execution first. No attempt is older, and reading the slots is expensive.
	run := attention.Run{
		Ran:       in.age(x.StartedNs),
		Usual:     spans.Quantile(j.Succeeded, 100),
		SlowAfter: def.Job.Notify.SlowAfter,
	}
	if !run.MayBeStuck() {
		return nil
	}
	why := &orrerypb.Stuck{
		Execution:   x.Id,
		SinceNs:     in.runningSince(x.Id),
		UsualNs:     int64(run.Usual),
		SlowAfterNs: int64(run.SlowAfter),
	}
	run.Ran = in.age(why.SinceNs)
	// Measure what the execution holds up: first later runs of its own job, then other users of its resources.
	if !txn.OverlapAllows(j, def, defs.OverlapOf(def), index.LaneCurrent) {
		why.Skips = in.skipsSince(j, why.SinceNs)
		run.Skips = why.Skips
		run.Blocked = in.longestQueued(j)
		if j.SkipsKept == 0 && j.LastSkipNs > why.SinceNs { // the job's history has no skips that could be counted
			run.Blocked = max(run.Blocked, time.Duration(j.LastSkipNs-why.SinceNs))
		}
		why.Queue = run.Blocked > 0
	}
	why.Beside, why.Fills = in.pileBeside(x)
	run.Beside = why.Beside
	run.FillsSlots = why.Fills != ""
	run.MayLast = def.Job.Timeout > 0 || def.Job.Deadline > 0 || execution.CauseKind(x.Cause) == execution.CauseBoot
	resource, wanted := in.blockedResource(x)
	why.Resource = resource
	run.Blocked = min(max(run.Blocked, wanted), run.Ran)
	if !run.IsStuck() {
		return nil
	}
	return why
}

// pileBeside counts the other scheduled executions of x's job that are running, as they do if each of them hangs. filled
// names a member on which they and x together hold at least three quarters of the slots, or is "".
func (in *inspection) pileBeside(x *orrerypb.ExecutionRecord) (n uint64, filled string) {
	held := map[string]int64{} // by member
	left := attention.ManySkips + 1
	in.KV.Scan(records.Open.Of(x.Uid), "", func(key, _ string) bool {
		left--
		other := load.Execution(in.KV, records.LastNumber(key))
		isBeside := other.Id != x.Id && execution.CauseKind(other.Cause) == execution.CauseScheduled
		if !facts.IsRunning(other) || other.Elsewhere || (other.Id != x.Id && !isBeside) {
			return left > 0
		}
		if isBeside {
			n++
		}
		cost := int64(job.Cost(&in.State.Definition(in.KV, other.Uid, other.JobVersion).Job))
		for _, slot := range other.Slots { // a fan-out has none here, and its own limits
			if slot.State == uint32(execution.StateRunning) {
				held[slot.Member] += cost
			}
		}
		return left > 0
	})
	for _, member := range slices.Sorted(maps.Keys(held)) {
		slots := in.slots[member]
		if n > 0 && slots > 0 && held[member]/job.ProcessCost >= max(2, slots-queue.Headroom(slots)) {
			return n, member
		}
	}
	return n, ""
}

// runningSince returns when the oldest running attempt of an execution was assigned.
func (in *inspection) runningSince(id uint64) int64 {
	since := in.now.UnixNano()
	for _, slot := range txn.LoadSlots(in.KV, load.Execution(in.KV, id)).Slots {
		if last := facts.LastAttempt(slot); last != nil && slot.State == uint32(execution.StateRunning) {
			since = min(since, last.AssignedNs)
		}
	}
	return since
}

// skipsSince counts the recent runs of a job that were skipped after the instant since, because of the overlap policy
// or a full queue.
func (in *inspection) skipsSince(j *orrerypb.JobState, since int64) (n uint64) {
	in.ScanLatest(records.Skips.Of(j.Uid), func(x *orrerypb.ExecutionRecord) bool {
		reason := execution.Reason(x.Reason)
		if x.ClosedNs > since && (reason == execution.ReasonOverlap || reason == execution.ReasonQueueFull) {
			n += max(x.Skips, 1)
		}
		return x.ClosedNs > since
	})
	return n
}

// longestQueued returns how long the oldest queued execution or due booking of a job has been waiting, or 0 if none
// waits.
func (in *inspection) longestQueued(j *orrerypb.JobState) (longest time.Duration) {
	for _, lane := range []string{index.LaneCurrent, index.LaneSerial, index.LaneBackfill} {
		if id, ok := records.FirstID(in.KV, records.Queued.Of(j.Uid, lane)); ok {
			x := load.Execution(in.KV, id)
			longest = max(longest, in.age(max(x.CreatedNs, x.ReleasedNs)))
		}
	}
	return max(longest, in.age(j.BookedNs))
}

// blockedResource returns a cluster-wide resource that x holds and that the first execution in line cannot get, and how
// long that execution has waited. Of several such resources it returns the one with the longest wait, and "" if there
// is none.
func (in *inspection) blockedResource(x *orrerypb.ExecutionRecord) (resource string, longest time.Duration) {
	for _, name := range slices.Sorted(maps.Keys(defs.UsesOf(x, in.State.Definition(in.KV, x.Uid, x.JobVersion)))) {
		capacity, ofCluster := in.State.Catalog.Capacity(name)
		in.KV.Scan(records.Wants.Of(name), "", func(key, amount string) bool {
			waiter := load.Execution(in.KV, uint64(index.Turn(records.LastNumber(key)).Execution()))
			waited := in.age(cmp.Or(waiter.ReadyNs, waiter.CreatedNs))
			if ofCluster && waited > longest &&
				attempts.ResourceInUse(in.KV, in.State.Meta, name)+int64(records.ParseNumber(amount)) > capacity {
				resource, longest = name, waited
			}
			return false
		})
	}
	return resource, longest
}

// whyWaitingInVain returns the evidence that an execution waits for a job that will not run for the execution's date,
// or nil. It also returns nil if the cause is a failure that can be repaired: the execution is then reported as
// stranded.
func (in *inspection) whyWaitingInVain(j *orrerypb.JobState, x *orrerypb.ExecutionRecord) *orrerypb.Stuck {
	if !facts.AwaitsJobs(x) || x.Backfill != 0 || j.Disabled {
		return nil
	}
	for _, name := range x.WaitsFor {
		outlook := in.outlookOf(name, schedule.Date(x.Date), map[string]outlook{})
		if outlook < notDue {
			continue
		}
		if culprit, _ := in.failedUpstream([]string{name}, x); culprit == nil {
			return &orrerypb.Stuck{
				Execution: x.Id,
				SinceNs:   x.CreatedNs,
				Awaited:   name,
				Disabled:  outlook == keptDisabled,
				Date:      x.Date,
			}
		}
	}
	return nil
}

// outlook says whether a job will still run for a date. Greater values are worse for an execution that waits for the
// job.
type outlook uint8

const (
	mayRun       outlook = iota // a run for the date is open or may still come
	hasSucceeded                // the job has succeeded for the date, and no further run is expected
	notDue                      // nothing will start the job for the date
	keptDisabled                // the job is disabled, or runs after a disabled job
)

// outlookOf predicts whether the named job will still run for a date. In doubt the answer is mayRun, as for a job that
// people or triggers start. known caches the answers for the jobs visited so far.
func (in *inspection) outlookOf(name string, date schedule.Date, known map[string]outlook) (o outlook) {
	uid, exists := load.UID(in.KV, name)
	if former, seen := known[name]; seen || !exists || len(known) >= txn.MaxLinked {
		return former
	}
	known[name] = mayRun
	defer func() { known[name] = o }()
	j := load.Job(in.KV, uid)
	def, next := in.State.WithSchedule(in.KV, uid, j.Version), wire.Time(facts.NextDue(j))
	switch {
	case j.Disabled && j.Open == j.Waiting && (j.Open > 0 || facts.EndOn(j.Ends, date) != execution.OutcomeSucceeded):
		return keptDisabled
	case j.Open+j.Outbox+j.Bookings > 0, len(def.Job.Triggers) > 0:
		return mayRun
	case !next.IsZero() && def.Schedule != nil && def.Schedule.DateOf(next) <= date:
		return mayRun
	case facts.EndOn(j.Ends, date) == execution.OutcomeSucceeded:
		return hasSucceeded
	case len(def.Job.Needs) == 0:
		return pick.If(next.IsZero() && j.LastDecidedNs <= def.Record.UpdatedNs, mayRun, notDue)
	}
	// Only its parents can start the job, so their outlooks decide.
	best, worst := keptDisabled, mayRun
	for _, need := range def.Job.Needs {
		parent := in.outlookOf(need.Job, date, known)
		best, worst = min(best, parent), max(worst, parent)
	}
	if best == mayRun && (def.Job.Join != job.JoinAll || worst != keptDisabled) {
		return mayRun
	}
	return max(worst, notDue)
}
