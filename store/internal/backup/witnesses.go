package backup

import (
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// witnesses is what the replaced state and the archive know about the time since the backup. It does not change during
// the restore.
type witnesses struct {
	replaced Work

	// evidence has the closed executions and the audit rows since the backup. They come from the archive and, if the
	// backup is the cluster's own, from the replaced state.
	evidence *restore.Evidence

	// ownBackup is true if the replaced state continues the backup's history: see isOwnBackup.
	ownBackup bool

	// sawAll is true if nothing can have run since the backup without the replaced state seeing it. This is more than
	// ownBackup: a standby continues the history of the original cluster, but the original may have kept running jobs.
	sawAll bool

	// lastRunOfDeleted has the latest due time that each job has run which the replaced state has deleted, by uid. It is
	// nil unless the backup is the cluster's own, since another cluster has given the same uids to other jobs.
	lastRunOfDeleted map[uint64]int64
}

// newWitnesses collects what is known about the time since the backup s was taken.
func newWitnesses(s *txn.State, as Raised) *witnesses {
	w := &witnesses{replaced: as.Work, ownBackup: isOwnBackup(s, as)}
	w.evidence = gatherEvidence(s, as, w.ownBackup)
	if w.ownBackup {
		w.lastRunOfDeleted = as.Work.lastRunOfDeleted()
	}
	if knowsClusterIDs(s, as) {
		w.sawAll = isBackupOf(s, as.With.Cluster)
	} else {
		w.sawAll = w.ownBackup && as.Work.meta.GetRestored() == nil
	}
	return w
}

// isOwnBackup reports whether the replaced state continues the history of the backup s. Either this cluster wrote the
// backup, or a predecessor did before this cluster took over by a restore. If a cluster id is unknown, it is enough
// that the two states have an audit row or a job in common.
func isOwnBackup(s *txn.State, as Raised) (own bool) {
	if knowsClusterIDs(s, as) {
		restored := as.Work.meta.GetRestored()
		ofPredecessor := slices.ContainsFunc(restored.GetClusters(), func(id string) bool { return isBackupOf(s, id) })
		return isBackupOf(s, as.With.Cluster) || (ofPredecessor && s.Meta.LastAtNs <= restored.GetTakenOverNs())
	}
	s.KV.View(func(t *kv.Tx) {
		own = slices.ContainsFunc(as.Audit, func(row *orrerypb.AuditRecord) bool {
			_, shared := t.Get(records.Audit.Key(row.AtNs, row.Id))
			return shared
		})
		t.Scan(records.Jobs.Prefix, "", func(key, _ string) bool {
			j := load.Job(t, records.LastNumber(key))
			own = own || (as.Work.hasJob(t, j) && slices.Contains(as.Work.jobs[j.Uid].names, j.Name))
			return !own
		})
	})
	return own
}

// knowsClusterIDs reports whether both the cluster that wrote the backup s and the cluster being restored have an id.
func knowsClusterIDs(s *txn.State, as Raised) bool { return s.BackupOf != "" && as.With.Cluster != "" }

// isBackupOf reports whether the cluster with the given id wrote the backup s.
func isBackupOf(s *txn.State, cluster string) bool { return clusterid.SameCluster(cluster, s.BackupOf) }

// gatherEvidence returns what the archive knows about the time since the backup s. If the backup is the cluster's own,
// it adds the replaced state's closed executions and audit log, and in doing so modifies as.With.Archived.
func gatherEvidence(s *txn.State, as Raised, ownBackup bool) *restore.Evidence {
	evidence := as.With.Archived
	if evidence == nil {
		evidence = restore.NewEvidence(s.Meta, OpenIDs(s))
	}
	if !ownBackup {
		return evidence
	}
	for _, root := range as.Work.unfinishedRoots() {
		restore.Follow(evidence, root)
	}
	// Rows that still wait to be archived may describe executions that an earlier restore has removed from the history.
	for _, row := range as.Work.archive.Rows() {
		evidence.Add(row)
	}
	for _, value := range as.Work.closed {
		x := new(orrerypb.ExecutionRecord)
		records.Decode(value, x)
		evidence.Add(&orrerypb.ArchiveRow{Number: restore.Latest, Body: &orrerypb.ArchiveRow_Execution{Execution: x}})
	}
	for _, row := range as.Audit {
		evidence.Add(&orrerypb.ArchiveRow{Body: &orrerypb.ArchiveRow_Audit{Audit: proto.CloneOf(row)}})
	}
	return evidence
}

// OpenIDs returns the ids of all executions that have not ended, in ascending order.
func OpenIDs(s *txn.State) (ids []uint64) {
	s.KV.View(func(t *kv.Tx) { ids = records.AllIDs(t, records.Open.Prefix) })
	slices.Sort(ids)
	return ids
}

// lastDueRun returns the latest due time of a job that a witness has seen run, in Unix nanoseconds, or 0.
func (w *witnesses) lastDueRun(j *orrerypb.JobState) int64 {
	last := max(w.replaced.lastRun[j.Name], w.lastRunOfDeleted[j.Uid])
	if seen := restore.JobsIn(w.evidence)[j.Uid]; seen != nil {
		last = max(last, seen.LastDue)
	}
	return last
}

// lastDecided returns up to when the replaced state has decided the due times of a job, in Unix nanoseconds. Its records
// of undone work then cover these due times. A job that was disabled or deleted there has wanted none. The result is 0
// unless the backup is the cluster's own.
func (w *witnesses) lastDecided(tx *txn.Tx, j *txn.Job) int64 {
	replaced := w.replaced.jobs[j.Uid]
	switch {
	case !w.ownBackup:
		return 0
	case !w.replaced.hasJob(tx.KV, j.JobState), replaced.disabled:
		return math.MaxInt64
	}
	return replaced.decided
}

// isAtSamePoint reports whether an open execution of the backup has made no progress in the replaced state. Such an
// execution can simply continue, without repeating an attempt.
func (w *witnesses) isAtSamePoint(tx *txn.Tx, x *txn.Execution) bool {
	return w.replaced.executions[x.Id] == progressOf(x.ExecutionRecord, tx.Slots(x))
}

// isOvertaken reports whether an open execution of the backup must not continue, because the witnesses know of later
// work. That is so if the replaced state has the execution too, has started its booking, or if this or a later due time
// of the job has run. The caller has ruled out that the execution is at the same point in both states.
func (w *witnesses) isOvertaken(tx *txn.Tx, x *txn.Execution) bool {
	bookedRun := w.replaced.bookedRuns[bookingID{x.Uid, facts.BookingKeyOf(x.ExecutionRecord)}]
	isKnown := w.replaced.executions[x.Id].created == restore.FirstCreatedNs(x.ExecutionRecord)
	return isKnown || (w.ownBackup && bookedRun >= x.Id) ||
		(x.DueNs != 0 && x.Booking == "" && x.DueNs <= w.lastDueRun(tx.Job(x.Uid).JobState))
}

// counterpart returns the job of the backup that corresponds to a job of the replaced state, or nil. In the cluster's
// own backup it looks for the identical job first. Otherwise it matches the job's current name, then its former names.
func (w *witnesses) counterpart(tx *txn.Tx, replaced *replacedJob) *txn.Job {
	if j := tx.Job(replaced.uid); j != nil && w.ownBackup && w.replaced.hasJob(tx.KV, j.JobState) {
		return j
	}
	for _, name := range replaced.names {
		if j := tx.JobNamed(name); j != nil {
			return j
		}
	}
	return nil
}

// witnessedJob returns the job of the backup that some evidence is about: the job with that uid or, if that is missing
// or deleted, the job with that name. It returns nil if there is neither.
func witnessedJob(tx *txn.Tx, uid uint64, name string) *txn.Job {
	if j := tx.Job(uid); j != nil && !j.Deleted {
		return j
	}
	return tx.JobNamed(name)
}
