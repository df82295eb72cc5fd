package sandbox

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim"
)

// TestStartsWithLateGossip_long bootstraps a cluster with three of five servers, which start in any order. At first,
// gossip splits them into two groups that share one server. In the end there is one cluster, with one state from the
// first entry on.
func TestStartsWithLateGossip_long(t *testing.T) {
	guest := engine(t).guest
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed+1), func(t *testing.T) {
			t.Parallel()
			order := rand.New(rand.NewPCG(seed, 0)).Perm(5)
			group := func(member string) int { // 0 and 1 are the groups, 2 is the server that they share
				return slices.Index(order, int(member[1]-'1')) / 2
			}
			e := &Engine{guest: guest, expect: 3, late: func(now time.Duration, to, of string) bool {
				from, about := group(to), group(of)
				if from == 2 {
					from = int(seed % 2)
				}
				return now < 10*time.Second && about != 2 && about != from
			}}
			r := run(t, e, `
members  5 servers
lasts    40s
network  latency 1ms..100ms

job beat  every 2s

at 0s  crash m1  for 100ms..2s
at 0s  crash m2  for 100ms..2s
at 0s  crash m3  for 100ms..2s
`, seed+1, sim.Options{})
			for _, v := range r.Verdicts {
				for _, e := range v.Evidence {
					if strings.Contains("states-agree one-leader-per-term log-matching no-panic", v.Promise) {
						t.Errorf("%s: at %v: %s", v.Promise, e.At, e.Text)
					}
				}
			}
			if len(r.History.Leaders) == 0 || len(r.History.Commits) < 10 {
				t.Errorf("after %d leaders %d entries are committed", len(r.History.Leaders), len(r.History.Commits))
			}
		})
	}
}
