package promise

import (
	"cmp"
	"slices"
	"time"
)

const (
	// normalOffset is the normal error of a wall clock set by a time server, and normalPPM that of quartz, in
	// millionths. Neither counts as a fault.
	normalOffset = 50 * time.Millisecond
	normalPPM    = 50
)

// span is a period of time.
type span struct{ from, to time.Duration }

// spans are periods of time, in order and without overlap.
type spans []span

// join merges periods given in any order.
func join(all []span) spans {
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var joined spans
	for _, s := range all {
		if n := len(joined); n > 0 && s.from <= joined[n-1].to {
			joined[n-1].to = max(joined[n-1].to, s.to)
			continue
		}
		joined = append(joined, s)
	}
	return joined
}

// touch reports whether the spans overlap the time between from and to.
func (s spans) touch(from, to time.Duration) bool {
	i, _ := slices.BinarySearchFunc(s, from, func(s span, at time.Duration) int { return cmp.Compare(s.to, at) })
	return i < len(s) && s[i].from <= to
}

// until returns when a fault stopped mattering to the members that must make progress: when it ended, or if
// it never did, when the core was healed without it, or never.
func (f *Fault) until(h *History) time.Duration {
	switch {
	case f.To >= 0:
		return f.To
	case len(h.Core) > 0 && h.Healed > 0:
		return max(f.From, h.Healed)
	}
	return h.End
}

// Replaced is the verb of the fault that a namesake causes when gossip gives it the name.
const Replaced = "replaced"

// harmlessVerb is the fault that must have no effect on a cluster.
const harmlessVerb = "namesake"

// faultPeriods returns the times of the start, of the faults that count and of crashes, each with the recovery
// time after it, in any order.
func (h *History) faultPeriods(counts func(*Fault) bool) []span {
	rest := CalmBound(h.Config, Params{})
	all := []span{{h.start(), h.start() + rest}}
	for i := range h.Faults {
		if f := &h.Faults[i]; f.Verb != harmlessVerb && counts(f) {
			all = append(all, span{f.From, f.until(h) + rest})
		}
	}
	for _, c := range h.Crashes {
		all = append(all, span{c.At, c.At + rest})
	}
	if h.Healed > 0 {
		all = append(all, span{h.Healed, h.Healed + rest})
	}
	return all
}

// excusedPeriods returns the times when punctuality is not required: those of faultPeriods, plus changes of leadership
// and servers with bad clocks, each with the recovery time after it. A leader keeps the clock it started
// with. If there are no two other servers to correct a bad one, its whole leadership is included.
func (h *History) excusedPeriods(counts func(*Fault) bool) spans {
	all, rest := h.faultPeriods(counts), CalmBound(h.Config, Params{})
	servers := 0
	for _, m := range h.Members {
		if !m.Server {
			continue
		}
		servers++
		for _, p := range h.clockOf(m.Name) {
			if p.bad() {
				all = append(all, span{p.At, min(p.to, h.End) + rest})
			}
		}
	}
	for _, l := range h.Leaders {
		to := h.End
		if l.To >= 0 {
			to = l.To
			all = append(all, span{to, to + rest})
		}
		all = append(all, span{l.From, l.From + rest})
		if servers < 3 && h.electedWithBadClock(l) {
			all = append(all, span{l.From, to})
		}
	}
	return join(all)
}

// outOfReach returns when a fault of a member or a server, or an election, may have kept a leader's messages from the
// member.
func (h *History) outOfReach(member string) spans {
	const reconnect = 10 * time.Second // for an election, and for gossip to find a member again
	var all []span
	for i := range h.Faults {
		if f := &h.Faults[i]; h.hitsServer(f) || slices.Contains(f.Members, member) {
			to := h.End
			if f.To >= 0 {
				to = f.To
			}
			all = append(all, span{f.From, to + reconnect})
		}
	}
	for _, l := range h.Leaders {
		if l.To >= 0 {
			all = append(all, span{l.To, l.To + reconnect})
		}
	}
	return join(all)
}

// electedWithBadClock reports whether a leader's clock was bad when it was elected.
func (h *History) electedWithBadClock(l Leadership) bool {
	return slices.ContainsFunc(h.clockOf(l.Member), func(p piece) bool {
		return p.bad() && p.At <= l.From && l.From < p.to
	})
}

// hitsServer reports whether a fault affects a server. Network noise affects all.
func (h *History) hitsServer(f *Fault) bool {
	return len(f.Members) == 0 ||
		slices.ContainsFunc(h.Members, func(m Member) bool { return m.Server && slices.Contains(f.Members, m.Name) })
}

// InCore reports whether a member must make progress after the last heal.
func (h *History) InCore(member string) bool {
	return len(h.Core) == 0 || slices.Contains(h.Core, member)
}

// piece is a clock between two changes.
type piece struct {
	Clock
	to time.Duration // forever for the last
}

// bad reports whether the error of a clock exceeds the normal one at any time of the piece.
func (p piece) bad() bool {
	return p.Offset.Abs() > normalOffset || p.PPM > normalPPM || p.PPM < -normalPPM
}

// ahead returns how far the wall clock is ahead at a time within the piece.
func (p piece) ahead(at time.Duration) time.Duration {
	return p.Offset + (at-p.At)/1_000_000*time.Duration(p.PPM)
}

// clockOf returns the pieces of a member's clock, in order. If there are none, it was always correct.
func (h *History) clockOf(member string) []piece {
	var pieces []piece
	for _, c := range h.Clocks {
		if c.Member != member {
			continue
		}
		if n := len(pieces); n > 0 {
			pieces[n-1].to = c.At
		}
		pieces = append(pieces, piece{c, forever})
	}
	return pieces
}
