package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Without the time, the leader's other actors accept no request and fire nothing.
func TestANewClusterIsRaisedBeforeItHasATime(t *testing.T) {
	for name, test := range map[string]struct {
		offers map[string]uint32 // 0: the server is not heard
		want   uint32
		after  time.Duration
	}{
		"all are of this release": {
			map[string]uint32{"s2": store.Version, "s3": store.Version, "s4": store.Version}, store.Version, 0,
		},
		"one is older": {map[string]uint32{"s2": store.Version, "s3": store.Version, "s4": 5}, 5, 0},
		"one has failed": {
			map[string]uint32{"s2": store.Version, "s3": store.Version, "s4": 0}, 2, 3 * time.Second,
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newHarness(t)
			servers := []string{"s2", "s3", "s4"}
			for _, name := range servers {
				k.roster = append(k.roster, actors.Member{Name: name, Incarnation: 1, Server: true})
			}
			k.held = true
			k.Give(actors.LeadershipGained{Term: 1, Boot: k.Uptime, Version: actor.FirstVersion})
			k.settle()
			var waited time.Duration
			for ; waited < time.Minute; waited += time.Second {
				for range 2 { // the first opens the session
					for _, name := range servers {
						for _, g := range heardBy[*orrerypb.HeartbeatGranted](k, name) {
							k.session[name] = g.GetSession()
						}
						h := k.heartbeat(name)
						if test.offers[name] != 0 {
							h.ApplyVersion = test.offers[name]
							k.Give(h)
							k.settle()
						}
					}
				}
				if len(k.waiting) > 0 {
					break
				}
				k.Pass(time.Second)
				k.settle()
			}
			if len(k.waiting) != 1 || len(k.clocks) > 0 || waited != test.after {
				t.Fatalf("after %v it has proposed %v and set the clocks %v, want only a raise after %v",
					waited, k.waiting, k.clocks, test.after)
			}
			k.commit(k.waiting[0], actors.FateApplied)
			k.Pass(time.Second)
			k.settle()
			if got := k.state.Meta().GetVersion(); got != test.want || len(k.clocks) == 0 {
				t.Errorf("the state is at version %d, want %d; the clocks are %v", got, test.want, k.clocks)
			}
		})
	}
}
