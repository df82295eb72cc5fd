package backup

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Adapt changes s, a state that was read from a backup, so that it can replace the state that as describes. It returns
// all effects, for the operator.
//
// Adapt raises the id counters far above those of both states, so that ids of jobs, executions and attempts never
// collide. It decides whose tokens, roles and secrets are valid, and settles the work that was pending in the backup.
func Adapt(s *txn.State, as Raised) restore.Result {
	r := newRestorer(s, as)

	// Later steps compare against the backup as it was before any change.
	lastBackupID := s.Meta.LastExecution
	var original inventory
	s.KV.View(func(t *kv.Tx) { original = inventoryOf(s, t) })
	originalArchive := archiveOfBackup(s)

	if archived := as.With.Archived; archived != nil {
		SkipIDs(s, restore.LastIDIn(archived))
	}
	archiveState := s.Meta.Archive
	raiseCounters(s, as)
	raisedID := s.Meta.LastExecution
	s.Meta.Archive = nil // nothing may be archived while work is settled: see settleArchive

	var done restore.Result
	r.step(func(tx *txn.Tx) {
		audit.Merge(tx.KV, tx.Meta, as.Audit, knowsClusterIDs(s, as) && !r.witnesses.ownBackup)
		recordRestore(tx, r.witnesses, r.as.With)
		r.noteWhatIsUnknown(tx, raisedID)
		keepFormerScopes(tx, r.witnesses)
		keepTold(tx, r.witnesses)
		keepDeletedJobs(tx, r.witnesses)
	})
	r.step(func(tx *txn.Tx) { done.Tokens, done.Workers = r.restoreAccess(tx) })
	r.settleWork()
	r.step(func(tx *txn.Tx) {
		keepBoots(tx, r.witnesses)
		supersedeRuns(tx, lastBackupID)
		reportRenamedJobs(tx, r.witnesses, r.report)
		reportReenabledJobs(tx, r.witnesses, r.report)
		skipRepeatedDates(tx, r.witnesses, r.report)
		reportLostRuns(r.witnesses, r.report)
		reportLostCalls(tx, r.witnesses, r.report)
		tx.Meta.Archive = as.Work.archive.Replace(tx.KV, archiveState, facts.RestoreGap)
		r.settleArchive(tx, originalArchive, raisedID)
		tx.AuditLog().Trim() // comes last, because the log's limits depend on the scopes that were kept
	})

	r.learnUnread()

	var restored inventory
	s.KV.View(func(t *kv.Tx) { restored = inventoryOf(s, t) })
	r.report.addDifferences(original, as.Work.subjects, restored)
	s.BackupOf = ""
	done.Pauses = PausesOf(s.Meta)
	done.Missed = r.report.missedByJob()
	done.Plan = r.report.plan
	return done
}

// AdaptRecovered adapts the state of a server that has survived the loss of the other servers, whose states were newer.
// s must have the mark of [history.MarkRecovered], which is removed. Pending work is settled as [Adapt] does for a
// backup in a new cluster, but the state keeps its archive. No state is replaced, so the fields of as that describe the
// replaced state must be zero.
func AdaptRecovered(s *txn.State, as Raised) restore.Result {
	r := newRestorer(s, as)
	lastKnownID := s.Meta.LastExecution
	SkipIDs(s, restore.LastIDIn(r.witnesses.evidence))
	raiseCounters(s, as)
	r.step(history.FinishRecovery)
	archiveState, raisedID := s.Meta.Archive, s.Meta.LastExecution
	r.step(func(tx *txn.Tx) {
		tx.Meta.Archive = nil // nothing may be archived while work is settled: see settleArchive
		recordRestore(tx, r.witnesses, r.as.With)
		r.noteWhatIsUnknown(tx, raisedID)
		r.restoreAccess(tx)
	})
	r.settleWork()
	r.step(func(tx *txn.Tx) {
		supersedeRuns(tx, lastKnownID)
		reportLostRuns(r.witnesses, r.report)
		reportLostCalls(tx, r.witnesses, r.report)
		tx.Meta.Archive = archiveState
		// The restore has closed executions, which can push older ones out of the history. If the history was still
		// being copied to the archive, the copy may not have reached those yet.
		if archiveState.Copy != nil && r.droppedSince < tx.At {
			lost := &orrerypb.ArchiveGap{Cause: string(gap.Lost), CreatedNs: r.droppedSince, FromNs: tx.At, ToNs: tx.At}
			tx.ArchiveOutbox().AddGap(lost)
		}
		archiveAbove(tx, raisedID)
	})
	return restore.Result{Pauses: PausesOf(s.Meta), Missed: r.report.missedByJob(), Plan: r.report.plan}
}

// Raised holds the parameters of a restore. It is named after the id counters that a restore raises, and is unrelated
// to raising the version of Apply.
type Raised struct {
	Index, Term uint64    // the restored state counts as the state after this log entry
	Above       Counters  // the replaced state's counters, above which all new ids lie
	Floor       time.Time // the time of the restore; answers to requests from before it may be forgotten

	// Audit is the audit log of the replaced state. It is merged with the backup's audit log.
	Audit []*orrerypb.AuditRecord

	// Pauses are the cluster-wide pauses of the replaced state. What is paused in either state stays paused.
	Pauses restore.Pauses

	// Work says what has already run in the replaced state, and must not run again. It also has the parts of that state
	// which may be kept: open executions, bookings, named pauses, access and the archive.
	Work Work

	// SkipMissed keeps work from running that may already have run since the backup. All due times up to Floor are
	// skipped, the backup's open executions are cancelled, and bookings, files and messages are held for a person.
	// Without SkipMissed, due times follow each job's misfire policy, and open executions its on_lost.
	SkipMissed bool

	// With has the cluster's id, the operator's choice of access, and the archive's evidence.
	With restore.Options
}

// PausesOf returns the cluster-wide pauses in a state's metadata, which must not be nil.
func PausesOf(m *orrerypb.StateMeta) restore.Pauses {
	return restore.Pauses{Schedule: m.Paused, Writes: m.WritesPaused}
}

// restorer holds what the transactions of one restore share. Its methods are the steps that need most of its parts. All
// other steps are functions that take only the parts they use.
type restorer struct {
	state     *txn.State    // the backup, which becomes the restored state
	as        Raised        // the parameters of the restore
	witnesses *witnesses    // what is known of the time since the backup
	report    *report       // the effects so far
	notes     *bookingNotes // what the steps so far have learned about bookings

	// guesses has, by job, the executions that the restore had ended before its archive could be read. It is nil during
	// the restore itself.
	guesses map[uint64][]uint64

	// closedByID indexes the closed executions of the replaced state. It is nil until [restorer.formerRow] needs it.
	closedByID map[uint64]string

	// droppedSince is the creation time, in Unix nanoseconds, of the oldest execution that the restore has removed from
	// the history. It is math.MaxInt64 if none was removed.
	droppedSince int64
}

// newRestorer prepares a restore. It must be called before s is changed.
func newRestorer(s *txn.State, as Raised) *restorer {
	w := newWitnesses(s, as)
	plan := restore.Plan{Own: w.ownBackup, Access: chooseAccess(s, as, w.ownBackup), Archived: as.With.Archived}
	plan.Drill = as.With.Drill
	plan.Refusal = checkDrill(w, as)
	return &restorer{
		state:        s,
		as:           as,
		witnesses:    w,
		report:       newReport(plan),
		notes:        &bookingNotes{fates: map[bookingID]bookingFate{}},
		droppedSince: math.MaxInt64,
	}
}

// step runs do in a transaction that is stamped with the time of the restore, and commits the transaction.
func (r *restorer) step(do func(tx *txn.Tx)) {
	r.state.KV.Update(func(t *kv.Tx) {
		tx := txn.New(r.state, t)
		tx.At = r.as.Floor.UnixNano()
		tx.Restoring = true
		tx.FormerRow = r.formerRow
		do(tx)
		tx.Flush()
		for _, id := range slices.Sorted(maps.Keys(tx.Executions)) {
			if x := tx.Executions[id]; x.Gone {
				r.droppedSince = min(r.droppedSince, x.CreatedNs)
			}
		}
	})
}

// settleWork settles all work that was pending in the backup, and carries over the executions that are open in the
// replaced state. It drops the work that is known to have run and, with SkipMissed, drops or holds what may have run.
func (r *restorer) settleWork() {
	// A due time that a pause holds in the backup may have run since. Release such jobs, so that they count as overdue.
	r.step(catalog.ReleasePausedJobs)
	overdue := overdueJobs(r.state, r.as.Floor)
	lastNotification := r.state.Meta.LastNotification
	r.step(func(tx *txn.Tx) {
		// Closing executions adds rows to the chain outbox, so note first which rows the backup itself has.
		backupRows := loadChainOutbox(tx)
		// Known outcomes come first: only an execution that is still open afterwards can be in doubt.
		r.replayEnds(tx)
		r.witnesses.eachTrackedJob(tx, keepUndone)
		keepSettlements(tx, r.witnesses)
		r.settleExecutions(tx)
		r.witnesses.eachTrackedJob(tx, keepDateOutcomes)
		// Bookings follow executions, because cancelling an execution makes its booking wait again.
		r.settleBookings(tx)
		clearSettledBookings(tx)
		r.settleChainOutbox(tx, backupRows)
		repeatDismissals(tx, r.witnesses)
		r.settleTriggers(tx)
		keepPauses(tx, r.witnesses)
		r.moveSkips(tx)
		dues.InheritEarlyRuns(tx, r.witnesses.replaced.early)
	})
	for uids := range slices.Chunk(overdue, SettleBatch) {
		r.step(func(tx *txn.Tx) {
			for _, uid := range uids {
				r.settleDueTimes(tx, uid)
			}
		})
	}
	r.step(func(tx *txn.Tx) {
		life.ReviewAllHolds(tx)
		settleNotifications(tx, r.witnesses, lastNotification)
	})
}

// settleNotifications removes the pending notifications with ids above last. The restore itself has caused them, and
// the operator gets the plan instead. If the backup is the cluster's own, the backup's notifications are replaced by
// those still pending in the replaced state, since the cluster has dealt with the rest.
func settleNotifications(tx *txn.Tx, w *witnesses, last uint64) {
	for _, id := range records.AllIDs(tx.KV, records.Notifications.Prefix) {
		if id > last || w.ownBackup {
			alerts.Outbox(tx).Remove(id)
		}
	}
	if !w.ownBackup {
		return
	}
	for _, n := range w.replaced.notices {
		tx.KV.Put(n.Key, n.Value)
		tx.Meta.Notifications++
	}
}

// keepTold replaces the backup's record of what receivers were told by that of the replaced state. The next status then
// resolves or opens exactly the incidents that the restore has changed.
func keepTold(tx *txn.Tx, w *witnesses) {
	replaceSpace(tx, records.Told.Space, w.replaced.told)
}

// keepDeletedJobs keeps what the replaced state knows about the due times of deleted jobs, for the next restore.
func keepDeletedJobs(tx *txn.Tx, w *witnesses) {
	if w.ownBackup {
		newest := w.replaced.deleted[max(0, len(w.replaced.deleted)-txn.DeletedJobsKept):]
		replaceSpace(tx, records.DeletedJobs.Space, newest)
	}
}

// replaceSpace removes the backup's records from a key space, and stores others there.
func replaceSpace(tx *txn.Tx, space *records.Space, others []load.Record) {
	for _, record := range load.Records(tx.KV, space.Prefix) {
		tx.KV.Del(record.Key)
	}
	for _, record := range others {
		tx.KV.Put(record.Key, record.Value)
	}
}
