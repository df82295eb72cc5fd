package reference

import (
	"slices"
	"time"
)

// unclaimSkipped makes a due time that has fired early due again, if its run was skipped.
func (s *Scheduler) unclaimSkipped(r *Run) {
	j := r.Job
	if r.Outcome != Skipped || !r.hasDueTime() || r.dueAgain || !slices.Contains(j.claimed, r.Due) {
		return
	}
	j.claimed = where(j.claimed, func(due time.Duration) bool { return due != r.Due })
	if j.early == r.Due {
		j.early = 0
	}
	if r.Due > s.Now && !s.recalling {
		j.decided = min(j.decided, s.Now)
		j.next = min(j.next, s.dueAfter(j, s.Now))
	}
}
