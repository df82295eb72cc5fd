package search

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// The functions below draw faults that a person could have written. They are weak enough for a scheduler to
// survive; otherwise the findings would be worthless.

var lengths = []time.Duration{300 * time.Millisecond, 1500 * time.Millisecond, 6 * time.Second, 20 * time.Second, time.Minute}

// singleFaults can be added to any scenario. An upgrade is left out, because to the model it is only a stop.
var singleFaults = slices.DeleteFunc(scenario.FaultVerbs(), func(v scenario.Verb) bool { return v == scenario.Upgrade })

// drawFault draws one of the [singleFaults].
func (m *mutator) drawFault() scenario.Fault {
	f := scenario.Fault{Verb: one(m, singleFaults)}
	f.When = m.drawWhen(f.Verb)
	if scenario.Lasts(f.Verb) {
		f.For = m.drawFor()
	}
	m.aim(&f)
	scenario.Strengthen(&f, m.below)
	return f
}

// healCore ends the scenario in a heal core. Up to three more faults hit the members outside it, and never end.
func (m *mutator) healCore() {
	var core, outside []scenario.Target
	servers, first := m.s.Members.Servers, m.below(m.s.Members.Servers)
	for i, name := range m.s.Members.Names() {
		if (i < servers && (i+first)%servers <= servers/2) || (i >= servers && m.half()) {
			core = append(core, scenario.Target(name))
		} else {
			outside = append(outside, scenario.Target(name))
		}
	}
	for range 1 + m.below(3) {
		f, victim := m.drawFault(), []scenario.Target{one(m, outside)}
		f.When = scenario.When{Kind: scenario.At, Span: scenario.Exactly(m.duration(0, m.s.Lasts))}
		f.For = scenario.Range{}
		switch {
		case scenario.HitsLinks(f.Verb):
			f.Others = []scenario.Target{one(m, []scenario.Target{scenario.Rest, scenario.Rest, one(m, core)})}
			f.Targets = victim
			f.Cut = cmp.Or(f.Cut, scenario.CutBoth)
			if m.half() {
				f.Targets, f.Others = f.Others, f.Targets
			}
		case scenario.HitsMembers(f.Verb):
			f.Targets = victim
		}
		m.s.Faults = append(m.s.Faults, f)
	}
	m.s.Faults = append(m.s.Faults, scenario.Fault{
		When:    scenario.When{Kind: scenario.At, Span: scenario.Exactly(m.s.Lasts)},
		Verb:    scenario.Heal,
		Core:    true,
		Targets: core,
	})
}

// mayKeepWrongTime reports whether most clocks may stay wrong forever. The cluster then follows them, as it should,
// but the judges expect the true time once it has settled.
func mayKeepWrongTime(s *scenario.Scenario) bool {
	wrong, forever := 0, false
	for _, f := range s.Faults {
		forever = forever || f.Core
		if f.Verb != scenario.Skew && f.Verb != scenario.Jump {
			continue
		}
		wrong += len(f.Targets)
		if slices.Contains(f.Targets, scenario.All) || slices.Contains(f.Targets, scenario.Majority) {
			wrong += len(s.Gossiping())
		}
	}
	return forever && 2*wrong >= len(s.Gossiping())
}

// drawFor draws the duration of a fault, rarely without an end.
func (m *mutator) drawFor() scenario.Range {
	if m.rarely() {
		return scenario.Range{}
	}
	return upTo(one(m, lengths))
}

// The events that can trigger a fault: those of jobs and those of servers.
var (
	jobEvents = []scenario.Event{
		scenario.Firing, scenario.Assigning, scenario.Starting, scenario.Finishing, scenario.Losing, scenario.Leasing,
	}
	serverEvents = []scenario.Event{
		scenario.Electing, scenario.Leading, scenario.Restarting, scenario.Committing, scenario.Snapshotting,
	}
)

// drawWhen draws the time of a fault, most often an event, because bugs rarely show at fixed times.
func (m *mutator) drawWhen(v scenario.Verb) scenario.When {
	if scenario.Noisy(v) && m.half() {
		return scenario.When{Kind: scenario.Sometimes}
	}
	switch m.below(8) {
	case 0, 1, 2:
		return scenario.When{Kind: scenario.At, Span: scenario.Exactly(m.duration(0, m.end()))}
	case 3:
		return scenario.When{Kind: scenario.About, Every: max(m.duration(m.end()/20, m.end()/4), time.Second)}
	case 4:
		return scenario.When{Kind: scenario.Upon, Event: one(m, serverEvents), Nth: m.nth()}
	}
	w := scenario.When{Kind: scenario.Upon, Event: one(m, jobEvents), Nth: m.nth()}
	if len(m.s.Jobs) > 0 && m.half() {
		w.Job = one(m, m.s.Jobs).Name
	}
	return w
}

// nth draws the ordinal of an event, with small numbers as likely as large ones.
func (m *mutator) nth() int { return 1 + m.below(1<<(1+m.below(7))) }

// drawTarget draws a target, a name as often as a role.
func (m *mutator) drawTarget() scenario.Target {
	if m.half() {
		return scenario.Target(one(m, m.s.Members.Names()))
	}
	return one(m, m.roleTargets())
}

// roleTargets returns the roles that exist in this cluster.
func (m *mutator) roleTargets() []scenario.Target {
	parts := []scenario.Target{
		scenario.Leader, scenario.Leader, scenario.Any, scenario.AServer, scenario.Majority, scenario.All, scenario.Runner,
	}
	if m.s.Members.Servers > 1 {
		parts = append(parts, scenario.Follower)
	}
	if m.s.Members.Servers > 2 {
		parts = append(parts, scenario.Minority)
	}
	if m.s.Members.Agents > 0 {
		parts = append(parts, scenario.AnAgent)
	}
	return parts
}

// drawCut draws the two sides of a cut: a target and the rest, in one or both directions, or any link.
func (m *mutator) drawCut(f *scenario.Fault) {
	if m.rarely() {
		f.Targets = []scenario.Target{scenario.AnyLink}
		f.Cut = ""
		f.Others = nil
		return
	}
	f.Targets = []scenario.Target{m.drawTarget()}
	f.Cut = scenario.CutBoth
	f.Others = []scenario.Target{scenario.Rest}
	if m.half() {
		f.Cut = scenario.CutOneWay
		if m.half() {
			f.Targets, f.Others = f.Others, f.Targets
		}
	}
}
