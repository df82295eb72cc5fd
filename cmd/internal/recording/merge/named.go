package merge

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// define adds a definition that exists from the start, or replaces an earlier version of it.
func (w *writer) define(named *orrerypb.Named) {
	d := w.definition(named)
	w.s.Definitions = append(slices.DeleteFunc(w.s.Definitions, d.same), d.Definition)
}

// writeNamed adds a write of a definition. The first version of a calendar or resource exists from the start,
// as jobs may.
func (w *writer) writeNamed(step scenario.Step, write *orrerypb.WriteNamed) {
	d := w.definition(write.GetNamed())
	verbs := map[scenario.DefinitionKind][2]scenario.StepVerb{
		scenario.KindCalendar: {scenario.StepPutCalendar, scenario.StepDeleteCalendar},
		scenario.KindResource: {scenario.StepPutResource, scenario.StepDeleteResource},
		scenario.KindPause:    {scenario.StepPutPause, scenario.StepDeletePause},
	}[d.Kind]
	step.Verb = verbs[0]
	step.Definition = d.Definition
	switch {
	case write.GetDelete():
		step.Verb = verbs[1]
		step.Definition = scenario.Definition{Kind: d.Kind, Name: d.Name}
	case write.GetResume():
		step.Verb = scenario.StepResumePause
	case d.Kind != scenario.KindPause && !slices.ContainsFunc(w.s.Definitions, d.same):
		w.define(write.GetNamed())
		return
	}
	w.s.Steps = append(w.s.Steps, step)
}

type definition struct{ scenario.Definition }

func (d definition) same(other scenario.Definition) bool {
	return d.Kind == other.Kind && d.Name == other.Name
}

func (w *writer) definition(named *orrerypb.Named) definition {
	d := scenario.Definition{
		Kind:     scenario.DefinitionKind(named.GetKind()),
		Name:     named.GetName(),
		Dates:    named.GetDates(),
		Capacity: int(named.GetCapacity()),
	}
	if d.Kind == scenario.KindCalendar && len(d.Dates) == 0 {
		d.Dates = []string{"1970-01-01"} // a scenario has no empty calendars
	}
	p := wire.ToPause(named)
	if d.Kind == scenario.KindPause {
		like := job.Job{Days: p.Days, Tags: p.Members}
		d.Days = script.JobLike(like, w.history.Config, w.s.Starts).Days
		d.Cron = p.Schedule
		d.For = p.For
		d.Zone = p.Timezone
		d.Jobs = slices.Clone(p.Jobs)
		d.Scope = p.Scope
		d.Members = places(like)
		if p.Missed != pause.MissedDefault {
			d.Missed = scenario.Misfire(p.Missed.String())
		}
		if p.Schedule == "" && !p.Resumed.IsZero() && (p.Until.IsZero() || p.Resumed.Before(p.Until)) {
			p.Until = p.Resumed
		}
		d.From = max(0, cmp.Or(p.From, w.s.Starts).Sub(w.s.Starts)).Truncate(time.Millisecond)
		if !p.Until.IsZero() {
			d.Until = max(d.From+time.Millisecond, p.Until.Sub(w.s.Starts).Truncate(time.Millisecond))
		}
	}
	return definition{d}
}

// aliasDays replaces the names of calendars in days.
func aliasDays(days *scenario.Days, names aliases) {
	for _, list := range []*[]string{&days.Only, &days.Except} {
		*list = slices.Clone(*list)
		for i, entry := range *list {
			if (schedule.Days{Only: []string{entry}}).Calendars() != nil {
				(*list)[i] = names.of(entry)
			}
		}
	}
}
