package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// exclusion reports whether days keeps a schedule, which may be nil, from being due on the day of a time.
func exclusion(s *schedule.Schedule, at time.Time) (schedule.Exclusion, bool) {
	if s == nil {
		return schedule.Exclusion{}, false
	}
	return s.Excluded(schedule.DateOf(at, s.Zone()))
}

// aboutDate returns sentences, with a leading space, on the date of an execution, or "" if that is simply its day.
func (c Cluster) aboutDate(r *orrerypb.ExecutionRecord, j job.Job, created time.Time) (text string) {
	if s, err := schedule.Parse(j.ScheduleSpec(c.Config, created)); err == nil && r.GetDueNs() != 0 {
		if moved := s.Moved(wire.Time(r.GetDueNs())); moved != "" {
			text = " It was due on that day " + moved + "."
		}
	}
	date := schedule.Date(r.GetDate())
	day := j.DateAt(c.Config, wire.Time(cmp.Or(r.GetDueNs(), r.GetCreatedNs()))) - j.ForDate.Shift()
	switch {
	case r.GetBackfill() != 0:
		text += fmt.Sprintf(" It is the run for %s in backfill %d.", date, r.GetBackfill())
	case date != 0 && date != day:
		text += fmt.Sprintf(" It is the run for %s.", date)
	}
	return text
}

// awaited names the jobs that an execution waits for, or did when it was skipped.
func awaited(r *orrerypb.ExecutionRecord) string { return strings.Join(r.GetWaitsFor(), " and ") }

// aboutAwaited returns a sentence, with a leading space, for each job that an execution waits for: how it last ended.
func (c Cluster) aboutAwaited(r *orrerypb.ExecutionRecord, j job.Job) (text string) {
	if gate.WaitOf(r) != gate.ForJobs || r.GetBackfill() != 0 { // the state has other ends than those that count
		return ""
	}
	date := schedule.Date(r.GetDate())
	for _, name := range r.GetWaitsFor() {
		view, err := c.State.Job(name)
		outcome := store.EndOn(view.GetState().GetEnds(), date)
		i := slices.IndexFunc(j.WaitFor, func(n job.Need) bool { return n.Job == name })
		switch {
		case err != nil:
		case outcome == execution.OutcomeNone:
			text += fmt.Sprintf(" No execution of %s for %s has ended.", name, date)
		case i >= 0 && j.WaitFor[i].On.Matches(outcome):
			text += fmt.Sprintf(" An execution of %s for %s has ended, but another one that was due by then has not.",
				name, date)
		default:
			text += fmt.Sprintf(" %s; %s.",
				c.describeEnd(name, date, outcome), howToRepeat(wire.ToJob(view.GetRecord().GetJob()), date))
		}
	}
	return text + releaseAdvice(r)
}

// describeEnd says which execution has given a job its outcome for a date. A later success leaves a failure standing if
// it had other values, or only some items.
func (c Cluster) describeEnd(job string, date schedule.Date, outcome execution.Outcome) string {
	request := &orrerypb.ListExecutionsRequest{Job: job, Date: int32(date), Real: true}
	latest, _ := c.State.Executions(request, 1) // without it, the sentence is less exact
	if len(latest) > 0 && latest[0].Date == int32(date) && outcome != execution.OutcomeSucceeded &&
		execution.Outcome(latest[0].Outcome) == execution.OutcomeSucceeded {
		return fmt.Sprintf("An execution of %s for %s ended as %v, and the later execution %d has succeeded only for "+
			"other values or items", job, date, outcome, latest[0].Id)
	}
	return fmt.Sprintf("The latest execution of %s for %s ended as %v", job, date, outcome)
}

// howToRepeat returns a clause with the command that does a job's work for a date again. A job in the middle of a chain
// must be retried, because a new execution would get defaults instead of the results of its parents.
func howToRepeat(j job.Job, date schedule.Date) string {
	if len(j.Needs) > 0 {
		return fmt.Sprintf("to repeat it, find its id with orrery execution list %s --date %s, and pass that to "+
			"orrery execution retry", j.Name, date)
	}
	return fmt.Sprintf("to repeat it: orrery job run %s --date %s", j.Name, date)
}
