package blackbox

import (
	"cmp"
	"slices"
	"time"
)

// forever is later than any run ends.
const forever time.Duration = 1 << 62

// span is a period of time, without its end.
type span struct{ from, to time.Duration }

// spans are periods of time, in order and apart.
type spans []span

var always = spans{{0, forever}}

// join merges periods given in any order.
func join(all []span) spans {
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var joined spans
	for _, s := range all {
		if n := len(joined); n > 0 && s.from <= joined[n-1].to {
			joined[n-1].to = max(joined[n-1].to, s.to)
		} else if s.from < s.to {
			joined = append(joined, s)
		}
	}
	return joined
}

// without returns the parts of s outside of t.
func (s spans) without(t spans) spans {
	var rest spans
	for _, a := range s {
		for _, b := range t {
			if b.to <= a.from {
				continue
			}
			if b.from >= a.to {
				break
			}
			if a.from < b.from {
				rest = append(rest, span{a.from, b.from})
			}
			a.from = b.to
		}
		if a.from < a.to {
			rest = append(rest, a)
		}
	}
	return rest
}

// within returns the parts of s inside of t.
func (s spans) within(t spans) spans { return s.without(always.without(t)) }

// after returns s with each span beginning later by d.
func (s spans) after(d time.Duration) spans {
	var rest spans
	for _, a := range s {
		if a.from > 0 {
			a.from += d
		}
		if a.from < a.to {
			rest = append(rest, a)
		}
	}
	return rest
}

// clock returns when a stopwatch reaches d that starts at a given time and runs only within s.
func (s spans) clock(from, d time.Duration) time.Duration {
	i, _ := slices.BinarySearchFunc(s, from, func(a span, at time.Duration) int { return cmp.Compare(a.to, at+1) })
	for _, a := range s[i:] {
		from = max(from, a.from)
		if from+d <= a.to {
			return from + d
		}
		d -= a.to - from
	}
	return forever
}

// cover reports whether s contains a whole period.
func (s spans) cover(from, to time.Duration) bool {
	return len(spans{{from, to}}.without(s)) == 0 && s.touch(from, from)
}

// touch reports whether s overlaps a period, including its ends.
func (s spans) touch(from, to time.Duration) bool {
	i, _ := slices.BinarySearchFunc(s, from, func(a span, at time.Duration) int { return cmp.Compare(a.to, at+1) })
	return i < len(s) && s[i].from <= to
}

// overlapping returns when at least n of the given periods run at once.
func overlapping(all []span, n int) spans {
	loads := make([]load, len(all))
	for i, s := range all {
		loads[i] = load{s, 1}
	}
	return loaded(loads, n)
}

// load is an amount that is in use for a period.
type load struct {
	span
	amount int
}

// loaded returns when the amounts add up to at least n.
func loaded(all []load, n int) spans {
	type edge struct {
		at time.Duration
		by int
	}
	var changes []edge
	for _, s := range all {
		changes = append(changes, edge{s.from, s.amount}, edge{s.to, -s.amount})
	}
	slices.SortFunc(changes, func(a, b edge) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(b.by, a.by)) })
	var found []span
	for i, now := 0, 0; i < len(changes); i++ {
		if now += changes[i].by; now >= n && i+1 < len(changes) {
			found = append(found, span{changes[i].at, changes[i+1].at})
		}
	}
	return join(found)
}
