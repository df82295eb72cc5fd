package script

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

var (
	insteadWords = map[scenario.Shift]schedule.Instead{
		scenario.Previous: schedule.InsteadPrevious,
		scenario.Next:     schedule.InsteadNext,
	}
	forDateWords = map[scenario.Shift]schedule.ForDate{
		scenario.Previous: schedule.ForPrevious,
		scenario.Next:     schedule.ForNext,
	}
	holdsWords = map[scenario.Holds]pause.Holds{
		scenario.HoldsAll: pause.HoldsAll,
		scenario.HoldsDue: pause.HoldsDue,
	}
	missedWords = map[scenario.Misfire]pause.Missed{
		scenario.MisfireSkip: pause.MissedSkip,
		scenario.MisfireOnce: pause.MissedOnce,
		scenario.MisfireAll:  pause.MissedAll,
	}
)

func daysOf(d scenario.Days) schedule.Days {
	return schedule.Days{Only: d.Only, Except: d.Except, Instead: insteadWords[d.Instead]}
}

func calendarOf(d scenario.Definition) schedule.Calendar {
	return schedule.Calendar{Name: d.Name, Dates: d.Dates}
}

func resourceOf(d scenario.Definition) placement.Resource {
	return placement.Resource{Name: d.Name, Capacity: int64(d.Capacity)}
}

func scopeOf(d scenario.Definition) access.Scope {
	quotas := map[access.Quota]int64{
		access.QuotaRuns:     int64(d.Runs),
		access.QuotaJobs:     int64(d.MaxJobs),
		access.QuotaBookings: int64(d.MaxBookings),
		access.QuotaTokens:   int64(d.MaxTokens),
	}
	maps.DeleteFunc(quotas, func(_ access.Quota, limit int64) bool { return limit == 0 })
	return access.Scope{Name: d.Name, Members: tagsOf(d.Members), RunAs: d.RunAs, Quotas: quotas}
}

func pauseOf(d scenario.Definition, start time.Time) pause.Pause {
	return pause.Pause{
		Name:     d.Name,
		From:     timeOf(d.From, start),
		Until:    timeOf(d.Until, start),
		Schedule: d.Cron,
		For:      d.For,
		Timezone: d.Zone,
		Days:     daysOf(d.Days),
		Jobs:     d.Jobs,
		Scope:    d.Scope,
		Members:  tagsOf(d.Members),
		Missed:   missedWords[d.Missed],
		Holds:    holdsWords[d.Holds],
	}
}

// writeNamed returns the request that writes, deletes or resumes a definition, as the verb says; "" writes it.
func writeNamed(verb scenario.StepVerb, d scenario.Definition, start time.Time) *orrerypb.Request {
	write := &orrerypb.WriteNamed{
		Named:  wire.FromCalendar(calendarOf(d)),
		Delete: verb == scenario.StepDelete+" "+scenario.StepVerb(d.Kind),
		Resume: verb == scenario.StepResumePause,
	}
	switch d.Kind {
	case scenario.KindPause:
		write.Named = wire.FromPause(pauseOf(d, start))
	case scenario.KindScope:
		write.Named = wire.FromScope(scopeOf(d))
	case scenario.KindResource:
		write.Named = wire.FromResource(resourceOf(d))
	}
	return &orrerypb.Request{Body: &orrerypb.Request_WriteNamed{WriteNamed: write}}
}

// Setup returns the requests that create the settings, definitions, tokens and jobs of s, in order. define converts a
// job, as [Definition] does.
func (b *Jobs) Setup(s *scenario.Scenario, define func(name string, j scenario.Job) job.Job) []*orrerypb.Request {
	all := []*orrerypb.Request{Configure(Config(s))}
	for _, kind := range []scenario.DefinitionKind{
		scenario.KindCalendar, scenario.KindPause, scenario.KindResource, scenario.KindScope,
	} {
		for _, d := range s.Definitions {
			if d.Kind == kind {
				all = append(all, writeNamed("", d, s.Starts))
			}
		}
	}
	for _, r := range s.Remotes {
		all = append(all, createToken(r, s.Starts))
	}
	for _, name := range b.Names {
		all = append(all, Put(define(name, b.Defs[name])))
	}
	return all
}

// checkDefinitions checks the definitions of s against the product's rules. It returns the settings of the
// cluster with all calendars, each in its first version.
func checkDefinitions(s *scenario.Scenario) (job.ClusterConfig, error) {
	all, cfg := slices.Clone(s.Definitions), Config(s)
	for _, step := range s.Steps {
		if step.Defines() {
			all = append(all, step.Definition)
		}
	}
	for _, d := range slices.Backward(all) {
		if d.Kind == scenario.KindCalendar {
			if err := calendarOf(d).Validate(); err != nil {
				return cfg, fmt.Errorf("%s:%d: calendar %s: %w", s.Name, d.Line, d.Name, err)
			}
			cfg.Calendars = cfg.Calendars.With(calendarOf(d))
		}
	}
	for _, d := range all {
		var err error
		switch d.Kind {
		case scenario.KindPause:
			err = cmp.Or(cfg.Calendars.Check(daysOf(d.Days)), pauseOf(d, s.Starts).Validate(cfg))
		case scenario.KindResource:
			err = resourceOf(d).Validate()
		case scenario.KindScope:
			err = scopeOf(d).Validate()
		}
		if err != nil {
			return cfg, fmt.Errorf("%s:%d: %s %s: %w", s.Name, d.Line, d.Kind, d.Name, err)
		}
	}
	for _, r := range s.Remotes {
		err := cmp.Or(placement.CheckWorkerTags(tagsOf(r.Tags)), placement.CheckAbsence("forget-after", r.ForgetAfter))
		if err != nil {
			return cfg, fmt.Errorf("%s:%d: remote %s: %w", s.Name, r.Line, r.Member, err)
		}
	}
	return cfg, nil
}

// dateOf converts a date that the parser has accepted; "" is 0.
func dateOf(text string) int32 {
	date, _ := schedule.ParseDate(text) // a year that the product refuses becomes 0, which the cluster refuses too
	return int32(date)
}
