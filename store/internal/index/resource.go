package index

import (
	"math"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// UsesResources reports whether an execution of a version gets its members in a line; see [leader.Lined].
func UsesResources(x *orrerypb.ExecutionRecord, def *defs.Definition) bool {
	return x.GetUnderQuota() || (def != nil && len(def.Job.Uses) > 0)
}

// LastTurn returns a turn after those of all executions of a priority.
func LastTurn(priority int) Turn { return TurnOf(RankOf(priority), 1<<idBits-1) }

// HoldsResources reports whether an open execution holds what it uses.
func HoldsResources(x *orrerypb.ExecutionRecord) bool {
	return facts.IsRunning(x) || x.Progress.GetKeepsResources()
}

// appendUses adds the index keys of an execution that holds resources, or waits for them.
func appendUses(keys []Key, x *orrerypb.ExecutionRecord, def *defs.Definition) []Key {
	for name, n := range defs.UsesOf(x, def) {
		if HoldsResources(x) {
			if x.Progress.GetItems() {
				n = min(n, math.MaxInt64/2/orrery.MaxItems) * int64(x.Progress.Running)
			}
			keys = append(keys, Key{records.Holds.Key(name, x.Id), records.Number(uint64(n))})
		} else if x.Ready {
			keys = append(keys, Key{
				records.Wants.Key(name, uint64(TurnOf(x.Rank, orrery.ExecutionID(x.Id)))), records.Number(uint64(n)),
			})
		}
	}
	return keys
}

// Held returns how much of a resource executions hold.
func Held(t *kv.Tx, name string) (n int64) {
	t.Scan(records.Holds.Of(name), "", func(_, amount string) bool {
		n = min(n+int64(records.ParseNumber(amount)), math.MaxInt64/2)
		return true
	})
	return n
}
