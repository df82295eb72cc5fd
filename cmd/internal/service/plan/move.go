package plan

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Move changes the schedules of jobs, all or none, or with dryRun only checks that. It returns an [api.Moved] in JSON.
// The state stores that under the idempotency key: a retry must not shift the jobs again.
func Move(c *gateway.Client, request api.Moving, dryRun bool) (json.RawMessage, error) {
	if first := c.StoredMemo(); first != nil && !dryRun {
		return first, nil
	}
	k, err := c.LatestCatalog()
	if err != nil {
		return nil, err
	}
	views, err := existing(c, namesIn(request)) // at least as new as the catalog
	if err != nil {
		return nil, err
	}
	r := newRepeats(c, k)
	moved, changes, err := newMover(views, r).plan(request)
	switch {
	case err != nil:
		return nil, err
	case dryRun:
		return json.Marshal(moved)
	case len(moved.Fixed) > 0:
		return nil, check.Invalidf("nothing was changed: the schedule of job %q cannot be shifted: expected a schedule with a fixed minute that stays on the same day", moved.Fixed[0])
	case k.WritesPaused:
		return nil, gateway.ErrWritesPaused
	}
	if err := checkSecrets(c, changes); err != nil {
		return nil, err
	}
	moved.Applied = true
	answer, err := json.Marshal(moved)
	if err != nil {
		return nil, err
	}
	defer r.skip()
	return answer, writeMoves(c, k.Settings, changes, answer)
}

func writeMoves(c *gateway.Client, s gateway.Settings, changes []change, memo []byte) error {
	var jobs entry
	for _, ch := range changes {
		jobs.add(ch)
	}
	if len(memo) > gateway.MaxMemo {
		memo = []byte(`{"moves":[],"applied":true}`)
	}
	_, err := jobs.write(c, s, memo, func() error {
		var failed []error
		err := writeEach(c, changes, decoded, func(outcomes []outcome) {
			for _, o := range outcomes {
				if o.err != nil {
					failed = append(failed, o.err)
				}
			}
		})
		if err != nil || failed == nil {
			return err
		}
		return check.Errorf(check.CodeOf(failed[0]), "%d of %d jobs were moved; the others failed:\n%s",
			len(changes)-len(failed), len(changes), joinErrors(failed))
	})
	return err
}

func namesIn(request api.Moving) []string {
	names := slices.Clone(request.Jobs)
	for _, move := range request.Moves {
		names = append(names, move.Job)
	}
	return names
}

// existing reads those of some jobs that exist. It reads none if there are too many to be moved.
func existing(c *gateway.Client, names []string) ([]*orrerypb.JobView, error) {
	if len(names) > maxBulk {
		return nil, nil
	}
	views := make([]*orrerypb.JobView, len(names))
	errs := gateway.InParallel(names, func(i int, name string) (err error) {
		views[i], err = c.PeekJob(name)
		if check.CodeOf(err) == check.NotFound {
			return nil
		}
		return err
	})
	return slices.DeleteFunc(views, func(v *orrerypb.JobView) bool { return v == nil }), cmp.Or(errs...)
}

// mover computes moves from the current jobs.
type mover struct {
	jobs    map[string]*orrerypb.JobView
	cfg     job.ClusterConfig
	now     time.Time
	repeats *repeats
}

func newMover(views []*orrerypb.JobView, r *repeats) mover {
	m := mover{jobs: make(map[string]*orrerypb.JobView, len(views)), cfg: r.catalog.Config, now: r.now, repeats: r}
	for _, v := range views {
		m.jobs[v.GetState().GetName()] = v
	}
	return m
}

func (m mover) schedule(job string) string { return m.jobs[job].GetRecord().GetJob().GetSchedule() }

// plan validates a request and returns its answer and the jobs to write.
func (m mover) plan(request api.Moving) (moved api.Moved, changes []change, err error) {
	names := namesIn(request)
	switch {
	case len(names) == 0:
		return moved, nil, check.Invalidf("moves: missing: expected moves, or jobs with by_minutes or spread_minutes")
	case len(request.Moves) > 0 && (len(request.Jobs) > 0 || request.By != 0 || request.Spread != 0):
		return moved, nil, check.Invalidf("moves: cannot be combined with jobs, by_minutes or spread_minutes")
	case len(names) > maxBulk:
		return moved, nil, tooManySelected(len(names))
	}
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		switch {
		case m.jobs[name] == nil:
			return moved, nil, check.Errorf(check.NotFound, "nothing was changed: no job %q", name)
		case seen[name]:
			return moved, nil, check.Invalidf("job %q: expected each job once", name)
		}
		seen[name] = true
	}
	moves := request.Moves
	if len(moves) == 0 {
		moves, moved.Fixed, err = m.shifted(request)
		if err != nil {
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
			changes = append(changes, change{
				name:    job.Name,
				action:  api.ActionUpdate,
				job:     job,
				version: m.jobs[job.Name].GetState().GetVersion(),
			})
		}
	}
	return moved, changes, nil
}

// shifted returns the moves that shift and spread jobs, and the jobs that cannot be moved.
func (m mover) shifted(request api.Moving) (moves []api.Move, fixed []string, err error) {
	const day = 24 * 60
	switch {
	case request.By <= -day || request.By >= day:
		return nil, nil, check.Invalidf("by_minutes %d: expected less than a day", request.By)
	case request.Spread < 0 || request.Spread >= day:
		return nil, nil, check.Invalidf("spread_minutes %d: expected 0 to %d", request.Spread, day-1)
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
func (m mover) check(request api.Move) (move api.Move, job job.Job, err error) {
	record := m.jobs[request.Job].GetRecord()
	job = wire.ToJob(record.GetJob())
	move = api.Move{
		Job:   job.Name,
		From:  job.Schedule,
		To:    strings.TrimSpace(request.To),
		Scope: gateway.ScopeOf(m.jobs[request.Job]),
	}
	switch {
	case move.To == "":
		return move, job, check.Invalidf("job %q: to: missing: expected a schedule", job.Name)
	case cmp.Or(request.From, job.Schedule) != job.Schedule:
		return move, job, check.Errorf(check.Conflict, "nothing was changed: job %q now has the schedule %q, not %q",
			job.Name, job.Schedule, request.From)
	}
	created := wire.Time(record.GetCreatedNs())
	// A schedule that has become invalid can be replaced.
	before, _ := schedule.Parse(job.ScheduleSpec(m.cfg, created))
	job.Schedule = move.To
	if err := job.Validate(m.cfg); err != nil {
		return move, job, check.Invalidf("nothing was changed: job %q: %v", job.Name, err)
	}
	after, err := schedule.Parse(job.ScheduleSpec(m.cfg, created))
	if err != nil {
		return move, job, err
	}
	move.Next = after.Next(m.now)
	if before != nil {
		move.Was, move.Once = before.Next(m.now), oneTimeEffect(before, after, m.now)
	}
	err = m.repeats.addEdit(m.jobs[job.Name], job, m.cfg)
	if due, isSkipped := m.repeats.skips[job.Name]; isSkipped {
		move.Once = ""
		move.Skipped = due
	}
	return move, job, err
}

// oneTimeEffect returns the one-time effect of replacing a schedule now: a run that is moved across the current time is
// repeated or skipped.
func oneTimeEffect(before, after *schedule.Schedule, now time.Time) string {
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
