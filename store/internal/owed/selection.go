package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// The values of a retry serve two purposes. In `job retry invoice -p customer=acme -p rate=2`, the customer says which
// failure is meant, and the rate corrects it. Taking both for corrections of the latest failure would bill acme in
// the place of another customer.

// SelectByValues returns the execution that a retry of x with the changed values is for: the one among the job's undone
// work that has the most of these values. If none has more than x, that is x.
//
// overwritten lists the values of x that the changed ones would replace. It is set only if the person may have meant
// other work: the job has work undone for other values, or has lately run with one of the changed values.
func (all Standings) SelectByValues(
	x *orrerypb.ExecutionRecord, changed map[string]string,
) (selected *orrerypb.ExecutionRecord, overwritten []*orrerypb.Value) {
	l, ok := all.lookUp(x.Uid)
	if !ok || len(changed) == 0 || x.RepairedBy != 0 {
		return x, nil
	}
	valuesOf := func(other *orrerypb.ExecutionRecord) []*orrerypb.Value {
		return values.ForClients(l.withDefinition(other).Def, other)
	}
	selected = x
	best := work.CountMatches(valuesOf(x), changed)
	hasOthers := false
	load.ScanUndone(l.KV, l.job.Uid, func(u *orrerypb.Undone) bool {
		if !u.Owed || u.Execution == x.Id || !l.Sees(u.Scope) {
			return true
		}
		hasOthers = hasOthers || u.Subject != x.Subject
		other := load.Execution(l.KV, u.Execution)
		if other == nil {
			return true
		}
		if n := work.CountMatches(valuesOf(other), changed); n > best {
			selected, best = other, n
		}
		return true
	})
	if best > 0 {
		return selected, nil
	}
	l.ScanLatest(records.Runs.Of(l.job.Uid), func(other *orrerypb.ExecutionRecord) bool {
		hasOthers = hasOthers ||
			(other.Root != x.Root && l.Sees(other.Scope) && work.CountMatches(valuesOf(other), changed) > 0)
		return !hasOthers
	})
	if !hasOthers {
		return x, nil
	}
	return x, slices.DeleteFunc(valuesOf(x), func(v *orrerypb.Value) bool {
		_, isDeclared := l.def.Job.Params[v.Name]
		_, isChanged := changed[v.Name]
		return !work.IsWritten(v) || (isDeclared && !isChanged)
	})
}
