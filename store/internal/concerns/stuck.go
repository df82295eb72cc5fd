package concerns

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/spans"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Whether a run is stuck is derived on request, like all concerns. The state only records that the leader has had it
// notified, so that this happens once, and a recovery follows.

// stuck adds the oldest stuck execution of a job.
func (in *inspection) stuck(uid uint64) {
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
		why := cmp.Or(in.hangs(j, x), in.waitsInVain(j, x))
		if why == nil {
			return left > 0
		}
		c := in.add(j, attention.Stuck, why.SinceNs, in.now.UnixNano())
		c.Execution = x.Id
		c.Stuck = why
		c.Unreported = in.State.Has(feature.Stuck) && alerts.ShouldReportStuck(in.State, in.KV, j, x)
		return false
	})
}

// hangs returns why an execution that runs is stuck, or nil. Each attempt has its own time, so back-offs and items that
// wait for their turn do not count. The job's current slow_after applies, so that an edit ends a false alarm.
func (in *inspection) hangs(j *orrerypb.JobState, x *orrerypb.ExecutionRecord) *orrerypb.Stuck {
	if !facts.IsRunning(x) || x.Cancelling != "" {
		return nil
	}
	def := in.State.Definition(in.KV, j.Uid, j.Version)
	run := attention.Run{Ran: in.age(x.StartedNs), Usual: spans.Quantile(j.Succeeded, 100), SlowAfter: def.Job.Notify.SlowAfter}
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
	if !txn.OverlapAllows(j, def, defs.OverlapOf(def, true), index.LaneCurrent) {
		why.Skips = in.skipsSince(j, why.SinceNs)
		run.Skips = why.Skips
		run.Blocked = in.queuedFor(j)
		if j.SkipsKept == 0 && j.LastSkipNs > why.SinceNs { // it keeps no history to count them in
			run.Blocked = max(run.Blocked, time.Duration(j.LastSkipNs-why.SinceNs))
		}
		why.Queue = run.Blocked > 0
	}
	resource, wanted := in.wantedFrom(x)
	why.Resource = resource
	run.Blocked = min(max(run.Blocked, wanted), run.Ran)
	if !run.IsStuck() {
		return nil
	}
	return why
}

// age returns the time since a stamp; 0 for none.
func (in *inspection) age(ns int64) time.Duration {
	if ns == 0 {
		return 0
	}
	return in.now.Sub(wire.Time(ns))
}

// runningSince returns when the oldest running attempt of an execution was assigned.
func (in *inspection) runningSince(id uint64) int64 {
	since := in.now.UnixNano()
	for _, slot := range txn.LoadSlots(in.KV, load.Execution(in.KV, id)).Slots {
		if last := facts.LastAttempt(slot); last != nil && slot.State == uint32(orrery.StateRunning) {
			since = min(since, last.AssignedNs)
		}
	}
	return since
}

// skipsSince counts the latest runs of a job that were skipped after a time because another occupied it.
func (in *inspection) skipsSince(j *orrerypb.JobState, since int64) (n uint64) {
	in.Latest(records.Skips.Of(j.Uid), func(x *orrerypb.ExecutionRecord) bool {
		reason := orrery.Reason(x.Reason)
		if x.ClosedNs > since && (reason == orrery.ReasonOverlap || reason == orrery.ReasonQueueFull) {
			n += max(x.Skips, 1)
		}
		return x.ClosedNs > since
	})
	return n
}

// queuedFor returns the longest that a run or a booking has waited for its turn in a job.
func (in *inspection) queuedFor(j *orrerypb.JobState) (longest time.Duration) {
	for _, lane := range []string{index.LaneCurrent, index.LaneSerial, index.LaneBackfill} {
		if id, ok := records.FirstID(in.KV, records.Queued.Of(j.Uid, lane)); ok {
			x := load.Execution(in.KV, id)
			longest = max(longest, in.age(max(x.CreatedNs, x.ReleasedNs)))
		}
	}
	return max(longest, in.age(j.BookedNs))
}

// wantedFrom returns the resource of the cluster that an execution holds and that has been wanted longest by the
// first in its line, and for how long; or "".
func (in *inspection) wantedFrom(x *orrerypb.ExecutionRecord) (resource string, longest time.Duration) {
	for _, name := range slices.Sorted(maps.Keys(defs.UsesOf(x, in.State.Definition(in.KV, x.Uid, x.JobVersion)))) {
		capacity, ofCluster := in.State.Catalog.Capacity(name)
		in.KV.Scan(records.Wants.Of(name), "", func(key, amount string) bool {
			waiter := load.Execution(in.KV, uint64(index.Turn(records.LastNumber(key)).Execution()))
			waited := in.age(cmp.Or(waiter.ReadyNs, waiter.CreatedNs))
			if ofCluster && waited > longest && runs.InUse(in.KV, in.State.Meta, name)+int64(records.ParseNumber(amount)) > capacity {
				resource, longest = name, waited
			}
			return false
		})
	}
	return resource, longest
}

// waitsInVain returns why the wait_for of an execution cannot be met, or nil. One that waits for a failure's repair is
// stranded instead.
func (in *inspection) waitsInVain(j *orrerypb.JobState, x *orrerypb.ExecutionRecord) *orrerypb.Stuck {
	if !facts.AwaitsJobs(x) || x.Backfill != 0 || j.Disabled {
		return nil
	}
	for _, name := range x.WaitsFor {
		outlook := in.outlookOf(name, orrery.Date(x.Date), map[string]outlook{})
		if outlook < notDue {
			continue
		}
		if culprit, _ := in.failedBefore([]string{name}, x); culprit == nil {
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

// outlook says whether a job will run for a date. The worse is the greater.
type outlook uint8

const (
	mayRun outlook = iota
	hasSucceeded
	notDue
	keptDisabled // it is disabled, or a job that it runs after is
)

// outlookOf returns the outlook of a job. In doubt it may run, as one does that people or triggers start. known has the
// jobs that were examined.
func (in *inspection) outlookOf(name string, date orrery.Date, known map[string]outlook) (o outlook) {
	uid, exists := load.UID(in.KV, name)
	if former, seen := known[name]; seen || !exists || len(known) >= txn.MaxLinked {
		return former
	}
	known[name] = mayRun
	defer func() { known[name] = o }()
	j := load.Job(in.KV, uid)
	def, next := in.State.WithSchedule(in.KV, uid, j.Version), wire.Time(facts.NextDue(j))
	switch {
	case j.Disabled && j.Open == j.Waiting && (j.Open > 0 || facts.EndOn(j.Ends, date) != orrery.OutcomeSucceeded):
		return keptDisabled
	case j.Open+j.Outbox+j.Bookings > 0, len(def.Job.Triggers) > 0:
		return mayRun
	case !next.IsZero() && def.Schedule != nil && def.Schedule.DateOf(next) <= date:
		return mayRun
	case facts.EndOn(j.Ends, date) == orrery.OutcomeSucceeded:
		return hasSucceeded
	case len(def.Job.Needs) == 0:
		return pick.If(next.IsZero() && j.LastDecidedNs <= def.Record.UpdatedNs, mayRun, notDue)
	}
	best, worst := keptDisabled, mayRun
	for _, need := range def.Job.Needs {
		parent := in.outlookOf(need.Job, date, known)
		best, worst = min(best, parent), max(worst, parent)
	}
	if best == mayRun && (def.Job.Join != orrery.JoinAll || worst != keptDisabled) {
		return mayRun
	}
	return max(worst, notDue)
}
