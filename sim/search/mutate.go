package search

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// mutator changes one entry of the corpus.
type mutator struct {
	chance *rand.Rand
	entry  *entry
	others []*entry
	s      *scenario.Scenario // the result so far
	seed   uint64
}

// mutation is a way to change a scenario or its seed. It returns a description, or "" if it does not apply.
type mutation func(*mutator) string

// mutations lists all mutations. Some are repeated to make them more likely.
var mutations = []mutation{
	(*mutator).addFault, (*mutator).addFault, (*mutator).addFault,
	(*mutator).replayFault, (*mutator).replayFault,
	(*mutator).dropFault, (*mutator).doubleFault,
	(*mutator).moveFault, (*mutator).moveFault, (*mutator).shiftFault,
	(*mutator).aimFault, (*mutator).stretchFault,
	(*mutator).pinFaults, (*mutator).crossFaults,
	(*mutator).changeJob, (*mutator).changeClients, (*mutator).addStep,
	(*mutator).otherSeed, (*mutator).otherSeed,
}

const (
	maxTries  = 16 // more failures mean that the entry itself is the problem
	maxFaults = 48 // lines; limits the growth of scenarios
	maxSteps  = 16
)

// mutate makes one or a few changes until the result passes both checks. If nothing does, it only changes the seed.
func (m *mutator) mutate(check func(*scenario.Scenario) error) (*scenario.Scenario, string) {
	for range maxTries {
		m.s = m.entry.Scenario.Clone()
		m.seed = m.entry.Seed
		how := m.applyFew()
		if how != "" && !mayKeepWrongTime(m.s) && m.s.Check() == nil && check(m.s) == nil {
			return m.s, how
		}
	}
	m.s = m.entry.Scenario.Clone()
	return m.s, m.otherSeed()
}

// applyFew makes one to four changes, each further one with a probability of one half.
func (m *mutator) applyFew() (how string) {
	for n := 0; n == 0 || (n < 4 && m.half()); n++ {
		change := one(m, mutations)
		if m.entry.workload != nil && m.half() {
			change = (*mutator).drawMore
		}
		if did := change(m); did != "" {
			how = did
		}
	}
	return how
}

func (m *mutator) otherSeed() string {
	// Below 2^32, so that people can type it.
	m.seed = netsim.Below(m.chance, 1<<32)
	return fmt.Sprintf("seed %d", m.seed)
}

func (m *mutator) half() bool { return netsim.PPM(m.chance, netsim.Million/2) }

// rarely is true one time in eight.
func (m *mutator) rarely() bool { return netsim.PPM(m.chance, netsim.Million/8) }

// percent is true p times in a hundred.
func (m *mutator) percent(p int) bool { return m.below(100) < p }

// below draws a number in [0, n).
func (m *mutator) below(n int) int { return int(netsim.Below(m.chance, uint64(n))) }

// one draws an element of a list.
func one[T any](m *mutator, of []T) T { return of[m.below(len(of))] }

// duration draws a duration between lo and hi in whole milliseconds.
func (m *mutator) duration(lo, hi time.Duration) time.Duration {
	return max(netsim.Between(m.chance, lo, hi).Truncate(time.Millisecond), lo)
}

// upTo returns a range that ends at d.
func upTo(d time.Duration) scenario.Range { return scenario.Range{Lo: d / 10, Hi: d} }

// insert adds a fault at the end, so that "it" in other lines keeps its meaning.
func (m *mutator) insert(f scenario.Fault) string {
	if len(m.s.Faults) >= maxFaults {
		return ""
	}
	f.Line = 0
	m.s.Faults = append(m.s.Faults, f)
	return scenario.Line(f) + " added"
}

// fault returns a random fault to change, except heal core, whose position and time matter.
func (m *mutator) fault() (*scenario.Fault, bool) {
	var free []int
	for i, f := range m.s.Faults {
		if !f.Core {
			free = append(free, i)
		}
	}
	if len(free) == 0 {
		return nil, false
	}
	return &m.s.Faults[one(m, free)], true
}

// end returns the latest time for a fault.
func (m *mutator) end() time.Duration {
	i := slices.IndexFunc(m.s.Faults, func(f scenario.Fault) bool { return f.Core })
	if i < 0 {
		return m.s.Lasts
	}
	return m.s.Faults[i].When.Span.Lo
}

// The mutations below change the faults.

func (m *mutator) addFault() string { return m.insert(m.drawFault()) }

// replayFault repeats a fault of the kept run at about the same time, for the same or other members.
func (m *mutator) replayFault() string {
	if len(m.entry.schedule) == 0 {
		return ""
	}
	f := one(m, m.entry.schedule)
	if f.Core {
		return ""
	}
	m.near(&f.When)
	if m.half() {
		m.aim(&f)
	}
	return m.insert(f)
}

func (m *mutator) dropFault() string {
	if len(m.s.Faults) == 0 {
		return ""
	}
	i := m.below(len(m.s.Faults))
	gone := m.s.Faults[i]
	m.s.Faults = slices.Delete(m.s.Faults, i, i+1)
	return scenario.Line(gone) + " dropped"
}

func (m *mutator) doubleFault() string {
	f, ok := m.fault()
	if !ok {
		return ""
	}
	twin := *f
	if m.half() {
		twin.When = m.drawWhen(twin.Verb)
	} else {
		m.near(&twin.When)
	}
	return m.insert(twin)
}

// changeFault changes one fault.
func (m *mutator) changeFault(how func(*scenario.Fault)) string {
	f, ok := m.fault()
	if !ok {
		return ""
	}
	was := scenario.Line(*f)
	how(f)
	if is := scenario.Line(*f); is != was {
		return was + " → " + is
	}
	return ""
}

func (m *mutator) moveFault() string {
	return m.changeFault(func(f *scenario.Fault) { f.When = m.drawWhen(f.Verb) })
}

// shiftFault moves a fault slightly, because milliseconds often matter.
func (m *mutator) shiftFault() string {
	return m.changeFault(func(f *scenario.Fault) { m.near(&f.When) })
}

func (m *mutator) aimFault() string { return m.changeFault(m.aim) }

// stretchFault changes the duration or strength of a fault.
func (m *mutator) stretchFault() string {
	return m.changeFault(func(f *scenario.Fault) {
		scenario.Strengthen(f, m.below)
		if scenario.Lasts(f.Verb) {
			f.For = m.drawFor()
		}
	})
}

// pinFaults replaces all lines by the concrete faults they caused, so that each can be moved separately.
func (m *mutator) pinFaults() string {
	n := len(m.entry.schedule)
	if n == 0 || n > maxFaults {
		return ""
	}
	m.s.Faults = slices.Clone(m.entry.schedule)
	if m.half() {
		m.shiftFault()
	}
	return fmt.Sprintf("faults pinned to the %d that were injected", n)
}

// crossFaults takes some faults from another run of the same cluster.
func (m *mutator) crossFaults() string {
	other := one(m, m.others)
	if other.Scenario.Members != m.s.Members || len(other.Scenario.Faults) == 0 {
		return ""
	}
	taken := 0
	for _, f := range other.Scenario.Faults {
		if f.Core || !m.half() {
			continue
		}
		if m.insert(f) != "" {
			taken++
		}
	}
	if taken == 0 {
		return ""
	}
	return fmt.Sprintf("faults of seed %d copied", other.Seed)
}

// near moves a time slightly, or takes the previous or next event.
func (m *mutator) near(w *scenario.When) {
	by := one(m, []time.Duration{10 * time.Millisecond, 200 * time.Millisecond, 3 * time.Second})
	switch w.Kind {
	case scenario.At:
		at := min(max(w.Span.Lo+m.duration(-by, by), 0), m.end())
		w.Span = scenario.Exactly(at)
	case scenario.Upon:
		w.Nth = max(w.Nth+m.below(5)-2, 1)
	case scenario.About, scenario.Within:
		w.Every = max(w.Every/2+m.duration(0, w.Every), time.Second)
	}
}

// aim changes the targets of a fault.
func (m *mutator) aim(f *scenario.Fault) {
	switch {
	case scenario.HitsMembers(f.Verb):
		f.Targets = []scenario.Target{m.drawTarget()}
	case scenario.HitsLinks(f.Verb):
		m.drawCut(f)
	}
}

// The mutations below change the workload.

// changeJob changes one option of a job, within what a small cluster can handle; finding overload is not the goal.
func (m *mutator) changeJob() string {
	if len(m.s.Jobs) == 0 {
		return ""
	}
	j := &m.s.Jobs[m.below(len(m.s.Jobs))]
	return fmt.Sprintf("job %s %s", j.Name, one(m, jobChanges)(m, j))
}

// jobChanges change one option each and describe its new value.
var jobChanges = []func(*mutator, *scenario.Job) string{
	func(m *mutator, j *scenario.Job) string {
		j.Takes = upTo(m.duration(10*time.Millisecond, longest(*j)))
		return "takes " + j.Takes.String()
	},
	func(m *mutator, j *scenario.Job) string {
		j.FailsFirst, j.Fails = 0, one(m, []scenario.Chance{0, 100_000, 500_000, scenario.Always})
		return "fails " + j.Fails.String()
	},
	func(m *mutator, j *scenario.Job) string {
		// Without a timeout it would hang forever and the cluster would never be calm.
		j.Timeout = m.duration(time.Second, longest(*j))
		j.Hangs = 200_000
		j.KillGrace = time.Second
		return "hangs"
	},
	func(m *mutator, j *scenario.Job) string {
		j.Retries, j.Backoff = m.below(4), scenario.Backoff{Initial: m.duration(100*time.Millisecond, 2*time.Second)}
		return fmt.Sprintf("retries %d", j.Retries)
	},
	func(m *mutator, j *scenario.Job) string {
		j.RetryOn = one(m, []scenario.RetryOn{scenario.RetryOnAny, scenario.RetryOnSame, scenario.RetryOnDifferent})
		return "retry-on " + string(j.RetryOn)
	},
	func(m *mutator, j *scenario.Job) string {
		j.Overlap = one(m, []scenario.Overlap{scenario.OverlapAllow, scenario.OverlapSkip, scenario.OverlapReplace})
		j.QueueLimit = 0
		j.MaxParallel = 0
		j.QueueKeep = ""
		return "overlap " + string(j.Overlap)
	},
	func(m *mutator, j *scenario.Job) string {
		j.Misfire = one(m, []scenario.Misfire{scenario.MisfireOnce, scenario.MisfireSkip, scenario.MisfireAll})
		j.MisfireMax = 0
		j.MisfireWindow = 0
		return "misfire " + string(j.Misfire)
	},
	func(m *mutator, j *scenario.Job) string {
		j.Delivery = one(m, []scenario.Delivery{scenario.Exclusive, scenario.AtLeastOnce})
		return "delivery " + string(j.Delivery)
	},
	func(m *mutator, j *scenario.Job) string {
		j.OnLost = one(m, []scenario.OnLost{scenario.LostRetries, scenario.LostFails, scenario.LostWaits})
		return "on-lost " + string(j.OnLost)
	},
	func(m *mutator, j *scenario.Job) string {
		j.History = 1 + m.below(5)
		return fmt.Sprintf("history %d", j.History)
	},
}

// longest returns how long an attempt may take without overlapping with the next one.
func longest(j scenario.Job) time.Duration {
	if j.Schedule.Kind == scenario.Every {
		return min(max(j.Schedule.Every, 20*time.Millisecond), 20*time.Second)
	}
	return 8 * time.Second
}

// clientOps are the requests that can be added to clients. Pausing the scheduler is not among them.
var clientOps = []scenario.Op{
	scenario.OpPut, scenario.OpGet, scenario.OpRun, scenario.OpToggle,
	scenario.OpDelete, scenario.OpCancel, scenario.OpList, scenario.OpEdit,
}

// changeClients changes the requests of a group of clients, or adds a group.
func (m *mutator) changeClients() string {
	var ops []scenario.Op
	for range 1 + m.below(4) {
		if op := one(m, clientOps); !slices.Contains(ops, op) {
			ops = append(ops, op)
		}
	}
	c := scenario.Clients{
		N:       1 + m.below(3),
		Ops:     ops,
		Rate:    scenario.Rate{Count: 6 + m.below(55), Per: time.Minute},
		Timeout: 5 * time.Second,
	}
	if n := len(m.s.Clients); n > 2 || (n > 0 && m.half()) {
		m.s.Clients[m.below(n)] = c
	} else {
		m.s.Clients = append(m.s.Clients, c)
	}
	return fmt.Sprintf("clients %d %v", c.N, ops)
}

// addStep adds a request at a fixed time or event.
func (m *mutator) addStep() string {
	if len(m.s.Jobs) == 0 || len(m.s.Steps) >= maxSteps {
		return ""
	}
	st := scenario.Step{
		When: m.drawWhen(scenario.Crash),
		Verb: one(m, []scenario.StepVerb{
			scenario.StepRun, scenario.StepToggle, scenario.StepDelete, scenario.StepCancel,
		}),
		Job: one(m, one(m, m.s.Jobs).Names()),
	}
	m.s.Steps = append(m.s.Steps, st)
	return fmt.Sprintf("%s %s added", st.Verb, st.Job)
}
