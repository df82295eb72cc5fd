package defs

import (
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Holds returns the pauses of jobs that are in force at a time, and when that changes next; zero is never.
func (c *Catalog) Holds(at time.Time) (inForce *orrerypb.Holds, until time.Time) {
	inForce = &orrerypb.Holds{}
	for _, p := range OrEmpty(c).jobs {
		w, left := p.Window(at)
		change := w.From
		if left && w.Contains(at) {
			inForce.Holds = append(inForce.Holds, &orrerypb.Hold{
				Pause:  p.Name,
				Jobs:   p.Jobs,
				Scope:  p.Scope,
				Missed: uint32(p.Missed),
			})
			change = w.Until
		}
		if left && !change.IsZero() && (until.IsZero() || change.Before(until)) {
			until = change
		}
	}
	return inForce, until
}
