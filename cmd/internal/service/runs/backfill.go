package runs

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// DefaultParallel is how many runs of a job a backfill starts at once. It is the only number that every overlap allows.
const DefaultParallel = 1

// StartBackfill runs the due times of past dates or, with dryRun, only counts them. With b.Failed, confirmed also
// retries the work that is in doubt.
func StartBackfill(c *gateway.Client, b api.Backfill, dryRun, confirmed bool) (jobs []api.BackfillJob, err error) {
	if b.Missing != nil {
		b.From, b.To = b.Missing.From, b.Missing.To
	}
	plan, err := planBackfill(c, b, confirmed)
	var repeated []int32
	if err == nil && b.Failed {
		repeated, err = warnOfRepeats(c, b.Jobs, plan)
	}
	var done gateway.Written
	if !dryRun {
		done, err = c.Unless(err).StartBackfill(plan.command.GetRequest())
	}
	if err != nil {
		return nil, err
	}
	if request := plan.command.GetRequest(); b.Failed && request != nil {
		b.From, b.To = schedule.Date(request.FromDate).String(), schedule.Date(request.ToDate).String()
	}
	jobs = plan.count(b.Jobs)
	for i := range jobs {
		jobs[i].ID = api.FormatID(done.GetExecution())
		jobs[i].From, jobs[i].To = b.From, b.To
		jobs[i].Waiting = jobs[i].Total
		jobs[i].RepeatedDates = formatDates(repeated)
	}
	return jobs, nil
}

// backfillPlan is what a backfill would run. It is empty for a repeated request whose jobs no longer allow it.
type backfillPlan struct {
	command *orrerypb.StartBackfill
	broken  []*orrerypb.ExecutionRecord // those that it repairs
}

// count returns the runs of the named jobs, and then those of the other jobs that are repaired.
func (p backfillPlan) count(names []string) (jobs []api.BackfillJob) {
	for _, name := range names {
		jobs = append(jobs, api.BackfillJob{Job: name})
	}
	for i, part := range p.command.GetJobs() {
		if dues := part.GetDueNs(); len(dues) > 0 {
			jobs[i].Total = len(dues)
			jobs[i].First, jobs[i].Last = wire.Time(slices.Min(dues)), wire.Time(slices.Max(dues))
		}
	}
	for _, x := range p.broken {
		i := slices.IndexFunc(jobs, func(j api.BackfillJob) bool { return j.Job == x.GetJobName() })
		if i < 0 {
			i = len(jobs)
			jobs = append(jobs, api.BackfillJob{Job: x.GetJobName()})
		}
		jobs[i].Total++
		jobs[i].Repairs++
	}
	return jobs
}

// planBackfill checks a backfill against its jobs, and returns what it would run.
func planBackfill(c *gateway.Client, b api.Backfill, confirmed bool) (plan backfillPlan, err error) {
	switch {
	case len(b.Jobs) == 0 || len(b.Jobs) > schedule.MaxFires:
		return backfillPlan{}, check.Invalidf("jobs: %d names: expected 1 to %d", len(b.Jobs), schedule.MaxFires)
	case b.Missing != nil && (b.Failed || len(b.Jobs) > 1):
		return backfillPlan{}, check.Invalidf("missing: this option takes a single job, " +
			"and cannot be combined with the option failed")
	case b.Parallel < 0 || b.Parallel > schedule.MaxFires:
		return backfillPlan{}, check.Invalidf("parallel %d: expected 1 to %d", b.Parallel, schedule.MaxFires)
	}
	request := &orrerypb.StartBackfillRequest{
		Names:         b.Jobs,
		Parallel:      uint32(b.Parallel),
		LatestFirst:   b.LatestFirst,
		StopOnFailure: b.StopOnFailure,
	}
	k, err := c.LatestCatalog()
	switch {
	case err != nil:
	case b.Failed:
		plan.broken, err = chooseFailedDates(c, b, request, confirmed)
	default:
		err = chooseDates(b, request)
	}
	if err != nil {
		return backfillPlan{}, err
	}
	former := request.Values
	var definitions []*store.Definition
	all, values := job.Params{}, map[string]string{}
	for name, value := range b.Params {
		values[name] = string(value)
	}
	for _, name := range b.Jobs {
		view, err := c.Job(name)
		if err != nil {
			return backfillPlan{}, err
		}
		def, own := store.Define(view.GetRecord(), k.Config), maps.Clone(values)
		if err := checkRoot(c, def); err != nil {
			return backfillPlan{}, err
		}
		maps.DeleteFunc(own, func(name, _ string) bool { _, declared := def.Job.Params[name]; return !declared })
		if err := def.Job.Params.Check(job.Given{Values: own}); err != nil && former == nil {
			// Once sealed, they cannot be checked.
			return backfillPlan{}, check.Invalidf("job %q: %v", name, err)
		}
		for name, p := range def.Job.Params {
			all[name] = job.Param{Secret: p.Secret || all[name].Secret, Default: new("")}
		}
		definitions = append(definitions, def)
	}
	if former != nil { // it may have values for jobs that are not repeated
		given := job.Given{Values: maps.Clone(former.GetPlain()), Sealed: maps.Clone(former.GetSealed())}
		maps.DeleteFunc(given.Values, func(name, _ string) bool { return all[name].Default == nil })
		maps.DeleteFunc(given.Sealed, func(name string, _ []byte) bool { return all[name].Default == nil })
		request.Values = wire.FromGiven(given)
	} else {
		request.Values, err = c.Seal(all, values)
		if err != nil {
			return backfillPlan{}, err
		}
	}
	plan.command, err = store.PlanBackfill(definitions, request, time.Now())
	switch {
	case err != nil:
	case b.Missing != nil:
		err = limitToMissing(c, plan.command)
	case !b.Failed:
		err = leaveOutWaiting(c, plan.command, definitions)
	}
	if err != nil {
		return backfillPlan{}, err
	}
	plan.command, err = store.PlanBackfill(definitions, plan.command.Request, time.Now()) // it may be narrower now
	return plan, err
}

// chooseDates sets the dates that a backfill names.
func chooseDates(b api.Backfill, request *orrerypb.StartBackfillRequest) (err error) {
	from, errFrom := parseDate("from", b.From)
	to, errTo := parseDate("to", b.To)
	if err := cmp.Or(errFrom, errTo); err != nil {
		return err
	}
	if len(b.Dates) > schedule.MaxFires {
		return check.Invalidf("dates: %d dates: expected at most %d", len(b.Dates), schedule.MaxFires)
	}
	for _, text := range b.Dates {
		date, err := parseDate("dates", text)
		if err != nil {
			return err
		}
		if date < from || date > to {
			return check.Invalidf("dates: %s: expected a date from %s to %s", text, b.From, b.To)
		}
		request.Dates = append(request.Dates, date)
	}
	request.Dates = ascending(request.Dates)
	request.FromDate = from
	request.ToDate = to
	return nil
}

// chooseFailedDates sets the dates that did not succeed in the latest backfill of the first job and, unless b has
// values, those of that backfill. It returns the executions that are repaired instead; see [chooseRepairs].
func chooseFailedDates(
	c *gateway.Client, b api.Backfill, request *orrerypb.StartBackfillRequest, confirmed bool,
) ([]*orrerypb.ExecutionRecord, error) {
	if b.From != "" || b.To != "" || b.Dates != nil {
		return nil, check.Invalidf("the option failed chooses the dates itself: expected no from, to or dates")
	}
	if _, err := c.Job(b.Jobs[0]); err != nil {
		return nil, err
	}
	all, err := c.AsMember().Linearizable().Backfills(b.Jobs[0]) // a team's view lacks the values
	switch {
	case err != nil:
		return nil, err
	case len(all) == 0:
		return nil, check.Errorf(check.Conflict, "job %q has had no backfill, or it is no longer kept", b.Jobs[0])
	case slices.ContainsFunc(all[0].GetJobs(), func(part *orrerypb.BackfillJob) bool {
		return isOpen(part) && c.SeesJob(part.GetName())
	}):
		return nil, check.Errorf(check.Conflict, "backfill %d has not ended: wait for it, or cancel it", all[0].GetId())
	}
	for _, part := range all[0].GetJobs() {
		if !c.SeesJob(part.GetName()) {
			continue
		}
		request.Dates = append(request.Dates, part.GetFailedDates()...)
		request.OnlyDueNs = append(request.OnlyDueNs, part.GetFailedDueNs()...)
		dropped, err := droppedByDisabling(c, all[0].GetId(), part)
		if err != nil {
			return nil, err
		}
		for _, x := range dropped {
			request.Dates = append(request.Dates, x.Date)
			if x.Occurrence != 0 {
				request.OnlyDueNs = append(request.OnlyDueNs, x.Occurrence)
			}
		}
	}
	request.OnlyDueNs = ascending(request.OnlyDueNs)
	request.Dates = ascending(request.Dates)
	if len(request.Dates) == 0 {
		warnOfLeftOut(c, b.Jobs[0], all[0])
		return nil, check.Errorf(check.Conflict, "backfill %d has no dates that did not succeed", all[0].GetId())
	}
	request.FromDate = slices.Min(request.Dates)
	request.ToDate = slices.Max(request.Dates)
	if len(b.Params) == 0 {
		request.Values = all[0].GetRequest().GetValues()
	}
	for _, part := range all[0].GetJobs()[:len(all[0].GetRequest().GetNames())] { // the values were given to these
		err := c.Caller().Rights.Check(access.RoleRun, part.GetScope())
		if err != nil && len(wire.ToGiven(request.Values).List()) > 0 {
			return nil, check.Errorf(
				check.Forbidden, "backfill %d used parameter values for a job of another scope: "+
					"pass your own values; to reuse the former ones, %v",
				all[0].GetId(), err,
			)
		}
	}
	return chooseRepairs(c, b, all[0], request, confirmed)
}

// isOpen reports whether some runs of a job in a backfill have not ended.
func isOpen(j *orrerypb.BackfillJob) bool {
	return j.GetTotal() > j.GetSucceeded()+j.GetFailed()+j.GetCancelled()+j.GetSkipped()
}

func ascending[T cmp.Ordered](all []T) []T { return slices.Compact(slices.Sorted(slices.Values(all))) }

// checkRoot refuses a job that only runs after others, and names the first job of its chain.
func checkRoot(c *gateway.Client, def *store.Definition) error {
	root := def.Job
	for root.Schedule == "" || root.Schedule == "@manually" {
		if len(root.Needs) == 0 {
			break
		}
		view, err := c.PeekJob(root.Needs[0].Job)
		if err != nil { // it may be another team's
			root = job.Job{Name: root.Needs[0].Job}
			break
		}
		root = gateway.DefinitionOf(view)
	}
	if root.Name == def.Job.Name {
		return nil
	}
	return check.Invalidf("backfill of %q: it has no due times, and runs after %s: backfill %[2]s, and %[1]s follows",
		def.Job.Name, root.Name)
}

// backfillsOf returns the backfills of a job that are in progress, oldest first, or else its latest one.
func backfillsOf(c *gateway.Client, job string) (open []*orrerypb.BackfillRecord, err error) {
	all, err := c.Backfills(job)
	for _, b := range slices.Backward(all) {
		if b.GetOpen() > 0 {
			open = append(open, b)
		}
	}
	if open == nil {
		return all[:min(len(all), 1)], err
	}
	return open, err
}

// Backfill returns the progress of a job's latest backfill among those in progress, or else among all.
func Backfill(c *gateway.Client, job string) (p api.BackfillJob, err error) {
	p.Job = job
	if _, err := c.Job(p.Job); err != nil {
		return p, err
	}
	all, err := backfillsOf(c, p.Job)
	if len(all) == 0 {
		return p, err
	}
	b := all[len(all)-1]
	p.ID = api.FormatID(b.GetId())
	p.From = schedule.Date(b.GetRequest().GetFromDate()).String()
	p.To = schedule.Date(b.GetRequest().GetToDate()).String()
	p.Open = b.GetOpen() > 0
	for _, j := range b.GetJobs() {
		p.Jobs = append(p.Jobs, j.GetName())
		if len(j.GetFailedDates()) > 0 {
			p.FailedJobs = append(p.FailedJobs, j.GetName())
		}
		if j.GetName() != p.Job {
			continue
		}
		p.Total = int(j.Total)
		p.Succeeded = int(j.Succeeded)
		p.Failed = int(j.Failed)
		p.Cancelled = int(j.Cancelled + j.Skipped)
		p.FailedDates = formatDates(j.GetFailedDates())
		if !p.Open {
			settled, err := c.SettledDates(b.GetId(), j)
			if err != nil {
				return p, err
			}
			p.SettledDates = formatDates(settled)
			warnOfLeftOut(c, job, b)
		}
	}
	left := p.Total - p.Succeeded - p.Failed - p.Cancelled
	open, _, err := c.Executions(&orrerypb.ListExecutionsRequest{Job: p.Job, Open: true}, gateway.All)
	for _, x := range open {
		if x.GetBackfill() == b.GetId() && execution.State(x.GetState()) != execution.StateQueued {
			p.Running = min(p.Running+1, left) // the executions may be newer than the counts
		}
	}
	p.Waiting = left - p.Running
	return p, err
}

// warnOfLeftOut warns of the dates of a backfill on which a job has succeeded without some members, which still lack them.
func warnOfLeftOut(c *gateway.Client, job string, b *orrerypb.BackfillRecord) {
	concerns, _, _ := c.Concerns(job, time.Now()) // without them, there is no warning
	var dates []int32
	for _, k := range concerns {
		u := k.GetUndone()
		isLeftOut := u.GetReason() == items.ReasonLeftOut || u.GetReason() == items.ReasonAway
		if k.Job == job && isLeftOut && u.Date >= b.Request.GetFromDate() && u.Date <= b.Request.GetToDate() {
			dates = append(dates, u.Date)
		}
	}
	if len(dates) > 0 {
		c.Warn(job, "members were left out on "+api.ListNames(formatDates(ascending(dates)))+
			"; orrery job attention "+job+" shows how to run the job on them")
	}
}

// CancelBackfill cancels the backfills of a job, with the waiting runs of the other jobs in them and, with running,
// all. It warns of the runs that the caller may not cancel.
func CancelBackfill(c *gateway.Client, job string, running bool) (api.BackfillJob, error) {
	c = c.Linearizable() // another member may have started one just now
	all, err := backfillsOf(c, job)
	for _, b := range all {
		if err == nil && b.GetOpen() > 0 {
			err = c.CancelBackfill(b.GetId(), running)
		}
	}
	if err != nil {
		return api.BackfillJob{}, err
	}
	if scopes := uncancellableScopes(c, job); len(scopes) > 0 {
		c.Warn(
			job, "the backfill's executions in scope "+strings.Join(scopes, ", ")+" continue: "+
				"cancelling them needs the role run there",
		)
	}
	return Backfill(c, job)
}

// uncancellableScopes returns the scopes in which the backfills of a job have open runs that the caller may not cancel.
func uncancellableScopes(c *gateway.Client, job string) (scopes []string) {
	all, _ := backfillsOf(c.AsMember(), job) // the caller's own read reports a failure
	for _, b := range all {
		for _, part := range b.GetJobs() {
			if isOpen(part) && !c.Caller().Rights.May(access.RoleRun, part.GetScope()) {
				scopes = append(scopes, cmp.Or(part.GetScope(), access.AllScopes))
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(scopes)))
}
