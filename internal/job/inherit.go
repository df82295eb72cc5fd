package job

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// A write normally replaces the whole job. This file has the exceptions: the keys that a new definition inherits from
// the stored job, because the author has omitted them or uses a client that is too old to send them.

// InheritedRules returns the rules number for the edited job j, which selects the release whose semantics j has. The
// iterator yields the job's stored versions, latest first, and is read only as far as needed.
//
// An explicit j.Rules wins. Otherwise j inherits from the latest version with which it has a release-dependent setting
// in common (see [RuleChange]), such as the same schedule that counts working days. So a key that an edit leaves alone
// keeps its meaning, and reverting an edit restores the former meaning.
//
// The last argument is the number that a new job would get, and is the fallback if no version has such a setting. The
// number 0 stands for the current rules.
func InheritedRules(j Job, versions iter.Seq[Job], fresh schedule.Rules) schedule.Rules {
	own := RuleChanges(j, schedule.Rules6)
	if j.Rules != 0 || len(own) == 0 {
		return j.Rules
	}
	isShared := func(c RuleChange) bool {
		return slices.ContainsFunc(own, func(o RuleChange) bool { return o.subject == c.subject })
	}
	isLatest := true
	for v := range versions {
		if isLatest && !KeepsRules(v) && len(RuleChanges(v, fresh)) > 0 {
			fresh = 0 // the stored job relies on the current rules, which an old client's edit must not downgrade
		}
		isLatest = false
		switch {
		case slices.ContainsFunc(RuleChanges(v, v.Rules), isShared):
			return v.Rules
		case slices.ContainsFunc(RuleChanges(v, schedule.Rules6), isShared):
			return fresh // the settings in common mean the same under the rules of a new job
		case v.Rules == schedule.CurrentRules:
			return 0 // a user has explicitly chosen the current rules, so earlier versions no longer count
		}
	}
	return fresh
}

// InheritsLegacy reports whether j, whose file omits [Job.Legacy], inherits that flag from the stored job. The flag is
// not inherited if j declares parameters, names another rules number, adds a text that the flag would give another
// meaning (such as a reference to a parameter), or removes the last such text.
func InheritsLegacy(j, stored Job) bool {
	if !stored.Legacy || len(j.Params) > 0 || (j.Rules != 0 && j.Rules != stored.Rules) {
		return false
	}
	before, after := stored.LegacyChanges(), j.LegacyChanges()
	if len(after) == 0 {
		return len(before) == 0
	}
	return !slices.ContainsFunc(after, func(c LegacyChange) bool { return !slices.Contains(before, c) })
}

// WithNewerKeys returns j plus the stored job's values for the keys that releases up to 1.1.0 do not know, such as
// approval. Use it when j came through a client or member of such a release, which drops those keys. A key is not
// copied if j lacks the setting that the key depends on: for example, "canary" needs "parallel". WithNewerKeys does not
// modify j's maps.
func WithNewerKeys(j, stored Job) Job {
	j = WithVersion9Keys(j, stored)
	j.Approval = cmp.Or(j.Approval, stored.Approval)
	if len(j.Uses) > 0 {
		j.ResourceQueue = cmp.Or(j.ResourceQueue, stored.ResourceQueue)
	}
	j.Params = maps.Clone(j.Params)
	for _, name := range j.Params.Names() {
		p := j.Params[name]
		p.Slash = cmp.Or(p.Slash, stored.Params[name].Slash)
		j.Params[name] = p
	}
	if len(j.Canary) == 0 && j.Parallel.N != 0 {
		j.Canary = stored.Canary
	}
	hasParts := !j.Each.IsZero() || j.Placement(ClusterConfig{}).Count() != 1
	if j.StopAfter == 0 && hasParts {
		j.StopAfterPercent = cmp.Or(j.StopAfterPercent, stored.StopAfterPercent)
	}
	if slices.Contains(j.neededJobs(), stored.MemberOf) {
		j.MemberOf = cmp.Or(j.MemberOf, stored.MemberOf)
	}
	return j
}

// WithVersion9Keys is like [WithNewerKeys], for a job that came through a client or member of release 1.2.0. It copies
// only the keys that this release does not know.
func WithVersion9Keys(j, stored Job) Job {
	j.LatestOnly = j.LatestOnly || stored.LatestOnly
	j.Notify.Output = j.Notify.Output || stored.Notify.Output
	j.Notify.AlertAfterFailures = cmp.Or(j.Notify.AlertAfterFailures, stored.Notify.AlertAfterFailures)
	j.Notify.AlertAfter = cmp.Or(j.Notify.AlertAfter, stored.Notify.AlertAfter)
	return j
}
