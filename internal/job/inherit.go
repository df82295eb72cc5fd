package job

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// A write replaces the whole job. This file has the exceptions: what a definition inherits from the stored job because
// its author has not said it, or could not say it.

// InheritedRules returns the rules of a job that replaces some versions, which come latest first and are read only as
// far as needed. Unless the job names its rules, it gets those of the latest version with which it shares the subject
// of a [RuleChange]. So a key that an edit leaves alone keeps its meaning, and reverting an edit restores the meaning.
//
// If no version decides, the job gets fresh, the rules of a new job. Those may be 0 for the current ones.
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
			fresh = 0 // the job relies on the current rules, so an old client does not take them away
		}
		isLatest = false
		switch {
		case slices.ContainsFunc(RuleChanges(v, v.Rules), isShared):
			return v.Rules
		case slices.ContainsFunc(RuleChanges(v, schedule.Rules6), isShared):
			return fresh // under which the shared keys mean the same
		case v.Rules == schedule.CurrentRules:
			return 0 // a person has chosen them, so earlier versions no longer count
		}
	}
	return fresh
}

// InheritsLegacy reports whether a file that does not mention [Job.Legacy] keeps that of the stored job. It does unless
// it names other rules, or has a new text that Legacy would read differently, such as a reference to a parameter.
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

// WithNewerKeys returns a job that a client or a member of release 1.1.0 or earlier has written, with the keys of the
// stored job that such a release drops. A key is left out if what it refines is gone, such as a canary without parallel.
// WithNewerKeys does not modify j's maps.
func WithNewerKeys(j, stored Job) Job {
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
