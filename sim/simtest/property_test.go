package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/sim/simtest"
)

// TestReportsNeverOverlap checks that a report never runs twice concurrently, in spite of faults and manual
// runs.
func TestReportsNeverOverlap(t *testing.T) {
	simtest.Run(t, func(w *simtest.World) {
		w.Cluster(
			"members 3 servers, 2 agents",
			"job report  every 10s  takes 8s..20s  overlap forbid  delivery exclusive",
		)
		w.Check("at most one report runs", func() error {
			if running := w.Running("report"); len(running) > 1 {
				return fmt.Errorf("one on %s and one on %s", running[0].Member, running[1].Member)
			}
			return nil
		})
		w.Repeat(map[string]func(*rapid.T){
			"time":  func(*rapid.T) { w.Pass(5 * time.Second) },
			"fault": func(*rapid.T) { w.Fault(w.DrawFault()) },
			"run": func(*rapid.T) {
				// The request may fail without a leader, but never because the job is missing.
				if err := w.Step("run report"); check.CodeOf(err) == check.NotFound && w.Now() > time.Minute {
					w.Fatal(err)
				}
			},
		})
	})
}

// TestFailoverIsFast checks that the servers elect a new leader within seconds after a crash.
func TestFailoverIsFast(t *testing.T) {
	simtest.Run(t, func(w *simtest.World) {
		w.Cluster("members 3 servers")
		w.Pass(time.Duration(rapid.IntRange(3, 30).Draw(w.T, "seconds")) * time.Second)
		first := w.Leader()
		w.Fault("crash leader")
		w.Pass(10 * time.Second)
		if next := w.Leader(); next == "" || next == first {
			w.Fatalf("after the crash of %q %q leads", first, next)
		}
	})
}

// TestAnyScenarioKeepsAllPromises draws the cluster, its workload and its faults.
func TestAnyScenarioKeepsAllPromises(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		simtest.Keep(t, simtest.Scenario(t, simtest.Size{Lasts: 40 * time.Second}))
	})
}
