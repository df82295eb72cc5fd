package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// runRemote runs a cluster with the remote worker m4 under some faults, and expects all promises to hold.
func runRemote(t *testing.T, faults string) *Result {
	t.Helper()
	return runRemoteWith(t, "", faults)
}

// runRemoteWith is runRemote with more options for m4.
func runRemoteWith(t *testing.T, options, faults string) *Result {
	t.Helper()
	r := run(t, load(t, `
members  3 servers, 1 agent
lasts    50s
remote   m4 tags site=berlin `+options+`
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
		"drain m4 for 10s":            {10 * time.Second, 12 * time.Second},
		"clone m4":                    {0, 2 * time.Second},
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

func TestAReleasedWorkerReturnsUnderANewAdmission(t *testing.T) {
	for name, c := range map[string]struct {
		options, fault string
		released       bool
	}{
		"away for too long":        {"forget-after 10s", "crash m4 for 30s", true},
		"back in time":             {"forget-after 40s", "crash m4 for 30s", false},
		"an ephemeral one stops":   {"ephemeral", "leave m4 for 10s", true},
		"an ephemeral one crashes": {"ephemeral", "crash m4 for 10s", false},
		"another one stops":        {"", "leave m4 for 10s", false},
	} {
		t.Run(name, func(t *testing.T) {
			states := runRemoteWith(t, c.options, "at 15500ms "+c.fault).History.Workers
			first, last := states[0].Record, states[len(states)-1].Record
			if last.GetRemovedNs() != 0 || (last.GetAdmission() != first.GetAdmission()) != c.released {
				t.Errorf("admitted as %v, and in the end %v", first, last)
			}
		})
	}
}

func TestACopyIsReportedAndTakesOnlyThePlaceOfASilentWorker(t *testing.T) {
	for fault, accepted := range map[string]bool{
		"crash leader for 5s":   false,
		"crash m4 for 10s":      false,
		"power-loss m4 for 10s": false,
		"crash m4":              true,
	} {
		t.Run(fault, func(t *testing.T) {
			r := runRemote(t, "at 10s clone m4\nat 15s "+fault)
			last := r.History.Workers[len(r.History.Workers)-1].Record
			if (r.Probes[probeCopyAccepted] > 0) != accepted || last.GetCopy() == nil {
				t.Errorf("%d links of the copy; the record is %v", r.Probes[probeCopyAccepted], last)
			}
		})
	}
}

func TestOnlyTheModelHasSecretsClonesAndLifetimes(t *testing.T) {
	for line, want := range map[string]string{
		"job a every 5s secrets db":           "give secrets to a job",
		"at 5s clone m2":                      "clone a remote worker",
		"about every 5s swarm drain":          "drain a remote worker",
		"remote m3 tags a=b ephemeral":        "give m3 forget-after or ephemeral",
		"remote m3 tags a=b forget-after 10s": "give m3 forget-after or ephemeral",
	} {
		err := load(t, "members 1 server, 2 workers\nlasts 1m\nremote m2 tags a=b\n"+line).NeedsModel("the sandbox")
		if err == nil || !strings.Contains(err.Error(), ":4: the sandbox cannot "+want) {
			t.Errorf("%s: got %v, want it to say %q", line, err, want)
		}
	}
}
