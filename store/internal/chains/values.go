package chains

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

func rootValues(x *txn.Execution) *orrerypb.Values {
	if x.Def == nil {
		return x.Inherited
	}
	return values.OfRoot(&x.Def.Job, x.ExecutionRecord)
}

// Inherit returns what a job gets of a root's values.
func Inherit(tx *txn.Tx, j *txn.Job, values *orrerypb.Values) *orrerypb.Values {
	return FromScope(tx, j, values, values.GetScope())
}

// FromScope returns what a job gets of values that were given in a scope. values may be nil.
func FromScope(tx *txn.Tx, j *txn.Job, values *orrerypb.Values, scope string) *orrerypb.Values {
	if len(values.GetSealed()) == 0 || getsSecretsOf(tx.State, j, scope) {
		return values
	}
	plain := &orrerypb.Values{Plain: values.Plain}
	if tx.Has(feature.CurrentValues) {
		plain.Withheld = append(slices.Sorted(maps.Keys(values.Sealed)), values.Withheld...)
	}
	return plain
}

// KeepResults prepares a record for the result of a slot's latest attempt. Only the results of the
// last attempt count, so those of earlier attempts are dropped.
func KeepResults(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord) {
	last := facts.LastAttempt(slot)
	if !tx.Has(feature.Values) {
		return // older servers keep them too, as a field that they do not know
	}
	for _, a := range slot.Attempts {
		if results := a.Result.GetResults(); a != last && len(results) > 0 {
			a.Result = values.WithResults(a.Result, nil)
			if tx.Knob("results-of-first-attempt") {
				last.Result = values.WithResults(last.Result, results)
			}
		}
	}
	x.ByMember = x.ByMember || (len(last.Result.GetResults()) > 0 && runsOnSeveral(x.Def, x.ExecutionRecord))
}

// runsOnSeveral reports whether a job asks for all matching members or for several, or the cluster's settings gave
// an execution several.
func runsOnSeveral(def *defs.Definition, x *orrerypb.ExecutionRecord) bool {
	return len(x.Slots) > 1 || x.Progress != nil || def.Job.Placement(orrery.ClusterConfig{}).Count() != 1
}
