package restore

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// If a restore cannot read its archive, the leader reads it later. The state is in use by then, so the evidence reaches
// it through the log: as commands with rows, from which every server builds the evidence again.

// The limits of one command, which then applies within some milliseconds. A chain is never split.
const (
	lessonRows  = 200
	lessonBytes = 256 << 10
)

// MarkUnread records that the archive at a location could not be read in full, and is to be read again later.
func MarkUnread(e *Evidence, at *orrerypb.ArchiveLocation) {
	e.unread = &orrerypb.UnreadArchive{
		Location:      at,
		LastAtNs:      e.snapshot.GetLastAtNs(),
		LastExecution: e.snapshot.GetLastExecution(),
		LastAudit:     e.snapshot.GetLastAudit(),
		LastRow:       e.snapshot.GetArchive().GetLastRow(),
	}
	if len(e.open) > 0 {
		e.unread.FirstOpen = e.open[0]
	}
}

// UnreadIn returns a copy of what [MarkUnread] has recorded, or nil. e may be nil.
func UnreadIn(e *Evidence) *orrerypb.UnreadArchive {
	if e == nil {
		return nil
	}
	return proto.CloneOf(e.unread)
}

// SnapshotOf returns the arguments of [NewEvidence] for an archive that is read later.
func SnapshotOf(u *orrerypb.UnreadArchive) (counters *orrerypb.StateMeta, open []uint64) {
	counters = &orrerypb.StateMeta{
		LastAtNs: u.LastAtNs, LastExecution: u.LastExecution, LastAudit: u.LastAudit,
		Archive: &orrerypb.ArchiveState{LastRow: u.LastRow},
	}
	if u.FirstOpen != 0 {
		open = []uint64{u.FirstOpen}
	}
	return counters, open
}

// Lessons returns the commands that give some evidence to a state which was restored at a time, in Unix nanoseconds.
// They must be applied in order. There is at least one.
func Lessons(e *Evidence, restoredNs int64) []*orrerypb.Learn {
	all := []*orrerypb.Learn{{RestoredNs: restoredNs}}
	size, number := 0, e.snapshot.GetArchive().GetLastRow()
	for _, group := range e.groups() {
		last := all[len(all)-1]
		if len(last.Rows) >= lessonRows || size >= lessonBytes {
			last = &orrerypb.Learn{RestoredNs: restoredNs}
			all = append(all, last)
			size = 0
		}
		for _, row := range group {
			number++
			row.Number = number
			last.Rows = append(last.Rows, row)
			size += proto.Size(row)
		}
	}
	all[len(all)-1].IsLast = true
	return all
}

// groups returns new rows, without numbers, that say all that the evidence knows. Each group must be applied together.
// The audit log comes first, because it has the revocations.
func (e *Evidence) groups() (all [][]*orrerypb.ArchiveRow) {
	for _, entry := range AuditIn(e) {
		all = append(all, []*orrerypb.ArchiveRow{{Body: &orrerypb.ArchiveRow_Audit{Audit: entry}}})
	}
	byRoot := map[uint64][]*orrerypb.ArchiveRow{}
	for _, x := range slices.Concat(EndsIn(e), slices.Concat(ChainsIn(e)...)) {
		row := rowOf(x)
		if x.Outcome == 0 {
			row = rowOfAccepted(&orrerypb.Accepted{Uid: x.Uid, Job: x.JobName, Scope: x.Scope, Execution: x})
		}
		byRoot[x.Root] = append(byRoot[x.Root], row)
	}
	for _, root := range slices.Sorted(maps.Keys(byRoot)) {
		all = append(all, byRoot[root])
	}
	for _, work := range slices.Concat(e.endedBookings(), BookingsIn(e), DismissalsIn(e)) {
		all = append(all, []*orrerypb.ArchiveRow{rowOfAccepted(work)})
	}
	return all
}

// endedBookings returns the bookings whose runs have ended, but were beyond the limit on chains.
func (e *Evidence) endedBookings() (all []*orrerypb.Accepted) {
	for _, uid := range slices.Sorted(maps.Keys(e.jobs)) {
		j := e.jobs[uid]
		for _, key := range slices.Sorted(maps.Keys(j.Bookings)) {
			b := j.Bookings[key]
			if e.chains.isCut && execution.Outcome(b.Outcome) != execution.OutcomeNone {
				all = append(all, &orrerypb.Accepted{Uid: uid, Job: j.Name, Scope: b.Scope, Key: key, Booking: b})
			}
		}
	}
	return all
}

func rowOf(x *orrerypb.ExecutionRecord) *orrerypb.ArchiveRow {
	return &orrerypb.ArchiveRow{Body: &orrerypb.ArchiveRow_Execution{Execution: x}}
}

func rowOfAccepted(work *orrerypb.Accepted) *orrerypb.ArchiveRow {
	return &orrerypb.ArchiveRow{Body: &orrerypb.ArchiveRow_Accepted{Accepted: work}}
}
