package httpapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/rehearse"
	"github.com/orrery-scheduler/orrery/cmd/internal/text/yaml"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var scheduleOperations = []operation{
	{method: "GET", path: "/v1/schedules:check", id: "checkSchedule", about: "check a schedule: its meaning in words, its next due times and possible mistakes", scope: ScopeRead, answer: typeOf[api.ScheduleCheck](), serve: (*API).checkSchedule,
		params: []param{{"schedule", "as in a job", isText, nil}, {"timezone", "as in a job", isText, nil}, {"name", "name of the job, which determines ~; @every counts from the job's creation", isText, nil}, {"count", "number of due times; default 5, at most 1000", isNumber, nil}, pretty}},
	{method: "GET", path: "/v1/schedules:crowd", id: "crowdOfSchedule", about: "how many other jobs start at the next due time of a schedule, and a quieter minute", scope: ScopeRead, answer: typeOf[api.Crowd](), serve: (*API).crowd,
		params: []param{{"schedule", "as in a job", isText, nil}, {"timezone", "as in a job", isText, nil}, {"name", "name of the job, which is not counted", isText, nil}, pretty}},
	{method: "GET", path: "/v1/upcoming", id: "upcoming", about: "number of due times of all jobs, over time", scope: ScopeRead, answer: typeOf[api.Upcoming](), serve: (*API).upcoming,
		params: []param{{"from", "start, rounded down to a minute; default now", isText, nil}, {"to", "end; default one day later, at most 35 days", isText, nil}, {"step", "length of a bucket in whole minutes, such as 1h; default 5m", isText, nil},
			{"job", "only jobs with this name; * and ? are wildcards", isText, nil}, {"search", "part of the name, display name, owner or command", isText, nil},
			{"fold", "leave out frequent jobs: those that are due at least hourly for six hours in a row", isFlag, nil}, {"names", "number of jobs to name in each bucket; default 6. At most 60,000 in all buckets", isNumber, nil}, consistent, least, pretty}},
	{method: "GET", path: "/v1/jobs/{job}/definition", id: "definitionOfJob", about: "a job in YAML without defaults, as written by orrery job export", scope: ScopeRead, params: []param{consistent, least}, media: "text/yaml", serve: (*API).definition},
}

// Occurrences returns the next due times of a schedule.
func Occurrences(s *orrery.Schedule, after time.Time, count int) []api.Occurrence {
	dues := []api.Occurrence{}
	for _, o := range s.Preview(after, count) {
		dues = append(dues, api.Occurrence{Due: o.Due, Touched: string(o.Touched)})
	}
	return dues
}

// checkSchedule checks a schedule before it is saved.
func (a *API) checkSchedule(c *call) error {
	count, err := c.number("count", 5, maxNext)
	if err != nil {
		return err
	}
	asked, err := c.askedSchedule()
	if err != nil {
		return err
	}
	now := time.Now()
	return c.json(http.StatusOK, api.ScheduleCheck{
		ScheduleText: api.DescribeSchedule(asked.job, asked.cfg, asked.created), Timezone: asked.schedule.Zone().String(),
		Next: Occurrences(asked.schedule, now, count), Warnings: append([]string{}, asked.job.Warnings(asked.cfg, now)...),
	})
}

// draftSchedule is a schedule that has not been saved yet.
type draftSchedule struct {
	job      orrery.Job // only name, schedule and time zone
	cfg      orrery.ClusterConfig
	created  time.Time // of the job with that name; now if there is none
	schedule *orrery.Schedule
}

// askedSchedule reads the parameters schedule, timezone and name.
func (c *call) askedSchedule() (d draftSchedule, err error) {
	status, err := c.api.status(c.r.Context())
	if err != nil {
		return d, err
	}
	d.cfg, d.created = wire.ToConfig(status.GetConfig()), time.Now()
	d.job = orrery.Job{Name: c.text("name"), Schedule: c.text("schedule"), Timezone: c.text("timezone")}
	if d.job.Schedule == "" {
		return d, orrery.Invalidf(`schedule: missing: expected one such as "0 30 2 * * *", @every 90s or @manually`)
	}
	if d.job.Name != "" {
		if view, _, err := c.api.readJob(c.r.Context(), d.job.Name); err == nil {
			d.created = wire.Time(view.GetRecord().GetCreatedNs())
		}
	}
	spec := d.job.ScheduleSpec(d.cfg, d.created)
	spec.Stored = false
	if d.schedule, err = orrery.ParseSchedule(spec); err != nil {
		return d, &refusal{cause: orrery.Invalidf("%s", err), status: http.StatusBadRequest, at: mistakeAt(spec)}
	}
	return d, nil
}

// mistakeAt returns the position of a mistake in UTF-16 units, as used by JavaScript, or nil if unknown.
func mistakeAt(spec orrery.ScheduleSpec) *int {
	at, known := orrery.MistakeAt(spec)
	if !known {
		return nil
	}
	units := len(utf16.Encode([]rune(spec.Text[:at])))
	return &units
}

// definition responds with a job in YAML, without defaults.
func (a *API) definition(c *call) error {
	view, err := c.job(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	text, err := yaml.Marshal(c.view()(view).Definition())
	if err != nil {
		return err
	}
	if !c.seesSecrets() && strings.Contains(string(text), orrery.Redacted) {
		text = append([]byte(whyHidden), text...)
	}
	c.w.Header().Set("ETag", strconv.Quote(strconv.FormatUint(view.GetState().GetVersion(), 10)))
	c.w.Header().Set("Content-Type", "text/yaml; charset=utf-8")
	return c.send(http.StatusOK, text)
}

// whyHidden begins the definition of a job for a caller that does not see all of it.
const whyHidden = "# Your token may not write jobs, so anything that could be a password is hidden,\n" +
	"# including arguments of the command that are not known to be harmless.\n"

var moveOperations = []operation{
	{method: "POST", path: "/v1/jobs:move", id: "moveJobs", about: "change the schedules of several jobs: all of them or, if one is refused, none", scope: ScopeWrite, body: bodyMove, answer: typeOf[api.Moved](), serve: (*API).moveJobs,
		params: []param{{"dry_run", "only show what would change", isFlag, nil}, key, issued, pretty}},
}

// moveJobs changes schedules.
func (a *API) moveJobs(c *call) error {
	var asked api.Moving
	if err := c.read(&asked); err != nil {
		return err
	}
	if first := c.firstMemo(); first != nil && !c.has("dry_run") { // a repeated request must not shift the jobs again
		return c.jsonText(http.StatusOK, first)
	}
	status, err := a.askLeader(c.r.Context(), statusRequest())
	if err != nil {
		return err
	}
	c.stay(manyJobs)
	views, _, err := c.allJobs() // at least as new as the status
	if err != nil {
		return err
	}
	m := newMover(views, wire.ToConfig(status.GetConfig()))
	moved, changes, err := m.plan(asked)
	switch {
	case err != nil:
		return err
	case c.has("dry_run"):
		return c.json(http.StatusOK, moved)
	case len(moved.Fixed) > 0:
		return orrery.Invalidf("nothing was changed: the schedule of job %q cannot be shifted like that: expected one with a fixed minute that stays on its day", moved.Fixed[0])
	case writesPaused(status):
		return errWritesPaused
	}
	if err := c.checkSecrets(changes); err != nil {
		return err
	}
	moved.Applied = true
	if err := c.writeMoves(changes, moved, store.KnowsLists(status.GetVersion())); err != nil {
		return err
	}
	return c.json(http.StatusOK, moved)
}

// writeMoves writes the jobs, and keeps the answer for a repeated request. Like applyJobs, it goes job by
// job if they do not fit in a log entry, or the state does not know lists yet.
func (c *call) writeMoves(changes []declared, answer api.Moved, knowsLists bool) error {
	all := &orrerypb.WriteJobsRequest{}
	for _, d := range changes {
		all.Puts = append(all.Puts, &orrerypb.PutJobRequest{Job: wire.FromJob(d.job), CheckVersion: d.version})
	}
	if !knowsLists || proto.Size(all) > roomForJobs {
		errs := inParallel(changes, func(_ int, d declared) error { return c.api.change(c.r.Context(), c, d) })
		if failed := slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(failed) > 0 {
			return orrery.Errorf(orrery.CodeOf(failed[0]), "%d of %d jobs were moved; the others failed:\n%s", len(changes)-len(failed), len(changes), lines(failed))
		}
		if all.Puts = nil; !knowsLists {
			return nil
		}
	}
	if all.Memo, _ = json.Marshal(answer); len(all.Memo) > maxMemo {
		all.Memo = []byte(`{"moves":[],"applied":true}`)
	}
	_, err := c.writeAll(all)
	return err
}

// mover computes moves from the current jobs.
type mover struct {
	jobs map[string]*orrerypb.JobView
	cfg  orrery.ClusterConfig
	now  time.Time
}

func newMover(views []*orrerypb.JobView, cfg orrery.ClusterConfig) mover {
	m := mover{jobs: make(map[string]*orrerypb.JobView, len(views)), cfg: cfg, now: time.Now()}
	for _, v := range views {
		m.jobs[v.GetState().GetName()] = v
	}
	return m
}

func (m mover) schedule(job string) string { return m.jobs[job].GetRecord().GetJob().GetSchedule() }

// plan validates a request and returns its answer and the jobs to write.
func (m mover) plan(asked api.Moving) (moved api.Moved, changes []declared, err error) {
	names := asked.Jobs
	for _, move := range asked.Moves {
		names = append(names, move.Job)
	}
	switch {
	case len(names) == 0:
		return moved, nil, orrery.Invalidf("moves: missing: expected moves, or jobs with by_minutes or spread_minutes")
	case len(asked.Moves) > 0 && (len(asked.Jobs) > 0 || asked.By != 0 || asked.Spread != 0):
		return moved, nil, orrery.Invalidf("moves: expected no jobs, by_minutes or spread_minutes with it")
	case len(names) > maxBulk:
		return moved, nil, tooManyChosen(len(names))
	}
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		switch {
		case m.jobs[name] == nil:
			return moved, nil, orrery.Errorf(orrery.NotFound, "nothing was changed: no job %q", name)
		case seen[name]:
			return moved, nil, orrery.Invalidf("job %q: expected each job once", name)
		}
		seen[name] = true
	}
	moves := asked.Moves
	if len(moves) == 0 {
		if moves, moved.Fixed, err = m.shifted(asked); err != nil {
			return moved, nil, err
		}
	}
	moved.Moves = []api.Move{}
	for _, move := range moves {
		move, job, err := m.check(move)
		if err != nil {
			return moved, nil, err
		}
		if move.To != move.From {
			moved.Moves = append(moved.Moves, move)
			changes = append(changes, declared{name: job.Name, action: api.ActionUpdate, job: job, version: m.jobs[job.Name].GetState().GetVersion()})
		}
	}
	return moved, changes, nil
}

// shifted returns the moves that shift and spread jobs, and the jobs for which there is none.
func (m mover) shifted(asked api.Moving) (moves []api.Move, fixed []string, err error) {
	const day = 24 * 60
	switch {
	case asked.By <= -day || asked.By >= day:
		return nil, nil, orrery.Invalidf("by_minutes %d: expected less than a day", asked.By)
	case asked.Spread < 0 || asked.Spread >= day:
		return nil, nil, orrery.Invalidf("spread_minutes %d: expected 0 to %d", asked.Spread, day-1)
	}
	var movable []string
	for _, name := range asked.Jobs {
		if _, ok := rehearse.Shift(m.schedule(name), 0); ok {
			movable = append(movable, name)
		} else {
			fixed = append(fixed, name)
		}
	}
	for i, name := range movable {
		minutes := asked.By + i*asked.Spread/max(1, len(movable)-1)
		if to, ok := rehearse.Shift(m.schedule(name), minutes); ok {
			moves = append(moves, api.Move{Job: name, From: m.schedule(name), To: to})
		} else {
			fixed = append(fixed, name)
		}
	}
	return moves, fixed, nil
}

// check returns a move with its effects, and the job after it.
func (m mover) check(asked api.Move) (move api.Move, job orrery.Job, err error) {
	record := m.jobs[asked.Job].GetRecord()
	job = wire.ToJob(record.GetJob())
	move = api.Move{Job: job.Name, From: job.Schedule, To: strings.TrimSpace(asked.To), Scope: scopeOf(m.jobs[asked.Job])}
	switch {
	case move.To == "":
		return move, job, orrery.Invalidf("job %q: to: missing: expected a schedule", job.Name)
	case cmp.Or(asked.From, job.Schedule) != job.Schedule:
		return move, job, orrery.Errorf(orrery.Conflict, "nothing was changed: job %q now has the schedule %q, not %q", job.Name, job.Schedule, asked.From)
	}
	created := wire.Time(record.GetCreatedNs())
	before, _ := orrery.ParseSchedule(job.ScheduleSpec(m.cfg, created)) // one that became invalid can be replaced
	job.Schedule = move.To
	if err := job.Validate(m.cfg); err != nil {
		return move, job, orrery.Invalidf("nothing was changed: job %q: %v", job.Name, err)
	}
	after, err := orrery.ParseSchedule(job.ScheduleSpec(m.cfg, created))
	if err != nil {
		return move, job, err
	}
	if move.Next = after.Next(m.now); before != nil {
		move.Was, move.Once = before.Next(m.now), onceOf(before, after, m.now)
	}
	return move, job, nil
}

// onceOf returns what happens once if a schedule is replaced now: the run that is moved past now
// repeats or is skipped.
func onceOf(before, after *orrery.Schedule, now time.Time) string {
	last, next := before.Prev(now), before.Next(now)
	if last.IsZero() || next.IsZero() {
		return ""
	}
	middle := last.Add(next.Sub(last) / 2)
	switch first := after.Next(now); {
	case !first.IsZero() && first.Before(middle):
		return "repeats"
	case after.Prev(now).After(middle) && first.After(next):
		return "skips"
	}
	return ""
}
