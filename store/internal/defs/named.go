package defs

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// endedBatch is how many pauses one Forget deletes: each takes up to a millisecond.
const endedBatch = 4

// EndedPauses returns pauses that have neither been in force nor been written for [orrery.PauseKept],
// and never will be in force again.
func EndedPauses(c *Catalog, now time.Time) (names []string) {
	before := now.Add(-orrery.PauseKept)
	for _, pause := range c.Pauses() {
		_, left := pause.Window(before)
		if !left && Current(c, RefOf(wire.KindPause, pause.Name)).UpdatedNs < before.UnixNano() {
			names = append(names, pause.Name)
		}
	}
	return names[:min(len(names), endedBatch)]
}
