package scenario_test

import (
	"fmt"
	"log"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Parse a scenario, change it, and print it again.
func Example() {
	s, err := scenario.Parse("failover.scenario", []byte(`
		members 3 servers
		lasts   5m
		job     backup every 10s retries 2
		at 1m   crash leader for 20s
	`))
	if err != nil {
		log.Fatal(err)
	}
	s.Members.Servers = 5
	s.Faults[0].Targets = []scenario.Target{scenario.Minority}
	if err := s.Check(); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s", scenario.Print(s))
	// Output:
	// members  5 servers
	// seeds    1
	// lasts    5m
	//
	// job backup  every 10s  retries 2
	//
	// at 1m  crash minority  for 20s
}
