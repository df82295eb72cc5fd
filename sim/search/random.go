package search

import (
	"cmp"
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Random draws a scenario from the whole language: members, jobs with their options, clients, steps and faults. For
// every third salt it is [Faultless]. Most others end in a heal core, if they have servers to spare. Equal salts give
// equal scenarios, and all pass check, which must accept some.
func Random(salt uint64, check func(*scenario.Scenario) error) *scenario.Scenario {
	if salt%3 == 0 {
		return Faultless(salt, check)
	}
	m := &mutator{chance: netsim.Stream(salt, "random"), own: ownTopics(salt)}
	members := scenario.Members{Servers: one(m, []int{1, 3, 3, 5}), Agents: m.below(4)}
	for {
		text := m.drawWorkload(members, time.Duration(2+m.below(5))*time.Minute, one(m, []int{30, 60, 100})) +
			m.settings() + m.clients()
		if m.half() {
			text += m.choose(silence)
		}
		if !m.parse(salt, text) {
			continue
		}
		for range 1 + m.below(5) {
			m.s.Faults = append(m.s.Faults, m.drawFault())
		}
		if members.Servers >= 3 && m.percent(75) {
			m.healCore()
		}
		m.finishUpgrade()
		if m.s.Check() == nil && check(m.s) == nil {
			return m.s
		}
	}
}

// Faultless draws a small scenario without faults or random clients. Its three to seven jobs combine many features, and
// steps edit them while work waits. It starts in any of a dozen zones between 2024 and 2040, mostly just before a
// midnight or a DST change. Equal salts give equal scenarios, and all pass check, which must accept some.
func Faultless(salt uint64, check func(*scenario.Scenario) error) *scenario.Scenario {
	m := &mutator{chance: netsim.Stream(salt, "faultless"), own: ownTopics(salt)}
	members := scenario.Members{Servers: 1, Agents: 1 + m.below(3)}
	if m.rarely() {
		members = scenario.Members{Servers: 3, Agents: m.below(2)}
	}
	for {
		workload := m.drawWorkload(members, time.Duration(2+m.below(4))*time.Minute, 100)
		parsed := m.parse(salt, workload+m.settings())
		if parsed && check(m.s) == nil {
			return m.s
		}
	}
}

// parse makes text the scenario, and reports whether it is valid.
func (m *mutator) parse(salt uint64, text string) bool {
	s, err := scenario.Parse(fmt.Sprintf("random-%d", salt), []byte(text))
	m.s = s
	return err == nil
}

var settings = []string{
	"lost-after {25s|1m}", "misfire-after {5s|20s}", "heartbeat {500ms|2s}",
	"max-clock-skew {1s|5s}", "history-max-bytes 65536",
	"history-max-age 1m", "requests-kept 10", "requests-max-age 1m",
	"dkron-placement", "compat {dkron|none}", "notify-when {missed|slow|all}",
}

// settings draws the line of the cluster's settings, which has each with a probability of one in eight.
func (m *mutator) settings() (text string) {
	for _, setting := range settings {
		if m.rarely() {
			text += " " + m.choose(setting)
		}
	}
	if text == "" {
		return ""
	}
	return "cluster" + text + "\n"
}

func (m *mutator) clients() string {
	if m.half() {
		return ""
	}
	ops := []string{
		"get", "run", "put, get", "put, delete, get", "toggle, put",
		"edit, put, run", "run, cancel", "list, clear", "pause",
	}
	return fmt.Sprintf("clients %d %s rate %d/m\n", 1+m.below(2), one(m, ops), 1+m.below(30))
}

// The functions below draw faults that a person could have written. They are weak enough for a scheduler to
// survive; otherwise the findings would be worthless.

var lengths = []time.Duration{300 * time.Millisecond, 1500 * time.Millisecond, 6 * time.Second, 20 * time.Second}

// drawFault draws a fault of any kind.
func (m *mutator) drawFault() scenario.Fault {
	f := scenario.Fault{Verb: one(m, scenario.FaultVerbs())}
	f.When = m.drawWhen(f.Verb)
	if scenario.Lasts(f.Verb) {
		f.For = m.drawFor()
	}
	m.aim(&f)
	scenario.Strengthen(&f, m.below)
	return f
}

// silence is a fault that outlasts lost_after, and a job whose attempts it is likely to hit.
const silence = `job long every 8s takes 20s..30s start-deadline 10s retries 2 on-lost {retry|retry|fail|wait} delivery {exclusive|at-least-once}
at 30s..80s {{power-loss|crash|pause} {any|any|leader}|partition {any|leader} > rest|clog rest > any} for 35s..90s
`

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

// finishUpgrade upgrades all members if any is upgraded, since the reference scheduler knows only this release. That is
// near the end, or before the first fault that never ends.
func (m *mutator) finishUpgrade() {
	at, upgrades := m.s.Lasts-20*time.Second, false
	for _, f := range m.s.Faults {
		if f.Verb == scenario.Upgrade {
			upgrades = true
		} else if f.When.Kind == scenario.At && f.For == (scenario.Range{}) {
			at = min(at, max(f.When.Span.Lo-10*time.Second, time.Second))
		}
	}
	if upgrades {
		when := scenario.When{Kind: scenario.At, Span: scenario.Exactly(at)}
		m.s.Faults = append(m.s.Faults, scenario.Fault{
			When:    when,
			Verb:    scenario.Upgrade,
			Targets: []scenario.Target{scenario.All},
		})
	}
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
		scenario.Firing, scenario.Assigning, scenario.Starting, scenario.Finishing, scenario.Losing,
	}
	serverEvents = []scenario.Event{scenario.Electing, scenario.Committing, scenario.Snapshotting}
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
		scenario.Leader, scenario.Leader, scenario.Any, scenario.AServer, scenario.Majority, scenario.All,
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
