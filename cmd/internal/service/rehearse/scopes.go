package rehearse

import (
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
)

// SetScope adds or replaces a scope. It keeps only where and as whom the jobs run: receivers may be secret.
func (r *Rehearsal) SetScope(s orrery.Scope) {
	if s.Name != orrery.AllScopes {
		others := slices.DeleteFunc(slices.Clone(r.Scopes), func(o orrery.Scope) bool { return o.Name == s.Name })
		r.Scopes = append(others, orrery.Scope{Name: s.Name, Members: s.Members, RunAs: s.RunAs})
	}
}

// runAs returns the users that a member runs jobs as.
func (r *Rehearsal) runAs(m Member) string {
	if m.RunAs != "" || m.Resources != nil {
		return m.RunAs
	}
	var all []string
	for _, s := range r.Scopes {
		all = append(all, s.RunAs...)
	}
	return strings.Join(all, ",")
}

// whereRuns returns the test of whether a member is for a job, and the same as tags, to name such members by.
func (r *Rehearsal) whereRuns(j *orrery.Job) (matches func(Member) bool, tags map[string]string) {
	p := j.Placement(r.Config)
	tags = p.Tags
	if i := slices.IndexFunc(r.Scopes, func(s orrery.Scope) bool { return s.Name == j.Scope() }); i >= 0 {
		p.Confinement, tags = r.Scopes[i].Confine(j), map[string]string{}
		maps.Copy(tags, p.Tags)
		maps.Copy(tags, p.Confinement.Members)
		if p.Confinement.User != "" {
			tags["run-as"] = p.Confinement.User
		}
	}
	return func(m Member) bool {
		return p.Matches(m.Tags) && (p.Confinement == nil || p.Confinement.Admits(orrery.Candidate{Tags: m.Tags, RunAs: r.runAs(m)}))
	}, tags
}
