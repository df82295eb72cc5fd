package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// injectedAt returns the faults of a run with their times.
func injectedAt(t *testing.T, s *scenario.Scenario, seed uint64) []string {
	t.Helper()
	var list []string
	for _, f := range run(t, s, seed, Options{}).Schedule {
		list = append(list, fmt.Sprintf("%v %v", f.When.Span.Lo, f))
	}
	return list
}

const busy = `
members  3 servers, 2 agents
lasts    90s
job a every 5s takes 2s

about every 10s  crash any        for 1s..3s
at 20s..40s      partition leader | rest  for 5s
about every 15s  skew follower ahead 1s..5s  for 4s
sometimes        drop 1%
`

// TestScheduleIsAScenario checks that the injected faults, used as the scenario, are injected identically.
func TestScheduleIsAScenario(t *testing.T) {
	for seed := range uint64(5) {
		s := load(t, busy)
		want := run(t, s, seed, Options{}).Schedule
		again := s.Clone()
		again.Faults = want
		text := scenario.Print(again)
		read, err := scenario.Parse("again.scenario", []byte(text))
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		got := run(t, read, seed, Options{}).Schedule
		if len(got) != len(want) {
			t.Fatalf("seed %d: %d faults injected, want %d", seed, len(got), len(want))
		}
		for i := range got {
			if got[i].String() != want[i].String() || got[i].When.Span != want[i].When.Span {
				t.Errorf("seed %d: at %v %v, want at %v %v",
					seed, got[i].When.Span.Lo, got[i], want[i].When.Span.Lo, want[i])
			}
		}
	}
}

// TestLinesHaveIndependentRandomness checks that the times of a line do not depend on other lines.
func TestLinesHaveIndependentRandomness(t *testing.T) {
	clogs := func(text string) []string {
		return slices.DeleteFunc(injectedAt(t, load(t, text), 3), func(line string) bool {
			return !strings.Contains(line, "clog")
		})
	}
	const alone = "members 3 servers\nlasts 2m\nabout every 10s clog any-link for 1s..2s\n"
	want := clogs(alone)
	got := clogs(alone + "about every 7s crash any for 1s\nat 10s..20s drop 5% for 3s\n")
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("with other lines\n%v\nalone\n%v", got, want)
	}
}

// TestSwarmsDiffer checks that seeds draw different subsets of the faults, that each fault but upgrade is drawn by some
// seed, and that a line with a list draws only from it.
func TestSwarmsDiffer(t *testing.T) {
	s := load(t, "members 3 servers, 1 agent\nlasts 60s\nabout every 2s swarm\n")
	drawn, parts := map[scenario.Verb]bool{}, map[string]bool{}
	for seed := range uint64(40) {
		w, err := newWorld(s, seed, Options{})
		if err != nil {
			t.Fatal(err)
		}
		verbs := slices.DeleteFunc(scenario.FaultVerbs(), func(v scenario.Verb) bool {
			return !w.nemesis.Lines[0].Does(v)
		})
		for _, v := range verbs {
			drawn[v] = true
		}
		parts[fmt.Sprint(verbs)] = true
		w.close()
	}
	if drawn[scenario.Upgrade] || len(drawn) != len(scenario.FaultVerbs())-1 || len(parts) < 35 {
		t.Errorf("40 seeds drew %d of %d faults, in %d different parts",
			len(drawn), len(scenario.FaultVerbs()), len(parts))
	}
	for _, line := range injectedAt(t, load(t, "members 3 servers\nlasts 60s\nabout every 2s swarm pause, clog\n"), 1) {
		if !strings.Contains(line, "pause") && !strings.Contains(line, "clog") {
			t.Errorf("a swarm of pause and clog did %s", line)
		}
	}
}

// TestHealCoreLeavesFaultsUnderSomeSeeds also checks that the end of a fault outside the core never comes.
func TestHealCoreLeavesFaultsUnderSomeSeeds(t *testing.T) {
	s := load(t, "members 3 servers\nlasts 10s\nat 5s slow all 1ms for 10s\nat 10s heal core 75%\n")
	const seeds = 16
	partly := 0
	for seed := range uint64(seeds) {
		r, err := Run(s, seed, Options{})
		if err != nil {
			t.Fatal(err)
		}
		h := r.History
		for _, f := range h.Faults {
			if (f.To >= 0) != h.InCore(f.Members[0]) {
				t.Errorf("seed %d: the core is %v, and the slowness of %s ends at %v", seed, h.Core, f.Members[0], f.To)
			}
		}
		partly += min(len(h.Core), 1)
	}
	if partly <= seeds/2 || partly == seeds {
		t.Errorf("%d of %d seeds healed only a core", partly, seeds)
	}
}

// TestSomeSwarmsLast checks that some seeds draw a few lasting faults, so that progress is checked during a
// fault.
func TestSomeSwarmsLast(t *testing.T) {
	s := load(t, "members 3 servers\nlasts 60s\nabout every 2s swarm partition\n")
	lasting := 0
	for seed := range uint64(40) {
		w, err := newWorld(s, seed, Options{})
		if err != nil {
			t.Fatal(err)
		}
		line := w.nemesis.Lines[0]
		for range 100 {
			w.nemesis.Draw(line, 0)
		}
		n := len(line.Struck)
		if n >= 1 && n <= 3 && !slices.ContainsFunc(line.Struck, func(f scenario.Fault) bool { return f.For.Hi > 0 }) {
			lasting++
		}
	}
	if lasting < 4 || lasting > 16 {
		t.Errorf("%d of 40 seeds drew up to three faults that last, want about 8", lasting)
	}
}

// TestBranchDivergesAtItsStep checks that a branch equals the run up to its step and differs after it, and
// that equal salts give equal branches.
func TestBranchDivergesAtItsStep(t *testing.T) {
	s := load(t, small)
	trunk := run(t, s, 2, Options{Keep: true})
	const step = 5000
	branch := func(salt uint64) *Result {
		return run(t, s, 2, Options{Keep: true, Branch: &Branch{Step: step, Salt: salt}})
	}
	one := branch(1)
	again := branch(1)
	other := branch(2)
	if one.Hash != again.Hash || one.Hash == other.Hash || one.Hash == trunk.Hash {
		t.Errorf("hashes %s, %s with the same salt, %s with another, %s of the trunk",
			one.Hash, again.Hash, other.Hash, trunk.Hash)
	}
	for i := range step {
		if a, b := trunk.Records[i].String(), one.Records[i].String(); a != b {
			t.Fatalf("step %d is\n%s\nand in the branch\n%s", i+1, a, b)
		}
	}
}

// TestCoverRecordsReactions checks that Options.Cover records the reactions of actors without changing the
// run.
func TestCoverRecordsReactions(t *testing.T) {
	s := load(t, small)
	plain, covered := run(t, s, 2, Options{}), run(t, s, 2, Options{Cover: true})
	if plain.Hash != covered.Hash || plain.Reactions != nil {
		t.Errorf("Cover changes the run: %s and %s", plain.Hash, covered.Hash)
	}
	fires := 0
	for reaction := range covered.Reactions {
		if strings.HasPrefix(reaction, "scheduler/DueRead → ") && strings.Contains(reaction, "dispatcher.FireDue") {
			fires++
		}
	}
	if fires == 0 {
		t.Errorf("no scheduler fired, in %d reactions", len(covered.Reactions))
	}
}

// TestSlowMembersAreDelayed checks that each action of a slow agent takes the time that the fault sets, that
// its actors get to run, and that all work is done eventually.
func TestSlowMembersAreDelayed(t *testing.T) {
	w := emptyWorld(t)
	var at []time.Duration
	l := bare(w, map[string]act{"sink": pass("")})
	l.lane.slow = scenario.Exactly(10 * time.Millisecond)
	l.lane.chance = w.stream("slow")
	for range 5 {
		l.lane.run(func() { at = append(at, w.now) })
	}
	w.runUntil(time.Second, nil)
	// At 10 ms the actor starts.
	want := []time.Duration{
		0, 20 * time.Millisecond, 30 * time.Millisecond, 40 * time.Millisecond, 50 * time.Millisecond,
	}
	if !slices.Equal(at, want) {
		t.Errorf("done at %v, want %v", at, want)
	}
}

// TestClockFaults checks the effect of faults on a machine's clocks and timers.
func TestClockFaults(t *testing.T) {
	w := emptyWorld(t)
	m := w.members[0]
	ahead := func() time.Duration { return (m.wall().Sub(w.wall()) - m.naturalOffset).Round(time.Millisecond) }
	wants := func(when string, want time.Duration) {
		t.Helper()
		if got := ahead(); got != want {
			t.Errorf("%s the wall clock is ahead by %v, want %v", when, got, want)
		}
	}
	skew := m.degrade(scenario.Fault{
		Verb:   scenario.Skew,
		Way:    scenario.Ahead,
		Amount: scenario.Exactly(3 * time.Second),
	})
	jump := m.degrade(scenario.Fault{Verb: scenario.Jump, Way: scenario.Behind, Amount: scenario.Exactly(time.Second)})
	wants("skewed and set back", 2*time.Second)
	skew()
	wants("set back alone", -time.Second)
	jump()
	wants("set right", 0)

	var went time.Duration
	m.power.after(100*time.Second, func() { went = w.now })
	boot := m.boot()
	drift := m.degrade(scenario.Fault{Verb: scenario.Drift, Way: scenario.Faster, Chance: 100_000})
	w.runUntil(50*time.Second, nil)
	wants("after 50 s of ten percent too many", 5*time.Second)
	if took := (m.boot() - boot).Round(10 * time.Millisecond); took != 55*time.Second {
		t.Errorf("the boot-time clock counted %v in 50 s, want 55 s", took)
	}
	drift()
	wants("when the drift is over", 0)
	w.runUntil(200*time.Second, nil)
	if went.Round(100*time.Millisecond) != 95*time.Second {
		t.Errorf("a timer of 100 s fired at %v, want 95 s: for 50 s its clock ran a tenth too fast", went)
	}
}
