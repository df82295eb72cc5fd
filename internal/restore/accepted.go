package restore

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// An archive gets an execution when that has ended. Work that somebody has asked for gets a row as soon as it is
// accepted too, and so does each decision to let work go. A restore can then bring back work that had not ended.

// accepted has the rows about accepted work.
type accepted struct {
	bookings   map[bookingKey]*orrerypb.ArchiveRow  // the latest of each key
	executions map[uint64]*orrerypb.ExecutionRecord // by id, as they were created
	dismissals map[uint64]*orrerypb.Accepted        // by the number of the row
	ended      map[uint64]bool                      // the executions of the kinds that are accepted whose end is known
}

type bookingKey struct {
	uid uint64
	key string
}

func newAccepted() accepted {
	return accepted{
		bookings: map[bookingKey]*orrerypb.ArchiveRow{}, executions: map[uint64]*orrerypb.ExecutionRecord{},
		dismissals: map[uint64]*orrerypb.Accepted{}, ended: map[uint64]bool{},
	}
}

// IsAccepted reports whether a new execution is work that no schedule or booking would bring back after a restore: a
// person has asked for it, or a parent has handed it its input.
func IsAccepted(x *orrerypb.ExecutionRecord) bool {
	switch execution.CauseKind(x.Cause) {
	case execution.CauseManual, execution.CauseBackfill:
		return true
	case execution.CauseRepair:
		return !x.FollowUp
	}
	return x.Origin != 0 && x.Subject == 0
}

// IsInDoubt reports whether nobody has seen an execution end: it has no outcome, or a restore has given it one.
func IsInDoubt(x *orrerypb.ExecutionRecord) bool {
	return x.Outcome == 0 || execution.Reason(x.Reason) == execution.ReasonRestored
}

// addAccepted takes note of a row about accepted work. It keeps no values of work that is known to have succeeded.
func (e *Evidence) addAccepted(row *orrerypb.ArchiveRow) {
	work := row.GetAccepted()
	key := bookingKey{work.Uid, work.Key}
	switch x := work.Execution; {
	case row.Number <= e.snapshot.GetArchive().GetLastRow():
	case x.GetDismissed():
		e.accepted.dismissals[row.Number] = work
	case x != nil:
		e.lastID = max(e.lastID, x.Id)
		if !e.accepted.ended[x.Id] || len(x.Given.GetSealed()) > 0 {
			e.accepted.executions[x.Id] = x
		}
	case row.Number < e.accepted.bookings[key].GetNumber():
	case e.endAfter(row).GetOutcome() != uint32(execution.OutcomeSucceeded):
		e.accepted.bookings[key] = row
	}
}

// endAfter returns the booking in row as the end of its run has recorded it, or nil unless a run of it has ended since
// it was accepted.
func (e *Evidence) endAfter(row *orrerypb.ArchiveRow) *orrerypb.Booking {
	work := row.GetAccepted()
	if j := e.jobs[work.Uid]; j != nil && j.rows[work.Key] > row.Number {
		return j.Bookings[work.Key]
	}
	return nil
}

// unended returns the accepted executions whose ends are not known, in no particular order.
func (e *Evidence) unended() (all []*orrerypb.ExecutionRecord) {
	for id, x := range e.accepted.executions {
		if !e.accepted.ended[id] {
			all = append(all, x)
		}
	}
	return all
}

// withSecrets gives ended executions the secret values with which they were accepted. It modifies the slice.
func (e *Evidence) withSecrets(ends []*orrerypb.ExecutionRecord) []*orrerypb.ExecutionRecord {
	for i, x := range ends {
		if given := e.givenTo(x); given != nil && LacksValues(x) {
			ends[i] = proto.CloneOf(x)
			ends[i].Given = given
		}
	}
	return ends
}

// givenTo returns the values with which an execution or its booking was accepted, or nil.
func (e *Evidence) givenTo(x *orrerypb.ExecutionRecord) *orrerypb.Values {
	booking := e.accepted.bookings[bookingKey{x.Uid, x.Booking}].GetAccepted().GetBooking()
	return cmp.Or(e.accepted.executions[x.Id].GetGiven(), booking.GetValues())
}

// BookingsIn returns the latest that is known of each booking that was made, changed or cancelled since the snapshot,
// and has no run that has ended since. They are in the order of these changes, and must not be modified.
func BookingsIn(e *Evidence) (all []*orrerypb.Accepted) {
	byNumber := func(a, b *orrerypb.ArchiveRow) int { return cmp.Compare(a.Number, b.Number) }
	for _, row := range slices.SortedFunc(maps.Values(e.accepted.bookings), byNumber) {
		if e.endAfter(row) == nil {
			all = append(all, row.GetAccepted())
		}
	}
	return all
}

// AcceptedBooking returns a booking of the job uid as it was last accepted, or nil. It must not be modified.
func AcceptedBooking(e *Evidence, uid uint64, key string) *orrerypb.Accepted {
	return e.accepted.bookings[bookingKey{uid, key}].GetAccepted()
}

// DismissalsIn returns the undone work that was dismissed since the snapshot, in that order. The execution of each has
// only an id and a date.
func DismissalsIn(e *Evidence) (all []*orrerypb.Accepted) {
	for _, number := range slices.Sorted(maps.Keys(e.accepted.dismissals)) {
		all = append(all, e.accepted.dismissals[number])
	}
	return all
}
