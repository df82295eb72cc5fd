package forecast

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/spans"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// maxForecasts limits the forecasts in one response, because each forecast walks a whole chain.
const maxForecasts = 20

// List adds to r the forecasts for the requested job and for the jobs downstream of it, nearest first, as far as they
// have a finish_by. A promise that was reported as late stays listed until the next promise is due. The error is
// NotFound if the job does not exist or the reader may not see it.
func List(q txn.Query, req *orrerypb.ForecastRequest, r *orrerypb.Response) error {
	uid, ok := q.VisibleUID(req.Name)
	if !ok {
		return answers.NoJob(req.Name)
	}
	if q.State.Meta.FinishChecks == 0 {
		return nil
	}
	now := wire.Time(req.NowNs)
	nameOf := func(uid uint64) string { return load.Job(q.KV, uid).Name }
	for _, uid := range load.Descendants(q.KV, uid, load.EdgeAny, nameOf) {
		j := load.Job(q.KV, uid)
		if j.Finish == nil || q.HidesJob(uid) {
			continue
		}
		r.Cut = len(r.Forecasts) == maxForecasts
		if r.Cut {
			break
		}
		def := q.State.WithSchedule(q.KV, uid, j.Version)
		promise := currentPromise(q, j, def, now)
		if j.Late != nil && (promise.DueNs == 0 || promise.DueNs > req.NowNs) {
			promise.DueNs = j.Late.DueNs
			promise.Date = j.Late.Date
		}
		if promise.DueNs != 0 {
			_, forecast := forecastOf(q, def, promise.DueNs, promise.Date, now)
			Mask(q, forecast)
			r.Forecasts = append(r.Forecasts, forecast)
		}
	}
	return nil
}

// Mask removes from f the jobs that the reader may not see. In the critical path, such a job keeps its place but is
// named only by its scope.
func Mask(q txn.Query, f *orrerypb.Forecast) {
	if q.SeesAll() {
		return
	}
	hidden := func(name string) bool { _, ok := q.VisibleUID(name); return !ok }
	f.Steps = slices.DeleteFunc(f.Steps, func(step *orrerypb.ForecastStep) bool { return hidden(step.Job) })
	f.Unmeasured = slices.DeleteFunc(f.Unmeasured, hidden)
	for i, name := range f.Path {
		if uid, _ := load.UID(q.KV, name); q.HidesJob(uid) {
			f.Path[i] = answers.ForeignJob(q.State.JobIndex.ScopeOf(uid))
		}
	}
}

// forecastOf predicts whether a job keeps the promise with the given due time and date. It returns the prediction
// twice: as the outlook from which [Verdict] decides, and as the record that clients see.
func forecastOf(
	q txn.Query, def *defs.Definition, due int64, date int32, now time.Time,
) (job.Outlook, *orrerypb.Forecast) {
	by, steps := def.Job.FinishAfter(wire.Time(due), q.State.Config()), map[string]*orrerypb.ForecastStep{}
	triggered, reopened := isTriggered(q, def, now), map[string]bool{}
	if !triggered {
		findReopened(q, def.Job.Name, date, by, reopened)
	}
	outlook := job.Forecast(def.Job.Name, by, now, func(name string) job.Progress {
		def, j := q.JobNamed(name)
		p := progressOf(q, def, j, wire.Time(due), date)
		switch {
		case triggered && isTriggered(q, def, now):
			p = progressSince(q, def, j, due)
		case reopened[name] && p.Ended == execution.OutcomeSucceeded:
			p.Ended = execution.OutcomeNone
		}
		steps[name] = &orrerypb.ForecastStep{
			Job:      name,
			MedianNs: int64(p.Median),
			Measured: spans.Total(j.Succeeded) >= spans.MinSamples,
			Done:     p.Ended == execution.OutcomeSucceeded,
		}
		return p
	})
	f := &orrerypb.Forecast{
		Job:        def.Job.Name,
		Date:       date,
		DueNs:      due,
		ByNs:       wire.Nanos(by),
		ExpectedNs: wire.Nanos(outlook.Expected),
		Late:       outlook.Late,
		Path:       outlook.Path,
	}
	for _, step := range outlook.Steps {
		steps[step.Job].LatestStartNs = wire.Nanos(step.LatestStart)
		f.Steps = append(f.Steps, steps[step.Job])
		if !steps[step.Job].Measured {
			f.Unmeasured = append(f.Unmeasured, step.Job)
		}
	}
	return outlook, f
}

// findReopened reports whether a job has to run again for a date even if it has already succeeded for that date. For
// example, the success of an hourly job at 01:00 does not keep a finish_by of 06:00, as more runs are due before then.
//
// A date is reopened if the job or a job upstream has a due time for the date earlier than by, an open run for the
// date, a pending chain decision, or a required parent that did not succeed. The answer for each visited job is stored
// in known.
func findReopened(q txn.Query, name string, date int32, by time.Time, known map[string]bool) bool {
	if open, seen := known[name]; seen || q.State.Knobs["first-end-closes-date"] {
		return open
	}
	def, j := q.JobNamed(name)
	next := dueOn(def, j, schedule.Date(date))
	open := !next.IsZero() && next.Before(by)
	open = open || j.Outbox > 0 || slices.ContainsFunc(load.OpenIDs(q.KV, j.Uid), func(id uint64) bool {
		x := load.Execution(q.KV, id)
		return x.Date == date && x.Backfill == 0 && (x.DueNs != 0 || len(x.Parents) > 0)
	})
	for _, need := range def.Job.Needs {
		if need.On.Matches(execution.OutcomeSucceeded) {
			_, parent := q.JobNamed(need.Job)
			end := facts.EndOn(parent.Ends, schedule.Date(date))
			failed := end != execution.OutcomeNone && !need.On.Matches(end) && def.Job.Join == job.JoinAll
			open = findReopened(q, need.Job, date, by, known) || failed || open
		}
	}
	known[name] = open
	return open
}

// progressOf returns how far a job has come with its run for the date of a promise: whether the run is due, open,
// running or has ended. due is the promise's due time.
func progressOf(q txn.Query, def *defs.Definition, j *orrerypb.JobState, due time.Time, date int32) job.Progress {
	p := job.Progress{
		Join:    def.Job.Join,
		WaitFor: def.Job.WaitFor,
		Median:  spans.Median(j),
		Due:     dueOn(def, j, schedule.Date(date)),
		Ended:   facts.EndOn(j.Ends, schedule.Date(date)),
	}
	// The job depends on its parents only if no due time of its own will start it.
	if nextDue(def, due.Add(-1)).IsZero() {
		p.Needs = def.Job.Needs
	}
	for _, id := range load.OpenIDs(q.KV, j.Uid) {
		x := load.Execution(q.KV, id)
		if x.Date == date && facts.AwaitsJobs(x) {
			p.Due = wire.Time(x.CreatedNs) // the waiting execution can still make up for an earlier failure
		}
		if x.Date != date || facts.AwaitsJobs(x) || p.Runs {
			continue
		}
		var start int64
		if x.Progress != nil {
			start = x.StartedNs
		}
		for _, slot := range x.Slots {
			if slot.State == uint32(execution.StateRunning) {
				start = max(start, facts.LastAttempt(slot).AssignedNs)
			}
		}
		p.Open, p.Start = true, wire.Time(max(start, facts.BackoffEnd(x)))
		p.Runs = start != 0 && facts.BackoffEnd(x) == 0 && !q.State.Knobs["late-though-started"]
	}
	return p
}

// progressSince is like [progressOf] for a job that triggers start. Any success from the instant since on keeps the
// promise, whatever its date. A failure does not break the promise, because another file or message may still arrive.
func progressSince(q txn.Query, def *defs.Definition, j *orrerypb.JobState, since int64) job.Progress {
	date := int32(0)
	if id, open := records.FirstID(q.KV, records.Open.Of(j.Uid)); open {
		date = load.Execution(q.KV, id).Date
	}
	p := progressOf(q, def, j, wire.Time(since), date)
	p.Ended = execution.OutcomeNone
	if j.LastSuccessNs >= since {
		p.Ended = execution.OutcomeSucceeded
	}
	return p
}
