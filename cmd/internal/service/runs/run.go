package runs

import (
	"cmp"
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/pauses"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Values returns the values of parameters that a request has. It is only called if they are needed.
type Values func() (map[string]string, error)

// Request asks for a run of a job.
type Request struct {
	Job    string
	Date   string   // that the run is for; "": today, moved by for_date
	Values Values   // nil: none
	Items  []string // the only items or members to run; none: all. It needs Values
	Wish   Wish
}

// Start starts an execution. before is the job before that, since an ephemeral one may be gone afterwards.
func Start(c *gateway.Client, r Request) (done gateway.Written, before *orrerypb.JobView, err error) {
	read := c.JobForWrite
	if r.Values != nil {
		read = c.LatestJob
	}
	if before, err = read(r.Job); err != nil && !c.MayBeRetry(err) {
		return done, nil, err
	}
	run := &orrerypb.RunRequest{Name: r.Job, Items: r.Items}
	invalid := cmp.Or(checkHasList(c, before, r), checkMembers(c, before, r.Items))
	if invalid == nil && r.Date != "" {
		run.Date, invalid = parseDate("date", r.Date)
	}
	params := wire.ToParams(before.GetRecord().GetJob().GetParams())
	if len(r.Items) > 0 {
		r.Values = withList(gateway.DefinitionOf(before), r.Items, r.Values)
	}
	if invalid == nil && before != nil && r.Values != nil && (len(params) > 0 || !ignoresValues(c, before)) {
		run.Values, invalid = seal(c, params, r.Values)
	}
	var v verdict
	mayRepeat := before.GetState().GetUndone()+before.GetState().GetOpen() > 0 || len(before.GetDependents()) > 0 ||
		(before != nil && run.Date != 0)
	if invalid == nil && mayRepeat {
		v, invalid = askOfRun(c, before, run, r.Wish)
	}
	done, err = c.Unless(invalid).Run(run)
	if before == nil {
		before = done.ViewOf(job.Job{Name: r.Job})
	}
	if err != nil {
		return done, before, err
	}
	v.warn(c)
	if work.StateOf(v.standing) == work.Undone && run.Date != 0 && len(run.Values.GetPlain())+len(r.Items) == 0 {
		skipDueFor(c, before, schedule.Date(run.Date))
	}
	if before.GetState().GetOpen() > 0 {
		warnIfSkipped(c, done.GetExecution())
	}
	if next := before.GetDependents(); len(r.Items) > 0 && len(next) > 0 {
		c.Warn("", fmt.Sprintf("The downstream jobs in this new chain, starting with %s, get only these items.",
			api.ListNames(next)))
	}
	return done, before, nil
}

// skipDueFor follows a manual run that does the owed work of a date. An edit may have given the job a new due time for
// that date, which would do the work again.
func skipDueFor(c *gateway.Client, view *orrerypb.JobView, date schedule.Date) {
	k, _ := c.Catalog() // without it, a schedule with a calendar is not read
	job, times, err := k.Schedule(view)
	if err != nil || job.Disabled {
		return
	}
	due := schedule.OnlyDueAhead(times, date, time.Now())
	if due.IsZero() {
		return
	}
	fate := "so it is skipped; to let it run, use orrery resume " + pauses.SkipName(c, k, job.Name, job.Scope())
	if err := pauses.SkipDueTime(c, job.Name, due); err != nil {
		fate = fmt.Sprintf("and could not be skipped: %v; use orrery job skip %s", err, job.Name)
	}
	c.Warn("", fmt.Sprintf("The due time %s is also for the date %s, %s.",
		due.In(times.Zone()).Format(time.DateTime), date, fate))
}

// warnIfSkipped warns if a new execution was skipped at once, as happens with overlap: skip.
func warnIfSkipped(c *gateway.Client, id uint64) {
	x, _ := c.PeekExecution(id) // without it, there is no warning
	if execution.Outcome(x.GetOutcome()) == execution.OutcomeSkipped {
		c.Warn("", fmt.Sprintf("Execution %d was skipped, and will not run: %s.", id, api.DescribeReason(execution.Reason(x.Reason), "")))
	}
}

// askOfRun is [Wish.ask] for a manual run of a job.
func askOfRun(c *gateway.Client, view *orrerypb.JobView, run *orrerypb.RunRequest, wish Wish) (verdict, error) {
	k, err := c.Catalog()
	if err != nil {
		return verdict{}, err
	}
	today := gateway.DefinitionOf(view).DateAt(k.Config, time.Now())
	manual := &orrerypb.Manual{Job: run.Name, Date: cmp.Or(run.Date, int32(today)), Values: run.Values, Items: run.Items}
	manual.OwnDate = manual.Date != int32(today)
	return wish.ask(c, work.NewRun, &orrerypb.WorkRequest{Run: manual})
}

func seal(c *gateway.Client, params job.Params, read Values) (*orrerypb.Values, error) {
	values, err := read()
	if err != nil {
		return nil, err
	}
	return c.Seal(params, values)
}

// parseDate parses the value of a field or parameter.
func parseDate(field, text string) (int32, error) {
	date, err := schedule.ParseDate(text)
	if err != nil {
		return 0, check.Invalidf("%s %v", field, err)
	}
	return int32(date), nil
}

// Await waits at most d for an execution to end, and calls waiting at least once a second until then. It returns the
// outcome, or none if the time is up or the execution has left the history.
func Await(c *gateway.Client, id uint64, d time.Duration, waiting func()) (execution.Outcome, error) {
	end := time.Now().Add(d)
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		record, err := c.PeekExecution(id)
		switch {
		case check.CodeOf(err) == check.NotFound:
			return execution.OutcomeNone, nil
		case err != nil:
			return execution.OutcomeNone, err
		case execution.State(record.GetState()) == execution.StateClosed:
			return execution.Outcome(record.GetOutcome()), nil
		case !time.Now().Before(end):
			return execution.OutcomeNone, nil
		}
		waiting()
		if err := c.Sleep(min(pause, time.Until(end))); err != nil {
			return execution.OutcomeNone, check.Errorf(check.Unknown, "%v", err)
		}
	}
}

// RerunEarly repeats the runs of a job that came early because the cluster's time was ahead.
func RerunEarly(c *gateway.Client, job string) (api.Rerun, error) {
	done, err := c.RerunEarly(job)
	if err != nil {
		return api.Rerun{}, err
	}
	rerun := api.Rerun{Job: job, Backfill: api.FormatID(done.GetExecution())}
	if view, err := c.PeekJob(job); err == nil { // it may have been deleted since
		rerun.Next = api.FromViewRedacted(view).Next
	}
	return rerun, nil
}

// ignoresValues reports whether a job without params accepts any body, as in Dkron.
func ignoresValues(c *gateway.Client, view *orrerypb.JobView) bool {
	s, _ := c.Settings() // without them, the start fails anyway
	return cmp.Or(gateway.DefinitionOf(view).Compat, s.Config.Compat) == schedule.CompatDkron
}
