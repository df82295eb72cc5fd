package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// There are two independent pauses. Pausing the schedule stops the firing of due times. Pausing
// writes stops the creation and change of jobs, so that an operator can work on them
// undisturbed; as in Dkron, due times, runs, deletes and toggles continue.
//
// Version 2 had a single pause that stopped the schedule and writes. When a paused state is
// raised, both pauses are set and linked: ending either ends both, as clients of that version
// know only one way to end it. An explicit request to pause only the schedule separates them.

// WritesPausedText is the error for writes of jobs while these are paused, with code
// Unavailable and the mark writes_paused: retrying only helps after the pause. Clients of Dkron
// know this text.
const WritesPausedText = "New job submissions are currently paused"

func refusedByPause() *orrerypb.Answer {
	return &orrerypb.Answer{Code: string(orrery.Unavailable), Text: WritesPausedText, WritesPaused: true}
}

func (c *transaction) writesPaused() bool {
	return c.Meta.WritesPaused && !c.Knob("ignore-writes-paused")
}

var setPausedCommand = apply.Declare(apply.Command[*transaction, *orrerypb.SetPaused]{
	Since: feature.Basics,
	Fields: func(command *orrerypb.SetPaused) feature.Feature {
		if command.GetWrites() {
			return feature.PauseWrites
		}
		return 0
	},
	Permit: func(c *transaction, _ *orrerypb.SetPaused) error {
		return c.CheckRole(orrery.RoleWrite, "", nil)
	},
	Apply: (*transaction).setPaused,
	Audit: func(_ *transaction, command *orrerypb.SetPaused, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: PauseAction(command.Paused, command.Writes || command.ForWrites)}
	},
})

func (c *transaction) setPaused(command *orrerypb.SetPaused) *orrerypb.Answer {
	m := c.Meta
	schedule := m.Paused
	writes := m.WritesPaused
	one := m.OnePause
	switch {
	case one && !command.Paused:
		schedule = false
		writes = false
		one = false
	case command.Writes, command.ForWrites && c.Has(feature.PauseWrites):
		writes = command.Paused
	default:
		schedule, one = command.Paused, false
	}
	if schedule == m.Paused && writes == m.WritesPaused && one == m.OnePause {
		return apply.Unchanged()
	}
	c.pause(schedule, writes)
	m.OnePause = one
	c.reviewAllHolds()
	return apply.Changed()
}

// pause sets both pauses, and emits events for what changes.
func (c *transaction) pause(schedule, writes bool) {
	emit := func(former, now bool, paused, unpaused string) {
		switch {
		case now && !former:
			c.Emit(&orrerypb.Event{Kind: paused})
		case former && !now:
			c.Emit(&orrerypb.Event{Kind: unpaused})
		}
	}
	emit(c.Meta.Paused, schedule, EventPaused, EventUnpaused)
	emit(c.Meta.WritesPaused, writes, EventWritesPaused, EventWritesUnpaused)
	c.Meta.Paused = schedule
	c.Meta.WritesPaused = writes
}

// migratePause converts the single pause of version 2.
func (c *transaction) migratePause() {
	if c.Meta.Paused {
		c.pause(true, true)
		c.Meta.OnePause = true
	}
}
