package actors

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A slew never makes the time run backwards, and completes eventually.
func TestTimeNeverRunsBackwards(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		owed := time.Duration(rapid.Int64Range(-int64(time.Minute), int64(time.Minute)).Draw(t, "owed"))
		c := Clock{Wall: fakeEpoch, Boot: time.Hour, Owed: owed}
		last := time.Time{}
		for boot := 59 * time.Minute; !c.corrected(boot); boot += time.Duration(
			rapid.Int64Range(1, int64(time.Minute)).Draw(t, "passes"),
		) {
			if now := c.At(boot); now.Before(last) {
				t.Fatalf("it is %v, after %v", now, last)
			} else {
				last = now
			}
		}
		late := time.Hour + slewFactor*owed.Abs() + time.Second
		if got, want := c.At(late), fakeEpoch.Add(late-time.Hour+owed); !got.Equal(want) {
			t.Fatalf("it is %v in the end, want %v", got, want)
		}
	})
}

// Leader actors start with the previous leader's time, and all receive every change.
func TestLeaderActorsGetOneClock(t *testing.T) {
	env, _, _ := newTestStore(t)
	env.wall = env.wall.Add(-time.Hour) // its own is wrong
	env.pass(time.Minute)
	env.give(store.LeadershipGained{Term: 2})
	for _, gained := range ofType[LeadershipGained](env.taken()) {
		if want := fakeEpoch.Add(time.Minute); !gained.Wall.Equal(want) || gained.Boot != env.boot {
			t.Errorf("it is %v at %v, want %v at %v", gained.Wall, gained.Boot, want, env.boot)
		}
	}
	wantSet := func(when string, want time.Time) {
		t.Helper()
		sent := env.taken()
		var reported []string
		for _, s := range sent {
			if set, ok := s.Msg.(ClockSet); ok && set.Clock.At(env.boot).Equal(want) {
				reported = append(reported, s.To.Actor)
			}
		}
		if !slices.Equal(reported, leaderActors[1:]) {
			t.Errorf("%s: sent %v, want %v to all but the Proposer", when, sent, want)
		}
	}
	env.give(SetClock{1, Clock{}}) // by a leader that was deposed
	if sent := env.taken(); len(sent) != 0 {
		t.Errorf("it sent %v", sent)
	}
	env.give(SetClock{2, Clock{Wall: fakeEpoch, Boot: env.boot}})
	wantSet("set by the Dispatcher", fakeEpoch)
	env.give(committed(1, 2, nil, &orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	}))
	env.taken()
	env.give(committed(2, 2, nil, &orrerypb.Command{
		Body: &orrerypb.Command_SetClock{SetClock: &orrerypb.SetClock{ByNs: int64(time.Hour)}},
	}))
	wantSet("set through the log", fakeEpoch.Add(time.Hour))
}

// Only Proposer and Dispatcher are active until the Dispatcher has found the time.
func TestLeaderActorsWaitForTheTime(t *testing.T) {
	env, _, _ := newTestStore(t)
	env.give(ClockHeard{}, store.LeadershipGained{Term: 2})
	sent := env.taken()
	gained := ofType[LeadershipGained](sent)
	if len(gained) != 2 || !gained[0].Wall.IsZero() ||
		sent[0].To.Actor != ProposerName || sent[1].To.Actor != DispatcherName {
		t.Fatalf("sent %v", sent)
	}
	env.give(SetClock{2, Clock{Wall: fakeEpoch, Boot: env.boot}})
	sent = env.taken()
	if gained := ofType[LeadershipGained](sent); len(gained) != len(leaderActors)-2 ||
		!gained[0].Wall.Equal(fakeEpoch) {
		t.Fatalf("sent %v", sent)
	}
	env.give(store.LeadershipLost{Term: 2})
	if lost := ofType[LeadershipLost](env.taken()); len(lost) != len(leaderActors) {
		t.Errorf("%d received LeadershipLost", len(lost))
	}
}

// A slow grant only counts if the member has no time, or one from before a step.
func TestAGrantCarriesTheTime(t *testing.T) {
	for name, c := range map[string]struct {
		took time.Duration
		set  uint64
		want time.Duration // after fakeEpoch
	}{
		"a fast one":                   {10 * time.Millisecond, 0, time.Minute},
		"a slow one":                   {time.Second, 0, 0},
		"a slow one, after it was set": {time.Second, 7, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			env := newFakeEnv("m1")
			x := NewExecutor(
				env, nil, newFakeSupervisor(func() time.Duration { return env.boot }), ExecutorBoot{Server: true},
			)
			env.actor = x
			grant := func(took time.Duration, at time.Time, set uint64) {
				x.adoptTime(&orrerypb.HeartbeatGranted{
					SentNs:   int64(env.boot - took),
					TimeNs:   at.UnixNano(),
					ClockSet: set,
				})
			}
			grant(time.Second, fakeEpoch, 0)
			grant(c.took, fakeEpoch.Add(time.Minute), c.set)
			heard := ofType[ClockHeard](env.taken())
			last := heard[len(heard)-1]
			if want := fakeEpoch.Add(c.want); !last.Clock.At(env.boot).Equal(want) || last.Index != x.clockSet {
				t.Errorf("it sent the Store %v, want %v", last, want)
			}
			emitted := env.takenEvents()
			if (c.want != 0 && !slices.Equal(emitted, []any{ClockCompared{Ahead: -c.want}})) ||
				(c.want == 0 && len(emitted) != 0) {
				t.Errorf("it reports %v, and its clock is %v ahead", emitted, -c.want)
			}
		})
	}
}

// skewedHarness is a harness with members whose clocks are off.
type skewedHarness struct {
	*dispatcherHarness
	off  map[string]time.Duration
	up   map[string]time.Duration // since their machines' starts; 0: as long as the leader's
	late time.Duration            // how long their heartbeats travel
}

func newSkewedHarness(t *testing.T, off map[string]time.Duration) *skewedHarness {
	k := &skewedHarness{dispatcherHarness: newDispatcherHarness(t), off: off, up: make(map[string]time.Duration)}
	for _, name := range slices.Sorted(maps.Keys(off)) {
		k.roster = append(k.roster, Member{Name: name, Incarnation: 1, Server: name[0] == 's'})
	}
	return k
}

// beats lets a second pass after a heartbeat of each member.
func (k *skewedHarness) beats() {
	k.hear()
	k.pass(time.Second)
	k.settle()
}

// hear is a heartbeat of each member.
func (k *skewedHarness) hear() {
	for _, name := range slices.Sorted(maps.Keys(k.off)) {
		for _, g := range heardBy[*orrerypb.HeartbeatGranted](k.dispatcherHarness, name) {
			k.session[name] = g.GetSession()
		}
		h := k.heartbeat(name)
		h.WallNs = wire.Nanos(k.wall.Add(k.off[name] - k.late))
		h.SentNs = int64(k.boot - k.late)
		if up := k.up[name]; up != 0 {
			h.SentNs = int64(up)
			k.up[name] += time.Second
		}
		k.give(h)
		k.settle()
	}
}

func TestTheTimeFollowsTheMedianOfAllClocks(t *testing.T) {
	const s, m, h = time.Second, time.Minute, time.Hour
	for name, c := range map[string]struct {
		off  map[string]time.Duration
		up   map[string]time.Duration
		late time.Duration
		want time.Duration // how far the time is ahead of the leader's clock in the end
		step bool          // through the log
	}{
		"all agree":  {off: map[string]time.Duration{"s2": 0, "s3": 0}},
		"one is off": {off: map[string]time.Duration{"s2": h, "s3": 0}},
		"a little":   {off: map[string]time.Duration{"s2": s, "s3": s}, want: s},
		"the two others are ahead": {
			off:  map[string]time.Duration{"s2": 3 * s, "s3": h},
			want: 3 * s,
			step: true,
		},
		"the two others are behind": {
			off:  map[string]time.Duration{"s2": -3 * s, "s3": -h},
			want: -3 * s,
			step: true,
		},
		"the two others are off, either side": {off: map[string]time.Duration{"s2": 3 * s, "s3": -h}},
		"one against one":                     {off: map[string]time.Duration{"s2": h}},
		"agents count, too": {
			off:  map[string]time.Duration{"m2": h, "m3": h},
			want: h,
			step: true,
		},
		"slow heartbeats do not count as slow clocks": {off: map[string]time.Duration{"s2": 0, "s3": 0}, late: 5 * s},
		"a clock that is behind may not be set": {
			off: map[string]time.Duration{"s2": -2 * h, "s3": -h},
			up:  map[string]time.Duration{"s2": s},
		},
		"but so many are not wrong by the same": {
			off:  map[string]time.Duration{"s2": -h, "s3": -h},
			up:   map[string]time.Duration{"s2": s, "s3": s},
			want: -h,
			step: true,
		},
		"and one that is ahead, or long behind is": {
			off:  map[string]time.Duration{"s2": h, "s3": h},
			up:   map[string]time.Duration{"s2": s},
			want: h,
			step: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newSkewedHarness(t, c.off)
			k.apply(&orrerypb.Command{
				Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
			})
			k.lead()
			maps.Copy(k.up, c.up)
			k.beats()
			k.late = c.late
			for range 25 {
				k.beats()
			}
			if off := k.d.clock.now().Sub(k.wall) - c.want; off.Abs() > skewTolerance {
				t.Errorf("the time is off by %v", off)
			}
			stepped := slices.ContainsFunc(k.decided, func(c *orrerypb.Command) bool { return c.GetSetClock() != nil })
			if stepped != c.step || (!c.step && (len(k.clocks) > 0) != (c.want != 0)) {
				t.Errorf("it was set %v, and through the log: %v", k.clocks, stepped)
			}
			if c.step && k.probes[ProbeClockOff] == 0 {
				t.Error("no probe reports it")
			}
		})
	}
}

func TestAStepWaitsUntilTheOffsetHasLasted(t *testing.T) {
	const almost = int(stepAfter/time.Second) - 2
	type period struct {
		off   time.Duration
		beats int
	}
	for name, c := range map[string]struct {
		periods []period
		steps   int
	}{
		"a moment ahead":      {[]period{{time.Hour, almost}, {0, 20}}, 0},
		"a moment behind":     {[]period{{-time.Hour, almost}, {0, 20}}, 0},
		"two moments":         {[]period{{time.Hour, almost}, {0, 2}, {time.Hour, almost}, {0, 20}}, 0},
		"two different jumps": {[]period{{time.Minute, almost}, {24 * time.Hour, almost}, {0, 20}}, 0},
		"a lasting jump":      {[]period{{time.Hour, almost + 5}}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			k := newSkewedHarness(t, map[string]time.Duration{"s2": 0, "s3": 0})
			k.apply(&orrerypb.Command{
				Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
			})
			k.lead()
			for _, p := range append([]period{{0, 3}}, c.periods...) {
				k.off["s2"], k.off["s3"] = p.off, p.off
				for range p.beats {
					k.beats()
				}
			}
			steps := slices.DeleteFunc(k.decided, func(c *orrerypb.Command) bool { return c.GetSetClock() == nil })
			if len(steps) != c.steps {
				t.Errorf("the steps are %v, want %d", steps, c.steps)
			}
		})
	}
}

// A clock that once matched the cluster's time counts, even if its machine has just booted.
func TestAClockThatWasRightCountsAgain(t *testing.T) {
	k := newSkewedHarness(t, nil)
	k.boot = time.Minute
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.lead()
	for _, ahead := range []time.Duration{0, time.Hour, -time.Hour} {
		k.wall = k.wall.Add(ahead)
		for range stepAfter/time.Second + 5 {
			k.beats()
		}
		if off := k.d.clock.now().Sub(k.wall); off.Abs() > skewTolerance {
			t.Errorf("after the clock went ahead by %v, the time is off by %v", ahead, off)
		}
	}
}

// Members that are alive but not heard yet count toward the majority.
func TestAMinorityThatIsHeardDoesNotSetTheTime(t *testing.T) {
	k := newSkewedHarness(t, map[string]time.Duration{"s2": time.Hour, "s3": time.Hour})
	k.roster = append(k.roster,
		Member{Name: "s4", Incarnation: 1, Server: true},
		Member{Name: "s5", Incarnation: 1, Server: true},
	)
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.lead()
	for range 5 {
		k.beats()
	}
	if off := k.d.clock.now().Sub(k.wall); off != 0 {
		t.Errorf("the time is off by %v", off)
	}
}

// A leader without the time finds it before anything is decided.
func TestALeaderWithoutTheTimeFindsIt(t *testing.T) {
	const s, m, h = time.Second, time.Minute, time.Hour
	for name, c := range map[string]struct {
		off  map[string]time.Duration
		up   map[string]time.Duration
		last time.Duration // the last stamp in the log, after the leader's clock
		own  time.Duration // since the start of the leader's machine; 0: an hour
		want time.Duration // the time, after the leader's clock
	}{
		"it is alone": {off: map[string]time.Duration{}},
		"the median of three": {
			off:  map[string]time.Duration{"s2": h, "s3": 5 * s},
			want: 5 * s,
		},
		"agents count, too":                         {off: map[string]time.Duration{"m2": h, "m3": h}, want: h},
		"of two, not the one behind the last stamp": {off: map[string]time.Duration{"s2": h}, last: 50 * m, want: h},
		"of two, the one shortly after the last stamp": {
			off:  map[string]time.Duration{"s2": h},
			up:   map[string]time.Duration{"s2": 2 * h},
			last: -30 * s,
		},
		"of two, that of the machine that runs long": {
			off:  map[string]time.Duration{"s2": h},
			up:   map[string]time.Duration{"s2": 2 * h},
			last: -30 * m,
			want: h,
		},
		"of two, not that of a machine that is new": {
			off: map[string]time.Duration{"s2": h},
			up:  map[string]time.Duration{"s2": m},
		},
		"alone, and not set since its machine's start": {off: map[string]time.Duration{}, last: h, own: m, want: h},
		"alone, and long set back":                     {off: map[string]time.Duration{}, last: h},
	} {
		t.Run(name, func(t *testing.T) {
			k := newSkewedHarness(t, c.off)
			k.unseen = []string{"s1"}
			if c.own != 0 {
				k.boot = c.own
			}
			maps.Copy(k.up, c.up)
			k.give(LeadershipGained{Term: 1, Boot: k.boot, LastAt: k.wall.Add(c.last), Config: orrery.ClusterConfig{}})
			if k.d.clock.Known() || len(k.decided) != 0 {
				t.Fatalf("at once it is %v, and %v was decided", k.d.clock, k.decided)
			}
			k.settle()
			k.hear() // opens the sessions
			for range 3 {
				k.beats()
			}
			if len(k.clocks) == 0 {
				t.Fatal("it was not found")
			}
			if off := k.clocks[0].At(k.boot).Sub(k.wall) - c.want; off.Abs() > time.Second {
				t.Errorf("it is off by %v", off)
			}
		})
	}
	t.Run("a server that knows it supplies it, and no worker", func(t *testing.T) {
		k := newSkewedHarness(t, map[string]time.Duration{"s2": time.Hour, "s3": time.Hour})
		k.give(LeadershipGained{Term: 1, Boot: k.boot, ClockSet: 7})
		k.settle()
		k.give(&orrerypb.Heartbeat{
			Member:      "m1",
			Incarnation: 1,
			Term:        1,
			Seq:         1,
			TimeNs:      wire.Nanos(k.wall),
			ClockSet:    7,
		})
		for _, set := range []uint64{6, 7} {
			h := k.heartbeat("s2")
			h.TimeNs = wire.Nanos(k.wall.Add(time.Minute))
			h.Server = true
			h.ClockSet = set
			k.give(h)
			known := k.d.clock.Known()
			if known != (set == 7) || (known && !k.d.clock.now().Equal(k.wall.Add(time.Minute))) {
				t.Errorf("with ClockSet %d the clock is %v", set, k.d.clock)
			}
		}
	})
	t.Run("not without most servers", func(t *testing.T) {
		k := newSkewedHarness(t, map[string]time.Duration{"m1": 0, "m2": 0, "m3": 0})
		k.unseen = []string{"s1", "s2", "s3"}
		k.give(LeadershipGained{Term: 1, Boot: k.boot})
		for range 5 {
			k.beats()
		}
		if k.d.clock.Known() || len(k.decided) != 0 {
			t.Errorf("it is %v, and %v was decided", k.d.clock, k.decided)
		}
	})
}

// Stamps that lie in the future cause a step of the clock.
func TestNothingFiresDuringAStep(t *testing.T) {
	k := newDispatcherHarness(t, "m1")
	k.lead()
	k.open("m1")
	k.forget()
	k.give(FireDue{Ref: 9, Term: k.term, At: k.wall.Add(time.Hour)}) // decided before the time stepped back
	k.settle()
	if len(k.toSched) != 1 || k.toSched[0].(Proposed).Fate != FateRefused {
		t.Errorf("the Scheduler got %v, want a refusal", k.toSched)
	}
}

func TestFutureStampsStepTheClock(t *testing.T) {
	k := newSkewedHarness(t, map[string]time.Duration{"s2": 0, "s3": 0})
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.apply(&orrerypb.Command{AtNs: wire.Nanos(k.wall.Add(time.Hour)), Body: setPaused(false, false)})
	k.give(LeadershipGained{
		Term:    1,
		Wall:    k.wall,
		Boot:    k.boot,
		LastAt:  wire.Time(k.state.Meta().GetLastAtNs()),
		Version: store.Version,
	})
	k.settle()
	for range 3 {
		k.beats()
	}
	if last := wire.Time(k.state.Meta().GetLastAtNs()); last.After(k.wall) {
		t.Errorf("the state still has stamps up to %v, and it is %v", last, k.wall)
	}
}
