package forecast

import (
	"slices"
	"sort"
	"time"

	"github.com/orrery-scheduler/orrery"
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

// Verdict evaluates the current promise of a job.
func Verdict(q txn.Query, uid uint64, now time.Time) *orrerypb.CheckFinish {
	j := load.Job(q.KV, uid)
	def := q.State.WithSchedule(q.KV, uid, j.Version)
	p := promiseOf(q, j, def, now)
	command := &orrerypb.CheckFinish{Uid: uid, N: j.Finish.N, Next: p}
	if p.DueNs == 0 {
		return command
	}
	if p.AfterNs > now.UnixNano() { // the previous promise's time has not come yet
		p.AtNs = p.AfterNs
		return command
	}
	o, forecast := forecastOf(q, def, p.DueNs, p.Date, now)
	if q.State.Knobs["late-after-the-fact"] && now.UnixNano() <= forecast.ByNs {
		o.Late = false
		o.LateFrom = wire.Time(forecast.ByNs + 1)
	}
	switch {
	case o.Late:
		forecast.Steps = nil // a chain may be long, and the path says enough
		command.Late = forecast
	case !o.Done:
		p.AtNs = wire.Nanos(o.LateFrom)
		return command
	}
	command.Next = promiseAfter(q, j, def, forecast.ByNs-1, now)
	if command.Next.DueNs != 0 {
		command.Next.AtNs = max(now.UnixNano(), command.Next.AfterNs)
	}
	if o.Done && !isTriggered(q, def, now) { // an edit may still add a due time to the promise that was kept
		command.Next.AfterNs = min(now.UnixNano(), command.Next.AfterNs)
	}
	return command
}

// promiseOf returns the current promise of a job that has a check. Once its due time has come, it
// stays, even if the schedule changes; until then it follows edits.
func promiseOf(q txn.Query, j *orrerypb.JobState, def *defs.Definition, now time.Time) *orrerypb.FinishCheck {
	was, at := j.Finish, now.UnixNano()
	switch {
	case was.SetNs == 0, j.Over: // the job was just written, or promises nothing more
		return promiseAfter(q, j, def, min(was.AfterNs, at), now)
	case was.SetNs-at > int64(q.State.Config().MisfireAfter): // computed by a clock that was ahead
		return promiseAfter(q, j, def, at, now)
	case was.AfterNs > at && !isFinishBy(q, def, was.AfterNs+1) && !isTriggered(q, def, now):
		return promiseAfter(q, j, def, at, now) // the time that was reported as late is no longer promised
	case was.DueNs != 0 && was.DueNs <= at:
		if isTriggered(q, def, now) &&
			def.Job.FinishAfter(wire.Time(was.DueNs), q.State.Config()).UnixNano() > def.Record.UpdatedNs {
			return &orrerypb.FinishCheck{AfterNs: was.AfterNs, DueNs: was.DueNs, Date: was.Date}
		}
		root, due := firstDue(q, def, wire.Time(was.DueNs-1))
		if due.UnixNano() == was.DueNs || (root != nil && hasCome(load.Job(q.KV, root.Record.Uid), was.DueNs)) {
			return &orrerypb.FinishCheck{
				AfterNs: was.AfterNs,
				DueNs:   was.DueNs,
				Date:    promisedDate(q, was, def, root, now),
			}
		}
	}
	return promiseAfter(q, j, def, max(was.AfterNs, at), now)
}

// isFinishBy reports whether the clock of a job shows its finish_by at a time.
func isFinishBy(q txn.Query, def *defs.Definition, at int64) bool {
	return def.Job.FinishAfter(wire.Time(at-1), q.State.Config()).UnixNano() == at
}

// hasCome reports whether a job has decided a past due time, or still holds it. An edit of a calendar leaves it alone.
func hasCome(j *orrerypb.JobState, due int64) bool {
	return j.LastDecidedNs >= due || facts.IsDue(j.NextNs, due)
}

// promisedDate returns the date of a promise whose first due time has come. An edit may have changed the promise's
// last due time, and with it the date. If that due time has passed too, and the old date has a run or a due time that
// was decided, the old date stays.
func promisedDate(q txn.Query, was *orrerypb.FinishCheck, def, root *defs.Definition, now time.Time) int32 {
	last, date := lastDue(root, def.Job.FinishAfter(wire.Time(was.DueNs), q.State.Config()))
	if last.Before(wire.Time(was.DueNs)) { // the new schedule has no due time for this promise
		return was.Date
	}
	if date == was.Date || last.After(now) {
		return date
	}
	j := load.Job(q.KV, root.Record.Uid)
	p := progressOf(q, root, j, last, was.Date)
	if p.Open || p.Ended != orrery.OutcomeNone || !p.Due.IsZero() || j.LastDecidedNs > wire.Nanos(last) {
		return was.Date
	}
	return date
}

// promiseAfter returns the first promise for a due time later than after, whose finish_by has not
// passed. If several due times precede that finish_by, the promise is about the date of the last. A chain that only
// triggers start is due again as soon as a finish_by has passed.
func promiseAfter(q txn.Query, j *orrerypb.JobState, def *defs.Definition, after int64, now time.Time) *orrerypb.FinishCheck {
	p := &orrerypb.FinishCheck{AfterNs: after}
	for from := max(after, def.Record.Job.StartsAtNs-1, now.UnixNano()-2*records.DayNs); !j.Over; {
		root, due := firstDue(q, def, wire.Time(from))
		if root == nil && isTriggered(q, def, now) {
			due = wire.Time(from + 1)
		}
		by := def.Job.FinishAfter(due, q.State.Config())
		if expires := def.Job.ExpiresAt; due.IsZero() || by.IsZero() || (!expires.IsZero() && !due.Before(expires)) {
			break
		}
		if by.After(now) {
			p.DueNs, p.Date = wire.Nanos(due), int32(def.Job.DateAt(q.State.Config(), by.Add(-1)))
			if root != nil {
				_, p.Date = lastDue(root, by)
			}
			break
		}
		from = wire.Nanos(by) - 1
	}
	return p
}

// firstDue returns the first due time after the given one that leads to a run of a job, and the job
// that is due then: the job itself or, if it has no due times of its own, a job that it runs after.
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
			if !seen[need.Job] && need.On.Matches(orrery.OutcomeSucceeded) {
				seen[need.Job] = true
				parent, _ := q.JobNamed(need.Job)
				queue = append(queue, parent)
			}
		}
	}
	return root, first
}

// ChainOf returns a job and those whose success leads to its runs.
func ChainOf(q txn.Query, def *defs.Definition) []*defs.Definition {
	chain, seen := []*defs.Definition{def}, map[string]bool{}
	for i := 0; i < len(chain); i++ {
		for _, need := range chain[i].Job.Needs {
			if !seen[need.Job] && need.On.Matches(orrery.OutcomeSucceeded) {
				parent, _ := q.JobNamed(need.Job)
				chain = append(chain, parent)
				seen[need.Job] = true
			}
		}
	}
	return chain
}

// isTriggered reports whether triggers lead to the runs of a job, and no due times do.
func isTriggered(q txn.Query, def *defs.Definition, now time.Time) bool {
	chain := ChainOf(q, def)
	return slices.ContainsFunc(chain, func(d *defs.Definition) bool { return len(d.Job.Triggers) > 0 }) &&
		!slices.ContainsFunc(chain, func(d *defs.Definition) bool {
			return !nextDue(d, now.Add(-2*time.Duration(records.DayNs))).IsZero()
		})
}

// nextDue returns the job's first due time after the given one, or zero.
func nextDue(d *defs.Definition, after time.Time) time.Time {
	if d.Schedule == nil {
		return time.Time{}
	}
	return d.Schedule.Next(after)
}

// lastDue returns the job's last due time before the given one, and its date.
func lastDue(d *defs.Definition, before time.Time) (due time.Time, date int32) {
	due = d.Schedule.Prev(before.Add(-1))
	return due, int32(d.Schedule.DateOf(due))
}

// dueOn returns the first undecided due time of a job for a date, or zero.
func dueOn(d *defs.Definition, j *orrerypb.JobState, date orrery.Date) time.Time {
	head := wire.Time(facts.NextDue(j))
	if head.IsZero() || d.Schedule == nil {
		return time.Time{}
	}
	due := head
	if days := int(date) - int(d.Schedule.DateOf(head)); days > 0 {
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

// forecastOf evaluates the promise of a job for a due time.
func forecastOf(q txn.Query, def *defs.Definition, due int64, date int32, now time.Time) (orrery.Outlook, *orrerypb.Forecast) {
	by, steps := def.Job.FinishAfter(wire.Time(due), q.State.Config()), map[string]*orrerypb.ForecastStep{}
	triggered, reopened := isTriggered(q, def, now), map[string]bool{}
	if !triggered {
		findReopened(q, def.Job.Name, date, by, reopened)
	}
	o := orrery.Forecast(def.Job.Name, by, now, func(name string) orrery.Progress {
		def, j := q.JobNamed(name)
		p := progressOf(q, def, j, wire.Time(due), date)
		switch {
		case triggered && isTriggered(q, def, now):
			p = progressSince(q, def, j, due)
		case reopened[name] && p.Ended == orrery.OutcomeSucceeded:
			p.Ended = orrery.OutcomeNone
		}
		steps[name] = &orrerypb.ForecastStep{
			Job:      name,
			MedianNs: int64(p.Median),
			Measured: spans.Total(j.Succeeded) >= spans.MinSamples,
			Done:     p.Ended == orrery.OutcomeSucceeded,
		}
		return p
	})
	f := &orrerypb.Forecast{
		Job:        def.Job.Name,
		Date:       date,
		DueNs:      due,
		ByNs:       wire.Nanos(by),
		ExpectedNs: wire.Nanos(o.Expected),
		Late:       o.Late,
		Path:       o.Path,
	}
	for _, step := range o.Steps {
		steps[step.Job].LatestStartNs = wire.Nanos(step.LatestStart)
		f.Steps = append(f.Steps, steps[step.Job])
		if !steps[step.Job].Measured {
			f.Unmeasured = append(f.Unmeasured, step.Job)
		}
	}
	return o, f
}

// findReopened reports whether an earlier success of a job does not settle a date: a run that is due before by is open
// or to come, or has failed, in the job or before it in its chain. It adds the answer for all those jobs to known.
func findReopened(q txn.Query, name string, date int32, by time.Time, known map[string]bool) bool {
	if open, seen := known[name]; seen || q.State.Knobs["first-end-closes-date"] {
		return open
	}
	def, j := q.JobNamed(name)
	next := dueOn(def, j, orrery.Date(date))
	open := !next.IsZero() && next.Before(by)
	open = open || j.Outbox > 0 || slices.ContainsFunc(load.OpenIDs(q.KV, j.Uid), func(id uint64) bool {
		x := load.Execution(q.KV, id)
		return x.Date == date && x.Backfill == 0 && (x.DueNs != 0 || len(x.Parents) > 0)
	})
	for _, need := range def.Job.Needs {
		if need.On.Matches(orrery.OutcomeSucceeded) {
			_, parent := q.JobNamed(need.Job)
			end := facts.EndOn(parent.Ends, orrery.Date(date))
			failed := end != orrery.OutcomeNone && !need.On.Matches(end) && def.Job.Join == orrery.JoinAll
			open = findReopened(q, need.Job, date, by, known) || failed || open
		}
	}
	known[name] = open
	return open
}

// progressSince is like progress, for a job whose runs are triggered: any success since a time counts, whatever its
// date. A failure settles nothing, as another file or message may come.
func progressSince(q txn.Query, def *defs.Definition, j *orrerypb.JobState, since int64) orrery.Progress {
	date := int32(0)
	if id, open := records.FirstID(q.KV, records.Open.Of(j.Uid)); open {
		date = load.Execution(q.KV, id).Date
	}
	p := progressOf(q, def, j, wire.Time(since), date)
	p.Ended = orrery.OutcomeNone
	if j.LastSuccessNs >= since {
		p.Ended = orrery.OutcomeSucceeded
	}
	return p
}

// progressOf returns how far a job has come on the date of a promise.
func progressOf(q txn.Query, def *defs.Definition, j *orrerypb.JobState, due time.Time, date int32) orrery.Progress {
	p := orrery.Progress{
		Join:    def.Job.Join,
		WaitFor: def.Job.WaitFor,
		Median:  spans.Median(j),
		Due:     dueOn(def, j, orrery.Date(date)),
		Ended:   facts.EndOn(j.Ends, orrery.Date(date)),
	}
	if nextDue(def, due.Add(-1)).IsZero() {
		p.Needs = def.Job.Needs
	}
	for _, id := range load.OpenIDs(q.KV, j.Uid) {
		x := load.Execution(q.KV, id)
		if x.Date == date && facts.AwaitsJobs(x) {
			p.Due = wire.Time(x.CreatedNs) // it can still make up for an earlier failure
		}
		if x.Date != date || facts.AwaitsJobs(x) || p.Runs {
			continue
		}
		var start int64
		if x.Progress != nil {
			start = x.StartedNs
		}
		for _, slot := range x.Slots {
			if slot.State == uint32(orrery.StateRunning) {
				start = max(start, facts.LastAttempt(slot).AssignedNs)
			}
		}
		p.Open, p.Start = true, wire.Time(max(start, facts.BackoffEnd(x)))
		p.Runs = start != 0 && facts.BackoffEnd(x) == 0 && !q.State.Knobs["late-though-started"]
	}
	return p
}

// List lists the promises that depend on a job. A promise that was reported as late is shown
// until the next promise is due.
func List(q txn.Query, req *orrerypb.ForecastRequest, r *orrerypb.Response) error {
	uid, ok := q.Lookup(req.Name)
	if !ok {
		return answers.NoJob(req.Name)
	}
	if q.State.Meta.FinishChecks == 0 {
		return nil
	}
	now := wire.Time(req.NowNs)
	for _, uid := range load.Descendants(q.KV, uid, load.EdgeAny, func(uid uint64) string { return load.Job(q.KV, uid).Name }) {
		j := load.Job(q.KV, uid)
		if j.Finish == nil || q.HidesJob(uid) {
			continue
		}
		r.Cut = len(r.Forecasts) == maxForecasts
		if r.Cut {
			break
		}
		def := q.State.WithSchedule(q.KV, uid, j.Version)
		p := promiseOf(q, j, def, now)
		if j.Late != nil && (p.DueNs == 0 || p.DueNs > req.NowNs) {
			p.DueNs = j.Late.DueNs
			p.Date = j.Late.Date
		}
		if p.DueNs != 0 {
			_, forecast := forecastOf(q, def, p.DueNs, p.Date, now)
			MaskForecast(q, forecast)
			r.Forecasts = append(r.Forecasts, forecast)
		}
	}
	return nil
}
