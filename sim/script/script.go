// Package script turns the lines of a scenario into actions on a cluster: faults with exact times and
// members, requests of clients, and job definitions. The simulated world and clusters of real processes
// share it; each supplies an [Executor] that applies the faults.
package script

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/blackbox"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// Cluster is the current state of the members that faults can target.
type Cluster interface {
	Members() []string       // in order
	Server(name string) bool // it is a server, not an agent
	Up(name string) bool     // its agent runs, even if paused
	Paused(name string) bool
	Leader() string // in the highest term; "" for none
}

// Script is the faults and steps of a scenario.
type Script struct {
	Lines []*Line // faults

	cluster   Cluster
	steps     []scenario.Step
	gossiping []string // the members that are no remote workers
	quorum    int
	seen      map[int]int // how many events each line with a trigger has seen
}

// Line is a fault of the scenario with its own random stream, so that other lines can be added or
// removed without affecting it.
type Line struct {
	Fault  scenario.Fault
	Chance *rand.Rand
	Struck []scenario.Fault // the concrete faults that it caused

	swarm   swarm
	hit     []string // the members it hit last
	missed  []string // the targets that found no member then
	reached bool     // its time or event has come
}

// New returns the script of s for a cluster, still without faults.
func New(s *scenario.Scenario, c Cluster) *Script {
	return &Script{
		cluster:   c,
		steps:     s.Steps,
		gossiping: s.Gossiping(),
		quorum:    s.Members.Servers/2 + 1,
		seen:      map[int]int{},
	}
}

// Add appends a fault.
func (s *Script) Add(f scenario.Fault, chance *rand.Rand) *Line {
	l := &Line{Fault: f, Chance: chance}
	if f.Verb == scenario.Swarm {
		l.swarm = drawSwarm(chance, f.Among)
	}
	s.Lines = append(s.Lines, l)
	return l
}

// Does reports whether the line can cause a kind of fault.
func (l *Line) Does(v scenario.Verb) bool {
	return l.Fault.Verb == v || slices.Contains(l.swarm.verbs, v)
}

// Moments draws the times at which a line takes effect, in a run of the given length. There are none
// for lines that wait for events.
func Moments(when scenario.When, lasts time.Duration, chance *rand.Rand) (all []time.Duration) {
	switch when.Kind {
	case scenario.At:
		return []time.Duration{netsim.Between(chance, when.Span.Lo, when.Span.Hi)}
	case scenario.Within:
		for at := when.Span.Lo; at <= when.Span.Hi; at += when.Every {
			all = append(all, at)
		}
	case scenario.About:
		end := when.Span.Hi
		if end == 0 {
			end = lasts
		}
		about := func() time.Duration { return netsim.Between(chance, when.Every/2, when.Every*3/2) }
		for at := when.Span.Lo + about(); at <= end; at += about() {
			all = append(all, at)
		}
	case scenario.Sometimes:
		return []time.Duration{when.Span.Lo}
	}
	return all
}

// StateEvents are the events of the state that can trigger a fault or a step.
var StateEvents = map[string]scenario.Event{
	store.EventExecutionCreated: scenario.Firing,
	store.EventAttemptAssigned:  scenario.Assigning,
	store.EventAttemptLost:      scenario.Losing,
}

// Upon returns the faults and steps that an event triggers. job is "" for events of a server.
func (s *Script) Upon(e scenario.Event, job string) (faults []*Line, steps []scenario.Step) {
	return s.upon(Occurrence{Event: e, Job: job})
}

// OfFamily reports whether job is called name or belongs to the family name.
func OfFamily(job, name string) bool {
	number, isFamily := strings.CutPrefix(job, name+"-")
	return job == name || (isFamily && strings.Trim(number, "0123456789") == "")
}

// Judge checks the promises of s against the history of a run. kept reports whether the run did what s
// requires: keep all promises, or break those that a knob must break. unseen lists the promises that
// cannot be checked from this history, with the reason.
func Judge(
	s *scenario.Scenario, jobs *Jobs, h *promise.History, unseen map[string]string,
) (verdicts []promise.Verdict, kept bool) {
	if _, blind := unseen[string(scenario.Timely)]; !blind {
		h.CompareWith(Reference(s))
	}
	verdicts = append(verdicts, promise.Panics(h))
	for _, p := range promise.All {
		if slices.ContainsFunc(s.Waivers, func(x scenario.Waiver) bool { return string(x.Promise) == p.Name }) {
			continue
		}
		if p.Name == string(scenario.OwnPromises) &&
			!slices.ContainsFunc(s.Promises, func(x scenario.Promise) bool { return x.Name == scenario.OwnPromises }) {
			continue
		}
		if (p.Name == string(scenario.Archived) && !s.UsesArchive()) ||
			(p.Name == string(scenario.Contained) && len(s.Remotes) == 0) ||
			(p.Name == string(scenario.WorkersTracked) && len(s.Remotes) == 0) ||
			(p.Name == string(scenario.IncidentsMatch) && len(s.Receivers) == 0) ||
			(p.Name == string(scenario.NeverTwice) && !s.UsesRestores()) {
			continue
		}
		if why, not := unseen[p.Name]; not {
			verdicts = append(verdicts, promise.Verdict{Promise: p.Name, Notes: []string{why}})
			continue
		}
		params := jobs.Params(s, p.Name)
		verdicts = append(verdicts, h.InEpochs(p.Name, func(part *promise.History) promise.Verdict {
			return judge(s, p, part, params)
		}))
	}
	broken := func(v promise.Verdict) bool { return !v.Kept() }
	if len(s.MustBreaks) == 0 {
		return verdicts, !slices.ContainsFunc(verdicts, broken)
	}
	return verdicts, !slices.ContainsFunc(s.MustBreaks, func(must scenario.MustBreak) bool {
		return !slices.ContainsFunc(verdicts, func(v promise.Verdict) bool {
			return v.Promise == string(must.Promise) && broken(v)
		})
	})
}

// judge judges one promise. A judge that panics is a finding, and the others continue.
func judge(s *scenario.Scenario, p promise.Promise, h *promise.History, params promise.Params) (v promise.Verdict) {
	defer func() {
		if r := recover(); r != nil {
			failure := promise.Evidence{At: h.End, Text: fmt.Sprintf("the judge has failed: %v", r)}
			v = promise.Conclude(p.Name, 0, []promise.Evidence{failure})
		}
	}()
	if p.Name == string(scenario.OwnPromises) {
		return blackbox.Own(s, h, zone)
	}
	return p.Check(h, params)
}

// Reference returns the reference scheduler for the runs of s.
func Reference(s *scenario.Scenario) promise.Reference { return reference{s} }

type reference struct{ scenario *scenario.Scenario }

func (r reference) Compare(h *promise.History) promise.Comparison {
	limit := new(Jobs).Params(r.scenario, string(scenario.Timely)).Within
	return blackbox.Compare(r.scenario, h, limit, zone)
}

// Broken returns a promise about the jobs of s that held until the given time and is broken now. ok is false if there
// is none.
func Broken(s *scenario.Scenario, h *promise.History, held, now time.Duration) (p scenario.Promise, ok bool) {
	until := *h
	until.End = now
	return blackbox.Nearest(s, &until, held)
}

// zone returns a time zone that CheckJobs has accepted.
func zone(name string) *time.Location {
	zone, err := schedule.LoadZone(name)
	if err != nil {
		panic("script: " + err.Error())
	}
	return zone
}
