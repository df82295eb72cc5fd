package runs

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// `backfill --missing` runs the due times of which the history has no trace. Whatever has begun is not missing, even if it
// has failed: a repair keeps the items and the jobs that have succeeded, which a new run would repeat.

// limitToMissing narrows the request of a planned backfill for one job to the due times that are missing. The error has
// code Conflict if there is none, or if the history may have forgotten the success of one.
func limitToMissing(c *gateway.Client, plan *orrerypb.StartBackfill) error {
	part := plan.Jobs[0]
	past, err := readPastRuns(c, part)
	if err != nil {
		return err
	}
	ranAlone, err := datesOfLaterJobs(c, part.Job)
	if err != nil {
		return err
	}
	duesOn := map[int32][]int64{}
	for i, date := range part.Dates {
		duesOn[date] = append(duesOn[date], part.DueNs[i])
	}
	var dates, unclear []int32
	var dues []int64
	for _, date := range slices.Sorted(maps.Keys(duesOn)) {
		missing, isClear := findMissing(duesOn[date], past.byDate[date])
		if !isClear {
			unclear = append(unclear, date)
		}
		if len(missing) == 0 {
			continue
		}
		if later := ranAlone[date]; later != nil {
			c.Warn(part.Job, fmt.Sprintf("%v is left out, because the downstream job %s has already run for it, "+
				"as execution %d, and would run again",
				schedule.Date(date), later.JobName, later.Id))
			continue
		}
		if slices.Min(missing) < past.knownFromNs {
			return check.Errorf(check.Conflict,
				"the history of job %q is too short to tell whether %v has run; it only covers due times from %s on",
				part.Job, schedule.Date(date), wire.Time(past.knownFromNs).UTC().Format(time.RFC3339))
		}
		dates = append(dates, date)
		if len(duesOn[date]) > 1 { // a date's only due time stands for that date
			dues = append(dues, missing...)
		}
	}
	if len(unclear) > 0 {
		c.Warn(part.Job, fmt.Sprintf("some work that may be incomplete is left out, on %s; "+
			"orrery execution list %s --date DATE shows what has run", api.ListNames(formatDates(unclear)), part.Job))
	}
	if len(dates) == 0 {
		return check.Errorf(check.Conflict, "job %q has no missing due time on these dates", part.Job)
	}
	plan.Request.Dates = dates
	plan.Request.OnlyDueNs = ascending(dues)
	return nil
}

// datesOfLaterJobs returns, by date, a run that a job after the named one has had outside a chain, and that has succeeded
// or is open.
func datesOfLaterJobs(c *gateway.Client, job string) (map[int32]*orrerypb.ExecutionRecord, error) {
	kept, err := executionsFrom(c, job, 0)
	byDate := map[int32]*orrerypb.ExecutionRecord{}
	for _, x := range kept {
		if x.JobName != job && execution.CauseKind(x.Cause) == execution.CauseManual && doesAllWork(x) {
			byDate[x.Date] = x
		}
	}
	return byDate, err
}

// findMissing returns those due times of a date for which there is none of the date's runs. isClear reports that the
// other due times are done or under way.
//
// If a date has several due times, a run for none of them may have done any. That is a manual run, or one from before an
// edit of the schedule. Nothing counts as missing then.
func findMissing(dues []int64, runs []*orrerypb.ExecutionRecord) (missing []int64, isClear bool) {
	byDue := map[int64][]*orrerypb.ExecutionRecord{}
	for _, x := range runs {
		switch {
		case len(dues) == 1:
			byDue[dues[0]] = runs
		case !slices.Contains(dues, x.DueNs):
			return nil, false
		default:
			byDue[x.DueNs] = append(byDue[x.DueNs], x)
		}
	}
	isClear = true
	for _, due := range dues {
		if len(byDue[due]) == 0 {
			missing = append(missing, due)
		} else if !slices.ContainsFunc(byDue[due], doesAllWork) {
			isClear = false
		}
	}
	return missing, isClear
}

// doesAllWork reports whether an execution has succeeded or is open, and is not limited to some items.
func doesAllWork(x *orrerypb.ExecutionRecord) bool {
	outcome := execution.Outcome(x.Outcome)
	return !x.PartOfList && (outcome == execution.OutcomeSucceeded || outcome == execution.OutcomeNone)
}

// pastRuns is what the history knows about the runs of a job with certain values.
type pastRuns struct {
	byDate      map[int32][]*orrerypb.ExecutionRecord // those that have started, still may, or were dismissed
	knownFromNs int64                                 // an earlier due time may have a success that is no longer kept
}

// readPastRuns reads the runs of a backfill's job that have the same values as the backfill.
func readPastRuns(c *gateway.Client, part *orrerypb.Backfill) (pastRuns, error) {
	kept, _, err := c.Linearizable().Executions(&orrerypb.ListExecutionsRequest{Job: part.Job}, gateway.All)
	if err != nil {
		return pastRuns{}, err
	}
	view, err := c.LatestJob(part.Job)
	if err != nil {
		return pastRuns{}, err
	}
	params := gateway.DefinitionOf(view).Params
	wanted := withDefaults(params, part.Values)
	isWanted := map[uint64]bool{} // by chain, since a repair may have corrected the values
	for _, x := range kept {
		isWanted[x.Root] = isWanted[x.Root] || maps.Equal(withDefaults(params, x.Given), wanted)
	}
	past := pastRuns{byDate: map[int32][]*orrerypb.ExecutionRecord{}}
	var successes uint64
	oldest := wire.Nanos(time.Now())
	for _, x := range kept {
		if execution.Outcome(x.Outcome) == execution.OutcomeSucceeded {
			successes++
			oldest = min(oldest, x.ClosedNs)
		}
		if isWanted[x.Root] && !wasPassedOver(x) {
			past.byDate[x.Date] = append(past.byDate[x.Date], x)
		}
	}
	if successes < view.GetState().GetSuccessCount() {
		past.knownFromNs = oldest + int64(24*time.Hour) // a manual run can precede its date's due time
	}
	return past, nil
}

// wasPassedOver reports whether an execution was skipped or cancelled before it started, and nobody has dismissed it.
// What a restore has left in doubt may have started elsewhere.
func wasPassedOver(x *orrerypb.ExecutionRecord) bool {
	if execution.Reason(x.Reason) == execution.ReasonRestored && x.Missed {
		return false
	}
	outcome := execution.Outcome(x.Outcome)
	return (outcome == execution.OutcomeSkipped || outcome == execution.OutcomeCancelled) && !work.HasStarted(x) && !x.Dismissed
}

// withDefaults returns the value of each parameter that is not secret: the given one, or else the default.
func withDefaults(params job.Params, given *orrerypb.Values) map[string]string {
	all := map[string]string{}
	for name, p := range params {
		text, isGiven := given.GetPlain()[name]
		switch {
		case p.Secret:
		case isGiven:
			all[name] = text
		case p.Default != nil:
			all[name] = *p.Default
		}
	}
	return all
}
