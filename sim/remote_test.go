package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// runRemote runs a cluster with the remote worker m4 under some faults, and expects all promises to hold.
func runRemote(t *testing.T, faults string) *Result {
	t.Helper()
	r := run(t, load(t, `
members  3 servers, 1 agent
lasts    50s
remote   m4 tags site=berlin
job here   every 3s  takes 2s
job there  every 1s  on site=berlin  misfire skip
`+faults), 1, Options{})
	for _, v := range r.Verdicts {
		for _, e := range v.Evidence {
			t.Errorf("%s: %s", v.Promise, e.Text)
		}
	}
	return r
}

// The blatant lies close the link at the filter. The others must pass it, or they would test nothing behind it.
func TestLiesAreContained(t *testing.T) {
	blatant := []scenario.Topic{scenario.AboutNames, scenario.AboutRole, scenario.AboutRequests, scenario.AboutMessages}
	for _, topic := range scenario.Topics() {
		t.Run(string(topic), func(t *testing.T) {
			h := runRemote(t, "at 15s lie m4 about "+string(topic)).History
			if len(h.Lies) == 0 || (len(h.Refusals) > 0) != slices.Contains(blatant, topic) {
				t.Errorf("%d lies, %d closed links", len(h.Lies), len(h.Refusals))
			}
		})
	}
}

func TestRemoteWorkerReturnsAfterAFault(t *testing.T) {
	for fault, away := range map[string]struct{ least, most time.Duration }{
		"drop-links m4":               {5 * time.Second, 16 * time.Second},
		"remove m4 for 10s":           {10 * time.Second, 15 * time.Second},
		"power-loss m4 for 10s":       {10 * time.Second, 15 * time.Second},
		"partition m4 | rest for 15s": {15 * time.Second, 28 * time.Second},
		"namesake m4":                 {0, 2 * time.Second},
		"crash leader":                {0, 5 * time.Second},
	} {
		t.Run(fault, func(t *testing.T) {
			const at = 15500 * time.Millisecond // between two due times
			all := runRemote(t, "at "+at.String()+" "+fault).History.Processes
			i := slices.IndexFunc(all, func(p promise.Process) bool { return p.Member == "m4" && p.Started > at })
			if i < 0 {
				t.Fatal("the worker never ran a job again")
			}
			if took := all[i].Started - at; took < away.least || took > away.most {
				t.Errorf("its next job started after %v, want %v to %v", took, away.least, away.most)
			}
		})
	}
}
