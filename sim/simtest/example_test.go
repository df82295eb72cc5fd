package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/sim/simtest"
)

// A property describes a cluster, a condition, and the actions among which rapid chooses.
func ExampleRun() {
	var t *testing.T // the argument of your test function
	simtest.Run(t, func(w *simtest.World) {
		w.Cluster("members 3 servers, 2 agents", "job report every 10s takes 20s overlap skip")
		w.Check("at most one report runs", func() error {
			if n := len(w.Running("report")); n > 1 {
				return fmt.Errorf("%d are running", n)
			}
			return nil
		})
		w.Repeat(map[string]func(*rapid.T){
			"time":  func(*rapid.T) { w.Pass(5 * time.Second) },
			"fault": func(*rapid.T) { w.Fault(w.DrawFault("crash", "partition")) },
		})
	})
}

// A property can also be a fixed sequence, which rapid repeats with different seeds.
func ExampleWorld_Fault() {
	var t *testing.T // the argument of your test function
	simtest.Run(t, func(w *simtest.World) {
		w.Cluster("members 3 servers", "job backup manually takes 1s")
		w.Pass(10 * time.Second)
		w.Fault("crash leader")
		if err := w.Step("run backup"); err != nil {
			w.Fatal(err)
		}
		w.Pass(time.Minute)
		if n := len(w.Executions("backup")); n != 1 {
			w.Fatalf("%d executions, want 1", n)
		}
	})
}

// Draw whole scenarios, and check all promises in each.
func ExampleKeep() {
	var t *testing.T // the argument of your test function
	rapid.Check(t, func(t *rapid.T) {
		simtest.Keep(t, simtest.Scenario(t, simtest.Size{Servers: 3, Lasts: 40 * time.Second}))
	})
}
