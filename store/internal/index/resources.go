package index

import (
	"math"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// UsesResources reports whether an execution needs resources before it can start, because its job names some or its
// scope has a quota of runs. def is the execution's version of the job. Both arguments may be nil.
func UsesResources(x *orrerypb.ExecutionRecord, def *defs.Definition) bool {
	return x.GetUnderQuota() || (def != nil && len(def.Job.Uses) > 0)
}

// HoldsResources reports whether an open execution currently occupies the resources that it uses. An execution does so
// while an attempt runs. A roll, which goes through members a few at a time, also keeps its resources between attempts.
func HoldsResources(x *orrerypb.ExecutionRecord) bool {
	return facts.IsRunning(x) || x.Progress.GetKeepsResources()
}

// HeldAmount returns how much of the named resource all executions hold together. The sum is capped at half of
// math.MaxInt64, to avoid overflow.
func HeldAmount(t *kv.Tx, name string) (n int64) {
	t.Scan(records.Holds.Of(name), "", func(_, amount string) bool {
		n = min(n+int64(records.ParseNumber(amount)), math.MaxInt64/2)
		return true
	})
	return n
}

// appendUses appends one index key for each resource that an execution holds or waits for. The key's value is the
// amount.
func appendUses(keys []Key, x *orrerypb.ExecutionRecord, def *defs.Definition) []Key {
	for name, n := range defs.UsesOf(x, def) {
		if HoldsResources(x) {
			if x.Progress.GetItems() {
				// Each running item holds the full amount. The cap keeps the product from overflowing.
				n = min(n, math.MaxInt64/2/job.MaxItems) * int64(x.Progress.Running)
			}
			keys = append(keys, Key{records.Holds.Key(name, x.Id), records.Number(uint64(n))})
		} else if x.Ready {
			keys = append(keys, Key{
				records.Wants.Key(name, uint64(TurnOf(x.Rank, execution.ID(x.Id)))), records.Number(uint64(n)),
			})
		}
	}
	return keys
}
