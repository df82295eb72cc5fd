package agent

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestWhichServersMayVote(t *testing.T) {
	for name, test := range map[string]struct {
		state, voter, offers uint32 // versions of the state, of another voter and of the new server; 0: unknown
		restarted            bool   // the new one, since its heartbeat
		fit, tooOld          bool
	}{
		"of this release":                     {state: 6, voter: 6, offers: 6, fit: true},
		"of a later one":                      {state: 6, voter: 6, offers: 7, fit: true},
		"too old":                             {state: 6, voter: 6, offers: 5, tooOld: true},
		"too old, and a voter is down":        {state: 6, offers: 5, tooOld: true},
		"half-way through an upgrade":         {state: 5, voter: 5, offers: 5, fit: true},
		"the state is about to be raised":     {state: 5, voter: 6, offers: 5},
		"the state is not known yet":          {voter: 5, offers: 5},
		"no heartbeat yet":                    {state: 6, voter: 6},
		"heartbeat of an earlier incarnation": {state: 6, voter: 6, offers: 6, restarted: true},
	} {
		v := versions{state: test.state}
		for member, version := range map[string]uint32{"voter": test.voter, "new": test.offers} {
			if version != 0 {
				v.recordHeartbeat(&orrerypb.Heartbeat{Member: member, Incarnation: 1, ApplyVersion: version})
			}
		}
		servers := []raftlog.Server{{Name: "self"}, {Name: "voter", Incarnation: 1}, {Name: "new", Incarnation: 1}}
		if test.restarted {
			servers[2].Incarnation++
		}
		got := v.markUnfit(servers, []string{"self", "voter"}, "self", 6)[2]
		if tooOld := slices.Contains(v.outdated(), "new"); got.Unfit == test.fit || tooOld != test.tooOld {
			t.Errorf("%s: unfit: %t, too old: %t", name, got.Unfit, tooOld)
		}
	}
}
