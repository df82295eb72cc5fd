package reference

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// misfits reports whether another version of its job lacks a parameter that a run has a value for, or requires a new
// one that no other job can give it, or would look for values in other jobs than those that it has followed, or
// in a result that they lack.
func (r *Run) misfits(next *Version) bool {
	needed := func(v *Version) (jobs []string) {
		for _, need := range v.Schedule.Needs {
			jobs = append(jobs, need.Job)
		}
		return slices.Sorted(slices.Values(jobs))
	}
	if r.parents != nil && (len(next.Params) > 0 || next.Each.From != "") && !slices.Equal(needed(r.Def), needed(next)) {
		return true
	}
	param := func(v *Version, name string) (p scenario.Param, declared bool) {
		i := slices.IndexFunc(v.Params, func(p scenario.Param) bool { return p.Name == name })
		if i < 0 {
			return p, false
		}
		return v.Params[i], true
	}
	edited := *r
	edited.Def = next
	losesHanded := func(p scenario.Param) bool {
		now, declared := param(next, p.Name)
		p.Default = ""
		switch {
		case r.given[p.Name] != "":
			return false
		case !declared:
			return r.value(p) != ""
		}
		return r.handed(cmp.Or(p.From, p.Name)) != "" && edited.handed(cmp.Or(now.From, now.Name)) == ""
	}
	if r.parents != nil && slices.ContainsFunc(r.Def.Params, losesHanded) {
		return true
	}
	lacksOne := func(v *Version) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(r.given)), func(name string) bool {
			_, declared := param(v, name)
			return !declared
		})
	}
	if lacksOne(next) {
		return !lacksOne(r.Def)
	}
	return r.parents == nil && slices.ContainsFunc(next.Params, func(p scenario.Param) bool {
		was, had := param(r.Def, p.Name)
		_, given := r.given[p.Name]
		return p.Default == "" && !given && (!had || was.Default != "")
	})
}
