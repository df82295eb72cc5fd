package sim_test

import (
	"fmt"
	"log"
	"time"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Run a scenario, and print the promises that it breaks.
func ExampleRun() {
	s, err := scenario.Parse("outage.scenario", []byte(`
		members 3 servers
		lasts   3m
		job     etl every 30s takes 5s
		at 45s  crash majority for 90s
		promise etl starts within 20s
	`))
	if err != nil {
		log.Fatal(err)
	}
	result, err := sim.Run(s, 1, sim.Options{})
	if err != nil {
		log.Fatal(err)
	}
	for _, v := range result.Verdicts {
		if !v.Kept() {
			fmt.Println("broken:", v.Promise) // v.Evidence has the details
		}
	}

	again, err := sim.Run(s, 1, sim.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("same seed, same trace:", again.Hash == result.Hash)
	// Output:
	// broken: own-promises
	// same seed, same trace: true
}

// Control a run step by step: advance time, inject a fault, and inspect the cluster.
func ExampleOpen() {
	s, err := scenario.Parse("cluster", []byte("members 3 servers\nlasts 1h\njob backup every 10s"))
	if err != nil {
		log.Fatal(err)
	}
	run, err := sim.Open(s, 1, sim.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer run.Close()

	run.Pass(20 * time.Second)
	first := run.Leader()
	if _, err := run.Strike(scenario.Fault{
		Verb:    scenario.Crash,
		Targets: []scenario.Target{scenario.Leader},
	}); err != nil {
		log.Fatal(err)
	}
	run.Pass(10 * time.Second)

	fmt.Println("new leader:", run.Leader() != "" && run.Leader() != first)
	fmt.Println("promises kept:", run.Finish().Kept)
	// Output:
	// new leader: true
	// promises kept: true
}
