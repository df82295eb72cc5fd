package edits

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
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

func writesPaused(tx *txn.Tx) bool {
	return tx.Meta.WritesPaused && !tx.Knob("ignore-writes-paused")
}

var setPausedCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SetPaused]{
	Since: feature.Basics,
	Fields: func(command *orrerypb.SetPaused) feature.Feature {
		if command.GetWrites() {
			return feature.PauseWrites
		}
		return 0
	},
	Permit: func(tx *txn.Tx, _ *orrerypb.SetPaused) error {
		return tx.CheckRole(orrery.RoleWrite, "", nil)
	},
	Apply: setPaused,
	Audit: func(_ *txn.Tx, command *orrerypb.SetPaused, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: action.OfPause(command.Paused, command.Writes || command.ForWrites)}
	},
})

func setPaused(tx *txn.Tx, command *orrerypb.SetPaused) *orrerypb.Answer {
	m := tx.Meta
	schedule := m.Paused
	writes := m.WritesPaused
	one := m.OnePause
	switch {
	case one && !command.Paused:
		schedule = false
		writes = false
		one = false
	case command.Writes, command.ForWrites && tx.Has(feature.PauseWrites):
		writes = command.Paused
	default:
		schedule, one = command.Paused, false
	}
	if schedule == m.Paused && writes == m.WritesPaused && one == m.OnePause {
		return apply.Unchanged()
	}
	setPause(tx, schedule, writes)
	m.OnePause = one
	life.ReviewAllHolds(tx)
	return apply.Changed()
}

// setPause sets both pauses, and emits events for what changes.
func setPause(tx *txn.Tx, schedule, writes bool) {
	emit := func(former, now bool, paused, unpaused string) {
		switch {
		case now && !former:
			tx.Emit(&orrerypb.Event{Kind: paused})
		case former && !now:
			tx.Emit(&orrerypb.Event{Kind: unpaused})
		}
	}
	emit(tx.Meta.Paused, schedule, event.Paused, event.Unpaused)
	emit(tx.Meta.WritesPaused, writes, event.WritesPaused, event.WritesUnpaused)
	tx.Meta.Paused = schedule
	tx.Meta.WritesPaused = writes
}

// MigratePause converts the single pause of version 2.
func MigratePause(tx *txn.Tx) {
	if tx.Meta.Paused {
		setPause(tx, true, true)
		tx.Meta.OnePause = true
	}
}
