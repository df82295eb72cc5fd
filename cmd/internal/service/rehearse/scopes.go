package rehearse

import (
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// SetScope adds or replaces a scope. It keeps only where, as whom and how many at a time the jobs run: receivers may be
// secret, and other quotas would refuse what the scope has.
func (r *Rehearsal) SetScope(s access.Scope) {
	if s.Name == access.AllScopes {
		return
	}
	kept := access.Scope{Name: s.Name, Members: s.Members, RunAs: s.RunAs}
	if runs, ok := s.Quota(access.QuotaRuns); ok {
		kept.Quotas = map[access.Quota]int64{access.QuotaRuns: runs}
	}
	r.Scopes = append(slices.DeleteFunc(slices.Clone(r.Scopes), func(o access.Scope) bool { return o.Name == s.Name }),
		kept)
}

// limitsRuns reports whether a scope has a quota of runs.
func (r *Rehearsal) limitsRuns(scope string) bool {
	return slices.ContainsFunc(r.Scopes, func(s access.Scope) bool {
		_, ok := s.Quota(access.QuotaRuns)
		return ok && s.Name == scope
	})
}

// otherUser is a user of no scope, which members have whose users are not known.
const otherUser = "(other)"

// runAs returns the users that a member runs jobs as.
func (r *Rehearsal) runAs(m Member) string {
	if m.RunAs != "" || m.Resources != nil || len(r.Scopes) == 0 {
		return m.RunAs
	}
	all := []string{otherUser}
	for _, s := range r.Scopes {
		all = append(all, s.RunAs...)
	}
	return strings.Join(all, ",")
}

// whereRuns returns the test of whether a member could run a job if it were idle, and the same as tags, to name such
// members by. The executor, the resources and being remote are among these only if they rule a member out.
func (r *Rehearsal) whereRuns(j *job.Job) (matches func(Member) bool, tags map[string]string) {
	p := j.Placement(r.Config)
	tags = map[string]string{}
	maps.Copy(tags, p.Tags)
	if i := slices.IndexFunc(r.Scopes, func(s access.Scope) bool { return s.Name == j.Scope() }); i >= 0 {
		p.Confinement = r.Scopes[i].Confine(j)
		maps.Copy(tags, p.Confinement.Members)
		if p.Confinement.User != "" {
			tags["run-as"] = p.Confinement.User
		}
	} else if slices.ContainsFunc(r.Members, func(m Member) bool { return m.RunAs != "" }) {
		p.Confinement = r.confining().Confine(j)
		if slices.ContainsFunc(r.Members, func(m Member) bool {
			return p.Matches(m.Tags) && !p.Confinement.Admits(r.candidate(m))
		}) {
			tags["run-as"] = otherUser
		}
	}
	if j.Elsewhere() { // no member runs it
		p.Executor = ""
	}
	p.Uses = maps.Clone(p.Uses)
	maps.DeleteFunc(p.Uses, func(name string, _ int64) bool { return r.hasResource(name) })
	for _, m := range r.Members {
		if !m.Remote.Takes(p) {
			if !m.Load && len(p.Tags) > 0 && p.Matches(m.Tags) {
				tags["remote"] = "false"
			}
			continue
		}
		if p.Executor != "" && m.Executors != nil && !slices.Contains(m.Executors, p.Executor) && p.Matches(m.Tags) {
			tags["executor"] = p.Executor
		}
		for name, amount := range p.Uses {
			if !(placement.Placement{Uses: map[string]int64{name: amount}}).Suits(placement.Candidate{
				Slots: m.Slots,
				Has:   m.resources(),
			}) &&
				p.Matches(m.Tags) {
				tags[name] = placement.FormatAmount(name, amount)
			}
		}
	}
	return func(m Member) bool { return p.Suits(r.candidate(m)) }, tags
}

// confining returns the scopes as the rehearsed state has them.
func (r *Rehearsal) confining() access.Scopes {
	all := slices.Clone(r.Scopes)
	for i := range all {
		all[i].ReservesUsers = !r.SharesUsers
	}
	return access.NewScopes(all)
}

// candidate returns a member as the leader sees it while it is idle.
func (r *Rehearsal) candidate(m Member) placement.Candidate {
	return placement.Candidate{
		Tags:      m.Tags,
		Slots:     m.Slots,
		Executors: m.Executors,
		Has:       m.resources(),
		RunAs:     r.runAs(m),
		Remote:    m.Remote,
	}
}

// hasResource reports whether a resource is one of the cluster, not of each member.
func (r *Rehearsal) hasResource(name string) bool {
	return slices.ContainsFunc(r.Resources, func(shared placement.Resource) bool { return shared.Name == name })
}
