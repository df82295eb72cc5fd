package store

import (
	"cmp"
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A due time that has fired never fires again, whatever clocks do. After the cluster's time steps
// back, a job's head returns to the present, so that due times that were only skipped are due again.
// The head then reaches due times that have fired, and passes over them. To tell the two apart, each
// job records what it has fired. Its history would not do: it may be short, or cleared.

// maxFiredSpans bounds a job's record of fired due times. A span ends where due times were skipped or the job
// was written, so most jobs have one. Beyond the bound, two spans are joined, and due times between them may
// count as fired.
const maxFiredSpans = 16

// firedSpans is a set of times, as spans in the order of their starts. They may overlap.
type firedSpans []*orrerypb.FiredSpan

// HasFired reports whether a job has fired a due time, so that it will not fire it again. It may be
// wrong about a due time that was skipped long ago, or between many other skips.
func HasFired(j *orrerypb.JobState, due int64) bool { return firedSpans(j.GetFired()).has(due) }

func (all firedSpans) has(at int64) bool {
	return slices.ContainsFunc(all, func(s *orrerypb.FiredSpan) bool {
		return s.FromNs <= at && at <= s.ToNs && (at == s.FromNs || (at-s.FromNs)%s.StepNs == 0)
	})
}

// last returns the latest time, or 0.
func (all firedSpans) last() (last int64) {
	for _, s := range all {
		last = max(last, s.ToNs)
	}
	return last
}

// split returns copies of the times up to at, and of those after it.
func (all firedSpans) split(at int64) (upTo, after firedSpans) {
	for _, s := range all {
		switch {
		case s.ToNs <= at:
			upTo = append(upTo, newSpan(s.FromNs, s.ToNs, s.StepNs))
		case s.FromNs > at:
			after = append(after, newSpan(s.FromNs, s.ToNs, s.StepNs))
		default:
			last := at - (at-s.FromNs)%s.StepNs
			upTo = append(upTo, newSpan(s.FromNs, last, s.StepNs))
			after = append(after, newSpan(last+s.StepNs, s.ToNs, s.StepNs))
		}
	}
	return upTo, after.with(at)
}

func newSpan(from, to, step int64) *orrerypb.FiredSpan {
	if from == to {
		step = 0
	}
	return &orrerypb.FiredSpan{FromNs: from, ToNs: to, StepNs: step}
}

// spanOfBoth returns the smallest span that contains two others. a does not start after b.
func spanOfBoth(a, b *orrerypb.FiredSpan) *orrerypb.FiredSpan {
	return newSpan(a.FromNs, max(a.ToNs, b.ToNs), gcd(gcd(a.StepNs, b.StepNs), b.FromNs-a.FromNs))
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// with adds spans. Beyond maxFiredSpans it closes the gap that is smallest for its distance from
// now: a recent jump of the clock outlives last year's holidays.
func (all firedSpans) with(now int64, more ...*orrerypb.FiredSpan) firedSpans {
	all = append(all, more...)
	slices.SortStableFunc(all, func(a, b *orrerypb.FiredSpan) int { return cmp.Compare(a.FromNs, b.FromNs) })
	for len(all) > maxFiredSpans {
		best, most := 0, int64(-1)
		for i, s := range all[1:] {
			ratio := int64(math.MaxInt64)
			if gap := s.FromNs - all[i].ToNs; gap > 0 {
				ratio = max(now-all[i].ToNs, s.FromNs-now) / gap
			}
			if ratio > most {
				best, most = i, ratio
			}
		}
		all = slices.Replace(all, best, best+2, spanOfBoth(all[best], all[best+1]))
	}
	return all
}

// without removes the times from one to another, both included.
func (all firedSpans) without(now, from, to int64) firedSpans {
	before, _ := all.split(from - 1)
	_, after := all.split(to)
	return before.with(now, after...)
}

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
	fired := firedSpans{newSpan(first, j.LastDecidedNs, everyTime)}
	for _, id := range records.AllIDs(c.Tx, records.Skips.Of(j.Uid)) {
		if x := c.execution(id); hasDueTime(x) && !x.Early && !hasStarted(x.ExecutionRecord) {
			fired = fired.without(c.At, x.DueNs, max(x.DueNs, x.SkippedToNs))
		}
	}
	j.Fired = fired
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
	return true
}

// addFired records a due time. It extends the span that ends with the previous due time, unless the job was
// written in between: the job may have been disabled, or have had another schedule.
func (c *transaction) addFired(j *job, previous, due int64) {
	point, written := newSpan(due, due, 0), j.def.Record.UpdatedNs
	for i, s := range slices.Backward(j.Fired) {
		if s.ToNs == previous && s.StepNs != everyTime &&
			(due-previous == s.StepNs || written < previous || written > due) {
			j.Fired[i] = spanOfBoth(s, point)
			return
		}
	}
	j.Fired = firedSpans(j.Fired).with(c.At, point)
}

// unfire takes back the record of a due time whose execution was skipped without an attempt.
func (c *transaction) unfire(j *job, x *execution) {
	if !hasDueTime(x) || x.SkippedToNs != 0 || x.Early ||
		hasStarted(x.ExecutionRecord) || !HasFired(j.JobState, x.DueNs) {
		return
	}
	j.Fired = firedSpans(j.Fired).without(c.At, x.DueNs, x.DueNs)
	c.saveJob(j)
}

// skipsFired reports whether the due times that a decision skips have all fired early.
func skipsFired(j *job, d *orrerypb.Decision) bool {
	return slices.ContainsFunc(j.Fired, func(s *orrerypb.FiredSpan) bool {
		return firedSpans{s}.has(d.SkippedFromNs) && firedSpans{s}.has(d.SkippedToNs)
	})
}
