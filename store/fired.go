package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A due time that has fired never fires again, whatever clocks do. After the cluster's time steps
// back, a job's head returns to the present, so that due times that were only skipped are due again.
// The head then reaches due times that have fired, and passes over them. To tell the two apart, each
// job records what it has fired. Its history would not do: it may be short, or cleared.

// HasFired reports whether a job has fired a due time, so that it will not fire it again. It may be
// wrong about a due time that was skipped long ago, or between many other skips.
func HasFired(j *orrerypb.JobState, due int64) bool { return fired.Spans(j.GetFired()).Has(due) }

// everyTime is the step of a span that stands for all times between its ends.
const everyTime = 1

// knowFired starts the record of a job that an older version has decided. All its decided due times count as
// fired, except for the skips in its history.
func (c *transaction) knowFired(j *job) {
	if j.FiredKnown {
		return
	}
	j.FiredKnown = true
	if j.LastDecidedNs == 0 {
		return
	}
	first := min(j.def.Record.CreatedNs, j.LastDecidedNs) // only a single due time can be before its job
	all := fired.Spans{fired.NewSpan(first, j.LastDecidedNs, everyTime)}
	for _, id := range records.AllIDs(c.Tx, records.Skips.Of(j.Uid)) {
		if x := c.execution(id); hasDueTime(x) && !x.Early && !hasStarted(x.ExecutionRecord) {
			all = all.Without(c.At, x.DueNs, max(x.DueNs, x.SkippedToNs))
		}
	}
	j.Fired = all
}

// beginDecision brings a job's record up to date before its last decided time moves.
func (c *transaction) beginDecision(j *job) {
	if !c.Has(feature.FiredOnce) {
		return
	}
	c.knowFired(j)
	if !recentlyEarly(j.JobState, c.At) {
		j.Early = nil
	}
}

// takeFire records that a due time fires, or reports false if it has before. previous is the due time that was
// decided before it.
func (c *transaction) takeFire(j *job, previous, due int64) bool {
	if HasFired(j.JobState, due) {
		return c.Knob("fire-again") || c.Knob("fire-without-check")
	}
	if c.Has(feature.FiredOnce) {
		c.addFired(j, previous, due)
	}
	if c.Has(feature.Steps) && RanEarly(j.JobState, due) { // its early run was skipped: nothing is left to repeat
		j.Early = fired.Spans(j.Early).Without(c.At, due, due)
	}
	return true
}

// addFired records a due time. It extends the span that ends with the previous due time, unless that changes its
// step and the job was written since it began: the job may have been disabled, or have had another schedule.
func (c *transaction) addFired(j *job, previous, due int64) {
	point, written := fired.NewSpan(due, due, 0), j.def.Record.UpdatedNs
	claimed := due > c.At && c.Has(feature.ExactSpans) // the span may be ahead of a write too
	for i, s := range slices.Backward(j.Fired) {
		since := ifElse(c.Has(feature.ExactSpans), s.FromNs, previous)
		sameVersion := (written < since || written > due) && !claimed
		if s.ToNs == previous && s.StepNs != everyTime && (due-previous == s.StepNs || sameVersion) {
			j.Fired[i] = fired.Join(s, point)
			return
		}
	}
	j.Fired = fired.Spans(j.Fired).With(c.At, point)
}

// unfire takes back the record of a due time whose execution was skipped without an attempt.
func (c *transaction) unfire(j *job, x *execution) {
	if !hasDueTime(x) || x.SkippedToNs != 0 || hasStarted(x.ExecutionRecord) || !HasFired(j.JobState, x.DueNs) {
		return
	}
	if x.Early {
		if !c.mayUnfireEarly(j, x) {
			return
		}
		if x.DueNs > c.At && (j.NextNs == 0 || j.NextNs > x.DueNs) {
			c.Meta.Zones = "" // the leader then examines all due times, and moves the head back
		}
	}
	j.Fired = fired.Spans(j.Fired).Without(c.At, x.DueNs, x.DueNs)
	c.saveJob(j)
}

// mayUnfireEarly reports whether no other run can have had the due time of an early one. A rerun fires it again, and
// what a restore skips may have run elsewhere.
func (c *transaction) mayUnfireEarly(j *job, x *execution) bool {
	if !c.Has(feature.Steps) || c.restoring || !RanEarly(j.JobState, x.DueNs) {
		return false
	}
	return !slices.ContainsFunc(append(openIDs(c.Tx, j.Uid), keptIDs(c.Tx, j.Uid)...), func(id uint64) bool {
		if id <= x.Id {
			return false
		}
		later := c.execution(id)
		return later != nil && hasDueTime(later) && later.DueNs == x.DueNs
	})
}

// skipsFired reports whether the due times that a decision skips have all fired early.
func skipsFired(j *job, d *orrerypb.Decision) bool {
	return slices.ContainsFunc(j.Fired, func(s *orrerypb.FiredSpan) bool {
		return fired.Spans{s}.Has(d.SkippedFromNs) && fired.Spans{s}.Has(d.SkippedToNs)
	})
}
