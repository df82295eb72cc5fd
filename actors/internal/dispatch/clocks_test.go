package dispatch_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// skewedHarness is a harness with members whose clocks are off.
type skewedHarness struct {
	*harness
	off  map[string]time.Duration
	up   map[string]time.Duration // since their machines' starts; 0: as long as the leader's
	late time.Duration            // how long their heartbeats travel
}

func newSkewedHarness(t *testing.T, off map[string]time.Duration) *skewedHarness {
	k := &skewedHarness{harness: newHarness(t), off: off, up: make(map[string]time.Duration)}
	for _, name := range slices.Sorted(maps.Keys(off)) {
		k.roster = append(k.roster, actors.Member{Name: name, Incarnation: 1, Server: name[0] == 's'})
	}
	return k
}

// beats lets a second pass after a heartbeat of each member.
func (k *skewedHarness) beats() {
	k.hear()
	k.Pass(time.Second)
	k.settle()
}

// hear is a heartbeat of each member.
func (k *skewedHarness) hear() {
	for _, name := range slices.Sorted(maps.Keys(k.off)) {
		for _, g := range heardBy[*orrerypb.HeartbeatGranted](k.harness, name) {
			k.session[name] = g.GetSession()
		}
		h := k.heartbeat(name)
		h.WallNs = wire.Nanos(k.Wall.Add(k.off[name] - k.late))
		h.SentNs = int64(k.Uptime - k.late)
		if up := k.up[name]; up != 0 {
			h.SentNs = int64(up)
			k.up[name] += time.Second
		}
		k.Give(h)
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
			if off := k.d.Lead().Now().Sub(k.Wall) - c.want; off.Abs() > skewTolerance {
				t.Errorf("the time is off by %v", off)
			}
			stepped := slices.ContainsFunc(k.decided, func(c *orrerypb.Command) bool { return c.GetSetClock() != nil })
			if stepped != c.step || (!c.step && (len(k.clocks) > 0) != (c.want != 0)) {
				t.Errorf("it was set %v, and through the log: %v", k.clocks, stepped)
			}
			if c.step && k.Probes[actors.ProbeClockOff] == 0 {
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
	k.Uptime = time.Minute
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.lead()
	for _, ahead := range []time.Duration{0, time.Hour, -time.Hour} {
		k.Wall = k.Wall.Add(ahead)
		for range stepAfter/time.Second + 5 {
			k.beats()
		}
		if off := k.d.Lead().Now().Sub(k.Wall); off.Abs() > skewTolerance {
			t.Errorf("after the clock went ahead by %v, the time is off by %v", ahead, off)
		}
	}
}

// Members that are alive but not heard yet count toward the majority.
func TestAMinorityThatIsHeardDoesNotSetTheTime(t *testing.T) {
	k := newSkewedHarness(t, map[string]time.Duration{"s2": time.Hour, "s3": time.Hour})
	k.roster = append(k.roster,
		actors.Member{Name: "s4", Incarnation: 1, Server: true},
		actors.Member{Name: "s5", Incarnation: 1, Server: true},
	)
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.lead()
	for range 5 {
		k.beats()
	}
	if off := k.d.Lead().Now().Sub(k.Wall); off != 0 {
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
				k.Uptime = c.own
			}
			maps.Copy(k.up, c.up)
			k.Give(actors.LeadershipGained{
				Term: 1, Boot: k.Uptime, LastAt: k.Wall.Add(c.last), Config: job.ClusterConfig{},
			})
			if k.d.Lead().Clock.Known() || len(k.decided) != 0 {
				t.Fatalf("at once it is %v, and %v was decided", k.d.Lead().Clock, k.decided)
			}
			k.settle()
			k.hear() // opens the sessions
			for range 3 {
				k.beats()
			}
			if len(k.clocks) == 0 {
				t.Fatal("it was not found")
			}
			if off := k.clocks[0].At(k.Uptime).Sub(k.Wall) - c.want; off.Abs() > time.Second {
				t.Errorf("it is off by %v", off)
			}
		})
	}
	t.Run("a server that knows it supplies it, and no worker", func(t *testing.T) {
		k := newSkewedHarness(t, map[string]time.Duration{"s2": time.Hour, "s3": time.Hour})
		k.Give(actors.LeadershipGained{Term: 1, Boot: k.Uptime, ClockSet: 7})
		k.settle()
		k.Give(&orrerypb.Heartbeat{
			Member:      "m1",
			Incarnation: 1,
			Term:        1,
			Seq:         1,
			TimeNs:      wire.Nanos(k.Wall),
			ClockSet:    7,
		})
		for _, set := range []uint64{6, 7} {
			h := k.heartbeat("s2")
			h.TimeNs = wire.Nanos(k.Wall.Add(time.Minute))
			h.Server = true
			h.ClockSet = set
			k.Give(h)
			known := k.d.Lead().Clock.Known()
			if known != (set == 7) || (known && !k.d.Lead().Now().Equal(k.Wall.Add(time.Minute))) {
				t.Errorf("with ClockSet %d the clock is %v", set, k.d.Lead().Clock)
			}
		}
	})
	t.Run("not without most servers", func(t *testing.T) {
		k := newSkewedHarness(t, map[string]time.Duration{"m1": 0, "m2": 0, "m3": 0})
		k.unseen = []string{"s1", "s2", "s3"}
		k.Give(actors.LeadershipGained{Term: 1, Boot: k.Uptime})
		for range 5 {
			k.beats()
		}
		if k.d.Lead().Clock.Known() || len(k.decided) != 0 {
			t.Errorf("it is %v, and %v was decided", k.d.Lead().Clock, k.decided)
		}
	})
}

// Stamps that lie in the future cause a step of the clock.
func TestNothingFiresDuringAStep(t *testing.T) {
	k := newHarness(t, "m1")
	k.lead()
	k.open("m1")
	k.forget()
	k.Give(actors.FireDue{Ref: 9, Term: k.term, At: k.Wall.Add(time.Hour)}) // decided before the time stepped back
	k.settle()
	if len(k.toSched) != 1 || k.toSched[0].(actors.Proposed).Fate != actors.FateRefused {
		t.Errorf("the Scheduler got %v, want a refusal", k.toSched)
	}
}

func TestFutureStampsStepTheClock(t *testing.T) {
	k := newSkewedHarness(t, map[string]time.Duration{"s2": 0, "s3": 0})
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.apply(&orrerypb.Command{AtNs: wire.Nanos(k.Wall.Add(time.Hour)), Body: setPaused(false)})
	k.Give(actors.LeadershipGained{
		Term:   1,
		Wall:   k.Wall,
		Boot:   k.Uptime,
		LastAt: wire.Time(k.state.Meta().GetLastAtNs()),
	})
	k.settle()
	for range 3 {
		k.beats()
	}
	if last := wire.Time(k.state.Meta().GetLastAtNs()); last.After(k.Wall) {
		t.Errorf("the state still has stamps up to %v, and it is %v", last, k.Wall)
	}
}
