package script

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

var (
	insteadWords = map[scenario.Shift]orrery.Instead{scenario.Previous: orrery.InsteadPrevious, scenario.Next: orrery.InsteadNext}
	forDateWords = map[scenario.Shift]orrery.ForDate{scenario.Previous: orrery.ForPrevious, scenario.Next: orrery.ForNext}
	missedWords  = map[scenario.Misfire]orrery.Missed{scenario.MisfireSkip: orrery.MissedSkip, scenario.MisfireOnce: orrery.MissedOnce, scenario.MisfireAll: orrery.MissedAll}
)

func daysOf(d scenario.Days) orrery.Days {
	return orrery.Days{Only: d.Only, Except: d.Except, Instead: insteadWords[d.Instead]}
}

func calendarOf(d scenario.Definition) orrery.Calendar {
	return orrery.Calendar{Name: d.Name, Dates: d.Dates}
}

func pauseOf(d scenario.Definition, start time.Time) orrery.Pause {
	return orrery.Pause{
		Name: d.Name, From: timeOf(d.From, start), Until: timeOf(d.Until, start), Schedule: d.Cron, For: d.For, Timezone: d.Zone, Days: daysOf(d.Days),
		Jobs: d.Jobs, Scope: d.Scope, Members: tagsOf(d.Members), Missed: missedWords[d.Missed],
	}
}

// writeNamed returns the request that writes, deletes or resumes a calendar or pause, as the verb says; "" writes it.
func writeNamed(verb scenario.StepVerb, d scenario.Definition, start time.Time) *orrerypb.Request {
	write := &orrerypb.WriteNamed{
		Named:  wire.FromCalendar(calendarOf(d)),
		Delete: verb == scenario.StepDeleteCalendar || verb == scenario.StepDeletePause, Resume: verb == scenario.StepResumePause,
	}
	if d.Kind == scenario.KindPause {
		write.Named = wire.FromPause(pauseOf(d, start))
	}
	return &orrerypb.Request{Body: &orrerypb.Request_WriteNamed{WriteNamed: write}}
}

// Setup returns the requests that create the settings, calendars, pauses and jobs of s, in order. Those in dated need a
// state that knows dates, so after an upgrade they must wait until it is raised. define converts a job, as [Definition] does.
func (b *Jobs) Setup(s *scenario.Scenario, define func(name string, j scenario.Job) orrery.Job) (plain, dated []*orrerypb.Request) {
	plain = append(plain, Configure(Config(s)))
	for _, kind := range []scenario.DefinitionKind{scenario.KindCalendar, scenario.KindPause} {
		for _, d := range s.Definitions {
			if d.Kind == kind {
				dated = append(dated, writeNamed("", d, s.Starts))
			}
		}
	}
	isDated := map[string]bool{}
	for _, name := range b.Names {
		j := b.Defs[name]
		if j.UsesDates() || slices.ContainsFunc(j.Upstream(), func(n scenario.Need) bool { return isDated[n.Job] }) {
			dated, isDated[name] = append(dated, Put(define(name, j))), true
		} else {
			plain = append(plain, Put(define(name, j)))
		}
	}
	return plain, dated
}

// checkDefinitions checks the calendars and pauses of s against the product's rules. It returns the settings of the
// cluster with all calendars, each in its first version.
func checkDefinitions(s *scenario.Scenario) (orrery.ClusterConfig, error) {
	all, cfg := slices.Clone(s.Definitions), Config(s)
	for _, step := range s.Steps {
		if step.Verb == scenario.StepPutCalendar || step.Verb == scenario.StepPutPause {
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
		if d.Kind == scenario.KindPause {
			if err := cmp.Or(cfg.Calendars.Check(daysOf(d.Days)), pauseOf(d, s.Starts).Validate(cfg)); err != nil {
				return cfg, fmt.Errorf("%s:%d: pause %s: %w", s.Name, d.Line, d.Name, err)
			}
		}
	}
	return cfg, nil
}

// LatestBackfill returns the request that lists the backfills of a job, newest first.
func LatestBackfill(job string) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_ListBackfills{ListBackfills: &orrerypb.ListBackfillsRequest{Job: job, Consistent: true}}}
}

// CancelBackfill returns the request that cancels the first backfill in the response to [LatestBackfill], or nil if there is none.
func CancelBackfill(latest *orrerypb.Response, running bool) *orrerypb.Request {
	if len(latest.GetBackfills()) == 0 {
		return nil
	}
	cancel := &orrerypb.CancelBackfill{Id: latest.GetBackfills()[0].GetId(), Running: running}
	return &orrerypb.Request{Body: &orrerypb.Request_CancelBackfill{CancelBackfill: cancel}}
}

// dateOf converts a date that the parser has accepted.
func dateOf(text string) int32 {
	date, _ := orrery.ParseDate(text) // a year that the product refuses becomes 0, which the cluster refuses too
	return int32(date)
}
