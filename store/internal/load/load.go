package load

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Backfill returns the record of a backfill, or nil.
func Backfill(t *kv.Tx, id uint64) *orrerypb.BackfillRecord {
	if id == 0 {
		return nil
	}
	return records.Load[orrerypb.BackfillRecord](t, records.Backfills.Key(id))
}

// Record is a key with its encoded value.
type Record struct{ Key, Value string }

func Records(t *kv.Tx, prefix string) (all []Record) {
	t.Scan(prefix, "", func(key, value string) bool {
		all = append(all, Record{key, value})
		return true
	})
	return all
}

// Booking returns a booking, without its key, or nil.
func Booking(t *kv.Tx, uid uint64, key string) *orrerypb.Booking {
	return records.Load[orrerypb.Booking](t, records.Bookings.Key(uid, key))
}

// FirstBooking returns the earliest booking of a job in one of their indices, or 0 and "".
func FirstBooking(t *kv.Tx, index records.ByOwnerAndTime, uid uint64) (at int64, key string) {
	if first := records.FirstKey(t, index.Of(uid)); first != "" {
		_, at, key = index.Split(first)
	}
	return at, key
}

// Tree returns the tree of a root, or nil.
func Tree(t *kv.Tx, root uint64) *orrerypb.TreeRecord {
	return records.Load[orrerypb.TreeRecord](t, records.Trees.Key(root))
}

// BriefTree is like Tree, without the tables. The tree must not be saved.
func BriefTree(t *kv.Tx, root uint64) *orrerypb.TreeRecord {
	record, found := t.Get(records.Trees.Key(root))
	if !found {
		return nil
	}
	tree := new(orrerypb.TreeRecord)
	records.Decode(peek.Without(record, field.TreeTables), tree)
	return tree
}

// OutboxOf returns the decisions that are due for a job.
func OutboxOf(t *kv.Tx, child uint64) (rows []*orrerypb.OutboxRow) {
	t.Scan(records.ChainOutbox.Prefix, "", func(key, _ string) bool {
		if records.LastNumber(key) == child {
			rows = append(rows, records.Load[orrerypb.OutboxRow](t, key))
		}
		return true
	})
	return rows
}

// Meta returns the settings and counters of the whole state.
func Meta(t *kv.Tx) *orrerypb.StateMeta {
	return cmp.Or(
		records.Load[orrerypb.StateMeta](t, records.Meta.Key()),
		&orrerypb.StateMeta{Version: feature.Basics.Version()},
	)
}

// UID returns the uid of the job that currently has the name.
func UID(t *kv.Tx, name string) (uid uint64, ok bool) {
	value, ok := t.Get(records.Names.Key(name))
	if !ok {
		return 0, false
	}
	return records.ParseNumber(value), true
}

// Job returns the state of a job, or nil. Deleted jobs are included while some of their
// records are kept.
func Job(t *kv.Tx, uid uint64) *orrerypb.JobState {
	return records.Load[orrerypb.JobState](t, records.Jobs.Key(uid))
}

// Definition returns a version of a job, or nil if it is no longer kept.
func Definition(t *kv.Tx, uid, version uint64) *orrerypb.JobRecord {
	return records.Load[orrerypb.JobRecord](t, records.Definitions.Key(uid, version))
}

// Execution returns an execution, open or closed, or nil.
func Execution(t *kv.Tx, id uint64) *orrerypb.ExecutionRecord {
	return records.Load[orrerypb.ExecutionRecord](t, records.Executions.Key(id))
}

// OpenIDs returns the open executions of a job, oldest first.
func OpenIDs(t *kv.Tx, uid uint64) []uint64 {
	ids := records.AllIDs(t, records.Open.Of(uid))
	SortInSteps(t, ids) // those that have followed an edit are under a later version
	return ids
}

// PastIDs returns the latest closed executions of a job, without those set aside: runs, oldest first, then skips.
func PastIDs(t *kv.Tx, uid uint64) []uint64 {
	return append(records.AllIDs(t, records.Runs.Of(uid)), records.AllIDs(t, records.Skips.Of(uid))...)
}

// KeptIDs returns all closed executions of a job, in no order.
func KeptIDs(t *kv.Tx, uid uint64) []uint64 {
	return slices.Concat(
		records.AllIDs(t, records.RunsAside.Of(uid)),
		records.AllIDs(t, records.SkipsAside.Of(uid)),
		PastIDs(t, uid),
	)
}

// CountUsers returns the number of jobs in the index of a definition.
func CountUsers(t *kv.Tx, ref string) uint64 {
	value, _ := t.Get(records.UserCounts.Key(ref))
	return records.ParseNumber(cmp.Or(value, "0"))
}

// UsersAfter returns up to limit jobs in the index of a definition, after a given one.
func UsersAfter(t *kv.Tx, ref string, after uint64, limit int) (uids []uint64) {
	t.Scan(records.Users.Of(ref), records.Users.Key(ref, after+1), func(key, _ string) bool {
		uids = append(uids, records.LastNumber(key))
		return len(uids) < limit
	})
	return uids
}

// SortInSteps is [slices.Sort] for a query.
func SortInSteps[T cmp.Ordered](t *kv.Tx, all []T) {
	slices.SortFunc(all, func(a, b T) int {
		t.Spend(1)
		return cmp.Compare(a, b)
	})
}

func Slot(t *kv.Tx, id uint64, i int) *orrerypb.SlotRecord {
	return records.Load[orrerypb.SlotRecord](t, records.Slots.Key(id, uint64(i)))
}

// DecodeBrief decodes a stored execution for a list: without what grows with its items, which it does not even decode.
func DecodeBrief(record string) *orrerypb.ExecutionRecord {
	if peek.Bytes(record, field.ExecutionProgress) != "" || peek.Bytes(record, field.ExecutionOthers) != "" ||
		peek.Bytes(peek.Bytes(record, field.ExecutionRerun), field.ItemText) != "" {
		record = peek.Without(record, field.ExecutionSlots, field.ExecutionRerun, field.ExecutionCarried, field.ExecutionOthers)
	}
	x := new(orrerypb.ExecutionRecord)
	records.Decode(record, x)
	return x
}

// Undone returns a record, or nil.
func Undone(t *kv.Tx, uid uint64, work string) *orrerypb.Undone {
	return records.Load[orrerypb.Undone](t, records.Undone.Key(uid, work))
}

// ScanUndone gives visit the records of a job, newest first, until it returns false.
func ScanUndone(t *kv.Tx, uid uint64, visit func(*orrerypb.Undone) bool) {
	t.ScanDown(records.UndoneAges.Of(uid), "", func(key, _ string) bool {
		_, _, work := records.UndoneAges.Split(key)
		return visit(Undone(t, uid, work))
	})
}
