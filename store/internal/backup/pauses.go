package backup

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// keepPauses copies the named pauses of the replaced state into the restored state, with any of their calendars that
// the backup lacks.
func keepPauses(tx *txn.Tx, w *witnesses) {
	replaced := w.replaced.catalog
	for _, ref := range defs.Refs(replaced, wire.KindPause) {
		for _, name := range defs.CalendarsOf(defs.Current(replaced, ref).Named.Pause.GetDays()) {
			if calendar := defs.RefOf(wire.KindCalendar, name); defs.Current(tx.State.Catalog, calendar) == nil {
				copyNamed(tx, defs.Current(replaced, calendar))
			}
		}
		copyNamed(tx, defs.Current(replaced, ref))
	}
}

// copyNamed stores a calendar, pause or scope as a new version under its original author, unless the restored state
// already has the same content.
func copyNamed(tx *txn.Tx, record *orrerypb.NamedRecord) {
	former := defs.Current(tx.State.Catalog, defs.RefOf(record.Named.Kind, record.Named.Name))
	if !proto.Equal(record.Named, former.GetNamed()) || !slices.Equal(record.Addresses, former.Addresses) {
		tx.Author = record.Author
		tx.Meta.LastAtNs = max(tx.Meta.LastAtNs, tx.At)
		// A definition that the backup lacks does not start again at version 1, which would reuse version numbers.
		former = cmp.Or(former, &orrerypb.NamedRecord{Version: record.Version - 1})
		catalog.PutVersion(tx, record.Named, former, record.Addresses)
	}
}

// moveSkips adjusts the pauses that "job skip" has created in the replaced state to the restored schedules. For
// example, a user has skipped a job's next run at 03:00, and the backup schedules the job for 02:00. The pause then
// moves to cover 02:00. keepPauses must have copied the pauses before.
func (r *restorer) moveSkips(tx *txn.Tx) {
	for _, uid := range slices.Sorted(maps.Keys(r.witnesses.replaced.jobs)) {
		replaced := r.witnesses.replaced.jobs[uid]
		if replaced.timing == nil {
			continue
		}
		j := tx.JobNamed(replaced.names[0])
		if j == nil {
			continue
		}
		restored := func() *schedule.Schedule { return tx.State.WithSchedule(tx.KV, j.Uid, j.Version).Schedule }
		moved := defs.MoveSkipTo(r.witnesses.replaced.catalog, replaced.timing, restored, r.as.Floor)
		if moved != nil {
			moved.Version = defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, moved.Pause)).GetVersion()
			catalog.MoveSkip(tx, moved)
			r.report.addSubject(restore.Keep, subject{wire.KindPause, moved.Pause}, "")
		}
	}
}
