package blackbox

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// scope returns the editions of a scope.
func (es editions) scope(name string) editions {
	return slices.DeleteFunc(slices.Clone(es), func(e edition) bool { return e.Kind != scenario.KindScope || e.Name != name })
}

// inScope reports whether the job's scope is not defined, or admits a member at some time.
func (j *job) inScope(m promise.Member, es editions) bool {
	es = es.scope(j.Scope)
	return len(es) == 0 || slices.ContainsFunc(es, func(e edition) bool {
		hasUser := e.RunAs[0] == "any" || slices.Contains(strings.Split(m.RunAs, ","), cmp.Or(j.Su, e.RunAs[0]))
		return hasUser && !slices.ContainsFunc(e.Members, func(p scenario.Place) bool { return m.Tags[p.Key] != p.Value })
	})
}
