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

var rehearsalOperations = []operation{
	{method: "POST", path: "/v1/rehearsal", id: "rehearse", about: "run a day in advance: which runs will be late, missed or skipped. Nothing is started or changed. The body may hold changed or new jobs, whose effect is to be seen; a list with prune also leaves out jobs",
		scope: ScopeRead, body: bodyEdits, answer: typeOf[api.Rehearsal](), serve: (*API).rehearse, params: []param{
			{"from", "start; default the next midnight", isText, nil}, {"to", "end; default one day later, at most 7 days", isText, nil},
			{"timezone", "of the sentence and of fault; default the cluster's", isText, nil},
			{"without", "members to take away, separated by commas", isText, nil},
			{"fault", "what happens to members, such as 02:10 power-loss db1,db2 for 30m, 02:10 slow-runs db1 x3 or 04:00 rolling-restart all: " + rehearse.FaultNames() + ". Repeatable", isText, nil},
			{"score", "rehearse a day that has passed, by default yesterday, as it was planned when it began, and compare it with the history: see score in the response. Changes are not possible", isFlag, nil},
			{"suggest", "look for better start times for the jobs that may be moved: see suggestion in the response. Other changes are not possible", isFlag, nil},
			{"move", "with suggest: how much later jobs may start that have no " + rehearse.MoveKey + " in their metadata, such as backup-*=2h, or 1h for all. Repeatable", isText, nil},
			{"takes", "how long jobs take that have never run; default 1m", isText, nil},
			{"progress", "respond with server-sent events: progress, in the schema RehearsalProgress, and finally answer or error", isFlag, nil},
			prune, inScope, pruneScope, pretty,
		}},
}

const (
	longestRehearsal = 7 * 24 * time.Hour

	// maxRehearsals is how many may wait on a member. One at a time is run.
	maxRehearsals = 4
)

// Rehearse runs a rehearsal. It is [worker.Run].
type Rehearse func(ctx context.Context, order worker.Order, progress func(part float64)) (*api.Rehearsal, error)

// rehearsals limits them.
type rehearsals struct{ line, turn room }

func newRehearsals() rehearsals { return rehearsals{make(room, maxRehearsals), make(room, 1)} }

func (a *API) rehearse(c *call) error {
	if a.opts.Rehearse == nil {
		return orrery.Errorf(orrery.Unavailable, "%s cannot rehearse: ask another member", a.backend.Self().Name)
	}
	if !a.rehearsals.line.enter() {
		return c.full("%s already has %d rehearsals to run, the maximum: retry later or ask another member", a.backend.Self().Name, maxRehearsals)
	}
	defer a.rehearsals.line.leave()
	order, err := a.orderOf(c)
	if err != nil {
		return err
	}
	if !c.has("progress") {
		c.stay(maxRehearsals*worker.Timeout + answerWithin)
		answer, err := a.inTurn(c.r.Context(), order, func(float64) {})
		if err != nil {
			return err
		}
		return c.json(http.StatusOK, answer)
	}
	events := c.events()
	defer events.beats()()
	tell := func(part float64) { _ = events.send("progress", "", api.RehearsalProgress{Part: part}) } // if the client is gone, so is the context
	tell(0)
	answer, err := a.inTurn(c.r.Context(), order, tell)
	if err != nil {
		return events.close(err)
	}
	_ = events.send("answer", endID, answer)
	return nil
}

// inTurn rehearses once no other rehearsal runs here.
func (a *API) inTurn(ctx context.Context, order worker.Order, progress func(part float64)) (*api.Rehearsal, error) {
	if err := a.rehearsals.turn.wait(ctx); err != nil {
		return nil, err
	}
	defer a.rehearsals.turn.leave()
	answer, err := a.opts.Rehearse(ctx, order, progress)
	if ctx.Err() != nil {
		return nil, errGone
	}
	return answer, err
}

// orderOf reads what to rehearse.
func (a *API) orderOf(c *call) (order worker.Order, err error) {
	var changes []declared
	if c.r.ContentLength != 0 {
		if changes, _, err = a.declare(c); err != nil {
			return order, err
		}
	}
	status, err := a.status(c.r.Context())
	if err != nil {
		return order, err
	}
	day := rehearse.Rehearsal{Config: wire.ToConfig(status.GetConfig()), Members: rehearse.MembersOf(a.backend.Members()), Late: time.Minute}
	order.Zone = cmp.Or(c.text("timezone"), day.Config.Zone, "UTC")
	scores := c.has("score")
	if day.From, day.To, err = c.dayIn(order.Zone, scores); err != nil {
		return order, err
	}
	takes, err := c.duration("takes", longestRehearsal)
	if err != nil {
		return order, err
	}
	views, _, err := c.allJobs()
	if err != nil {
		return order, err
	}
	slices.SortFunc(views, func(a, b *orrerypb.JobView) int { return cmp.Compare(a.GetState().GetUid(), b.GetState().GetUid()) })
	edited := changes != nil || c.text("without") != "" || c.text("fault") != ""
	switch order.Suggest = c.has("suggest"); {
	case order.Suggest && (edited || scores):
		return order, orrery.Invalidf("suggest: expected no other changes with it")
	case !order.Suggest && c.text("move") != "":
		return order, orrery.Invalidf("move: expected suggest too")
	}
	if scores {
		if edited {
			return order, orrery.Invalidf("score: expected no changes with it, because the day has passed")
		}
		err = c.orderPast(&order, day, views, cmp.Or(takes, rehearse.DefaultDuration))
		return order, err
	}
	for _, v := range views {
		if !v.GetState().GetOver() {
			day.Jobs = append(day.Jobs, rehearse.JobOf(v))
		}
	}
	order.Day = day
	order.Day.Jobs = changed(day.Jobs, changes)
	for _, jobs := range [][]rehearse.Job{day.Jobs, order.Day.Jobs} {
		for i := range jobs {
			jobs[i].Takes = cmp.Or(takes, rehearse.DefaultDuration)
		}
	}
	if order.Suggest {
		return order, allowMoves(order.Day.Jobs, c.r.URL.Query()["move"])
	}
	without := strings.FieldsFunc(c.text("without"), func(r rune) bool { return r == ',' || r == ' ' })
	for _, member := range without {
		if order.Day, err = order.Day.Without(member); err != nil {
			return order, orrery.Invalidf("without: %v", err)
		}
	}
	if order.Day.Faults, err = order.Day.ReadFaults(c.r.URL.Query()["fault"]); err != nil {
		return order, orrery.Invalidf("fault %v", err)
	}
	planned := len(without) > 0 || slices.ContainsFunc(changes, func(d declared) bool { return d.action != api.ActionNone })
	if planned { // a fault strikes both days: it is the change that is judged
		day.Faults = order.Day.Faults
	}
	if planned || len(order.Day.Faults) > 0 {
		order.Before = &day
	}
	return order, nil
}

// allowMoves sets how much later each job may start: as its metadata says, or else the last of the moves
// that matches its name.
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
		if err := jobs[i].ReadLater(); err != nil {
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

// orderPast orders a day that has passed, with the jobs as they were when it began.
func (c *call) orderPast(order *worker.Order, day rehearse.Rehearsal, views []*orrerypb.JobView, takes time.Duration) error {
	records, _, err := c.executions(&orrerypb.ListExecutionsRequest{FromNs: wire.Nanos(day.From)}, pageOf{end: maxScored})
	if err != nil {
		return err
	}
	history := rehearse.HistoryOf(records)
	day.Jobs, err = history.JobsAt(day.From, views, func(name string) (*orrerypb.JobView, error) {
		view, _, err := c.jobWithFormer(name)
		return view, err
	})
	for i := range day.Jobs {
		day.Jobs[i].Takes = takes
	}
	order.Day, order.Past = day, append([]rehearse.Past{}, history.Past...)
	return err
}

// changed returns the jobs after changes. A changed job takes as long as before.
func changed(jobs []rehearse.Job, changes []declared) []rehearse.Job {
	will := make(map[string]declared, len(changes))
	for _, d := range changes {
		will[d.name] = d
	}
	var all []rehearse.Job
	for _, j := range jobs {
		d, changes := will[j.Name]
		delete(will, j.Name)
		switch {
		case d.action == api.ActionDelete:
			continue
		case changes:
			j.Job = d.job
		}
		all = append(all, j)
	}
	for _, d := range changes {
		if _, is := will[d.name]; is {
			all = append(all, rehearse.Job{Job: d.job})
		}
	}
	return all
}

// dayIn reads from when to when to rehearse, by default tomorrow, or yesterday if the day is to have passed.
func (c *call) dayIn(name string, passed bool) (from, to time.Time, err error) {
	zone, err := orrery.LoadZone(name)
	if err != nil {
		return from, to, orrery.Invalidf("timezone %v", err)
	}
	begin, end, err := c.period()
	if err != nil {
		return from, to, err
	}
	now := time.Now().In(zone)
	days := 1
	if passed {
		days = -1
	}
	from = time.Date(now.Year(), now.Month(), now.Day()+days, 0, 0, 0, 0, zone)
	if begin != 0 {
		from = wire.Time(begin).In(zone).Truncate(time.Minute)
	}
	to = from.AddDate(0, 0, 1)
	if end != 0 {
		to = wire.Time(end).In(zone)
	}
	if passed && to.After(now) {
		to = now
	}
	if length := to.Sub(from); length < time.Minute || length > longestRehearsal {
		return from, to, orrery.Invalidf("to %s: expected a time after from (%s) and at most %d days later", to.Format(time.RFC3339), from.Format(time.RFC3339), longestRehearsal/(24*time.Hour))
	}
	return from, to, nil
}
