package blackbox

import (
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
	return len(es) == 0 || slices.ContainsFunc(es, func(e edition) bool { return j.admits(e, m) })
}

// admits reports whether an edition of the job's scope lets it run on a member.
func (j *job) admits(e edition, m promise.Member) bool {
	user := e.RunAs[0]
	if slices.Contains(e.RunAs, j.Su) {
		user = j.Su
	}
	return (user == "any" || slices.Contains(strings.Split(m.RunAs, ","), user)) && hasTags(m, e.Members)
}

// barred returns, by member, when a job may not have been allowed to run there: by its scope, or because it has parameters
// or a scope and the member was not upgraded yet.
func (j *judge) barred(job *job) map[string]spans {
	barred := map[string]spans{}
	for _, m := range j.history.Members {
		var all []span
		for _, e := range j.editions.scope(job.Scope) {
			if !job.admits(e, m) {
				all = append(all, span{e.may.from, min(e.may.to, forever-spare) + spare})
			}
		}
		if j.former && (job.Params != nil || len(j.editions.scope(job.Scope)) > 0) {
			all = append(all, span{0, min(j.history.Upgraded(m.Name), forever-settle) + settle})
		}
		barred[m.Name] = join(all)
	}
	return barred
}
