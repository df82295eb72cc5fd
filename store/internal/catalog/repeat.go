package catalog

import (
	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// SkipRepeat writes the pause that "orrery job skip" would write for a window of due times, which would repeat a date
// that the job has run. It returns the name of the pause, or "" if it has written none: the job has a pending skip
// already, or there is no room. Only the times and the zone of window are read.
func SkipRepeat(tx *txn.Tx, j *txn.Job, window *orrerypb.MovedSkip) (name string) {
	pauses := defs.AllJobPauses(tx.State.Catalog)
	if pause.PendingSkip(pauses, j.Name, j.Scope, wire.Time(tx.At)) != nil {
		return ""
	}
	stored := func(name string) *orrerypb.NamedRecord {
		return defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name))
	}
	name = pause.FreeName(pause.NameFor("skip", j.Name), func(name string) bool {
		return stored(name) != nil && !isSkipOf(j, wire.ToPause(stored(name).Named))
	})
	former := stored(name)
	if former == nil && (len(pauses) >= pause.MaxForAutomatic || !limits.HasRoomForPause(tx, j.Scope)) {
		return ""
	}
	author := tx.Author
	tx.Author = nil // the cluster writes the pause
	PutNamed(tx, wire.FromPause(pause.Pause{
		Name:        name,
		Description: "its date has already run",
		Jobs:        []string{j.Name},
		Scope:       j.Scope,
		From:        wire.Time(window.FromNs),
		Until:       wire.Time(window.UntilNs),
		Timezone:    window.Timezone,
		Missed:      pause.MissedSkip,
	}), former)
	tx.Author = author
	return name
}

// isSkipOf reports whether "orrery job skip" has written p for the job.
func isSkipOf(j *txn.Job, p pause.Pause) bool {
	return pause.IsSkip(&p) && p.Jobs[0] == j.Name && p.Scope == j.Scope
}
