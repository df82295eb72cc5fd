package blackbox

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// clusterClock estimates the cluster's time from the stamps of commands. The promise clocks-do-no-harm
// judges that time.
type clusterClock struct {
	exact  bool    // no clock was ever wrong, so it is real time
	recent []stamp // of the last few seconds
}

// stamp is how much earlier a command was stamped than it was committed.
type stamp struct{ committed, earlier time.Duration }

func (c *clusterClock) note(stamped, committed time.Duration) {
	for len(c.recent) > 0 && (c.recent[0].committed < committed-5*time.Second || len(c.recent) > 32) {
		c.recent = c.recent[1:]
	}
	c.recent = append(c.recent, stamp{committed, committed - stamped})
}

// behind returns by how much it is behind real time.
func (c *clusterClock) behind() time.Duration {
	if c.exact || len(c.recent) == 0 {
		return 0
	}
	return slices.MinFunc(c.recent, func(a, b stamp) int { return cmp.Compare(a.earlier, b.earlier) }).earlier
}

func hitsClock(f promise.Fault) bool {
	return slices.Contains([]scenario.Verb{scenario.Skew, scenario.Jump, scenario.Drift}, scenario.Verb(f.Verb))
}
