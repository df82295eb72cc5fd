package httpapi

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/text/yaml"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// namedOperations returns the routes that all kinds of [api.Named] have in common.
func namedOperations(kind string) []operation {
	list, one, id := "/v1/"+kind+"s", "/v1/"+kind+"s/{name}", strings.ToUpper(kind[:1])+kind[1:]
	all := []operation{
		{method: "GET", path: list, id: "list" + id + "s", summary: "list " + kind + "s", scope: ScopeRead, response: typeOf[[]api.NamedView](), common: prettyRead, handler: plain((*API).listNamed)},
		{method: "GET", path: one, id: "show" + id, summary: "get a " + kind, scope: ScopeRead, response: typeOf[api.NamedView](), common: prettyRead, handler: plain((*API).getNamed)},
		{method: "PUT", path: one, id: "put" + id, summary: "create or replace a " + kind + ", and report its effect on jobs", scope: ScopeWrite, body: bodyNamed, response: typeOf[api.Change](), common: conditionalWrite, handler: withParams((*API).putNamed)},
		{method: "DELETE", path: one, id: "delete" + id, summary: "delete a " + kind + " that nothing refers to", scope: ScopeWrite, response: typeOf[api.NamedView](), common: conditionalWrite, handler: plain((*API).deleteNamed)},
		{method: "GET", path: one + "/definition", id: "definitionOf" + id, summary: "a " + kind + " in YAML", scope: ScopeRead, media: "text/yaml", common: plainRead, handler: plain((*API).namedDefinition)},
		{method: "GET", path: one + "/versions", id: "versionsOf" + id, summary: "the latest twenty versions of a " + kind + ", current one first", scope: ScopeRead, response: typeOf[[]api.NamedView](), common: prettyRead, handler: plain((*API).namedVersions)},
	}
	for i := range all {
		all[i].kind = kind
	}
	return all
}

// view describes a calendar, pause or resource.
func (k catalog) view(v *orrerypb.NamedView) api.NamedView {
	record, named, now := v.GetRecord(), v.GetRecord().GetNamed(), time.Now()
	view := api.NamedView{
		Kind: named.GetKind(), Name: named.GetName(), Definition: api.FromNamed(named),
		Version: record.GetVersion(), Written: wire.Time(record.GetUpdatedNs()), By: record.GetAuthor().GetWho(),
	}
	if view.Kind != api.KindPause {
		view.Users, view.AllUsers = slices.Clone(v.GetJobs()), int(v.GetUses())+len(v.GetPauses())
	}
	if view.Kind == api.KindResource {
		view.Text = "capacity " + string(view.Definition.Capacity)
	} else if view.Kind == api.KindCalendar {
		calendar := wire.ToCalendar(named)
		view.Text, view.Warnings = orrery.NewCalendars(calendar).Describe(view.Name, k.today()), calendar.Warnings(k.today())
		for _, pause := range v.GetPauses() {
			view.Users = append(view.Users, "pause "+pause)
		}
	} else if plan, err := orrery.ParsePause(wire.ToPause(named), k.cfg); err == nil { // a former version may name a deleted calendar
		view.Text, view.Warnings = plan.DescribeCovered()+", "+plan.Describe(), plan.Warnings(k.cfg, now)
		for _, w := range k.windows(orrery.Pauses{plan}, now, time.Time{}, 1) {
			view.Window = &w
		}
	}
	return view
}

// named reads calendars or pauses: all of a kind, or the one with a name, which it follows with its former versions if
// these are requested. It sets the ETag of that one.
func (c *call) named(r *orrerypb.ListNamedRequest) ([]api.NamedView, error) {
	k, err := c.api.catalog(c.r.Context())
	if err != nil {
		return nil, err
	}
	var views []*orrerypb.NamedView
	if k.records != nil || r.Name != "" { // servers of an older release have none, and do not know the request
		views, err = c.api.namedViews(c.r.Context(), r)
	}
	var usages map[string]*api.Usage
	if err == nil && r.Kind == api.KindResource {
		usages, err = c.api.usages(c.r.Context(), k, slices.DeleteFunc(sortedKeys(k.capacities), func(name string) bool { return r.Name != "" && name != r.Name }))
	}
	c.setIndex(freshnessOf(c.r.Context()).minIndex.Load())
	all := []api.NamedView{}
	for _, v := range views {
		view := k.view(v)
		if view.Usage = usages[view.Name]; view.Usage != nil {
			view.Text = describeUsage(view.Usage)
		}
		all = append(all, view)
		for _, former := range v.GetFormer() {
			all = append(all, k.view(&orrerypb.NamedView{Record: former}))
		}
	}
	if err == nil && r.Name != "" {
		c.w.Header().Set("ETag", strconv.Quote(strconv.FormatUint(all[0].Version, 10)))
	}
	return all, err
}

// namedOfPath is the request for the calendar or pause in the path.
func (c *call) namedOfPath() *orrerypb.ListNamedRequest {
	return &orrerypb.ListNamedRequest{Kind: c.op.kind, Name: c.r.PathValue("name")}
}

func (a *API) listNamed(c *call) error { return c.showAllNamed(c.namedOfPath()) }
func (a *API) getNamed(c *call) error  { return c.showNamed(c.namedOfPath()) }

func (a *API) namedVersions(c *call) error {
	r := c.namedOfPath()
	r.Former = true
	return c.showAllNamed(r)
}

func (c *call) showAllNamed(r *orrerypb.ListNamedRequest) error {
	all, err := c.named(r)
	if err != nil {
		return err
	}
	return c.list(len(all), all)
}

func (c *call) showNamed(r *orrerypb.ListNamedRequest) error {
	all, err := c.named(r)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, all[0])
}

func (a *API) namedDefinition(c *call) error {
	all, err := c.named(c.namedOfPath())
	if err != nil {
		return err
	}
	text, err := yaml.Marshal(all[0].Definition)
	if err != nil {
		return err
	}
	c.w.Header().Set("Content-Type", "text/yaml; charset=utf-8")
	return c.send(http.StatusOK, text)
}

func (a *API) putNamed(c *call, q dryRunParams) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	done, err := c.acquireYAMLParser(body)
	if err != nil {
		return err
	}
	name := c.r.PathValue("name")
	read, err := definition.DecodeNamed(body, c.op.kind, name)
	if done(); err != nil {
		return parseError(err)
	}
	if read.Named.Kind() != c.op.kind || read.Name() != name {
		return orrery.Invalidf("the body defines the %s %q: expected the %s %q, as in the path", read.Named.Kind(), read.Name(), c.op.kind, name)
	}
	k, err := a.latestCatalog(c.r.Context())
	if err != nil {
		return err
	}
	after, invalid := k.with([]*definition.Definition{read})
	if invalid != nil {
		return &httpError{cause: orrery.Invalidf("%s", joinErrors(mistakeLines(invalid))), status: http.StatusBadRequest, mistakes: invalid}
	}
	changes, err := c.planNamed(k, after.cfg, []*definition.Definition{read}, nil)
	if err != nil {
		return err
	}
	if !q.DryRun {
		if err := c.writeNamedIf(&orrerypb.WriteNamed{Named: changes[0].named}); err != nil {
			return err
		}
	}
	return c.json(http.StatusOK, changes[0].Change)
}

func (a *API) deleteNamed(c *call) error {
	r := c.namedOfPath()
	all, err := c.named(r)
	if err != nil && orrery.CodeOf(err) != orrery.NotFound { // the leader may know it, or this may be a retry
		return err
	}
	view := append(all, api.NamedView{Kind: r.Kind, Name: r.Name})[0]
	err = c.writeNamedIf(&orrerypb.WriteNamed{Named: &orrerypb.Named{Kind: r.Kind, Name: r.Name}, Delete: true})
	if precondition := new(httpError); orrery.CodeOf(err) == orrery.Conflict && !errors.As(err, &precondition) {
		return &httpError{cause: orrery.Errorf(orrery.Conflict, "%s", err), status: http.StatusConflict, dependents: view.Users}
	} else if err != nil {
		return err
	}
	return c.json(http.StatusOK, view)
}

// writeNamedIf is writeNamed under the condition in the request's headers.
func (c *call) writeNamedIf(w *orrerypb.WriteNamed) error {
	cond, err := c.conditionOn(func() (uint64, error) {
		k, err := c.api.latestCatalog(c.r.Context())
		return k.records[namedKey{w.Named.Kind, w.Named.Name}].GetVersion(), err
	})
	if err != nil {
		return err
	}
	w.CheckVersion = cond.version
	return cond.explainConflict(c.writeNamed(w))
}

func (c *call) writeNamed(w *orrerypb.WriteNamed) error {
	_, err := c.write("/"+w.Named.Kind+"/"+w.Named.Name, &orrerypb.Request{Body: &orrerypb.Request_WriteNamed{WriteNamed: w}})
	return err
}

// with validates definitions, and returns the catalog with their calendars and capacities.
func (k catalog) with(all []*definition.Definition) (after catalog, invalid []api.Mistake) {
	cfg, capacities := api.WithNamed(k.cfg, definitionsOf(all)), map[string]int64{}
	maps.Copy(capacities, k.capacities)
	seen := map[namedKey]bool{}
	for _, read := range all {
		key, problems := namedKey{read.Named.Kind(), read.Name()}, read.Problems(cfg)
		pause, _ := read.Named.ToPause(cfg)
		if err := cfg.Calendars.Check(pause.Days); err != nil {
			problems = append(problems, err)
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
	k.cfg, k.capacities = cfg, capacities
	return k, invalid
}

func definitionsOf(all []*definition.Definition) (named []api.Named) {
	for _, read := range all {
		named = append(named, *read.Named)
	}
	return named
}

// namedChange is a calendar or pause to write.
type namedChange struct {
	api.Change
	named *orrerypb.Named
}

// planNamed compares valid calendars and pauses with the catalog, and returns their changes, calendars first. after has
// their calendars; listed has the names and scopes of the jobs that are written with them.
func (c *call) planNamed(k catalog, after orrery.ClusterConfig, all []*definition.Definition, listed []scheduledJob) (changes []namedChange, err error) {
	var jobs []scheduledJob
	for _, read := range all {
		named := read.Named.ToWire(after)
		view, current := catalog{cfg: after}.view(&orrerypb.NamedView{Record: &orrerypb.NamedRecord{Named: named}}), k.records[namedKey{named.Kind, named.Name}]
		change := api.Change{
			Kind: view.Kind, Name: view.Name, Action: api.ActionCreate, Version: current.GetVersion(),
			ScheduleText: view.Text, Warnings: append(read.Warnings(), view.Warnings...),
		}
		if current != nil {
			change.Action, change.Changes = api.ActionNone, api.FromNamed(current.GetNamed()).ChangesTo(view.Definition)
		}
		for _, field := range change.Changes {
			change.Action, change.Fields = api.ActionUpdate, append(change.Fields, field.Field)
		}
		if change.Action == api.ActionNone { // unlike the list, the catalog knows whether a pause was resumed
			change.ScheduleText = k.view(&orrerypb.NamedView{Record: current}).Text
		} else if jobs == nil && view.Kind != api.KindResource {
			if jobs, err = c.scheduledJobs(k); err != nil {
				return nil, err
			}
		}
		switch {
		case change.Action == api.ActionNone:
		case view.Kind == api.KindCalendar:
			change.Moves, change.AllMoves = moves(c.r.Context(), jobs, view.Name, after.Calendars)
		case view.Window != nil:
			change.Warnings = append(change.Warnings, c.api.coversNothing(wire.ToPause(named), slices.Concat(jobs, listed))...)
			change.Held = held(c.r.Context(), jobs, wire.ToPause(named), view.Window.From, cmp.Or(view.Window.Until, time.Now()))
		}
		changes = append(changes, namedChange{change, named})
	}
	slices.SortStableFunc(changes, func(x, y namedChange) int { return strings.Compare(x.Kind, y.Kind) })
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
