package status

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// leftMembersOut reports whether a concern is about the members that were away at the start of an execution.
func (k *concern) leftMembersOut() bool {
	return k.GetUndone().GetReason() == items.ReasonAway || k.GetUndone().GetReason() == items.ReasonLeftOut
}

// whyItemsAreLeft returns the cause of undone items or members that have not failed in x, or "" for any other concern.
// x may be nil.
func whyItemsAreLeft(k *concern, x *orrerypb.ExecutionRecord) string {
	p := x.GetProgress()
	switch {
	case k.leftMembersOut() && len(x.GetLacking()) > 0:
		return "it has left out members that were away: " + api.ListNames(items.Lacking(x))
	case k.leftMembersOut() && p.GetAway() == 0:
		return "it has left out members that were away"
	case k.leftMembersOut():
		return "its roll has left out members that were away: " + nameItems(x, items.Away.Is)
	case p == nil && len(x.GetOthers()) > 0 && x.Problem == "" && x.Outcome != 0:
		return "its retry never started (" + x.Reason + "); not done: " + nameItems(x, isUnsettled)
	case p == nil || orrery.Reason(x.GetReason()) != orrery.ReasonIncomplete:
		return ""
	case items.OnlyAwaits(p) && k.Culprit != k.Job:
		return "it awaits items from " + k.Culprit + ": " + nameItems(x, items.Awaited.Is)
	}
	return api.ProgressOf(x).Text + "; not done: " + nameItems(x, isUnsettled)
}

func isUnsettled(s items.State) bool { return !s.Settled() }

// cautionForValues says why the retry of an execution may have values that nobody wants any more, or returns "". Either
// argument may be nil.
func cautionForValues(x *orrerypb.ExecutionRecord, job *orrerypb.JobState) string {
	switch {
	case x.GetRepairedBy() != 0:
	case items.IsOvertaken(x, job):
		return "a later roll has succeeded, which this one may undo: dismiss it, or else retry"
	case x.GetRepairs() != 0 && x.Approval.GetRejected() && x.Given != nil && x.SharedGiven == nil: // from before state 9
		return "its rejected retry hands on its values: give others with -p when you retry"
	}
	return ""
}

// nameItems names the first items of a run that meet a condition.
func nameItems(x *orrerypb.ExecutionRecord, meets func(items.State) bool) string {
	var names []string
	for _, row := range items.Filter(items.Rows(x), meets) {
		names = append(names, api.ShortItem(row.Text))
	}
	return api.ListNames(names)
}
