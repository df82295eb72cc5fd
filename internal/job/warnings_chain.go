package job

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// WaitWarnings reports what cannot work between j and other jobs: a job in WaitFor that is not due, or due too late, on
// a date of the coming year on which j is, and a FinishBy in another zone than its chain. job returns the other
// definitions. Jobs whose due times depend on more than those are left out.
func (j Job) WaitWarnings(cfg ClusterConfig, now time.Time, job func(name string) (Job, bool)) (all []string) {
	if len(j.WaitFor) == 0 && j.FinishBy == "" {
		return nil
	}
	root := j.root(job)
	own := root.plainSchedule(cfg)
	if own == nil {
		return nil
	}
	for _, need := range j.WaitFor {
		other, _ := job(need.Job)
		if other = other.root(job); len(other.Needs) == 0 {
			all = append(all, j.warnWait(need.Job, own, other.plainSchedule(cfg), now)...)
		}
	}
	if due := own.Next(now); j.FinishBy != "" && j.Timezone == "" && root.Name != j.Name && !due.IsZero() {
		meant := j
		meant.Timezone = own.Zone().String()
		if by, theirs := j.FinishAfter(due, cfg), meant.FinishAfter(due, cfg); !by.Equal(theirs) {
			all = append(all, fmt.Sprintf("finish_by: %s is in %s, %s after %s begins the chain; in its zone it would be %s after; for that, write timezone: %s",
				j.FinishBy, j.dateZone(cfg), schedule.FormatDuration(by.Sub(due)),
				root.Name, schedule.FormatDuration(theirs.Sub(due)), meant.Timezone))
		}
	}
	return all
}

// warnWait compares the due times of j with those that lead to the runs of a job that it waits for, which may be nil.
func (j Job) warnWait(awaited string, own, theirs *schedule.Schedule, now time.Time) (all []string) {
	var missing, late []schedule.Date
	var lag time.Duration
	for due := own.Next(now); theirs != nil && !due.IsZero() &&
		due.Before(now.AddDate(1, 0, 0)); due = schedule.FirstFor(own, own.DateOf(due)+1) {
		date := own.DateOf(due)
		first, last := schedule.FirstFor(theirs, date), due
		if next := schedule.FirstFor(own, date+1); !next.IsZero() {
			last = own.Prev(next.Add(-1))
		}
		if theirs.DateOf(first) != date {
			missing = append(missing, date)
		} else if first.Sub(last) >= j.WaitLimit() {
			late = append(late, date)
			if lag == 0 {
				lag = first.Sub(last)
			}
		}
	}
	if missing != nil {
		all = append(all, fmt.Sprintf("wait_for %q: is not due on %s of the coming year on which this job waits for it, first on %s %s; give both the same days",
			awaited, check.Plural(len(missing), "date"), missing[0].Weekday(), missing[0]))
	}
	if late != nil {
		all = append(all, fmt.Sprintf("wait_for %q: its run for %s is due %s after this job's, which waits only %s; set for_date: previous, or raise start_deadline",
			awaited, late[0], schedule.FormatDuration(lag), schedule.FormatDuration(j.WaitLimit())))
	}
	return all
}

// root returns the job whose due times lead to those of j: j itself, unless it only runs after one other job.
func (j Job) root(job func(name string) (Job, bool)) Job {
	for seen := map[string]bool{}; (j.Schedule == "" || j.Schedule == "@manually") &&
		len(j.Needs) == 1 && !seen[j.Name]; {
		parent, ok := job(j.Needs[0].Job)
		if !ok {
			break
		}
		seen[j.Name] = true
		j = parent
	}
	return j
}

// plainSchedule returns the job's schedule if it has due times, and their dates do not depend on when
// the job was created. Otherwise it returns nil.
func (j Job) plainSchedule(cfg ClusterConfig) *schedule.Schedule {
	s, err := schedule.Parse(j.ScheduleSpec(cfg, time.Time{}))
	if err != nil || !schedule.HasDueTimes(s) || schedule.CountsFromCreation(s) {
		return nil
	}
	return s
}
