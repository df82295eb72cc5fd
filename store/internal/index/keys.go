package index

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Key is one key of an index and its value.
type Key struct{ Key, Value string }

// KeysOf returns all index keys that an execution must have, including its timers. def is the execution's version of
// the job, and may be nil if the execution is closed. The timers of slots that are stored in records of their own are
// not included; see [BackoffTimer].
func KeysOf(x *orrerypb.ExecutionRecord, def *defs.Definition) []Key {
	if x.Outcome != uint32(execution.OutcomeNone) {
		return []Key{
			{Key: historyOf(x).Key(x.Uid, x.Id), Value: pick.If(x.Undone, facts.KeptForRepair, "")},
			{Key: records.Closed.Key(x.ClosedNs, x.Id)},
		}
	}
	keys := make([]Key, 0, 4)
	keys = append(keys, Key{Key: records.Open.Key(x.Uid, x.JobVersion, x.Id)})
	switch {
	case facts.AwaitsPing(x):
		keys = append(keys, Key{Key: records.Expected.Key(x.Uid, x.Id)})
	case facts.AwaitsJobs(x):
		keys = append(keys, Key{Key: records.Queued.KeyOnDate(x.Uid, LaneAwaiting, x.Date, x.Id)})
	case facts.WaitsInLane(x):
		keys = append(keys, Key{Key: records.Queued.Key(x.Uid, LaneOf(x), x.Id)})
	case !facts.HasSlots(x) && UsesResources(x, def):
		keys = append(keys, Key{Key: records.InLine.Key(x.Id)})
	case !facts.HasSlots(x):
		keys = append(keys, Key{Key: records.Ready.Key(uint64(TurnOf(x.Rank, execution.ID(x.Id))))})
	case HoldsResources(x), x.Progress.GetDue() > 0:
		keys = append(keys, Key{Key: records.Assigned.Key(x.Id)})
		if facts.HasOrphan(x) {
			keys = append(keys, Key{Key: records.Orphans.Key(x.Id)})
		}
	}
	return appendTimers(appendUses(keys, x, def), x, def)
}

// historyOf returns the history index that lists a closed execution. Runs and skips have separate indices, and so have
// the executions that are set aside: kept beyond the job's history limit.
func historyOf(x *orrerypb.ExecutionRecord) records.ByOwner {
	switch {
	case x.Aside && x.Skips > 0:
		return records.SkipsAside
	case x.Aside:
		return records.RunsAside
	case x.Skips > 0:
		return records.Skips
	}
	return records.Runs
}

// KeysOfDefinition returns the index keys that follow from a job's definition: an edge from each job in its needs or
// wait_for and, for a job that runs elsewhere, the hash of the UUID by which pings find the job. A job that is in both
// lists yields the same key twice.
func KeysOfDefinition(def *defs.Definition) (keys []Key) {
	for _, need := range slices.Concat(def.Job.Needs, def.Job.WaitFor) {
		var e load.Edge
		same := func(other job.Need) bool { return other.Job == need.Job }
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
