package actors

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Leader actors start with the previous leader's time, and all receive every change.
func TestLeaderActorsGetOneClock(t *testing.T) {
	env, _, _ := newTestStore(t)
	env.Wall = env.Wall.Add(-time.Hour) // its own is wrong
	env.Pass(time.Minute)
	env.Give(store.LeadershipGained{Term: 2})
	for _, gained := range actortest.OfType[LeadershipGained](env.Taken()) {
		if want := actortest.Epoch.Add(time.Minute); !gained.Wall.Equal(want) || gained.Boot != env.Uptime {
			t.Errorf("it is %v at %v, want %v at %v", gained.Wall, gained.Boot, want, env.Uptime)
		}
	}
	wantSet := func(when string, want time.Time) {
		t.Helper()
		sent := env.Taken()
		var reported []string
		for _, s := range sent {
			if set, ok := s.Msg.(ClockSet); ok && set.Clock.At(env.Uptime).Equal(want) {
				reported = append(reported, s.To.Actor)
			}
		}
		if !slices.Equal(reported, leaderActors[1:]) {
			t.Errorf("%s: sent %v, want %v to all but the Proposer", when, sent, want)
		}
	}
	env.Give(SetClock{Term: 1, Clock: Clock{}}) // by a leader that was deposed
	if sent := env.Taken(); len(sent) != 0 {
		t.Errorf("it sent %v", sent)
	}
	env.Give(SetClock{Term: 2, Clock: Clock{Wall: actortest.Epoch, Boot: env.Uptime}})
	wantSet("set by the Dispatcher", actortest.Epoch)
	env.Give(committed(1, 2, nil, &orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	}))
	env.Taken()
	env.Give(committed(2, 2, nil, &orrerypb.Command{
		Body: &orrerypb.Command_SetClock{SetClock: &orrerypb.SetClock{ByNs: int64(time.Hour)}},
	}))
	wantSet("set through the log", actortest.Epoch.Add(time.Hour))
}

// Only Proposer and Dispatcher are active until the Dispatcher has found the time.
func TestLeaderActorsWaitForTheTime(t *testing.T) {
	env, _, _ := newTestStore(t)
	env.Give(ClockHeard{}, store.LeadershipGained{Term: 2})
	sent := env.Taken()
	gained := actortest.OfType[LeadershipGained](sent)
	if len(gained) != 2 || !gained[0].Wall.IsZero() ||
		sent[0].To.Actor != ProposerName || sent[1].To.Actor != DispatcherName {
		t.Fatalf("sent %v", sent)
	}
	env.Give(SetClock{Term: 2, Clock: Clock{Wall: actortest.Epoch, Boot: env.Uptime}})
	sent = env.Taken()
	if gained := actortest.OfType[LeadershipGained](sent); len(gained) != len(leaderActors)-2 ||
		!gained[0].Wall.Equal(actortest.Epoch) {
		t.Fatalf("sent %v", sent)
	}
	env.Give(store.LeadershipLost{Term: 2})
	if lost := actortest.OfType[LeadershipLost](env.Taken()); len(lost) != len(leaderActors) {
		t.Errorf("%d received LeadershipLost", len(lost))
	}
}

// A slow grant only counts if the member has no time, or one from before a step.
func TestAGrantCarriesTheTime(t *testing.T) {
	for name, c := range map[string]struct {
		took time.Duration
		set  uint64
		want time.Duration // after actortest.Epoch
	}{
		"a fast one":                   {10 * time.Millisecond, 0, time.Minute},
		"a slow one":                   {time.Second, 0, 0},
		"a slow one, after it was set": {time.Second, 7, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			env := newFakeEnv("m1")
			x := NewExecutor(
				env, newFakeSupervisor(func() time.Duration { return env.Uptime }), ExecutorBoot{Server: true},
			)
			env.Actor = x
			grant := func(took time.Duration, at time.Time, set uint64) {
				x.adoptTime(&orrerypb.HeartbeatGranted{
					SentNs:   int64(env.Uptime - took),
					TimeNs:   at.UnixNano(),
					ClockSet: set,
				})
			}
			grant(time.Second, actortest.Epoch, 0)
			grant(c.took, actortest.Epoch.Add(time.Minute), c.set)
			heard := actortest.OfType[ClockHeard](env.Taken())
			last := heard[len(heard)-1]
			if want := actortest.Epoch.Add(c.want); !last.Clock.At(env.Uptime).Equal(want) || last.Index != x.clockSet {
				t.Errorf("it sent the Store %v, want %v", last, want)
			}
			emitted := env.TakenEvents()
			if (c.want != 0 && !slices.Equal(emitted, []any{ClockCompared{Ahead: -c.want}})) ||
				(c.want == 0 && len(emitted) != 0) {
				t.Errorf("it reports %v, and its clock is %v ahead", emitted, -c.want)
			}
		})
	}
}
