package httpapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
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

// scheduleParams describe a schedule that has not been saved yet.
type scheduleParams struct {
	Schedule string   `query:"schedule" doc:"as in a job"`
	Timezone string   `query:"timezone" doc:"as in a job"`
	Name     string   `query:"name" doc:"name of the job: it determines ~, @every counts from the job's creation, and a crowd does not include the job"`
	Only     []string `query:"only" doc:"an entry of days.only. Repeatable"`
	Except   []string `query:"except" doc:"an entry of days.except. Repeatable"`
	Instead  string   `query:"instead" enum:"skip,next,previous" doc:"days.instead"`
	ForDate  string   `query:"for_date" enum:"same,previous,next" doc:"as in a job"`
}

type checkScheduleParams struct {
	scheduleParams
	Count int `query:"count" default:"5" max:"1000" doc:"number of due times; default 5, at most 1000"`
}

// checkSchedule checks a schedule before it is saved.
func (a *API) checkSchedule(c *call, q checkScheduleParams) error {
	draft, err := c.parseDraft(q.scheduleParams)
	if err != nil {
		return err
	}
	now := time.Now()
	return c.json(http.StatusOK, api.ScheduleCheck{
		ScheduleText: api.DescribeSchedule(draft.job, draft.cfg, draft.created), Timezone: draft.schedule.Zone().String(),
		Next: draft.occurrences(draft.job, draft.schedule, now, q.Count), Warnings: append([]string{}, draft.job.Warnings(draft.cfg, now)...),
	})
}

// draftSchedule is a schedule that has not been saved yet.
type draftSchedule struct {
	catalog
	job      orrery.Job // only the name, the scope and what determines due times
	created  time.Time  // of the job with that name; now if there is none
	schedule *orrery.Schedule
}

// parseDraft parses the schedule in a request.
func (c *call) parseDraft(q scheduleParams) (d draftSchedule, err error) {
	if d.catalog, err = c.api.catalog(c.r.Context()); err != nil {
		return d, err
	}
	d.job, d.created = orrery.Job{Name: q.Name, Schedule: q.Schedule, Timezone: q.Timezone, Days: orrery.Days{Only: nonEmpty(q.Only...), Except: nonEmpty(q.Except...)}}, time.Now()
	_, _ = d.job.Days.Instead.UnmarshalText([]byte(q.Instead)), d.job.ForDate.UnmarshalText([]byte(q.ForDate)) // checked against the enums
	if d.job.Schedule == "" {
		return d, orrery.Invalidf(`schedule: missing: expected one such as "0 30 2 * * *", @every 90s or @manually`)
	}
	if d.job.Name != "" {
		if view, _, err := c.api.readJob(c.r.Context(), d.job.Name); err == nil {
			d.created, d.job.Metadata = wire.Time(view.GetRecord().GetCreatedNs()), view.GetRecord().GetJob().GetMetadata()
		}
	}
	spec := d.job.ScheduleSpec(d.cfg, d.created)
	spec.Stored = false
	if d.schedule, err = orrery.ParseSchedule(spec); err != nil {
		return d, &httpError{cause: orrery.Invalidf("%s", err), status: http.StatusBadRequest, at: mistakeAt(spec)}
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
	text, err := yaml.Marshal(c.view(view).Definition())
	if err != nil {
		return err
	}
	if !c.seesSecrets(scopeOf(view)) && strings.Contains(string(text), orrery.Redacted) {
		text = append([]byte(redactedComment), text...)
	}
	c.w.Header().Set("ETag", versionTag(view))
	c.w.Header().Set("Content-Type", "text/yaml; charset=utf-8")
	return c.send(http.StatusOK, text)
}

// redactedComment is the first comment of a redacted definition.
const redactedComment = "# Your token may not write jobs, so anything that could be a password is hidden,\n" +
	"# including arguments of the command that are not known to be harmless.\n"

type dryRunParams struct {
	DryRun bool `query:"dry_run" doc:"only show what would change"`
}

// moveJobs changes schedules.
func (a *API) moveJobs(c *call, q dryRunParams) error {
	var request api.Moving
	if err := c.decodeBody(&request); err != nil {
		return err
	}
	if first := c.earlier("").GetMemo(); first != nil && !q.DryRun { // a retry must not shift the jobs again
		return c.jsonText(http.StatusOK, first)
	}
	k, err := a.latestCatalog(c.r.Context())
	if err != nil {
		return err
	}
	c.extendDeadline(bulkTimeout)
	views, _, err := c.allJobs() // at least as new as the status
	if err != nil {
		return err
	}
	m := newMover(views, k.cfg)
	moved, changes, err := m.plan(request)
	switch {
	case err != nil:
		return err
	case q.DryRun:
		return c.json(http.StatusOK, moved)
	case len(moved.Fixed) > 0:
		return orrery.Invalidf("nothing was changed: the schedule of job %q cannot be shifted: expected a schedule with a fixed minute that stays on the same day", moved.Fixed[0])
	case writesPaused(k.status):
		return errWritesPaused
	}
	if err := c.checkSecrets(changes); err != nil {
		return err
	}
	moved.Applied = true
	if err := c.writeMoves(changes, moved, store.KnowsLists(k.status.GetVersion())); err != nil {
		return err
	}
	return c.json(http.StatusOK, moved)
}

// writeMoves writes the jobs and stores the response for retries. Like applyJobs, it writes job by job if they do
// not fit in a log entry, or the state's version does not support lists.
func (c *call) writeMoves(changes []jobChange, answer api.Moved, knowsLists bool) error {
	all := &orrerypb.WriteJobsRequest{}
	for _, d := range changes {
		all.Puts = append(all.Puts, &orrerypb.PutJobRequest{Job: wire.FromJob(d.job), CheckVersion: d.version})
	}
	if !knowsLists || proto.Size(all) > maxJobsBytes {
		errs := inParallel(changes, func(_ int, d jobChange) error { return c.api.applyOne(c.r.Context(), c, d) })
		if failed := slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(failed) > 0 {
			return orrery.Errorf(orrery.CodeOf(failed[0]), "%d of %d jobs were moved; the others failed:\n%s", len(changes)-len(failed), len(changes), joinErrors(failed))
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
func (m mover) plan(request api.Moving) (moved api.Moved, changes []jobChange, err error) {
	names := request.Jobs
	for _, move := range request.Moves {
		names = append(names, move.Job)
	}
	switch {
	case len(names) == 0:
		return moved, nil, orrery.Invalidf("moves: missing: expected moves, or jobs with by_minutes or spread_minutes")
	case len(request.Moves) > 0 && (len(request.Jobs) > 0 || request.By != 0 || request.Spread != 0):
		return moved, nil, orrery.Invalidf("moves: cannot be combined with jobs, by_minutes or spread_minutes")
	case len(names) > maxBulk:
		return moved, nil, tooManySelected(len(names))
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
	moves := request.Moves
	if len(moves) == 0 {
		if moves, moved.Fixed, err = m.shifted(request); err != nil {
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
			changes = append(changes, jobChange{name: job.Name, action: api.ActionUpdate, job: job, version: m.jobs[job.Name].GetState().GetVersion()})
		}
	}
	return moved, changes, nil
}

// shifted returns the moves that shift and spread jobs, and the jobs that cannot be moved.
func (m mover) shifted(request api.Moving) (moves []api.Move, fixed []string, err error) {
	const day = 24 * 60
	switch {
	case request.By <= -day || request.By >= day:
		return nil, nil, orrery.Invalidf("by_minutes %d: expected less than a day", request.By)
	case request.Spread < 0 || request.Spread >= day:
		return nil, nil, orrery.Invalidf("spread_minutes %d: expected 0 to %d", request.Spread, day-1)
	}
	var movable []string
	for _, name := range request.Jobs {
		if _, ok := rehearse.Shift(m.schedule(name), 0); ok {
			movable = append(movable, name)
		} else {
			fixed = append(fixed, name)
		}
	}
	for i, name := range movable {
		minutes := request.By + i*request.Spread/max(1, len(movable)-1)
		if to, ok := rehearse.Shift(m.schedule(name), minutes); ok {
			moves = append(moves, api.Move{Job: name, From: m.schedule(name), To: to})
		} else {
			fixed = append(fixed, name)
		}
	}
	return moves, fixed, nil
}

// check returns a move with its effects, and the job after it.
func (m mover) check(request api.Move) (move api.Move, job orrery.Job, err error) {
	record := m.jobs[request.Job].GetRecord()
	job = wire.ToJob(record.GetJob())
	move = api.Move{Job: job.Name, From: job.Schedule, To: strings.TrimSpace(request.To), Scope: scopeOf(m.jobs[request.Job])}
	switch {
	case move.To == "":
		return move, job, orrery.Invalidf("job %q: to: missing: expected a schedule", job.Name)
	case cmp.Or(request.From, job.Schedule) != job.Schedule:
		return move, job, orrery.Errorf(orrery.Conflict, "nothing was changed: job %q now has the schedule %q, not %q", job.Name, job.Schedule, request.From)
	}
	created := wire.Time(record.GetCreatedNs())
	before, _ := orrery.ParseSchedule(job.ScheduleSpec(m.cfg, created)) // a schedule that has become invalid can be replaced
	job.Schedule = move.To
	if err := job.Validate(m.cfg); err != nil {
		return move, job, orrery.Invalidf("nothing was changed: job %q: %v", job.Name, err)
	}
	after, err := orrery.ParseSchedule(job.ScheduleSpec(m.cfg, created))
	if err != nil {
		return move, job, err
	}
	if move.Next = after.Next(m.now); before != nil {
		move.Was, move.Once = before.Next(m.now), oneTimeEffect(before, after, m.now)
	}
	return move, job, nil
}

// oneTimeEffect returns the one-time effect of replacing a schedule now: a run that is moved across the current time is
// repeated or skipped.
func oneTimeEffect(before, after *orrery.Schedule, now time.Time) string {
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
