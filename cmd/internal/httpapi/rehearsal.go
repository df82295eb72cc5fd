package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/rehearse"
	"github.com/orrery-scheduler/orrery/cmd/internal/rehearse/worker"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	maxRehearsalSpan = 7 * 24 * time.Hour

	// maxRehearsals limits the rehearsals that run or wait on a member. Only one runs at a time.
	maxRehearsals = 4
)

// Rehearse runs a rehearsal. It is [worker.Run].
type Rehearse func(ctx context.Context, order worker.Order, progress func(part float64)) (*api.Rehearsal, error)

// rehearsals limits the rehearsals that are admitted, and those that run.
type rehearsals struct{ admitted, running semaphore }

func newRehearsals() rehearsals {
	return rehearsals{make(semaphore, maxRehearsals), make(semaphore, 1)}
}

type rehearsalParams struct {
	From     api.Time      `query:"from" doc:"start; default the next midnight"`
	To       api.Time      `query:"to" doc:"end; default one day later, at most 7 days"`
	Timezone string        `query:"timezone" doc:"time zone of the summary and of fault; default the cluster's"`
	Without  commaList     `query:"without" doc:"comma-separated members to remove"`
	Faults   []string      `query:"fault" doc:"a fault to inject, such as 02:10 power-loss db1,db2 for 30m, 02:10 slow-runs db1 x3 or 04:00 rolling-restart all: $faults. Repeatable"`
	Score    bool          `query:"score" doc:"rehearse a past day, by default yesterday, with the jobs as they were at its start, and compare it with the history: see score in the response. Cannot be combined with changes"`
	Suggest  bool          `query:"suggest" doc:"search for better start times for the jobs that may be moved: see suggestion in the response. Cannot be combined with other changes"`
	Moves    []string      `query:"move" doc:"with suggest: maximum delay for jobs without $moveKey in their metadata, such as backup-*=2h, or 1h for all. Repeatable"`
	Takes    time.Duration `query:"takes" max:"168h" doc:"assumed duration of jobs that have never run; default 1m"`
	Progress bool          `query:"progress" doc:"respond with server-sent events: progress, in the schema RehearsalProgress, and finally answer or error"`
	pruneParams
}

func (a *API) rehearse(c *call, q rehearsalParams) error {
	if a.opts.Rehearse == nil {
		return orrery.Errorf(orrery.Unavailable, "%s cannot rehearse: ask another member", a.backend.Self().Name)
	}
	if !a.rehearsals.admitted.tryAcquire() {
		return c.overloaded("%s already has %d rehearsals to run, the maximum: retry later or ask another member", a.backend.Self().Name, maxRehearsals)
	}
	defer a.rehearsals.admitted.release()
	order, err := a.rehearsalOrder(c, q)
	if err != nil {
		return err
	}
	if !q.Progress {
		c.extendDeadline(maxRehearsals*worker.Timeout + writeTimeout)
		answer, err := a.runRehearsal(c.r.Context(), order, func(float64) {})
		if err != nil {
			return err
		}
		return c.json(http.StatusOK, answer)
	}
	events := c.events()
	defer events.startHeartbeats()()
	report := func(part float64) { _ = events.send("progress", "", api.RehearsalProgress{Part: part}) } // a disconnect also cancels the context
	report(0)
	answer, err := a.runRehearsal(c.r.Context(), order, report)
	if err != nil {
		return events.close(err)
	}
	_ = events.send("answer", endID, answer)
	return nil
}

// runRehearsal runs a rehearsal once no other runs on this member.
func (a *API) runRehearsal(ctx context.Context, order worker.Order, progress func(part float64)) (*api.Rehearsal, error) {
	if err := a.rehearsals.running.acquire(ctx); err != nil {
		return nil, err
	}
	defer a.rehearsals.running.release()
	answer, err := a.opts.Rehearse(ctx, order, progress)
	if ctx.Err() != nil {
		return nil, errClientGone
	}
	return answer, err
}

// rehearsalOrder builds the input of a rehearsal from the request and the state.
func (a *API) rehearsalOrder(c *call, q rehearsalParams) (order worker.Order, err error) {
	var changes []jobChange
	var named []api.Named
	if c.r.ContentLength != 0 {
		if changes, named, err = a.decodeChanges(c, q.pruneParams); err != nil {
			return order, err
		}
	}
	all := &call{api: a, op: c.op, w: c.w, r: c.r.WithContext(asMember(c.r.Context()))} // the jobs of other scopes are load
	k, err := a.catalog(all.r.Context())
	if err != nil {
		return order, err
	}
	day := rehearse.Rehearsal{Config: k.cfg, Members: rehearse.MembersOf(c.membersWithResources()), Late: time.Minute}
	for _, p := range k.pauses {
		day.Pauses = append(day.Pauses, p.Pause)
	}
	for _, name := range sortedKeys(k.capacities) {
		day.Resources = append(day.Resources, orrery.Resource{Name: name, Capacity: k.capacities[name]})
	}
	for _, name := range k.scopeNames() {
		day.SetScope(*k.scope(name))
	}
	named = slices.DeleteFunc(named, func(n api.Named) bool { return n.Kind() == api.KindScope && !c.sees(n.Name()) }) // an error would name its jobs
	order.Zone = cmp.Or(q.Timezone, day.Config.Zone, "UTC")
	if day.From, day.To, err = q.period(order.Zone); err != nil {
		return order, err
	}
	takes := cmp.Or(q.Takes, rehearse.DefaultDuration)
	views, _, err := all.allJobs()
	if err != nil {
		return order, err
	}
	slices.SortFunc(views, func(a, b *orrerypb.JobView) int { return cmp.Compare(a.GetState().GetUid(), b.GetState().GetUid()) })
	for _, v := range views {
		if name := v.GetState().GetName(); !c.sees(scopeOf(v)) && slices.ContainsFunc(changes, func(d jobChange) bool { return d.name == name }) {
			return order, orrery.Errorf(orrery.Conflict, "job %q: the name is taken, by one of another scope; choose another", name)
		}
	}
	edited := len(changes)+len(named) > 0 || len(q.Without) > 0 || cmp.Or(q.Faults...) != ""
	switch order.Suggest = q.Suggest; {
	case order.Suggest && (edited || q.Score):
		return order, orrery.Invalidf("suggest: cannot be combined with other changes")
	case !order.Suggest && cmp.Or(q.Moves...) != "":
		return order, orrery.Invalidf("move: requires suggest")
	}
	if q.Score {
		if edited {
			return order, orrery.Invalidf("score: cannot be combined with changes, because the day has passed")
		}
		err = c.orderPast(all, &order, day, views, takes)
		return order, err
	}
	for _, v := range views {
		if !v.GetState().GetOver() {
			day.Jobs = append(day.Jobs, rehearse.JobOf(v))
		}
	}
	c.markLoad(day.Jobs)
	if err := day.ReadBookings(views, all.ask); err != nil {
		return order, err
	}
	if order.Day, err = day.Define(named); err != nil {
		return order, err
	}
	order.Day.Jobs = withChanges(day.Jobs, changes)
	for _, jobs := range [][]rehearse.Job{day.Jobs, order.Day.Jobs} {
		for i := range jobs {
			jobs[i].Takes = takes
		}
	}
	if order.Suggest {
		return order, allowMoves(order.Day.Jobs, q.Moves)
	}
	for _, member := range q.Without {
		if order.Day, err = order.Day.Without(member); err != nil {
			return order, orrery.Invalidf("without: %v", err)
		}
	}
	if order.Day.Faults, err = order.Day.ReadFaults(q.Faults); err != nil {
		return order, orrery.Invalidf("fault %v", err)
	}
	planned := len(q.Without)+len(named) > 0 || slices.ContainsFunc(changes, func(d jobChange) bool { return d.action != api.ActionNone })
	if planned { // faults apply to both days, so that only the change is compared
		day.Faults = order.Day.Faults
	}
	if planned || len(order.Day.Faults) > 0 {
		order.Before = &day
	}
	return order, nil
}

// markLoad marks the jobs that the caller may not see.
func (c *call) markLoad(jobs []rehearse.Job) {
	for i := range jobs {
		jobs[i].Load = !c.sees(jobs[i].Scope())
	}
}

// allowMoves sets the maximum delay of each job: from its metadata, or else from the last of the moves that matches
// its name.
func allowMoves(jobs []rehearse.Job, moves []string) error {
	for _, move := range moves {
		pattern, text, named := strings.Cut(move, "=")
		if !named {
			pattern, text = "*", move
		}
		later, err := orrery.ParseDuration(text)
		if _, wrong := path.Match(pattern, ""); err != nil || wrong != nil || later < time.Minute {
			return orrery.Invalidf("move %q: expected names and a duration of at least a minute, such as backup-*=2h", move)
		}
		for i := range jobs {
			if matches, _ := path.Match(pattern, jobs[i].Name); matches {
				jobs[i].Later = later
			}
		}
	}
	for i := range jobs {
		if jobs[i].Load {
			jobs[i].Later = 0
		} else if err := jobs[i].ReadLater(); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(jobs, func(j rehearse.Job) bool { return j.Later > 0 }) {
		return orrery.Invalidf("no job may be moved: expected names that match a job, or %s: 1h in the metadata of jobs", rehearse.MoveKey)
	}
	return nil
}

// maxScored is how many executions are read for a score, the latest first.
const maxScored = 50_000

// orderPast sets up the rehearsal of a past day, with the jobs as they were at its start. all reads those of
// every scope.
func (c *call) orderPast(all *call, order *worker.Order, day rehearse.Rehearsal, views []*orrerypb.JobView, takes time.Duration) error {
	records, _, err := c.executions(&orrerypb.ListExecutionsRequest{FromNs: wire.Nanos(day.From)}, pageRange{end: maxScored})
	if err != nil {
		return err
	}
	history := rehearse.HistoryOf(records)
	day.Jobs, err = history.JobsAt(day.From, views, func(name string) (*orrerypb.JobView, error) {
		view, _, err := all.jobWithFormer(name)
		return view, err
	})
	for i := range day.Jobs {
		day.Jobs[i].Takes = takes
	}
	c.markLoad(day.Jobs)
	order.Day, order.Past = day, append([]rehearse.Past{}, history.Past...)
	return err
}

// withChanges returns the jobs after changes. A changed job keeps its duration.
func withChanges(jobs []rehearse.Job, changes []jobChange) []rehearse.Job {
	byName := make(map[string]jobChange, len(changes))
	for _, d := range changes {
		byName[d.name] = d
	}
	var all []rehearse.Job
	for _, j := range jobs {
		d, changes := byName[j.Name]
		delete(byName, j.Name)
		switch {
		case d.action == api.ActionDelete:
			continue
		case changes:
			j.Job = d.job
		}
		all = append(all, j)
	}
	for _, d := range changes {
		if _, is := byName[d.name]; is {
			all = append(all, rehearse.Job{Job: d.job})
		}
	}
	return all
}

// period returns the period to rehearse: by default tomorrow or, with score, yesterday.
func (q rehearsalParams) period(name string) (from, to time.Time, err error) {
	zone, err := orrery.LoadZone(name)
	if err != nil {
		return from, to, orrery.Invalidf("timezone %v", err)
	}
	now := time.Now().In(zone)
	days := 1
	if q.Score {
		days = -1
	}
	from = time.Date(now.Year(), now.Month(), now.Day()+days, 0, 0, 0, 0, zone)
	if !q.From.IsZero() {
		from = q.From.Time.In(zone).Truncate(time.Minute)
	}
	to = from.AddDate(0, 0, 1)
	if !q.To.IsZero() {
		to = q.To.Time.In(zone)
	}
	if q.Score && to.After(now) {
		to = now
	}
	if length := to.Sub(from); length < time.Minute || length > maxRehearsalSpan {
		return from, to, orrery.Invalidf("to %s: expected a time after from (%s) and at most %d days later", to.Format(time.RFC3339), from.Format(time.RFC3339), maxRehearsalSpan/(24*time.Hour))
	}
	return from, to, nil
}
