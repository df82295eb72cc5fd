package sandbox

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/store"
)

// calmBut returns a small cluster with one fault.
const calmBut = `
members 3 servers, 1 agent
lasts 13s
tag m4 role=x
job beat every 1s takes 500ms
job long every 4s takes 3s on role=x
clients 1 put  rate 3/s
%s
`

// The faults of the tests below last from faultStart to faultEnd.
const (
	faultStart = 6 * time.Second
	faultEnd   = 9 * time.Second

	toEnd = 2 * time.Second // for an agent to stop gracefully

	toAnswer = time.Second // what its API then grants a request in progress
)

// TestFaults_long checks the effect of each fault on production agents, and that all promises hold meanwhile.
func TestFaults_long(t *testing.T) {
	e := engine(t)
	for line, holds := range map[string]func(t *testing.T, r finished){
		"at 6s crash m4 for 3s": func(t *testing.T, r finished) {
			silent(t, r, "m4", faultStart, faultEnd)
			again(t, r, "m4", faultEnd)
			if p := spanning(r, "m4", faultStart); p == nil || p.PowerLost || p.Ended < 0 || !p.Result.Succeeded {
				t.Errorf("the process that ran does not run on: %+v", p)
			}
		},
		"at 6s crash leader for 3s": func(t *testing.T, r finished) {
			silent(t, r, r.hit(), faultStart, faultEnd)
			if by := r.led(faultStart, faultEnd); len(by) != 1 {
				t.Errorf("in the place of the leader leads %v", by)
			}
		},
		"at 6s pause leader for 3s": func(t *testing.T, r finished) {
			silent(t, r, r.hit(), faultStart, faultEnd)
			if by := r.led(faultStart, faultEnd); len(by) != 1 {
				t.Errorf("in the place of the leader leads %v", by)
			}
			starts := r.moments(r.hit(), sim.Noted, "started", 0, r.Virtual)
			if len(starts) < 1 || len(r.moments(r.hit(), sim.Said, "agent started", faultStart, r.Virtual)) > 0 {
				t.Errorf("the paused agent restarted")
			}
			if len(r.moments(r.hit(), sim.Noted, "stepped down", faultEnd, faultEnd+time.Second)) != 1 {
				t.Error("it does not learn that it leads no more")
			}
		},
		"at 6s power-loss m4 for 3s": func(t *testing.T, r finished) {
			silent(t, r, "m4", faultStart, faultEnd)
			again(t, r, "m4", faultEnd)
			if p := spanning(r, "m4", faultStart-1); p == nil || !p.PowerLost || p.Ended != faultStart {
				t.Errorf("the process did not end with its machine: %+v", p)
			}
		},
		"at 6s power-loss majority for 3s": func(t *testing.T, r finished) {
			if by := r.led(faultStart, faultEnd); len(by) != 0 {
				t.Errorf("without a majority leads %v", by)
			}
			if by := r.led(faultEnd, faultEnd+3*time.Second); len(by) == 0 {
				t.Error("no leader after the power loss")
			}
		},
		"at 6s tear m2 for 3s": func(t *testing.T, r finished) {
			off := r.moments("m2", sim.Noted, "lost power", faultStart, faultEnd)
			if len(off) != 1 || r.Probes["power-lost-in-a-write"] != 1 {
				t.Fatalf("the power failed at %v", off)
			}
			again(t, r, "m2", off[0]+3*time.Second)
		},
		"at 0s disk-full m4 for 3s": func(t *testing.T, r finished) {
			if len(r.moments("m4", sim.Said, "No space left on device", 0, 3*time.Second)) == 0 ||
				len(r.moments("m4", sim.Noted, "ended: exit code 1", 0, 3*time.Second)) < 2 {
				t.Error("a full disk had no effect")
			}
			again(t, r, "m4", 3*time.Second)
		},
		"at 3s disk-hang m4 for 6s": func(t *testing.T, r finished) {
			if len(r.moments("m4", sim.Said, "disk: a write does not return", faultStart, faultEnd)) == 0 {
				t.Error("the agent has not noticed it")
			}
		},
		"at 3s starts-hang m4 for 6s": func(t *testing.T, r finished) {
			if len(r.moments("m4", sim.Said, "its supervisor does not answer", faultStart, faultEnd)) == 0 {
				t.Error("the agent has not noticed it")
			}
		},
		"at 6s disk-slow leader 1s for 3s": func(t *testing.T, r finished) {
			if len(r.moments(r.hit(), sim.Said, "this server's disk is slow", faultStart, faultEnd)) == 0 {
				t.Error("it does not say why it hands over")
			}
			if by := r.led(faultStart, r.Virtual); len(by) != 1 || strings.HasPrefix(by[0], r.hit()) {
				t.Errorf("it handed over to %v", by)
			}
		},
		"at 6s disk-slow m1, m2, m3 500ms for 3s": func(t *testing.T, r finished) {
			if by := r.led(faultStart, r.Virtual); len(by) != 0 {
				t.Errorf("a leader that waits for its disk, as all do, loses the leadership to %v", by)
			}
			before, meanwhile := r.commits(3*time.Second, faultStart), r.commits(faultStart, faultEnd)
			if before < 8 || meanwhile < 1 || meanwhile > 4 {
				t.Errorf("entries were committed at %d moments in three seconds, and at %d of a slow disk",
					before, meanwhile)
			}
		},
		"at 6s skew m2 ahead 5s for 3s": func(t *testing.T, r finished) {
			ahead, right := offsets(t, r, "m2", faultStart, faultEnd), offsets(t, r, "m2", faultEnd, r.Virtual)
			if slices.ContainsFunc(ahead, func(d time.Duration) bool {
				return d < 4*time.Second || d > 6*time.Second
			}) ||
				len(ahead) == 0 {
				t.Errorf("its lines are ahead by %v", ahead)
			}
			if slices.ContainsFunc(right, func(d time.Duration) bool { return d.Abs() > time.Second }) ||
				len(right) == 0 {
				t.Errorf("its lines are ahead by %v, after the skew", right)
			}
		},
		"at 6s leave m4 for 3s": func(t *testing.T, r finished) {
			if len(r.moments("m1", sim.Said, "member left\" part=gossip member=m4", faultStart, faultEnd)) != 1 {
				t.Error("it did not leave gracefully")
			}
			gone := r.moments("m4", sim.Noted, " left", faultStart, faultEnd+toAnswer) // its jobs end first
			if len(gone) != 1 {
				t.Fatalf("it was gone at %v", gone)
			}
			again(t, r, "m4", gone[0])
			if len(r.moments("m1", sim.Said, "member=m4", faultEnd, r.Virtual)) == 0 {
				t.Error("it is not taken back")
			}
		},
		"at 6s partition leader | rest for 3s": func(t *testing.T, r finished) {
			alone := r.hit()
			if by := r.led(faultStart, faultEnd); len(by) != 1 || strings.HasPrefix(by[0], alone) {
				t.Errorf("of the others leads %v", by)
			}
			if len(r.moments(alone, sim.Noted, "stepped down", faultStart, faultEnd)) != 1 {
				t.Error("a leader without others leads on")
			}
			onTheWay := 100 * time.Millisecond
			for _, other := range r.Schedule[0].Others {
				n := len(r.moments(alone, sim.Arrived, " "+string(other)+" ", faultStart+onTheWay, faultEnd))
				if n > 0 {
					t.Errorf("%d segments came from %s", n, other)
				}
			}
		},
		"at 6s transfer-leader": func(t *testing.T, r finished) {
			if by := r.led(faultStart, faultStart+500*time.Millisecond); len(by) != 1 {
				t.Errorf("it handed over to %v", by)
			}
		},
		"at 6s rolling-restart follower for 1s": func(t *testing.T, r finished) {
			gone := r.moments(r.hit(), sim.Noted, "stopped", faultStart, faultStart+toEnd)
			if len(gone) != 1 {
				t.Fatalf("it stopped at %v", gone)
			}
			again(t, r, r.hit(), gone[0])
		},
		"at 3s upgrade m1, m2, m3, m4 for 1s": func(t *testing.T, r finished) {
			raised := slices.IndexFunc(r.History.Commits, func(c promise.Commit) bool {
				return len(c.Events) > 0 && c.Events[0].GetKind() == store.EventVersionRaised &&
					c.Events[0].GetVersion() == store.Version
			})
			if raised < 0 || r.History.Commits[raised].At < 3*time.Second {
				t.Error("the version was not raised after all were upgraded")
			}
		},
	} {
		t.Run(line, func(t *testing.T) {
			if testing.Short() && !strings.Contains(line, "power-loss m4") {
				t.Skip("one fault is tried with -short")
			}
			t.Parallel()
			now := time.Duration(0)
			r := run(t, e, fmt.Sprintf(calmBut, line), 3, sim.Options{
				Keep:  true,
				Watch: func(r sim.Record) { now = r.At },
				Stop:  func() bool { return now > 15*time.Second }, // the calm period is checked elsewhere
			})
			kept(t, r)
			holds(t, r)
		})
	}
}

// silent checks that a member's agent does nothing in [from, to).
func silent(t *testing.T, r finished, member string, from, to time.Duration) {
	t.Helper()
	for _, rec := range r.Records {
		if rec.Member == member && rec.At > from && rec.At < to && (rec.Kind == sim.Said || rec.Kind == sim.Emitted) {
			t.Errorf("%s is active: %v", member, rec)
			return
		}
	}
	if len(r.moments(member, sim.Emitted, "", to, r.Virtual)) == 0 {
		t.Errorf("%s never returns", member)
	}
}

// again checks that a member restarts at an instant, or soon after.
func again(t *testing.T, r finished, member string, at time.Duration) {
	t.Helper()
	if len(r.moments(member, sim.Said, "agent started", at, at+3*time.Second)) != 1 {
		t.Errorf("%s does not start within three seconds of %v", member, at)
	}
}

// spanning returns the process of the job long that runs on a member at an instant, or nil.
func spanning(r finished, member string, at time.Duration) *promise.Process {
	for i := range r.History.Processes {
		p := &r.History.Processes[i]
		if p.Job == "long" && p.Member == member && p.Started < at && (p.Ended < 0 || p.Ended > at) {
			return p
		}
	}
	return nil
}

// commits counts the tenths of a second in [from, to) in which entries were committed.
func (r finished) commits(from, to time.Duration) (moments int) {
	last := -time.Second
	for _, c := range r.History.Commits {
		if c.At >= from && c.At < to && c.At >= last+100*time.Millisecond {
			last = c.At
			moments++
		}
	}
	return moments
}

var stamp = regexp.MustCompile(`time=(\S+)`)

// offsets returns how far ahead the timestamps are that a member printed in [from, to).
func offsets(t *testing.T, r finished, member string, from, to time.Duration) (all []time.Duration) {
	t.Helper()
	for _, rec := range r.Records {
		if rec.Member != member || rec.Kind != sim.Said || rec.At < from || rec.At >= to {
			continue
		}
		at, err := time.Parse(time.RFC3339, stamp.FindStringSubmatch(rec.What)[1])
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, at.Sub(r.History.Start.Add(rec.At)))
	}
	return all
}
