// Package fired is the set of due times that a job has fired, in bounded space. It never loses a time, and beyond its
// bound it may gain some. Times are in Unix nanoseconds.
package fired

import (
	"cmp"
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxSpans bounds a job's record of fired due times. A span ends where due times were skipped or the job
// was written, so most jobs have one. Beyond the bound, two spans are joined, and due times between them may
// count as fired.
const maxSpans = 16

// Spans is a set of times, as spans in the order of their starts. They may overlap.
type Spans []*orrerypb.FiredSpan

// Has reports whether the set contains a time.
func (all Spans) Has(at int64) bool {
	return slices.ContainsFunc(all, func(s *orrerypb.FiredSpan) bool {
		return s.FromNs <= at && at <= s.ToNs && (at == s.FromNs || (at-s.FromNs)%s.StepNs == 0)
	})
}

// Last returns the latest time, or 0.
func (all Spans) Last() (last int64) {
	for _, s := range all {
		last = max(last, s.ToNs)
	}
	return last
}

// Split returns copies of the times up to at, and of those after it.
func (all Spans) Split(at int64) (upTo, after Spans) {
	for _, s := range all {
		switch {
		case s.ToNs <= at:
			upTo = append(upTo, NewSpan(s.FromNs, s.ToNs, s.StepNs))
		case s.FromNs > at:
			after = append(after, NewSpan(s.FromNs, s.ToNs, s.StepNs))
		default:
			last := at - (at-s.FromNs)%s.StepNs
			upTo = append(upTo, NewSpan(s.FromNs, last, s.StepNs))
			after = append(after, NewSpan(last+s.StepNs, s.ToNs, s.StepNs))
		}
	}
	return upTo, after.With(at)
}

// NewSpan returns the times from one to another, both included, that are a whole number of steps apart.
func NewSpan(from, to, step int64) *orrerypb.FiredSpan {
	if from == to {
		step = 0
	}
	return &orrerypb.FiredSpan{FromNs: from, ToNs: to, StepNs: step}
}

// Join returns the smallest span that contains two others. a does not start after b.
func Join(a, b *orrerypb.FiredSpan) *orrerypb.FiredSpan {
	return NewSpan(a.FromNs, max(a.ToNs, b.ToNs), gcd(gcd(a.StepNs, b.StepNs), b.FromNs-a.FromNs))
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// With adds spans. Beyond maxSpans it closes the gap that is smallest for its distance from
// now: a recent jump of the clock outlives last year's holidays.
func (all Spans) With(now int64, more ...*orrerypb.FiredSpan) Spans {
	all = append(all, more...)
	slices.SortStableFunc(all, func(a, b *orrerypb.FiredSpan) int { return cmp.Compare(a.FromNs, b.FromNs) })
	for len(all) > maxSpans {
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
		all = slices.Replace(all, best, best+2, Join(all[best], all[best+1]))
	}
	return all
}

// Without removes the times from one to another, both included.
func (all Spans) Without(now, from, to int64) Spans {
	before, _ := all.Split(from - 1)
	_, after := all.Split(to)
	return before.With(now, after...)
}
