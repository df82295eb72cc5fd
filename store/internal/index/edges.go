package index

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// EdgesOf returns the keys of a job in the indices by which others find it: of edges, and of UUIDs.
func EdgesOf(def *defs.Definition) (keys []Key) {
	for _, need := range slices.Concat(def.Job.Needs, def.Job.WaitFor) {
		var e load.Edge
		same := func(other orrery.Need) bool { return other.Job == need.Job }
		if slices.ContainsFunc(def.Job.Needs, same) {
			e |= load.EdgeNeeds
		}
		if slices.ContainsFunc(def.Job.WaitFor, same) {
			e |= load.EdgeWaits
		}
		keys = append(keys, Key{records.Edges.Key(need.Job, def.Record.Uid), load.EdgeValues[e]})
	}
	if hash := def.Job.UUIDHash(); hash != "" && defs.RunsElsewhere(def) {
		keys = append(keys, Key{Key: records.UUIDs.Key(hash, def.Record.Uid)})
	}
	return keys
}
