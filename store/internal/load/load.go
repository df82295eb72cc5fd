package load

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Meta returns the settings and counters of the whole state. For an empty state, it returns a record at the first
// version, never nil.
func Meta(t *kv.Tx) *orrerypb.StateMeta {
	return cmp.Or(
		records.Load[orrerypb.StateMeta](t, records.Meta.Key()),
		&orrerypb.StateMeta{Version: feature.Basics.Version()},
	)
}

// UID returns the uid of the job that currently has the name. ok is false if no job has the name.
func UID(t *kv.Tx, name string) (uid uint64, ok bool) {
	value, ok := t.Get(records.Names.Key(name))
	if !ok {
		return 0, false
	}
	return records.ParseNumber(value), true
}

// Job returns the state of a job, such as its next due time and counters, or nil if there is no record. A deleted job
// keeps its record as long as other records refer to the job.
func Job(t *kv.Tx, uid uint64) *orrerypb.JobState {
	return records.Load[orrerypb.JobState](t, records.Jobs.Key(uid))
}

// Definition returns one version of a job's definition exactly as stored, or nil if that version is no longer kept.
func Definition(t *kv.Tx, uid, version uint64) *orrerypb.JobRecord {
	return records.Load[orrerypb.JobRecord](t, records.Definitions.Key(uid, version))
}

// Execution returns an open or closed execution, or nil if there is no record. The record of an open fan-out lacks its
// slots, which txn.LoadSlots adds.
func Execution(t *kv.Tx, id uint64) *orrerypb.ExecutionRecord {
	return records.Load[orrerypb.ExecutionRecord](t, records.Executions.Key(id))
}

// Slot returns slot i of the open fan-out with the given execution id, or nil if that slot has no record of its own.
func Slot(t *kv.Tx, id uint64, i int) *orrerypb.SlotRecord {
	return records.Load[orrerypb.SlotRecord](t, records.Slots.Key(id, uint64(i)))
}

// OpenIDs returns the ids of a job's open executions, oldest first.
func OpenIDs(t *kv.Tx, uid uint64) []uint64 {
	ids := records.AllIDs(t, records.Open.Of(uid))
	// The index is ordered by job version first, and an old execution may have switched to a newer version.
	SortInSteps(t, ids)
	return ids
}

// RecentClosedIDs returns the ids in a job's recent history: first the runs, then the skips, each oldest first. It
// omits the executions that are set aside, which are older ones that are kept beyond the job's history limit.
func RecentClosedIDs(t *kv.Tx, uid uint64) []uint64 {
	return append(records.AllIDs(t, records.Runs.Of(uid)), records.AllIDs(t, records.Skips.Of(uid))...)
}

// AllClosedIDs returns the ids of all closed executions that a job still has, in no particular order.
func AllClosedIDs(t *kv.Tx, uid uint64) []uint64 {
	return slices.Concat(
		records.AllIDs(t, records.RunsAside.Of(uid)),
		records.AllIDs(t, records.SkipsAside.Of(uid)),
		RecentClosedIDs(t, uid),
	)
}

// Backfill returns the record of a backfill, or nil if there is no record or id is 0.
func Backfill(t *kv.Tx, id uint64) *orrerypb.BackfillRecord {
	if id == 0 {
		return nil
	}
	return records.Load[orrerypb.BackfillRecord](t, records.Backfills.Key(id))
}

// Booking returns the booking that a job has under a key, or nil. The booking's field Key is not filled in.
func Booking(t *kv.Tx, uid uint64, key string) *orrerypb.Booking {
	return records.Load[orrerypb.Booking](t, records.Bookings.Key(uid, key))
}

// FirstBooking returns the time and key of a job's earliest booking in an index such as [records.WaitingBookings]. It
// returns 0 and "" if the job has no booking in that index.
func FirstBooking(t *kv.Tx, index records.ByOwnerAndTime, uid uint64) (at int64, key string) {
	if first := records.FirstKey(t, index.Of(uid)); first != "" {
		_, at, key = index.Split(first)
	}
	return at, key
}

// Undone returns the record of one piece of work that a job has left undone, or nil. work is the name that identifies
// the date and values of the work.
func Undone(t *kv.Tx, uid uint64, work string) *orrerypb.Undone {
	return records.Load[orrerypb.Undone](t, records.Undone.Key(uid, work))
}

// ScanUndone calls visit for each record of a job's undone work, newest first, until visit returns false.
func ScanUndone(t *kv.Tx, uid uint64, visit func(*orrerypb.Undone) bool) {
	t.ScanDown(records.UndoneAges.Of(uid), "", func(key, _ string) bool {
		_, _, work := records.UndoneAges.Split(key)
		return visit(Undone(t, uid, work))
	})
}

// CountUsers returns how many jobs use a calendar or resource, or are held by a pause. ref is the kind and name of that
// definition, such as "calendar/holidays".
func CountUsers(t *kv.Tx, ref string) uint64 {
	value, _ := t.Get(records.UserCounts.Key(ref))
	return records.ParseNumber(cmp.Or(value, "0"))
}

// UsersAfter returns one page of the jobs that [CountUsers] counts: up to limit uids that are greater than after, in
// ascending order. limit must be positive.
func UsersAfter(t *kv.Tx, ref string, after uint64, limit int) (uids []uint64) {
	t.Scan(records.Users.Of(ref), records.Users.Key(ref, after+1), func(key, _ string) bool {
		uids = append(uids, records.LastNumber(key))
		return len(uids) < limit
	})
	return uids
}

// Record is a key with its encoded value.
type Record struct{ Key, Value string }

// Records returns all records whose keys begin with prefix, in key order. Unlike during a scan, the caller may write to
// the state while it iterates over the result.
func Records(t *kv.Tx, prefix string) (all []Record) {
	t.Scan(prefix, "", func(key, value string) bool {
		all = append(all, Record{key, value})
		return true
	})
	return all
}

// SortInSteps sorts like [slices.Sort], but counts each comparison as work. A query that sorts a long list can
// therefore be paused to let log entries apply; see [kv.Tx.Spend].
func SortInSteps[T cmp.Ordered](t *kv.Tx, all []T) {
	slices.SortFunc(all, func(a, b T) int {
		t.Spend(1)
		return cmp.Compare(a, b)
	})
}

// LastBoot returns the boot id that was last recorded for a member, or "" if there is none. key is the member's key in
// [records.Boots].
func LastBoot(t *kv.Tx, key string) string { return records.Load[orrerypb.Boot](t, key).GetBoot() }
