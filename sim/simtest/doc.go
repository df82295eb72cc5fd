// Package simtest tests properties of a simulated cluster. You write the properties in Go, and
// rapid decides randomly what happens to the cluster.
//
// # Write your own properties
//
// A property describes the cluster, what can happen to it, and what must hold:
//
//	func TestReportsNeverOverlap(t *testing.T) {
//		simtest.Run(t, func(w *simtest.World) {
//			w.Cluster("members 3 servers, 2 workers", "job report every 10s takes 20s overlap forbid")
//			w.Check("at most one report runs", func() error {
//				if n := len(w.Running("report")); n > 1 {
//					return fmt.Errorf("%d run", n)
//				}
//				return nil
//			})
//			w.Repeat(map[string]func(*rapid.T){
//				"time":  func(*rapid.T) { w.Pass(5 * time.Second) },
//				"fault": func(*rapid.T) { w.Fault(w.DrawFault()) },
//			})
//		})
//	}
//
// The cluster, its faults and the requests of its users are written in the scenario language
// (scenarios/README.md). Faults and requests without a time happen now. A World is also a
// [rapid.T], with all its methods.
//
// When the property returns, the world is healed and settles, the checks run once more, and all
// promises of the product are checked. To leave one out, add a scenario line such as
//
//	waive cluster-settles because "the network of this test is never quiet"
//
// # When it fails
//
// Rapid shrinks the failure and prints how to reproduce it. Below that is a scenario with its seed,
// which needs neither rapid nor the property: sim run repeats it event for event, sim trace prints
// it, and sim report draws it.
//
// Your checks are Go code, so they are not part of that scenario. If the language can express what a check found, such
// as
//
//	promise report runs at most 1 at once
//
// that promise is added. The scenario then fails by itself, and sim explore, sim shrink and sim cause can work with it.
// You can also pass such promises to [World.Cluster] in place of a check.
//
// # Whole scenarios
//
// [Scenario] draws a complete scenario with a cluster, jobs, clients and faults, and [Keep] runs it. Use
// them for properties that must hold in any cluster.
//
// # Cost
//
// Rapid tries a property 100 times, each in a new world. A minute in a world of five members takes a few
// hundredths of a second. Use the flags of rapid to set the number of tries (-rapid.checks), the average
// number of actions in a Repeat (-rapid.steps) and the seed (-rapid.seed). A property can also be a fuzz
// test: f.Fuzz(rapid.MakeFuzz(simtest.Property(…))).
//
// The package starts no goroutine and reads no clock. Everything random in a world follows from its seed,
// which rapid draws, so the same draws give exactly the same world.
package simtest
