package simtest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Size limits the scenarios of [Scenario]. A zero field means the default given here.
type Size struct {
	Servers int           // 5; the number drawn is odd
	Agents  int           // 2; negative: none
	Jobs    int           // 4, and at least 1
	Clients int           // 2; negative: none
	Faults  int           // 6; negative: none
	Lasts   time.Duration // 1m, exactly
	Verbs   []string      // of faults, as for DrawFault; default: all
}

func (z Size) withDefaults() Size {
	set := func(n *int, usual int) {
		if *n == 0 {
			*n = usual
		}
		*n = max(*n, 0)
	}
	set(&z.Servers, 5)
	set(&z.Agents, 2)
	set(&z.Jobs, 4)
	set(&z.Clients, 2)
	set(&z.Faults, 6)
	z.Servers = max(z.Servers, 1)
	z.Jobs = max(z.Jobs, 1)
	if z.Lasts <= 0 {
		z.Lasts = time.Minute
	}
	return z
}

// Scenario draws a valid scenario that the product should survive: jobs that its members
// can handle, and faults, at fixed times or triggered by events, that all end. It shrinks
// to one server with one job, no faults and small numbers.
func Scenario(t *rapid.T, size Size) *scenario.Scenario {
	t.Helper()
	size = size.withDefaults()
	members := scenario.Members{
		Servers: 1 + 2*drawBelow(t, "pairs of servers", (size.Servers+1)/2),
		Agents:  drawBelow(t, "agents", size.Agents+1),
	}
	among := verbs(t, size.Verbs)
	if members.Servers == 1 && len(among) > 0 {
		among = slices.DeleteFunc(among, func(v scenario.Verb) bool { return v == scenario.TransferLeader })
		if len(among) == 0 {
			size.Faults = 0
		}
	}
	lines := []string{
		fmt.Sprintf("members %d servers, %d agents", members.Servers, members.Agents),
		"lasts " + size.Lasts.String(),
	}
	jobs := append(drawSome(t, "job", size.Jobs-1, drawJob), rapid.Custom(drawJob).Draw(t, "job"))
	for i, j := range jobs {
		lines = append(lines, j.line(i))
	}
	lines = append(lines, drawSome(t, "client", size.Clients, drawClient)...)
	lines = append(lines, drawSome(t, "fault", size.Faults, func(t *rapid.T) string {
		return drawTimed(t, members, among, size.Lasts)
	})...)
	text := strings.Join(lines, "\n")
	s, err := scenario.Parse("drawn", []byte(text))
	if err != nil {
		panic(fmt.Sprintf("simtest: drew an invalid scenario: %v\n%s", err, text))
	}
	return s
}

// drawnJob is a drawn job. Its parent is only known once the number of jobs above it is.
type drawnJob struct {
	schedule string
	parent   int    // among the jobs above, modulo their number; -1: none
	on       string // the required outcome of the parent
	options  string
}

// drawJob draws a job. Its attempts usually take less time than the interval between two due times,
// because a cluster that never catches up is never calm.
func drawJob(t *rapid.T) drawnJob {
	pick := func(label string, from ...string) string { return drawOne(t, label, from) }
	j := drawnJob{
		schedule: pick("schedule", "every 10s", "every 2s", "every 5s", `cron "*/15 * * * * *"`, "at 5s", "manually"),
		parent:   drawBelow(t, "parent", 5) - 1, on: pick("on", "success", "failure", "always"),
	}
	options := []string{
		pick("takes", "", "takes 100ms", "takes 1s", "takes 500ms..4s", "takes 12s"),
		pick("fails", "", "fails first 1", "fails 20%", "fails always"),
		pick("retries", "", "retries 1 backoff 1s", "retries 3 backoff 500ms", "retries 1 retry-on different"),
		pick("overlap", "", "overlap forbid", "overlap replace", "overlap queue queue-limit 2"),
		pick("misfire", "", "misfire skip", "misfire all misfire-max 3"),
		pick("delivery", "", "delivery exclusive", "delivery at-least-once"),
		pick("on-lost", "", "on-lost fail"),
		pick("where", "", "everywhere"),
		pick("output", "", "output 200"),
	}
	j.options = strings.Join(options, " ")
	return j
}

// line returns the scenario line of a job that comes after the given number of others.
func (j drawnJob) line(above int) string {
	schedule := j.schedule
	if j.parent >= 0 && above > 0 {
		schedule = fmt.Sprintf("after job%d on %s", 1+j.parent%above, j.on)
	}
	return fmt.Sprintf("job job%d %s %s", above+1, schedule, j.options)
}

func drawClient(t *rapid.T) string {
	ops := drawOne(t, "ops", []string{
		"get", "run", "put, get", "put, delete, get", "toggle, put",
		"edit, put, run", "run, cancel", "list, put, toggle",
	})
	return fmt.Sprintf("clients 1 %s rate %d/m", ops, 6+drawBelow(t, "rate", 55))
}

// drawTimed draws a fault and its time, often an event, because few bugs depend on the clock.
func drawTimed(t *rapid.T, members scenario.Members, among []scenario.Verb, lasts time.Duration) string {
	f := faults(members, among).Draw(t, "fault")
	f.When.Kind = drawOne(t, "when", []scenario.WhenKind{scenario.At, scenario.Upon, scenario.About})
	switch f.When.Kind {
	case scenario.At:
		seconds := drawBelow(t, "seconds", int(lasts/time.Second)+1)
		f.When.Span = scenario.Exactly(time.Duration(seconds) * time.Second)
	case scenario.Upon:
		f.When.Event = drawOne(t, "event", triggers)
		f.When.Nth = 1 + drawBelow(t, "nth", 20)
	case scenario.About:
		f.When.Every = max(lasts/4, time.Second)
	}
	return scenario.Line(f)
}

// triggers are the events that can trigger drawn faults.
var triggers = []scenario.Event{
	scenario.Firing, scenario.Assigning, scenario.Starting, scenario.Finishing,
	scenario.Losing, scenario.Electing, scenario.Committing,
}

// Keep runs a scenario under a random seed. It fails unless the run keeps all promises,
// or breaks those that the scenario says must break. A failure shows how to reproduce it.
func Keep(t *rapid.T, s *scenario.Scenario) *sim.Result {
	t.Helper()
	seed := drawSeed(t)
	r, err := sim.Run(s, seed, sim.Options{})
	if err != nil {
		t.Fatalf("simtest: %v", err)
	}
	if !r.Kept {
		logScenario(t, s, seed, "")
	}
	requireKept(t, r)
	return r
}

// The functions below draw faults. Rapid shrinks to the first element of a list, so that is the simplest one.

// DrawFault draws a fault that is possible in this cluster, as a line for Fault. It chooses among the
// given verbs of the language (crash, partition, …). The default is all of [scenario.FaultVerbs] except
// upgrade, which is only a stop here. The fault ends by itself within 20s.
func (w *World) DrawFault(among ...string) string {
	w.Helper()
	w.requireCluster("DrawFault")
	members := w.run.Scenario().Members
	return rapid.Map(faults(members, verbs(w.T, among)), scenario.Fault.String).Draw(w.T, "fault")
}

// verbs converts words that must be among [scenario.FaultVerbs].
func verbs(t *rapid.T, words []string) []scenario.Verb {
	t.Helper()
	var list []scenario.Verb
	for _, word := range words {
		if !slices.Contains(scenario.FaultVerbs(), scenario.Verb(word)) {
			t.Fatalf("simtest: %q is not a fault that can be drawn; choose from %v", word, scenario.FaultVerbs())
		}
		list = append(list, scenario.Verb(word))
	}
	return list
}

// possible returns the verbs that can break something in a cluster with these members.
func possible(members scenario.Members) []scenario.Verb {
	return slices.DeleteFunc(scenario.FaultVerbs(), func(v scenario.Verb) bool {
		cut := scenario.HitsLinks(v)
		alone := members.Servers+members.Agents == 1
		return v == scenario.Upgrade || (v == scenario.TransferLeader && members.Servers == 1) || (cut && alone)
	})
}

// lengths are the durations of faults.
var lengths = []time.Duration{time.Second, 5 * time.Second, 300 * time.Millisecond, 20 * time.Second}

// faults draws one fault without its time.
func faults(members scenario.Members, among []scenario.Verb) *rapid.Generator[scenario.Fault] {
	if len(among) == 0 {
		among = possible(members)
	}
	return rapid.Custom(func(t *rapid.T) scenario.Fault {
		f := scenario.Fault{Verb: drawOne(t, "verb", among)}
		switch {
		case scenario.HitsLinks(f.Verb):
			drawCut(t, members, &f)
		case scenario.HitsMembers(f.Verb):
			f.Targets = []scenario.Target{drawTarget(t, members)}
		}
		scenario.Strengthen(&f, func(n int) int { return drawBelow(t, "strength", n) })
		if scenario.Lasts(f.Verb) {
			f.For = scenario.Exactly(drawOne(t, "for", lengths))
		}
		return f
	})
}

func drawTarget(t *rapid.T, members scenario.Members) scenario.Target {
	targets := []scenario.Target{scenario.Leader}
	for _, name := range members.Names() {
		targets = append(targets, scenario.Target(name))
	}
	if members.Servers > 1 {
		targets = append(targets, scenario.Follower)
	}
	if members.Servers > 2 {
		targets = append(targets, scenario.Minority)
	}
	targets = append(targets, scenario.Majority, scenario.All)
	return drawOne(t, "target", targets)
}

// drawCut draws the two sides of a cut: some members and the rest, in one or both directions.
func drawCut(t *rapid.T, members scenario.Members, f *scenario.Fault) {
	f.Targets = []scenario.Target{drawTarget(t, members)}
	f.Others = []scenario.Target{scenario.Rest}
	f.Cut = drawOne(t, "cut", []scenario.Cut{scenario.CutBoth, scenario.CutOneWay})
	if f.Cut == scenario.CutOneWay && rapid.Bool().Draw(t, "the other way") {
		f.Targets, f.Others = f.Others, f.Targets
	}
}

// The functions below draw numbers bit by bit. Rapid would draw a number with 53 bits, each of which may lead to
// another world, and need hundreds of worlds to shrink it.

// seeds is the number of different seeds. Worlds also differ by everything else that is drawn.
const seeds = 1 << 20

func drawSeed(t *rapid.T) uint64 {
	t.Helper()
	return uint64(drawBelow(t, "seed of the world", seeds))
}

// drawBelow draws a number from 0 to n-1, and shrinks to 0.
func drawBelow(t *rapid.T, label string, n int) int {
	t.Helper()
	return rapid.Custom(func(t *rapid.T) int { return below(t, n) }).Draw(t, label)
}

// drawOne draws one of a list, and shrinks to the first.
func drawOne[T any](t *rapid.T, label string, from []T) T {
	t.Helper()
	return rapid.Custom(func(t *rapid.T) T { return from[below(t, len(from))] }).Draw(t, label)
}

// below draws a number below n, bit by bit. If n is not a power of two, small numbers are somewhat
// more frequent.
func below(t *rapid.T, n int) int {
	i := 0
	for most := max(n-1, 1); most > 0; most >>= 1 { // rapid needs at least one draw, even without a choice
		i <<= 1
		if rapid.Bool().Draw(t, "bit") {
			i |= 1
		}
	}
	return i % n
}

// drawSome draws up to most values. It shrinks by leaving out any of them.
func drawSome[T any](t *rapid.T, label string, most int, draw func(*rapid.T) T) []T {
	t.Helper()
	var some []T
	for range most {
		if rapid.Bool().Draw(t, label) {
			some = append(some, rapid.Custom(draw).Draw(t, label))
		}
	}
	return some
}
