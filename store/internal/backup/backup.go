package backup

import (
	"math"
	"slices"
	"time"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Counters are the counters from which the state draws ids. They only grow.
type Counters struct {
	UID, Execution, Fence, Notification, Audit uint64
}

// Raised holds the parameters of store.Raise and [Adapt]: how to adapt a backup to the state that
// it replaces. It is named after the counters that they raise, and is unrelated to raising the
// version of Apply.
type Raised struct {
	Index, Term uint64    // it becomes the state after this entry
	Above       Counters  // of the state that it replaces
	Floor       time.Time // now: answers to earlier requests may be forgotten

	// Audit is the audit log of the replaced state, which is kept.
	Audit []*orrerypb.AuditRecord

	// Pauses are those of the replaced state. They are kept, and so are those of the backup.
	Pauses Pauses

	// Work is what has already run in the replaced state, which does not run again, and what else
	// may be kept of it: its open executions, bookings, named pauses, access and archive.
	Work Work

	// SkipMissed keeps work from running that may have run elsewhere. It drops all due times up to Floor and the
	// executions that were open, which otherwise follow each job's misfire and on_lost. It holds bookings, files and
	// messages.
	SkipMissed bool

	// With has the cluster's id, the operator's choice of access, and what the archive knows.
	With restore.Options
}

// Pauses says what is paused.
type Pauses struct{ Schedule, Writes bool }

// Restoration describes the effects of a restore, besides replacing the state.
type Restoration struct {
	Pauses  Pauses   // afterwards
	Missed  []Missed // by job name
	Tokens  []string // of the backup that are valid again, as scope/name
	Workers []string // likewise, the remote workers whose keys are valid again

	Plan restore.Plan // all but the due times
}

// Replaced is what store.Raise needs to know about the state that a backup replaces.
type Replaced struct {
	Counters Counters
	Audit    []*orrerypb.AuditRecord // by time
	Pauses   Pauses
	Work     Work
}

// SkipIDs changes a state that was read from a backup, if a state with more restores has reached an execution's id.
// Once it is restored, it issues no id of any kind that the other has issued, even if that came from the same backup.
func SkipIDs(s *txn.State, execution uint64) {
	if facts.RestoresBefore(execution) <= facts.RestoresBefore(s.Meta.LastExecution) {
		return
	}
	m := protobuf.CloneOf(s.Meta)
	counters := []*uint64{&m.LastUid, &m.LastExecution, &m.LastFence, &m.LastNotification, &m.LastAudit}
	if m.Archive != nil {
		counters = append(counters, &m.Archive.LastRow)
	}
	for _, last := range counters {
		*last = max(*last, execution)
	}
	s.Meta = m
	s.KV.Update(func(t *kv.Tx) { t.Put(records.Meta.Key(), records.Encode(m)) })
}

func PausesOf(m *orrerypb.StateMeta) Pauses { return Pauses{m.Paused, m.WritesPaused} }

func CountersOf(m *orrerypb.StateMeta) Counters {
	return Counters{
		UID:          m.LastUid,
		Execution:    m.LastExecution,
		Fence:        m.LastFence,
		Notification: m.LastNotification,
		Audit:        m.LastAudit,
	}
}

// Adapt changes a state that was read from a backup so that it can replace another one. It
// raises the counters far above those of both states: ids of jobs, executions and attempts never
// collide, and a request whose answer only the other state knew does not run again. Neither do
// jobs whose only due time has passed, as they may have run since the backup.
//
// Each key space declares what happens to it, in package records. The result names all of that.
func Adapt(s *txn.State, as Raised) Restoration {
	r := newRestorer(s, as)
	lastExecution := s.Meta.LastExecution
	var backup inventory
	s.KV.View(func(t *kv.Tx) { backup = inventoryOf(s, t) })
	backupArchive := archiveOfBackup(s)
	if archived := as.With.Archived; archived != nil {
		SkipIDs(s, restore.LastIDIn(archived))
	}
	own := s.Meta.Archive
	raiseCounters(s, as)
	raisedID := s.Meta.LastExecution
	s.Meta.Archive = nil // see backup_archive.go

	var done Restoration
	r.step(func(c backupTransaction) {
		audit.Merge(c.KV, c.Meta, as.Audit, r.knowsIDs() && !r.plan.Own)
		c.noteRestore()
		c.keepFormerScopes()
	})
	r.step(func(c backupTransaction) { done.Tokens, done.Workers = c.settleAccess() })
	r.settleWork()
	r.step(func(c backupTransaction) {
		c.supersedeRuns(lastExecution)
		c.nameEnabled()
		c.nameLostRuns()
		c.nameLostCalls()
		c.Meta.Archive = as.Work.archive.Replace(c.KV, own, facts.RestoreGap)
		c.settleArchive(backupArchive, raisedID)
		c.AuditLog().Trim() // by the scopes that were kept
	})
	r.compare(backup)
	s.BackupOf = ""
	done.Pauses = PausesOf(s.Meta)
	done.Missed = r.missedByJob()
	done.Plan = r.plan
	return done
}

func newRestorer(s *txn.State, as Raised) *restorer {
	r := &restorer{
		state: s, as: as, missed: map[string]*Missed{}, named: map[subject]bool{},
		bookings: map[bookingID]certainty{}, droppedSince: math.MaxInt64,
	}
	r.plan.Archived = as.With.Archived
	r.plan.Own = r.isOwn()
	r.plan.Access = r.chooseAccess()
	r.evidence = r.gatherEvidence()
	return r
}

func raiseCounters(s *txn.State, as Raised) {
	m := protobuf.CloneOf(s.Meta)
	m.LastUid = facts.RestoreGap + max(m.LastUid, as.Above.UID)
	m.LastExecution = facts.RestoreGap + max(m.LastExecution, as.Above.Execution)
	m.LastFence = facts.RestoreGap + max(m.LastFence, as.Above.Fence)
	m.LastNotification = facts.RestoreGap + max(m.LastNotification, as.Above.Notification)
	m.LastAudit = facts.RestoreGap + max(m.LastAudit, as.Above.Audit)
	m.RequestFloorNs = max(m.RequestFloorNs, as.Floor.UnixNano())
	m.Paused = m.Paused || as.Pauses.Schedule
	m.WritesPaused = m.WritesPaused || as.Pauses.Writes
	s.Meta = m
	s.Index = as.Index
	s.Term = as.Term
}

const (
	// VersionGap is how far the versions of definitions jump. People read them, and no definition is edited that often
	// between a snapshot and its restore.
	VersionGap = 1_000_000

	// clustersKept is how many of the clusters that it was restored from a state remembers.
	clustersKept = 16
)

// noteRestore records the restore in the state, if all servers of the cluster understand that.
func (c backupTransaction) noteRestore() {
	replaced := c.as.Work.meta
	if feature.Has(replaced.GetVersion(), feature.Restores) {
		c.raiseFor(feature.Restores)
	}
	if !c.Has(feature.Restores) {
		return
	}
	used := max(
		lastVersion(c.KV), c.Meta.Restored.GetVersionFloor(),
		c.as.Work.lastVersion, replaced.GetRestored().GetVersionFloor(),
	)
	var clusters []string
	all := slices.Concat(replaced.GetRestored().GetClusters(), c.Meta.Restored.GetClusters(), []string{c.State.BackupOf})
	for _, id := range slices.Backward(all) {
		if id != "" && id != c.as.With.Cluster && !slices.Contains(clusters, id) && len(clusters) < clustersKept {
			clusters = append(clusters, id)
		}
	}
	slices.Reverse(clusters)
	c.Meta.LastAtNs = max(c.Meta.LastAtNs, c.At) // so that the next leader notices if its time is earlier
	c.Meta.Restored = &orrerypb.Restored{
		AtNs:         c.Meta.LastAtNs,
		VersionFloor: VersionGap * max(used/VersionGap+1, facts.RestoresBefore(c.Meta.LastExecution)),
		Clusters:     clusters,
		TakenOverNs:  max(c.Meta.Restored.GetTakenOverNs(), replaced.GetRestored().GetTakenOverNs()),
	}
	if c.State.BackupOf != "" && !c.isBackupOf(c.as.With.Cluster) {
		c.Meta.Restored.TakenOverNs = c.Meta.Restored.AtNs
	}
}
