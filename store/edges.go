package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// edge is a set of the ways in which one job depends on another.
type edge uint8

const (
	edgeNeeds edge = 1 << iota
	edgeWaits
	edgeAny = edgeNeeds | edgeWaits
)

// edgeValues are the values of the index of edges. Released states only have the empty one.
var edgeValues = [...]string{edgeNeeds: "", edgeWaits: "w", edgeAny: "nw"}

// edgesOf returns the keys of a job in the indices by which others find it: of edges, and of UUIDs.
func edgesOf(def *Definition) (keys []indexKey) {
	for _, need := range slices.Concat(def.Job.Needs, def.Job.WaitFor) {
		var e edge
		same := func(other orrery.Need) bool { return other.Job == need.Job }
		if slices.ContainsFunc(def.Job.Needs, same) {
			e |= edgeNeeds
		}
		if slices.ContainsFunc(def.Job.WaitFor, same) {
			e |= edgeWaits
		}
		keys = append(keys, indexKey{records.Edges.Key(need.Job, def.Record.Uid), edgeValues[e]})
	}
	if hash := def.Job.UUIDHash(); hash != "" && def.elsewhere {
		keys = append(keys, indexKey{key: records.UUIDs.Key(hash, def.Record.Uid)})
	}
	return keys
}

// linkedIDs returns the uids of the jobs that depend on the given one in one of the given ways.
func linkedIDs(t *tx, name string, ways edge) (uids []uint64) {
	t.Scan(records.Edges.Of(name), "", func(key, value string) bool {
		if ways == edgeAny || value == edgeValues[ways] || value == edgeValues[edgeAny] {
			uids = append(uids, records.LastNumber(key))
		}
		return true
	})
	return uids
}

// dependentIDs returns the uids of the jobs that run after the given one.
func dependentIDs(t *tx, name string) []uint64 { return linkedIDs(t, name, edgeNeeds) }
