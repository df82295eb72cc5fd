package blackbox_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/scenarios"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/blackbox"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/sim/search"
)

var swarms = flag.Uint64(
	"swarms", 10, "how many swarms TestTheJudgeNotices_heavy measures, with three times as many random scenarios",
)

// The phases of a run.
const (
	faultless   = "before any fault"
	secondPhase = "in the second phase"
	otherwise   = "during faults, and until the bound"
)

// TestTheJudgeNotices_heavy damages one run after another in real histories, and counts how often the judge notices.
// With -v it prints the table of docs/dev/simulator-checks.md.
func TestTheJudgeNotices_heavy(t *testing.T) {
	heavytest.Only(t)
	text, err := scenarios.Files.ReadFile("swarm.scenario")
	if err != nil {
		t.Fatal(err)
	}
	swarm := parse(t, string(text))
	for name, draw := range map[string]func(uint64) *scenario.Scenario{
		"random": func(seed uint64) *scenario.Scenario { return search.Random(seed, sim.Check) },
		"swarm":  func(uint64) *scenario.Scenario { return swarm },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			counts, seeds := tally{}, *swarms
			if name == "random" {
				seeds *= 3
			}
			for seed := uint64(1); seed <= seeds; seed++ {
				s := draw(seed)
				counts.measure(s, run(t, s, seed).Until(0), seed) // a restore keeps a copy, which no damage reaches
			}
			for _, damage := range []string{"erased", "stalled"} {
				for _, phase := range []string{faultless, secondPhase, otherwise} {
					c := counts[[2]string{damage, phase}]
					t.Logf("%s %s: %v", damage, phase, c)
					if (phase != otherwise && c.noticed*100 < c.of*99) || (c.of == 0 && phase == secondPhase) {
						t.Errorf("of the runs that were %s %s, the judge noticed only %v", damage, phase, c)
					}
				}
			}
		})
	}
}

type share struct{ noticed, of int }

func (s share) String() string {
	return fmt.Sprintf("%d of %d (%.1f %%)", s.noticed, s.of, 100*float64(s.noticed)/float64(max(s.of, 1)))
}

// tally counts by damage and phase.
type tally map[[2]string]share

// measure damages up to four random runs of each phase.
func (t tally) measure(s *scenario.Scenario, h *promise.History, seed uint64) {
	if !blackbox.Timely(s, h, 0, zone).Kept() {
		return // it would seem to notice everything
	}
	byPhase, chance := map[string][]int{}, netsim.Stream(seed, "measure")
	for i, p := range h.Processes {
		if p.Attempt.N == 1 && p.Attempt.Slot == 0 && p.Started > 5*time.Second && p.Started < h.End-stall {
			byPhase[phaseOf(s, h, p)] = append(byPhase[phaseOf(s, h, p)], i)
		}
	}
	for _, phase := range []string{faultless, secondPhase, otherwise} {
		for all := byPhase[phase]; len(all) > max(0, len(byPhase[phase])-4); all = all[1:] {
			k := netsim.Below(chance, uint64(len(all)))
			all[0], all[k] = all[k], all[0]
			for damage, damaged := range map[string]*promise.History{
				"erased":  erased(h, all[0]),
				"stalled": stalled(h, all[0]),
			} {
				if damage == "stalled" && cancelledAtOnce(h, h.Processes[all[0]]) {
					continue
				}
				c := t[[2]string{damage, phase}]
				c.of++
				if !blackbox.Timely(s, damaged, 0, zone).Kept() {
					c.noticed++
				}
				t[[2]string{damage, phase}] = c
			}
		}
	}
}

// cancelledAtOnce reports whether a run was cancelled within the second that it had to start in. It then owes no start.
func cancelledAtOnce(h *promise.History, p promise.Process) bool {
	return slices.ContainsFunc(h.Commits, func(c promise.Commit) bool {
		return c.At < p.Started+time.Second && slices.ContainsFunc(c.Events, func(e *orrerypb.Event) bool {
			return e.GetExecution() == uint64(p.Attempt.Execution) &&
				e.GetOutcome() == uint32(execution.OutcomeCancelled)
		})
	})
}

// phaseOf returns the phase of a process. In the second phase, only members of the core owe anything, and only
// if it still has most servers: a leader outside it may be cut off from one of them.
func phaseOf(s *scenario.Scenario, h *promise.History, p promise.Process) string {
	servers := slices.DeleteFunc(slices.Clone(h.Members), func(m promise.Member) bool {
		return !m.Server || !h.InCore(m.Name)
	})
	switch {
	case !slices.ContainsFunc(h.Faults, func(f promise.Fault) bool { return f.From <= p.Started+stall }):
		return faultless
	case p.Started > h.Healed+
		promise.CalmBound(h.Config, script.JobsOf(s).Params(s, string(scenario.Calm)))+time.Second &&
		h.InCore(p.Member) && len(servers) > s.Members.Servers/2:
		return secondPhase
	}
	return otherwise
}

// erased returns a history without any trace of the execution of a process.
func erased(h *promise.History, process int) *promise.History {
	damaged, gone := *h, h.Processes[process]
	damaged.Processes = slices.DeleteFunc(slices.Clone(h.Processes), func(p promise.Process) bool {
		return p.Attempt.Execution == gone.Attempt.Execution
	})
	damaged.Effects = slices.DeleteFunc(slices.Clone(h.Effects), func(e promise.Effect) bool {
		return e.Execution == gone.Attempt.Execution
	})
	damaged.Commits = slices.Clone(h.Commits)
	for i, c := range damaged.Commits {
		damaged.Commits[i].Events = slices.DeleteFunc(slices.Clone(c.Events), func(e *orrerypb.Event) bool {
			decided := e.GetKind() == "decided" && e.GetJob() == gone.Job &&
				e.GetDueNs() == h.Start.Add(gone.Due).UnixNano()
			return decided || e.GetExecution() == uint64(gone.Attempt.Execution)
		})
	}
	return &damaged
}

const stall = 1500 * time.Millisecond

// stalled returns a history in which a process starts later.
func stalled(h *promise.History, process int) *promise.History {
	damaged := *h
	damaged.Processes = slices.Clone(h.Processes)
	damaged.Processes[process].Started += stall
	return &damaged
}
