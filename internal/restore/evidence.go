package restore

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Evidence is what the rows of an archive say of the time since a snapshot. It keeps only what a restore needs, so its
// size grows with the jobs, the bookings and the audit log, and not with the due times. Only chains need to be bounded.
// It is not safe for concurrent use.
type Evidence struct {
	Archive  string   // its address
	Warnings []string // what could not be read, in sentences

	snapshot  *orrerypb.StateMeta
	open      []uint64
	lastID    uint64
	written   Written
	jobs      map[uint64]*JobEvidence // by uid
	ends      rowsByID                // of the executions in the snapshot's chains, by id
	audit     map[auditKey]*orrerypb.AuditRecord
	withdrawn map[uint64]int64 // by original: when its latest repair was created that was withdrawn
	chains    chains           // that began after the snapshot
	accepted  accepted
	unread    *orrerypb.UnreadArchive // see [MarkUnread]
}

// JobEvidence is what one job has run.
type JobEvidence struct {
	Name     string                       // one that it has had
	LastDue  int64                        // the latest due time that has run, in Unix nanoseconds
	Bookings map[string]*orrerypb.Booking // by key, as their last runs have left them
	LastID   uint64                       // of the latest execution that has ended

	rows     map[string]uint64 // the number of the row that each booking is from
	dueTimes dueTimes
	guessed  dueTimes // that an earlier restore has left in doubt
}

type auditKey struct {
	at int64
	id uint64
}

// NewEvidence returns empty evidence for the snapshot with these counters. open has the ids of its open executions, in
// ascending order.
func NewEvidence(snapshot *orrerypb.StateMeta, open []uint64) *Evidence {
	return &Evidence{
		open:      open,
		jobs:      map[uint64]*JobEvidence{},
		ends:      rowsByID{},
		snapshot:  snapshot,
		withdrawn: map[uint64]int64{},
		audit:     map[auditKey]*orrerypb.AuditRecord{},
		chains:    newChains(),
		accepted:  newAccepted(),
	}
}

// Latest is the number for a row that is from a state, and so replaces those of the archive.
const Latest = math.MaxUint64

// Add takes note of a row. Rows may come in any order, and more than once.
func (e *Evidence) Add(row *orrerypb.ArchiveRow) {
	e.lastID = max(e.lastID, row.GetExecution().GetId(), row.GetAudit().GetId())
	if row.Number != Latest {
		e.lastID = max(e.lastID, row.Number)
		e.written.add(row, e.snapshot.GetArchive().GetLastRow())
	}
	if entry := row.GetAudit(); entry != nil && isSince(entry, e.snapshot) {
		e.audit[auditKey{entry.AtNs, entry.Id}] = entry
	}
	if row.GetAccepted() != nil {
		e.addAccepted(row)
	}
	x := row.GetExecution()
	if x == nil || e.endedBefore(x) {
		return
	}
	if IsAccepted(x) {
		e.accepted.ended[x.Id] = true
	}
	switch execution.Reason(x.Reason) {
	case execution.ReasonRestored:
		e.addGuess(x)
	case execution.ReasonResumed: // a withdrawn repair, whose original counts
		e.withdrawn[x.Repairs] = max(e.withdrawn[x.Repairs], FirstCreatedNs(x))
	default:
		e.addToChain(row)
		e.addExecution(x, row.Number)
	}
}

// addGuess takes note of an end that an earlier restore has only guessed. Any true end of the execution replaces it. A
// guess about an execution of the snapshot is left out, since this restore makes its own.
func (e *Evidence) addGuess(x *orrerypb.ExecutionRecord) {
	if x.Id > e.snapshot.GetLastExecution() && x.SkippedToNs == 0 {
		e.addToChain(rowOf(x))
		e.jobOf(x).guessed.add(x)
	}
}

func (e *Evidence) addToChain(row *orrerypb.ArchiveRow) {
	if row.GetExecution().Root <= e.snapshot.GetLastExecution() {
		e.ends.add(row)
	} else {
		e.chains.add(row)
	}
}

// endedBefore reports whether an execution had ended when the snapshot was taken. Its stamp alone does not tell: the
// time may have gone back since.
func (e *Evidence) endedBefore(x *orrerypb.ExecutionRecord) bool {
	_, wasOpen := slices.BinarySearch(e.open, x.Id)
	return !wasOpen && x.Id <= e.snapshot.GetLastExecution() && x.ClosedNs < e.snapshot.GetLastAtNs()
}

// isSince reports whether an entry of an audit log was made after the snapshot with these counters.
func isSince(entry *orrerypb.AuditRecord, snapshot *orrerypb.StateMeta) bool {
	return entry.Id > snapshot.GetLastAudit()
}

// jobOf returns what is known of the job of an execution, for the caller to add to.
func (e *Evidence) jobOf(x *orrerypb.ExecutionRecord) *JobEvidence {
	if e.jobs[x.Uid] == nil {
		e.jobs[x.Uid] = &JobEvidence{Name: x.JobName, Bookings: map[string]*orrerypb.Booking{}, rows: map[string]uint64{}}
	}
	return e.jobs[x.Uid]
}

func (e *Evidence) addExecution(x *orrerypb.ExecutionRecord, row uint64) {
	j := e.jobOf(x)
	j.LastID = max(j.LastID, x.Id)
	j.dueTimes.add(x)
	if RanDueTime(x) {
		j.LastDue = max(j.LastDue, x.DueNs)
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
	started := len(x.Slots) > 0 || x.Progress.GetSlots() > 0
	return started && work.IsForDueTime(x)
}

// LacksValues reports whether an execution has lost its secret values, as those in the archive have.
func LacksValues(x *orrerypb.ExecutionRecord) bool {
	for _, sealed := range x.Given.GetSealed() {
		if len(sealed) == 0 {
			return true
		}
	}
	return false
}

// bookingOf returns the booking that a closed execution leaves behind.
func bookingOf(x *orrerypb.ExecutionRecord) *orrerypb.Booking {
	b := &orrerypb.Booking{
		AtNs: x.ClosedNs, Date: x.Date, Source: x.Source, Author: x.Author, Member: x.Prefers, SeenBy: x.SeenBy,
		Execution: x.Id, Outcome: x.Outcome, Reason: x.Reason,
	}
	if x.Outcome != uint32(execution.OutcomeSucceeded) && !LacksValues(x) {
		b.DueNs = x.DueNs
		b.Values = x.Given
		b.Scope = x.Scope
	}
	return b
}

// LastIDIn returns the highest id or number of any row. Another cluster may have come that far from the same snapshot.
func LastIDIn(e *Evidence) uint64 { return e.lastID }

// JobsIn returns what each job has run, by uid. It must not be modified.
func JobsIn(e *Evidence) map[uint64]*JobEvidence { return e.jobs }

// EndsIn returns the ends of the snapshot's executions, of their repairs and of the jobs after them, by id. A repair or
// a job that was accepted, and whose end is not known, has no outcome. The records must not be modified.
func EndsIn(e *Evidence) []*orrerypb.ExecutionRecord {
	ends := maps.Clone(e.ends)
	for _, x := range e.unended() {
		if x.Root <= e.snapshot.GetLastExecution() {
			ends.add(rowOf(x))
		}
	}
	return e.withSecrets(ends.sorted())
}

// UnendedIn returns the audit entries of the runs by hand of which nothing else is known, oldest first.
func UnendedIn(e *Evidence) []*orrerypb.AuditRecord {
	return slices.DeleteFunc(AuditIn(e), func(entry *orrerypb.AuditRecord) bool {
		isKnown := e.accepted.ended[entry.Execution] || e.accepted.executions[entry.Execution] != nil
		return entry.Action != ActionRunJob || entry.Execution == 0 || isKnown
	})
}

// RetriesIn returns the audit entries of the retries since the snapshot, oldest first, without those that were
// withdrawn. Each names the original.
func RetriesIn(e *Evidence) []*orrerypb.AuditRecord {
	return slices.DeleteFunc(AuditIn(e), func(entry *orrerypb.AuditRecord) bool {
		return entry.Action != ActionRetry || entry.AtNs <= e.withdrawn[entry.Execution]
	})
}

// AuditIn returns the entries of the audit log since the snapshot, oldest first.
func AuditIn(e *Evidence) []*orrerypb.AuditRecord {
	return slices.SortedFunc(maps.Values(e.audit), func(a, b *orrerypb.AuditRecord) int {
		return cmp.Or(cmp.Compare(a.Id, b.Id), cmp.Compare(a.AtNs, b.AtNs))
	})
}
