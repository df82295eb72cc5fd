package load

import (
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Descendants returns a job and all jobs that depend on it in the given ways, nearest first. name
// returns the name of a job.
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

// Edge is a set of the ways in which one job depends on another.
type Edge uint8

const (
	EdgeNeeds Edge = 1 << iota
	EdgeWaits
	EdgeAny = EdgeNeeds | EdgeWaits
)

// EdgeValues are the values of the index of edges. Released states only have the empty one.
var EdgeValues = [...]string{EdgeNeeds: "", EdgeWaits: "w", EdgeAny: "nw"}

// LinkedIDs returns the uids of the jobs that depend on the given one in one of the given ways.
func LinkedIDs(t *kv.Tx, name string, ways Edge) (uids []uint64) {
	t.Scan(records.Edges.Of(name), "", func(key, value string) bool {
		if ways == EdgeAny || value == EdgeValues[ways] || value == EdgeValues[EdgeAny] {
			uids = append(uids, records.LastNumber(key))
		}
		return true
	})
	return uids
}

// DependentIDs returns the uids of the jobs that run after the given one.
func DependentIDs(t *kv.Tx, name string) []uint64 { return LinkedIDs(t, name, EdgeNeeds) }
