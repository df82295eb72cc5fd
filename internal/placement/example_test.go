package placement_test

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/internal/placement"
)

// Choose picks the least busy matching member, and Shortfall explains why there is none.
func ExamplePlacement_Choose() {
	members := []placement.Candidate{
		{Member: "web1", Tags: map[string]string{"role": "web"}, Running: 3},
		{Member: "web2", Tags: map[string]string{"role": "web"}, Running: 1},
		{Member: "db1", Tags: map[string]string{"role": "db"}, Running: 2, Slots: 2},
	}
	fmt.Println(placement.Placement{Tags: map[string]string{"role": "web"}}.Choose(members, 1))
	fmt.Println(placement.Placement{Tags: map[string]string{"role": "db"}}.Shortfall(members))
	// Output:
	// [web2]
	// no free slot on db1
}
