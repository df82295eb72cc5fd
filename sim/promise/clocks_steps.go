package promise

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/store"
)

// checkSteps checks that the cluster's time does not step while most clocks have just agreed with it: an offset must
// last first.
func (w *timekeeping) checkSteps() {
	for i := range w.Commits {
		c := &w.Commits[i]
		for _, e := range c.Events {
			by := time.Duration(e.GetForNs())
			if e.GetKind() != store.EventClockSet || by.Abs() <= w.skew || !w.heardAllClocks(c.At) {
				continue
			}
			w.checks++
			from := c.At - glitch
			to := from + 2*w.Config.WithDefaults().HeartbeatEvery // so that the leader has heard of it
			if w.mostClocksShow(w.wall(e.GetAtNs())-c.At, from, to) {
				w.violation(c.At, "the cluster's time stepped by %v at %s, although most clocks had agreed with it at %s",
					by.Round(time.Second), moment(c.At), moment(to))
			}
		}
	}
}

// heardAllClocks reports whether one leader has had current readings of all clocks for the wait before a step.
func (w *timekeeping) heardAllClocks(at time.Duration) bool {
	from := at - 2*glitch
	led := slices.ContainsFunc(w.Leaders, func(l Leadership) bool { return l.From < from && (l.To < 0 || at < l.To) })
	return led && !slices.ContainsFunc(w.Faults, func(f Fault) bool {
		return !isClockFault(&f) && f.From <= at && (f.To < 0 || from <= f.To)
	})
}

// mostClocksShow reports whether more than half of the clocks were close to an offset throughout a period.
func (w *timekeeping) mostClocksShow(offset, from, to time.Duration) bool {
	differs := func(p piece) bool {
		return p.At <= to && from < p.to && (p.ahead(max(from, p.At))-offset).Abs() > w.skew/2
	}
	agree := countOf(w.trusted(), func(m *Member) bool {
		pieces := w.clockOf(m.Name)
		return pieces != nil && !slices.ContainsFunc(pieces, differs)
	})
	return 2*agree > len(w.trusted())
}
