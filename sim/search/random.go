package search

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Random draws a scenario from the whole language: members, jobs with their options, clients, steps and faults. Each
// group of [extras] is in half of them. The workload fits its cluster, so any broken promise is worth investigating. Equal
// salts give equal scenarios, and all pass check.
func Random(salt uint64, check func(*scenario.Scenario) error) *scenario.Scenario {
	s := randomBase(salt, check)
	for _, e := range []extras{dateLines, runLines, scopeLines, pingLines} {
		s = e.addTo(s, salt, check)
	}
	return s
}

func randomBase(salt uint64, check func(*scenario.Scenario) error) *scenario.Scenario {
	m := &mutator{chance: netsim.Stream(salt, "random")}
	for {
		s, err := scenario.Parse(fmt.Sprintf("random-%d", salt), []byte(m.cluster()+m.jobs()+m.clients()))
		if err != nil {
			continue // options that exclude each other
		}
		m.s = s
		for range m.below(7) {
			s.Faults = append(s.Faults, m.drawFault())
		}
		for range m.below(3) {
			m.addStep()
		}
		if s.Check() == nil && check(s) == nil {
			return s
		}
	}
}

func (m *mutator) cluster() string {
	servers, agents := 1+2*m.below(3), m.below(4)
	lines := []string{
		fmt.Sprintf("members %d servers, %d agents", servers, agents),
		fmt.Sprintf("lasts %dm", 2+m.below(9)),
	}
	for i := range servers + agents {
		if m.half() {
			lines = append(lines, fmt.Sprintf("tag m%d role=%s", i+1, one(m, roles)))
		}
		if m.rarely() {
			lines = append(lines, fmt.Sprintf("slots m%d %d", i+1, 1+m.below(4)))
		}
	}
	if settings := m.options(0, settings); settings != "" {
		lines = append(lines, "cluster"+settings)
	}
	return strings.Join(lines, "\n") + "\n"
}

var roles = []string{"web", "db"}

// The values of the options, by the word that begins them.
var (
	settings = []string{
		"lost-after 25s|1m", "misfire-after 5s|20s", "heartbeat 500ms|2s", "max-clock-skew 1s|5s", "history-max-bytes 65536",
		"history-max-age 1m", "requests-kept 10", "requests-max-age 1m", "dkron-placement", "compat dkron", "notify-when missed|slow|all",
	}
	jobOptions = []string{
		"takes 100ms|1s|500ms..4s|3s..15s", "fails 20%|first 1|always", "ignores term", "output 200|5000",
		"retries 1|2|3", "backoff 1s|2s factor 3 max 10s|500ms jitter 50%", "retry-on same|different", "retry-after failure|lost",
		"overlap skip|replace|allow max-parallel 1|allow max-parallel 3|queue|queue queue-limit 3|queue queue-limit 2 queue-keep latest",
		"priority 10|-10", "misfire skip|all|all misfire-max 2", "misfire-window 30s|2m", "timeout 2s|10s", "deadline 5s|20s|1m",
		"start-deadline 2s|15s|1m", "slow-after 5s", "kill-grace 1s|3s", "delivery exclusive|at-least-once", "on-lost retry|fail|wait",
		"on role=web|role=db|role=web:2|server=false", "everywhere", "zone Europe/Berlin|America/New_York", "gap skip", "repeat both|last",
		"starts-at 20s|1m", "expires 1m|3m", "disabled", "ephemeral", "history 1|5", "compat dkron|none",
	}
	schedules = []string{
		"every 2s", "every 5s", "every 10s", "every 30s", "every 1m", `cron "*/15 * * * * *"`, `cron "0 * * * * *"`, `cron "7,37 */2 * * * *"`,
		"at 30s", "at 1m", "at 100s", "manually",
	}
)

// options draws some options of a table, each with a probability of one in eight, or one half for the first few.
func (m *mutator) options(often int, table []string) (text string) {
	for i, option := range table {
		if m.rarely() || i < often && m.half() {
			word, values, _ := strings.Cut(option, " ")
			text += " " + strings.TrimSpace(word+" "+one(m, strings.Split(values, "|")))
		}
	}
	return text
}

func (m *mutator) jobs() string {
	var lines []string
	for i := range 1 + m.below(6) {
		schedule := one(m, schedules)
		if i > 0 && m.rarely() {
			schedule = fmt.Sprintf("after job%d on %s", 1+m.below(i), one(m, []string{"success", "failure", "always", "lost"}))
		}
		lines = append(lines, fmt.Sprintf("job job%d %s%s", i+1, schedule, m.options(2, jobOptions)))
	}
	return strings.Join(lines, "\n") + "\n"
}

func (m *mutator) clients() string {
	if m.half() {
		return ""
	}
	ops := []string{"get", "run", "put, get", "put, delete, get", "toggle, put", "edit, put, run", "run, cancel", "list, clear", "pause"}
	return fmt.Sprintf("clients %d %s rate %d/m\n", 1+m.below(2), one(m, ops), 1+m.below(30))
}

// The functions below draw faults that a person could have written. They are weak enough for a scheduler to
// survive; otherwise the findings would be worthless.

var lengths = []time.Duration{300 * time.Millisecond, 1500 * time.Millisecond, 6 * time.Second, 20 * time.Second}

// drawFault draws any fault that a swarm could.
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

// drawFor draws the duration of a fault, rarely without an end.
func (m *mutator) drawFor() scenario.Range {
	if m.rarely() {
		return scenario.Range{}
	}
	return upTo(one(m, lengths))
}

// The events that can trigger a fault: those of jobs and those of servers.
var (
	jobEvents    = []scenario.Event{scenario.Firing, scenario.Assigning, scenario.Starting, scenario.Finishing, scenario.Losing}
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
	parts := []scenario.Target{scenario.Leader, scenario.Leader, scenario.Any, scenario.AServer, scenario.Majority, scenario.All}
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
		f.Targets, f.Cut, f.Others = []scenario.Target{scenario.AnyLink}, "", nil
		return
	}
	f.Targets, f.Cut, f.Others = []scenario.Target{m.drawTarget()}, scenario.CutBoth, []scenario.Target{scenario.Rest}
	if m.half() {
		f.Cut = scenario.CutOneWay
		if m.half() {
			f.Targets, f.Others = f.Others, f.Targets
		}
	}
}
