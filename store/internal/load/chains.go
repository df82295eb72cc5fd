package load

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Edge is a set of the ways in which one job depends on another.
type Edge uint8

// The ways in which a job can depend on another job.
const (
	EdgeNeeds Edge = 1 << iota // through needs: the end of the other job starts the job
	EdgeWaits                  // through wait_for: the job's executions wait for the other job
	EdgeAny   = EdgeNeeds | EdgeWaits
)

// EdgeValues maps an Edge to the value that represents it in the index [records.Edges]. EdgeNeeds has the empty value,
// because states from before wait_for stored their edges without a value.
var EdgeValues = [...]string{EdgeNeeds: "", EdgeWaits: "w", EdgeAny: "nw"}

// LinkedIDs returns the uids of the jobs that depend directly on the named job, in at least one of the given ways.
func LinkedIDs(t *kv.Tx, name string, ways Edge) (uids []uint64) {
	t.Scan(records.Edges.Of(name), "", func(key, value string) bool {
		if ways == EdgeAny || value == EdgeValues[ways] || value == EdgeValues[EdgeAny] {
			uids = append(uids, records.LastNumber(key))
		}
		return true
	})
	return uids
}

// ChildIDs returns the uids of the jobs that list the named job in their needs, and so run after it.
func ChildIDs(t *kv.Tx, name string) []uint64 { return LinkedIDs(t, name, EdgeNeeds) }

// Descendants returns uid, followed by the uids of all jobs that depend on that job in the given ways, directly or
// indirectly, in breadth-first order. name must return the name of the job with a given uid.
func Descendants(t *kv.Tx, uid uint64, ways Edge, name func(uid uint64) string) []uint64 {
	all, seen := []uint64{uid}, map[uint64]bool{uid: true}
	for i := 0; i < len(all); i++ {
		for _, child := range LinkedIDs(t, name(all[i]), ways) {
			if !seen[child] {
				all = append(all, child)
				seen[child] = true
			}
		}
	}
	return all
}

// Tree returns the record that tracks one run of a chain, or nil if there is no record. root is the id of the execution
// that began the chain.
func Tree(t *kv.Tx, root uint64) *orrerypb.TreeRecord {
	return records.Load[orrerypb.TreeRecord](t, records.Trees.Key(root))
}

// BriefTree is like [Tree], but does not decode the tables of items, which can be large. The result must not be saved,
// because the tables would be lost.
func BriefTree(t *kv.Tx, root uint64) *orrerypb.TreeRecord {
	record, found := t.Get(records.Trees.Key(root))
	if !found {
		return nil
	}
	tree := new(orrerypb.TreeRecord)
	records.Decode(peek.Without(record, field.TreeTables), tree)
	return tree
}

// ChainOutboxOf returns the pending decisions to run or skip a job after its parents have ended. child is the job's
// uid. The function scans the outbox of all jobs.
func ChainOutboxOf(t *kv.Tx, child uint64) (rows []*orrerypb.OutboxRow) {
	t.Scan(records.ChainOutbox.Prefix, "", func(key, _ string) bool {
		if records.LastNumber(key) == child {
			rows = append(rows, records.Load[orrerypb.OutboxRow](t, key))
		}
		return true
	})
	return rows
}
