package forecast

import (
	"slices"
	"sort"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Upstream returns def itself, followed by all jobs whose success leads to a run of def's job, directly or through
// other jobs. Nearer jobs come first.
func Upstream(q txn.Query, def *defs.Definition) []*defs.Definition {
	chain, seen := []*defs.Definition{def}, map[string]bool{}
	for i := 0; i < len(chain); i++ {
		for _, need := range chain[i].Job.Needs {
			if !seen[need.Job] && need.On.Matches(execution.OutcomeSucceeded) {
				parent, _ := q.JobNamed(need.Job)
				chain = append(chain, parent)
				seen[need.Job] = true
			}
		}
	}
	return chain
}

// isTriggered reports whether only triggers start a job's chain: some job in [Upstream] has a trigger, and none has a
// due time in the last two days or in the future.
func isTriggered(q txn.Query, def *defs.Definition, now time.Time) bool {
	chain := Upstream(q, def)
	return slices.ContainsFunc(chain, func(d *defs.Definition) bool { return len(d.Job.Triggers) > 0 }) &&
		!slices.ContainsFunc(chain, func(d *defs.Definition) bool {
			return !nextDue(d, now.Add(-2*time.Duration(records.DayNs))).IsZero()
		})
}

// firstDue returns the earliest due time later than after that leads to a run of a job. root is the job that is due
// then: the job itself or, if it has no further due times, a job upstream. Without such a due time, root is nil.
func firstDue(q txn.Query, def *defs.Definition, after time.Time) (root *defs.Definition, first time.Time) {
	seen := map[string]bool{}
	for queue := []*defs.Definition{def}; len(queue) > 0; queue = queue[1:] {
		if due := nextDue(queue[0], after); !due.IsZero() {
			if root == nil || due.Before(first) {
				root, first = queue[0], due
			}
			continue
		}
		for _, need := range queue[0].Job.Needs {
			if !seen[need.Job] && need.On.Matches(execution.OutcomeSucceeded) {
				seen[need.Job] = true
				parent, _ := q.JobNamed(need.Job)
				queue = append(queue, parent)
			}
		}
	}
	return root, first
}

// nextDue returns a job's first due time later than after, or zero if there is none.
func nextDue(d *defs.Definition, after time.Time) time.Time {
	if d.Schedule == nil {
		return time.Time{}
	}
	return d.Schedule.Next(after)
}

// lastDue returns a job's last due time earlier than before, and the date that the due time is for. The job must have a
// schedule.
func lastDue(d *defs.Definition, before time.Time) (due time.Time, date int32) {
	due = d.Schedule.Prev(before.Add(-1))
	return due, int32(d.Schedule.DateOf(due))
}

// dueOn returns the first due time for a date that a job has neither fired nor skipped yet, or zero if there is none.
func dueOn(d *defs.Definition, j *orrerypb.JobState, date schedule.Date) time.Time {
	head := wire.Time(facts.NextDue(j))
	if head.IsZero() || d.Schedule == nil {
		return time.Time{}
	}
	due := head
	if days := int(date) - int(d.Schedule.DateOf(head)); days > 0 {
		// Bisect instead of stepping through the schedule, which may be due every second.
		after := func(seconds int) time.Time { return d.Schedule.Next(head.Add(time.Duration(seconds) * time.Second)) }
		due = after(sort.Search((days+1)*24*60*60, func(seconds int) bool {
			next := after(seconds)
			return next.IsZero() || d.Schedule.DateOf(next) >= date
		}))
	}
	if due.IsZero() || d.Schedule.DateOf(due) != date {
		return time.Time{}
	}
	return due
}
