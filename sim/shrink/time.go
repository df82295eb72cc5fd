package shrink

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// This file shortens runs and rounds times.

// shorten ends the run earlier: soon after the failure if its time is known, otherwise at a round time.
func (k *shrinker) shorten() {
	lasts, at := k.best.Lasts, k.found.At
	var ends []time.Duration
	if at > 0 {
		for _, later := range []time.Duration{0, 2 * time.Second, 10 * time.Second} {
			ends = append(ends, roundUp(at+later, time.Second))
		}
	}
	ends = append(ends, lengths...)
	ends = append(ends, (lasts - lasts/8).Truncate(time.Second), lasts.Truncate(time.Second))
	slices.Sort(ends)
	var edits []edit
	for _, end := range ends {
		edits = append(edits, endAt(end))
	}
	k.try("shorter", edits)
}

// endAt ends the run and every window earlier.
func endAt(end time.Duration) edit {
	return func(s *scenario.Scenario) bool {
		if end < time.Second || end >= s.Lasts {
			return false
		}
		s.Lasts = end
		for _, w := range whens(s) {
			if w.Span.Lo <= end {
				w.Span.Hi = min(w.Span.Hi, end)
			}
		}
		return true
	}
}

// whens returns the When of all steps and faults, to be changed in place.
func whens(s *scenario.Scenario) []*scenario.When {
	var all []*scenario.When
	for i := range s.Steps {
		all = append(all, &s.Steps[i].When)
	}
	for i := range s.Faults {
		all = append(all, &s.Faults[i].When)
	}
	return all
}

// removeIdleTime removes gaps without faults by moving everything after them, including the end.
func (k *shrinker) removeIdleTime() {
	begins := []time.Duration{0}
	for _, w := range whens(k.best) {
		if w.Span.Lo > 0 {
			begins = append(begins, w.Span.Lo)
		}
	}
	slices.Sort(begins)
	begins = slices.Compact(begins)
	var edits []edit
	for i := len(begins) - 1; i > 0; i-- {
		gap := begins[i] - begins[i-1]
		for _, unit := range units[:4] { // keep gaps of less than a second
			edits = append(edits, earlier(begins[i], gap.Truncate(unit)), earlier(begins[i], (gap/2).Truncate(unit)))
		}
	}
	k.try("without idle time", edits)
}

// earlier moves everything that begins at from or later, and the end.
func earlier(from, by time.Duration) edit {
	return func(s *scenario.Scenario) bool {
		if by <= 0 || s.Lasts-by < time.Second {
			return false
		}
		moved := false
		for _, w := range whens(s) {
			if w.Span.Lo >= from {
				w.Span.Lo = w.Span.Lo - by
				moved = true
			}
			if w.Span.Hi >= from {
				w.Span.Hi -= by
			}
		}
		for i := range s.Jobs {
			if at := &s.Jobs[i].Schedule.At; *at >= from {
				*at -= by
			}
		}
		s.Lasts -= by
		return moved
	}
}

// units are the units for rounding, largest first.
var units = []time.Duration{
	time.Minute, 10 * time.Second, 5 * time.Second, time.Second,
	100 * time.Millisecond, 10 * time.Millisecond, time.Millisecond,
}

// roundTimes rounds times and durations, first all together, then one by one. Durations are only rounded down, so that
// faults do not get stronger.
func (k *shrinker) roundTimes() {
	var edits []edit
	for _, unit := range units {
		edits = append(edits, func(s *scenario.Scenario) bool { return roundAll(s, unit) })
	}
	for i := range moments(k.best) {
		for _, unit := range units {
			edits = append(edits,
				func(s *scenario.Scenario) bool { return roundNth(moments(s), i, unit, truncate) },
				func(s *scenario.Scenario) bool { return roundNth(moments(s), i, unit, roundUp) })
		}
	}
	for i := range spans(k.best) {
		for _, unit := range units {
			edits = append(edits, func(s *scenario.Scenario) bool { return roundNth(spans(s), i, unit, truncate) })
		}
	}
	k.try("rounded times", edits)
}

// moments returns the times of all steps and faults, to be changed in place.
func moments(s *scenario.Scenario) []*scenario.Range {
	var all []*scenario.Range
	for _, w := range whens(s) {
		all = append(all, &w.Span)
	}
	return all
}

// spans returns the durations of faults and processes, to be changed in place.
func spans(s *scenario.Scenario) []*scenario.Range {
	var all []*scenario.Range
	for i := range s.Faults {
		all = append(all, &s.Faults[i].For, &s.Faults[i].Amount)
	}
	for i := range s.Jobs {
		all = append(all, &s.Jobs[i].Takes)
	}
	return all
}

func roundAll(s *scenario.Scenario, unit time.Duration) bool {
	changed := false
	for _, r := range slices.Concat(moments(s), spans(s)) {
		if roundBoth(r, unit, truncate) {
			changed = true
		}
	}
	return changed
}

// roundNth rounds the n-th range, if it still exists.
func roundNth(all []*scenario.Range, n int, unit time.Duration, round func(d, unit time.Duration) time.Duration) bool {
	if n >= len(all) {
		return false
	}
	return roundBoth(all[n], unit, round)
}

// roundBoth rounds both ends of a range.
func roundBoth(r *scenario.Range, unit time.Duration, round func(d, unit time.Duration) time.Duration) bool {
	was := *r
	r.Lo, r.Hi = round(r.Lo, unit), round(r.Hi, unit)
	return *r != was
}

// truncate rounds down, but never to 0, which has a special meaning.
func truncate(d, unit time.Duration) time.Duration { return cmp.Or(d.Truncate(unit), d) }

// roundUp rounds up to a multiple of unit.
func roundUp(d, unit time.Duration) time.Duration {
	if rest := d % unit; rest > 0 {
		return d + unit - rest
	}
	return d
}
