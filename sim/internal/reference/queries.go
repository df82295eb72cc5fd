package reference

import "slices"

// This file has no rules. It answers what a judge asks about a run that it has recalled, or that differs.

// OutgrewApproval reports whether a run without attempts would now run something else than was approved.
func (r *Run) OutgrewApproval() bool {
	return r.Phase < Started && r.pinned == nil && r.Job.Approval.Required && r.question.approved &&
		r.question.about != r.proposal()
}

// HasItemsLeft reports whether a run has an item that has neither succeeded nor been let go.
func (r *Run) HasItemsLeft() bool {
	if !r.hasItems() || r.repair.Done {
		return false
	}
	if len(r.Parts) == 0 {
		items, _, err := r.items()
		return err != nil || len(items) > 0
	}
	return r.incomplete() || len(where(r.Parts, (*Part).succeeded)) < len(r.Parts)
}

// MissingFollowUps returns the runs that the end of r should have repaired, for the items that it has settled.
func (s *Scheduler) MissingFollowUps(r *Run) []*Run {
	return where(r.tree.ended, func(o *Run) bool {
		return !r.completes && (o == r || o.Job.follows(r.Job.Name)) && s.needsFollowUp(o)
	})
}

// FollowsItems reports whether a version takes the items of a job that it needs.
func (v *Version) FollowsItems() bool { return v.follows(v.Each.From) }

// MeetsBackfill reports whether a run belongs to a backfill, or an open run of its job does.
func (r *Run) MeetsBackfill() bool {
	belongs := func(o *Run) bool { return o.backfill != nil || o.Cause == Backfilled }
	return belongs(r) || slices.ContainsFunc(r.Job.open, belongs)
}

// InRepairedChain reports whether a run is a repair, or its chain has one.
func (s *Scheduler) InRepairedChain(r *Run) bool {
	return r.Cause == Repaired ||
		slices.ContainsFunc(s.Runs, func(o *Run) bool { return o.Cause == Repaired && o.tree == r.tree })
}
