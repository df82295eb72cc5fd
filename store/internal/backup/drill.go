package backup

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkDrill returns why a cluster cannot be used for the drill that as asks for. It returns nil if the cluster can, or
// if the restore is no drill. A drill stops all jobs, so it must not hit production because of a wrong address.
func checkDrill(w *witnesses, as Raised) error {
	switch replaced := w.replaced.meta; {
	case !as.With.Drill:
	case !as.SkipMissed:
		return check.Invalidf("a drill starts no job, so it cannot run missed work")
	case w.ownBackup:
		return check.Errorf(check.Conflict,
			"the snapshot is this cluster's own, and a drill would stop its jobs: use a second cluster")
	case replaced.GetArchive().GetLocation() != nil:
		return check.Errorf(check.Conflict,
			"this cluster writes to an archive, which a drill must not: use a new cluster, or run orrery archive delete")
	}
	return nil
}

// beginDrill puts the restored state into a drill. The pause of the schedule keeps due times and bookings waiting, and
// package store refuses all other starts. recordRestore must have recorded the restore.
func beginDrill(tx *txn.Tx) {
	tx.Meta.Restored.Drill = true
	tx.Meta.Paused = true
	for _, id := range records.AllIDs(tx.KV, records.Notifications.Prefix) {
		alerts.Outbox(tx).Remove(id)
	}
}
