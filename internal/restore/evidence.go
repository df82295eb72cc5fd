package restore

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Evidence is what the rows of an archive say of the time since a snapshot. It keeps only what a restore needs, so its
// size grows with the jobs, the bookings and the audit log, and not with the runs. It is not safe for concurrent use.
type Evidence struct {
	Archive  string   // its address
	Warnings []string // what could not be read, in sentences

	jobs  map[uint64]*JobEvidence // by uid
	ended map[uint64]int64        // the executions of the snapshot that have ended: when each was created, by id

	snapshot *orrerypb.StateMeta
	audit    map[auditKey]*orrerypb.AuditRecord
}

// JobEvidence is what one job has run.
type JobEvidence struct {
	Name     string                       // one that it has had
	LastDue  int64                        // the latest due time that has run, in Unix nanoseconds
	Bookings map[string]*orrerypb.Booking // by key, as their last runs have left them
	After    map[uint64]bool              // the roots of the snapshot's chains in which it has run

	rows map[string]uint64 // the number of the row that each booking is from
}

type auditKey struct {
	at int64
	id uint64
}

// NewEvidence returns empty evidence for the snapshot with these counters.
func NewEvidence(snapshot *orrerypb.StateMeta) *Evidence {
	return &Evidence{
		jobs:     map[uint64]*JobEvidence{},
		ended:    map[uint64]int64{},
		snapshot: snapshot,
		audit:    map[auditKey]*orrerypb.AuditRecord{},
	}
}

// Add takes note of a row. Rows may come in any order, and more than once.
func (e *Evidence) Add(row *orrerypb.ArchiveRow) {
	if entry := row.GetAudit(); entry != nil && IsSince(entry, e.snapshot) {
		e.audit[auditKey{entry.AtNs, entry.Id}] = entry
	}
	if x := row.GetExecution(); x != nil {
		e.addExecution(x, row.Number)
	}
}

// IsSince reports whether an entry of an audit log was made after the snapshot with these counters.
func IsSince(entry *orrerypb.AuditRecord, snapshot *orrerypb.StateMeta) bool {
	return entry.Id > snapshot.GetLastAudit()
}

func (e *Evidence) addExecution(x *orrerypb.ExecutionRecord, row uint64) {
	j := e.jobs[x.Uid]
	if j == nil {
		j = &JobEvidence{
			Name: x.JobName, Bookings: map[string]*orrerypb.Booking{}, After: map[uint64]bool{}, rows: map[string]uint64{},
		}
		e.jobs[x.Uid] = j
	}
	if x.Id <= e.snapshot.GetLastExecution() {
		e.ended[x.Id] = x.CreatedNs
	}
	if RanDueTime(x) {
		j.LastDue = max(j.LastDue, x.DueNs)
	}
	if x.Root != x.Id && x.Root <= e.snapshot.GetLastExecution() {
		j.After[x.Root] = true
	}
	key := cmp.Or(x.Booking, x.RepairsBooking)
	isLater := cmp.Or(cmp.Compare(x.Id, j.Bookings[key].GetExecution()), cmp.Compare(row, j.rows[key])) > 0
	if key != "" && isLater {
		j.Bookings[key] = bookingOf(x)
		j.rows[key] = row
	}
}

// RanDueTime reports whether an execution has got members for a due time of its job's schedule.
func RanDueTime(x *orrerypb.ExecutionRecord) bool {
	cause := execution.CauseKind(x.Cause)
	started := len(x.Slots) > 0 || x.Progress.GetSlots() > 0
	return started && (cause == execution.CauseScheduled || cause == execution.CauseCatchUp)
}

// bookingOf returns the booking that a closed execution leaves behind. The archive has no secret values.
func bookingOf(x *orrerypb.ExecutionRecord) *orrerypb.Booking {
	b := &orrerypb.Booking{
		AtNs: x.ClosedNs, Date: x.Date, Source: x.Source, Author: x.Author, Member: x.Prefers, SeenBy: x.SeenBy,
		Execution: x.Id, Outcome: x.Outcome, Reason: x.Reason,
	}
	if x.Outcome != uint32(execution.OutcomeSucceeded) && len(x.Given.GetSealed()) == 0 {
		b.DueNs = x.DueNs
		b.Values = x.Given
		b.Scope = x.Scope
	}
	return b
}

// JobsIn returns what each job has run, by uid; nothing for nil. It must not be modified.
func JobsIn(e *Evidence) map[uint64]*JobEvidence {
	if e == nil {
		return nil
	}
	return e.jobs
}

// HasEnded reports whether there is evidence that an execution of the snapshot has ended. e may be nil.
func HasEnded(e *Evidence, x *orrerypb.ExecutionRecord) bool {
	if e == nil {
		return false
	}
	created, ended := e.ended[x.Id]
	return ended && created == x.CreatedNs
}

// AuditIn returns the entries of the audit log since the snapshot, oldest first; none for nil.
func AuditIn(e *Evidence) []*orrerypb.AuditRecord {
	if e == nil {
		return nil
	}
	return slices.SortedFunc(maps.Values(e.audit), func(a, b *orrerypb.AuditRecord) int {
		return cmp.Or(cmp.Compare(a.Id, b.Id), cmp.Compare(a.AtNs, b.AtNs))
	})
}
