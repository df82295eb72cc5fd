package agent

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestAWorkerFollowsARecoveryAtOnce(t *testing.T) {
	alive := func(id string) gossip.Info { return gossip.Info{Cluster: id, Status: placement.MemberAlive} }
	failed := func(id string) gossip.Info { return gossip.Info{Cluster: id, Status: placement.MemberFailed} }
	for name, c := range map[string]struct {
		own, want string
		servers   []gossip.Info
	}{
		"a recovery":              {"A", "A-1", []gossip.Info{failed("A"), alive("B"), alive("A-1")}},
		"a second recovery":       {"A-1", "A-2", []gossip.Info{failed("A-1"), alive("A-2")}},
		"a former server is up":   {"A", "A", []gossip.Info{alive("A-1"), alive("A")}},
		"a lost server returns":   {"A-1", "A-1", []gossip.Info{failed("A-1"), alive("A")}},
		"another cluster":         {"A", "A", []gossip.Info{failed("A"), alive("B-1")}},
		"the survivor has failed": {"A", "A", []gossip.Info{failed("A"), failed("A-1")}},
	} {
		if got := nextCluster(c.own, c.servers, 0); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
