package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// exclusion reports whether days keeps a schedule, which may be nil, from being due on the day of a time.
func exclusion(s *orrery.Schedule, at time.Time) (orrery.Exclusion, bool) {
	if s == nil {
		return orrery.Exclusion{}, false
	}
	return s.Excluded(orrery.DateOf(at, s.Zone()))
}

// aboutDate returns sentences, with a leading space, on the date of an execution, or "" if that is simply its day.
func (c Cluster) aboutDate(r *orrerypb.ExecutionRecord, job orrery.Job, created time.Time) (text string) {
	if s, err := orrery.ParseSchedule(job.ScheduleSpec(c.Config, created)); err == nil && r.GetDueNs() != 0 {
		if moved := s.Moved(wire.Time(r.GetDueNs())); moved != "" {
			text = " It was due on that day " + moved + "."
		}
	}
	date := orrery.Date(r.GetDate())
	day := job.DateAt(c.Config, wire.Time(cmp.Or(r.GetDueNs(), r.GetCreatedNs()))) - job.ForDate.Shift()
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
func (c Cluster) aboutAwaited(r *orrerypb.ExecutionRecord, job orrery.Job) (text string) {
	if gate.WaitOf(r) != gate.ForJobs || r.GetBackfill() != 0 { // the state has other ends than those that count
		return ""
	}
	date := orrery.Date(r.GetDate())
	for _, name := range r.GetWaitsFor() {
		view, err := c.State.Job(name)
		outcome := store.EndOn(view.GetState().GetEnds(), date)
		i := slices.IndexFunc(job.WaitFor, func(n orrery.Need) bool { return n.Job == name })
		switch {
		case err != nil:
		case outcome == orrery.OutcomeNone:
			text += fmt.Sprintf(" No execution of %s for %s has ended.", name, date)
		case i >= 0 && job.WaitFor[i].On.Matches(outcome):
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
func (c Cluster) describeEnd(job string, date orrery.Date, outcome orrery.Outcome) string {
	request := &orrerypb.ListExecutionsRequest{Job: job, Date: int32(date), Real: true}
	latest, _ := c.State.Executions(request, 1) // without it, the sentence is less exact
	if len(latest) > 0 && latest[0].Date == int32(date) && outcome != orrery.OutcomeSucceeded &&
		orrery.Outcome(latest[0].Outcome) == orrery.OutcomeSucceeded {
		return fmt.Sprintf("An execution of %s for %s ended as %v, and the later execution %d has succeeded only for "+
			"other values or items", job, date, outcome, latest[0].Id)
	}
	return fmt.Sprintf("The latest execution of %s for %s ended as %v", job, date, outcome)
}

// howToRepeat returns a clause with the command that does a job's work for a date again. A job in the middle of a chain
// must be retried, because a new execution would get defaults instead of the results of its parents.
func howToRepeat(job orrery.Job, date orrery.Date) string {
	if len(job.Needs) > 0 {
		return fmt.Sprintf("to repeat it, find its id with orrery execution list %s --date %s, and pass that to "+
			"orrery execution retry", job.Name, date)
	}
	return fmt.Sprintf("to repeat it: orrery job run %s --date %s", job.Name, date)
}
