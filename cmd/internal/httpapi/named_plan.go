package httpapi

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// withNamed validates definitions and assigns their scopes. It returns the catalog with their calendars, capacities
// and scopes.
func (c *call) withNamed(k catalog, all []*definition.Definition) (after catalog, invalid []api.Mistake) {
	cfg, capacities, records := api.WithNamed(k.cfg, definitionsOf(all)), map[string]int64{}, map[namedKey]*orrerypb.NamedRecord{}
	maps.Copy(capacities, k.capacities)
	maps.Copy(records, k.records)
	seen := map[namedKey]bool{}
	for _, read := range all {
		key, problems := namedKey{read.Named.Kind(), read.Name()}, read.Problems(cfg)
		pause, _ := read.Named.ToPause(cfg)
		if err := cfg.Calendars.Check(pause.Days); err != nil {
			problems = append(problems, err)
		}
		if err := c.assignNamedScope(read.Named, k); err != nil {
			problems = append(problems, err)
		}
		if _, err := notify.ParseScopeServices(read.Named.Notify); err != nil {
			problems = append(problems, orrery.Invalidf("notify %v", err))
		}
		if key.kind == api.KindScope && problems == nil {
			records[key] = &orrerypb.NamedRecord{Named: read.Named.ToWire(cfg)}
		}
		if resource, _ := read.Named.ToResource(); key.kind == api.KindResource {
			capacities[key.name] = resource.Capacity
		}
		if seen[key] {
			problems = append(problems, errors.New("is in the list twice"))
		}
		for _, m := range mistakesOf(read, problems[:min(len(problems), maxListedErrors-len(invalid))]) {
			m.Kind = key.kind
			invalid = append(invalid, m)
		}
		seen[key] = true
	}
	k.cfg, k.capacities, k.records = cfg, capacities, records
	return k, invalid
}

func definitionsOf(all []*definition.Definition) (named []api.Named) {
	for _, read := range all {
		named = append(named, *read.Named)
	}
	return named
}

// namedChange is a definition to write.
type namedChange struct {
	api.Change
	named *orrerypb.Named
}

// planNamed compares valid definitions with the catalog, and returns their changes in the order of their kinds. after
// has their calendars; listed has the names and scopes of the jobs that are written with them.
func (c *call) planNamed(k, after catalog, all []*definition.Definition, listed []scheduledJob) (changes []namedChange, err error) {
	var jobs []scheduledJob
	for _, read := range all {
		named := read.Named.ToWire(after.cfg)
		view, current := catalog{cfg: after.cfg, rights: k.rights}.view(&orrerypb.NamedView{Record: &orrerypb.NamedRecord{Named: named}}), k.records[namedKey{named.Kind, named.Name}]
		change := api.Change{
			Kind: view.Kind, Name: view.Name, Action: api.ActionCreate, Version: current.GetVersion(),
			ScheduleText: view.Text, Warnings: append(read.Warnings(), view.Warnings...),
		}
		if current != nil {
			change.Action, change.Changes = api.ActionNone, api.FromNamed(k.redact(current.GetNamed())).ChangesTo(view.Definition)
		}
		for _, field := range change.Changes {
			change.Action, change.Fields = api.ActionUpdate, append(change.Fields, field.Field)
		}
		if change.Action == api.ActionNone { // unlike the list, the catalog knows whether a pause was resumed
			change.ScheduleText = k.view(&orrerypb.NamedView{Record: current}).Text
		} else if jobs == nil && (view.Kind == api.KindCalendar || view.Kind == api.KindPause) {
			if jobs, err = c.scheduledJobs(k); err != nil {
				return nil, err
			}
		}
		switch {
		case change.Action == api.ActionNone:
		case view.Kind == api.KindCalendar:
			change.Moves, change.AllMoves = moves(c.r.Context(), jobs, view.Name, after.cfg.Calendars)
		case view.Window != nil:
			change.Warnings = append(change.Warnings, c.api.coversNothing(wire.ToPause(named), slices.Concat(jobs, listed))...)
			change.Held = held(c.r.Context(), jobs, wire.ToPause(named), view.Window.From, cmp.Or(view.Window.Until, time.Now()))
		}
		changes = append(changes, namedChange{change, named})
	}
	slices.SortStableFunc(changes, func(x, y namedChange) int {
		return slices.Index(api.NamedKinds, x.Kind) - slices.Index(api.NamedKinds, y.Kind)
	})
	return changes, nil
}

const (
	// maxAffected limits the jobs that a response lists as moved or held.
	maxAffected = 200

	// maxCompared is the number of different schedules that are compared over a whole year, which takes about a second.
	// The others are compared over a week.
	maxCompared = 2000
)

// moves returns the first due time of each job that differs with other calendars, earliest first, and the number of such
// jobs. Only the users of one calendar count.
func moves(ctx context.Context, jobs []scheduledJob, calendar string, calendars *orrery.Calendars) (all []api.DueMove, total int) {
	now, known := time.Now(), map[*orrery.Schedule]api.DueMove{}
	for _, j := range jobs {
		if !slices.Contains(j.calendars, calendar) || ctx.Err() != nil {
			continue
		}
		move, ok := known[j.schedule]
		if !ok {
			spec, end := j.spec, now.AddDate(1, 0, 0)
			if spec.Calendars = calendars; len(known) >= maxCompared {
				end = now.AddDate(0, 0, 7)
			}
			if after, err := orrery.ParseSchedule(spec); err == nil {
				move = firstMove(j.schedule, after, now, end)
			}
			known[j.schedule] = move
		}
		if move != (api.DueMove{}) {
			move.Job = j.name
			all = append(all, move)
		}
	}
	slices.SortStableFunc(all, func(x, y api.DueMove) int { return x.Before.Compare(y.Before) })
	return all[:min(len(all), maxAffected)], len(all)
}

// firstMove returns the first difference between two schedules from now to end, or the zero value. They differ only in
// their days, so it compares one due time a day.
func firstMove(before, after *orrery.Schedule, now, end time.Time) (move api.DueMove) {
	if last := after.Prev(now); last.After(before.Prev(now)) {
		move.Past, move.Before, move.After = last, before.Next(now), after.Next(now)
		return move
	}
	for at := now; at.Before(end); {
		was, will := before.Next(at), after.Next(at)
		if !was.Equal(will) || was.IsZero() {
			return api.DueMove{Before: was, After: will}
		}
		at = (orrery.DateOf(was, before.Zone()) + 1).Start(before.Zone()).Add(-1)
	}
	return move
}
