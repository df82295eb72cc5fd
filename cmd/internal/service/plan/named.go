package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/agenda"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// NamedChange is what writing a calendar, pause, resource or scope does.
type NamedChange struct {
	api.Change
	Named *orrerypb.Named // to write; nil: it is stored already

	repeats *repeats
}

// SkipRepeats skips the due times with which an edited calendar would repeat work. Call it after the write.
func (n NamedChange) SkipRepeats() { n.repeats.skip() }

// ReadNamed reads the definition of a kind with a name, and compares it with the leader's. With forWrite, a retry is
// not rejected for what has become invalid since its first try.
func (p *Planner) ReadNamed(
	c *gateway.Client, text []byte, kind, name string, forWrite bool,
) (none NamedChange, err error) {
	done, err := p.admit(c, Text{Bytes: text, YAML: true})
	if err != nil {
		return none, err
	}
	read, err := definition.DecodeNamed(text, kind, name)
	done()
	if err != nil {
		return none, parseError(err)
	}
	if read.Named.Kind() != kind || read.Name() != name {
		return none, check.Invalidf("the body defines the %s %q: expected the %s %q, as in the path",
			read.Named.Kind(), read.Name(), kind, name)
	}
	k, err := c.LatestCatalog()
	if err != nil {
		return none, err
	}
	if err := keepMovedSkips(c, k, read); err != nil {
		return none, err
	}
	after, invalid := p.validateNamed(c, k, []*definition.Definition{read}, "")
	if invalid != nil {
		err = refuse(check.Invalid, invalid)
		if forWrite {
			err = c.Unless(err).WriteNamed(&orrerypb.WriteNamed{Named: &orrerypb.Named{Kind: kind, Name: name}})
		}
		return NamedChange{Change: api.Change{Kind: kind, Name: name, Action: api.ActionNone}}, err
	}
	changes, err := p.compareNamed(
		newRepeats(c, k), after, []*definition.Definition{read}, func(pause.Pause) bool { return false },
	)
	if err != nil {
		return none, err
	}
	if changes[0].Action == api.ActionNone && read.Problems(k.Config) != nil {
		changes[0].Named = nil // the leader would refuse it
		return changes[0], nil
	}
	if forWrite {
		return changes[0], nil
	}
	return changes[0], (&List{client: c, named: changes}).try()
}

// validateNamed validates definitions and assigns their scopes. It returns the catalog with their calendars, capacities
// and scopes. list is the scope of their list, if they have one.
func (p *Planner) validateNamed(
	c *gateway.Client, k gateway.Catalog, all []*definition.Definition, list string,
) (after gateway.Catalog, invalid []api.Mistake) {
	list = definedScope(list, k, all)
	cfg := api.WithNamed(k.Config, definitionsOf(all))
	capacities := map[string]int64{}
	seen := map[[2]string]bool{}
	var scopes []*orrerypb.Named
	for _, read := range all {
		kind := read.Named.Kind()
		name := read.Name()
		problems := read.Problems(cfg)
		if isStoredCalendar(k, *read.Named) {
			problems = nil
		}
		pause, _ := read.Named.ToPause(cfg)
		if err := cfg.Calendars.Check(pause.Days); err != nil {
			problems = append(problems, err)
		}
		if err := assignNamedScope(c, read.Named, k, list); err != nil {
			problems = append(problems, err)
		}
		if err := p.opts.CheckReceivers(read.Named.Notify); err != nil {
			problems = append(problems, check.Invalidf("notify %v", err))
		}
		if err := assignResourceScope(c, read.Named, k); err != nil {
			problems = append(problems, err)
		}
		if kind == api.KindScope && problems == nil {
			scopes = append(scopes, read.Named.ToWire(cfg))
		}
		resource, _ := read.Named.ToResource()
		if kind == api.KindResource {
			capacities[name] = resource.Capacity
		}
		if seen[[2]string{kind, name}] {
			problems = append(problems, errListedTwice)
		}
		for _, m := range mistakesOf(read, problems[:min(len(problems), maxListedErrors-len(invalid))]) {
			m.Kind = kind
			invalid = append(invalid, m)
		}
		seen[[2]string{kind, name}] = true
	}
	return k.With(cfg, capacities, scopes), invalid
}

func definitionsOf(all []*definition.Definition) (named []api.Named) {
	for _, read := range all {
		named = append(named, *read.Named)
	}
	return named
}

// compareNamed compares valid definitions with r.catalog, and returns their changes in the order of their kinds.
// after has their calendars. coversListed reports whether a pause covers one of the jobs that are written with them.
func (p *Planner) compareNamed(
	r *repeats, after gateway.Catalog, all []*definition.Definition, coversListed func(pause.Pause) bool,
) (changes []NamedChange, err error) {
	c, k := r.client, r.catalog
	var jobs []agenda.Job
	for _, read := range all {
		named := read.Named.ToWire(after.Config)
		view, current := k.Preview(named, after.Config), k.Record(named.Kind, named.Name)
		ch := api.Change{
			Kind:         view.Kind,
			Name:         view.Name,
			Action:       api.ActionCreate,
			Version:      current.GetVersion(),
			ScheduleText: view.Text,
			Warnings:     append(read.Warnings(), view.Warnings...),
			WarningParts: view.WarningParts,
		}
		if current != nil {
			ch.Changes = api.FromNamed(k.Redact(current.GetNamed())).ChangesTo(view.Definition)
			ch.Action = api.ActionNone
		}
		if ch.Changes != nil {
			before := api.KeysOrrery.Named(api.FromNamed(k.Redact(current.GetNamed())))
			ch.KeyChanges = before.ChangesTo(api.KeysOrrery.Named(view.Definition))
		}
		for _, field := range ch.Changes {
			ch.Action = api.ActionUpdate
			ch.Fields = append(ch.Fields, field.Field)
		}
		if ch.Action == api.ActionNone { // unlike the list, the catalog knows whether a pause was resumed
			ch.ScheduleText = k.View(current).Text
		} else if jobs == nil && (view.Kind == api.KindCalendar || view.Kind == api.KindPause) {
			if jobs, err = p.opts.Agenda.Jobs(c, k); err != nil {
				return nil, err
			}
		}
		switch {
		case view.Kind == api.KindScope:
			ch.Warnings = append(ch.Warnings,
				explain.Unworkable(c, after.Scope(view.Name), gateway.CandidatesOf(p.opts.Members(c)))...)
		case ch.Action == api.ActionNone:
		case view.Kind == api.KindCalendar:
			ch.Moves, ch.AllMoves = agenda.Moves(c.Context(), jobs, view.Name, after.Config.Calendars)
			ch.Cautions, err = r.addCalendar(jobs, view.Name, after.Config)
			if err != nil {
				return nil, err
			}
			ch.Warnings = append(ch.Warnings, ch.Cautions...)
		case view.Window != nil:
			pause := wire.ToPause(named)
			coversMember := slices.ContainsFunc(c.Members(), func(m api.Member) bool {
				return pause.CoversMember(m.Tags)
			})
			if !pause.CoversAllJobs() && !coversMember && !agenda.CoversAny(pause, jobs) && !coversListed(pause) {
				// Probably a typo.
				doubt := check.Fieldf("pause", "no enabled job or member matches: %s", pause.DescribeCovered())
				warnings, parts := api.SplitWarnings("", doubt)
				ch.Warnings = append(ch.Warnings, warnings...)
				ch.WarningParts = append(ch.WarningParts, parts...)
			}
			ch.Warnings = append(ch.Warnings, agenda.LossWarnings(jobs, pause, after.Config)...)
			ch.Held = agenda.HeldBy(
				c.Context(), k, jobs, pause, view.Window.From, cmp.Or(view.Window.Until, time.Now()),
			)
		}
		changes = append(changes, NamedChange{ch, named, r})
	}
	slices.SortStableFunc(changes, func(x, y NamedChange) int {
		return slices.Index(api.NamedKinds, x.Kind) - slices.Index(api.NamedKinds, y.Kind)
	})
	return changes, nil
}

// isStoredCalendar reports whether n equals the stored calendar of the same name, apart from its scope. An unchanged
// calendar stays valid, even if today's validation would refuse one of its dates.
func isStoredCalendar(k gateway.Catalog, n api.Named) bool {
	stored := k.Record(api.KindCalendar, n.Calendar).GetNamed()
	if stored == nil {
		return false
	}
	n.Scope = stored.GetScope()
	return api.FromNamed(stored).ChangesTo(n) == nil
}
