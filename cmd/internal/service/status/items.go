package status

import (
	"slices"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// leftMembersOut reports whether a concern is about the members that were away at the start of an execution.
func (k *concern) leftMembersOut() bool {
	return k.GetUndone().GetReason() == items.ReasonAway || k.GetUndone().GetReason() == items.ReasonLeftOut
}

// withoutGoneMembers corrects the cure of a concern if x, which may be nil, has left out members that have since been
// deleted or have left. A retry would wait for them without end.
func (s *survey) withoutGoneMembers(cure api.Cure, k *concern, x *orrerypb.ExecutionRecord) api.Cure {
	if !k.leftMembersOut() || cure.Action != api.CureRetry || x == nil {
		return cure
	}
	leftOut := items.Lacking(x)
	for _, row := range items.Filter(items.CurrentRows(x), items.Away.Is) {
		leftOut = append(leftOut, row.Text)
	}
	gone := slices.DeleteFunc(slices.Clone(leftOut), func(name string) bool {
		return slices.ContainsFunc(s.members, func(m api.Member) bool { return m.Name == name && m.Status != api.MemberLeft })
	})
	if len(gone) == 0 {
		return cure
	}
	waits := "a retry would wait for members that are no longer in the cluster (" + api.ListNames(gone) + ")"
	if len(gone) < len(leftOut) {
		cure.Advice = waits + "; retry when the others are back, and once it has run on them, cancel it and dismiss the rest"
		return cure
	}
	cure.Action = api.CureDismiss
	cure.Advice = waits + "; unless they will join again, dismiss the work"
	cure.Command = shellquote.Join("orrery", "job", "dismiss", k.Job, "--execution", cure.Execution)
	return cure
}

// whyItemsAreLeft returns the cause of undone items or members that have not failed in x, or "" for any other concern.
// x may be nil.
func whyItemsAreLeft(k *concern, x *orrerypb.ExecutionRecord) string {
	p := x.GetProgress()
	switch {
	case k.leftMembersOut() && len(x.GetLacking()) > 0:
		return "it did not run on members that were unavailable: " + api.ListNames(items.Lacking(x))
	case k.leftMembersOut() && p.GetAway() == 0:
		return "it did not run on members that were unavailable"
	case k.leftMembersOut():
		return "its roll skipped members that were unavailable: " + nameItems(x, items.Away.Is)
	case k.isOutdated():
		return "it ran before a job that it needs was repaired, so it did not get that job's new results"
	case len(x.GetDoneElsewhere()) > 0 && items.Count(items.CurrentRows(x), isUnsettled) == 0:
		return "other executions have completed its remaining items, but no downstream job has run with the whole list"
	case len(x.GetDoneElsewhere()) > 0:
		return "other executions have completed some of its remaining items; not done: " + nameItems(x, isUnsettled)
	case p == nil && len(x.GetOthers()) > 0 && x.Problem == "" && x.Outcome != 0:
		return "its retry never started (" + x.Reason + "); not done: " + nameItems(x, isUnsettled)
	case p == nil || execution.Reason(x.GetReason()) != execution.ReasonIncomplete:
		return ""
	case items.OnlyAwaits(p) && k.Culprit != k.Job:
		return "it is waiting for items from " + k.Culprit + ": " + nameItems(x, items.Awaited.Is)
	}
	return api.ProgressOf(x).Text + "; not done: " + nameItems(x, isUnsettled)
}

func isUnsettled(s items.State) bool { return !s.Settled() }

// cautionForValues says why the retry of an execution may have values that nobody wants, or returns "". x may be nil.
func cautionForValues(x *orrerypb.ExecutionRecord) string {
	isRejectedRetry := x.GetRepairs() != 0 && x.RepairedBy == 0 && x.Approval.GetRejected()
	if isRejectedRetry && x.Given != nil && x.SharedGiven == nil { // from before state 9
		return "the next retry inherits the parameter values of the rejected retry: pass -p to change them"
	}
	return ""
}

// isOutdated reports whether a concern is about a success that came before the repair of its parent.
func (k *concern) isOutdated() bool { return k.GetUndone().GetReason() == work.ReasonOutdated }

// nameItems names the first items of a run that meet a condition.
func nameItems(x *orrerypb.ExecutionRecord, meets func(items.State) bool) string {
	var names []string
	for _, row := range items.Filter(items.CurrentRows(x), meets) {
		names = append(names, api.ShortItem(row.Text))
	}
	return api.ListNames(names)
}
