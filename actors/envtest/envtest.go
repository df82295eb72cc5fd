// Package envtest is the conformance suite for [actors.Env]. Both implementations must pass it: the
// simulated world and the real host.
package envtest

import (
	"slices"
	"testing"
	"time"
	"weak"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Member is a member of a cluster. It runs one agent at a time, and none at first.
type Member interface {
	// Start starts an agent with these actors.
	Start(all ...actors.Named)

	// Crash ends the agent immediately.
	Crash()

	// Collect runs the garbage collector.
	Collect()

	// Until advances time and polls cond until it holds. It returns false if that takes longer than
	// within. No actor runs during cond, or between calls.
	Until(within time.Duration, cond func() bool) bool
}

// Run runs the suite. with must call each test with a fresh member.
func Run(t *testing.T, with func(t *testing.T, test func(t *testing.T, m Member))) {
	for _, test := range []struct {
		promise string
		test    func(s *suite)
	}{
		{"messages within a member arrive once, in order, one at a time", testMessages},
		{"a message to an unknown actor is dropped", testNobody},
		{"a timer fires once, and never early", testTimers},
		{"a timer that was stopped in time does not fire", testStopped},
		{"stopped timers are freed", testFreed},
		{"the boot clock continues across restarts", testBoot},
		{"nothing outlives the agent", testCrash},
	} {
		t.Run(test.promise, func(t *testing.T) {
			with(t, func(t *testing.T, m Member) { test.test(&suite{t, m}) })
		})
	}
}

// patience is the timeout for anything that must happen.
const patience = time.Minute

// suite is one test and its member.
type suite struct {
	*testing.T
	Member
}

// actor passes each message to a function, and checks that the first one is Start.
type actor struct {
	s       *suite
	name    string
	env     actors.Env
	do      func(env actors.Env, msg any)
	started bool
	busy    bool
}

func (a *actor) Receive(msg any) {
	if a.busy {
		a.s.Errorf("%s received %v while it handles another message", a.name, msg)
	}
	a.busy = true
	if _, start := msg.(actors.Start); start == a.started {
		a.s.Errorf("%s received %T%+v; started before: %v", a.name, msg, msg, a.started)
	}
	a.started = true
	a.do(a.env, msg)
	a.busy = false
}

// actor returns an actor for Start.
func (s *suite) actor(name string, do func(env actors.Env, msg any)) actors.Named {
	return actors.Named{
		Name: name,
		New:  func(env actors.Env) actors.Actor { return &actor{s: s, name: name, env: env, do: do} },
	}
}

func (s *suite) reaches(what string, cond func() bool) {
	s.Helper()
	if !s.Until(patience, cond) {
		s.Fatalf("timed out after %v waiting for: %s", patience, what)
	}
}

func (s *suite) pass(d time.Duration) { s.Until(d, func() bool { return false }) }

// numbered is the n-th message of a sender.
type numbered struct {
	from string
	n    int
}

func testMessages(s *suite) {
	const each = 500
	var all []actors.Named
	next := map[string]int{}
	sink := s.actor("sink", func(env actors.Env, msg any) {
		m, ok := msg.(numbered)
		if !ok {
			return
		}
		if m.n != next[m.from] {
			s.Errorf("the sink received message %d of %s in place of %d", m.n, m.from, next[m.from])
		}
		next[m.from] = m.n + 1
		if m.from == "a" { // answers itself too, which waits in its mailbox
			env.Send(actors.Address{Actor: "sink"}, numbered{"sink", m.n})
		}
	})
	for _, name := range []string{"a", "b", "c"} {
		all = append(all, s.actor(name, func(env actors.Env, _ any) {
			for n := range each {
				to := actors.Address{Actor: "sink"}
				if n%2 > 0 {
					to.Member = env.Self()
				}
				env.Send(to, numbered{name, n})
			}
		}))
	}
	s.Start(append([]actors.Named{sink}, all...)...)
	s.reaches("that all messages arrive", func() bool {
		return next["a"] == each && next["b"] == each && next["c"] == each && next["sink"] == each
	})
	s.pass(time.Second) // nothing comes twice
}

func testNobody(s *suite) {
	var got []any
	s.Start(s.actor("sink", func(env actors.Env, msg any) {
		if got = append(got, msg); len(got) > 1 {
			return
		}
		env.Send(actors.Address{Actor: "nobody"}, "to nobody")
		env.Send(actors.Address{Member: "nobody", Actor: actors.RosterName}, &orrerypb.LeaderKnown{})
		env.Send(actors.Address{Actor: "sink"}, "after")
	}))
	s.pass(time.Second)
	if want := []any{actors.Start{}, "after"}; !slices.Equal(got, want) {
		s.Errorf("the sink received %v, want %v", got, want)
	}
}

// due is the message of a timer.
type due struct {
	after time.Duration
	at    time.Duration // by Boot
}

func testTimers(s *suite) {
	times := map[time.Duration]int{
		-time.Hour:       0,
		0:                0,
		1:                0,
		time.Millisecond: 0,
		time.Second + 1:  0,
		10 * time.Second: 0,
	}
	s.Start(s.actor("sleeper", func(env actors.Env, msg any) {
		switch m := msg.(type) {
		case actors.Start:
			for d := range times {
				env.After(d, due{d, env.Boot() + d})
			}
		case due:
			if now := env.Boot(); now < m.at {
				s.Errorf("the timer of %v goes off %v too early", m.after, m.at-now)
			}
			times[m.after]++
		}
	}))
	s.pass(11 * time.Second)
	for d, n := range times {
		if n != 1 {
			s.Errorf("the timer of %v has gone off %d times", d, n)
		}
	}
}

func testStopped(s *suite) {
	var got []any
	var late, gone func()
	s.Start(s.actor("sleeper", func(env actors.Env, msg any) {
		got = append(got, msg)
		switch msg {
		case actors.Start{}:
			env.After(time.Second, "stopped at once")()
			late = env.After(3*time.Second, "stopped late")
			gone = env.After(time.Second, "first")
			env.After(2*time.Second, "second")
			env.After(4*time.Second, "third")
		case "second":
			late()
			late()
			gone() // too late, and of no effect on others
		}
	}))
	s.pass(time.Minute)
	if want := []any{actors.Start{}, "first", "second", "third"}; !slices.Equal(got, want) {
		s.Errorf("the actor received %v, want %v", got, want)
	}
}

func testFreed(s *suite) {
	const timers = 1000
	var messages []weak.Pointer[due]
	s.Start(s.actor("sleeper", func(env actors.Env, _ any) {
		for range timers {
			msg := &due{}
			messages = append(messages, weak.Make(msg))
			env.After(time.Second, msg)()
		}
	}))
	s.pass(2 * time.Second) // until then they may wait for their time
	s.Collect()
	kept := 0
	for _, m := range messages {
		if m.Value() != nil {
			kept++
		}
	}
	if len(messages) != timers || kept > timers/100 { // a few may be on somebody's stack
		s.Errorf("of %d stopped timers %d are kept", len(messages), kept)
	}
}

func testBoot(s *suite) {
	var boot time.Duration
	var incarnation uint64
	var self string
	clock := s.actor("clock", func(env actors.Env, _ any) {
		now := env.Boot()
		if incarnation > 0 && now < boot {
			s.Errorf("the boot clock goes from %v to %v", boot, now)
		}
		boot = now
		if wall := env.Now(); wall != wall.Round(0) {
			s.Errorf("%v has a monotonic reading", wall)
		}
		env.After(time.Millisecond, "again")
		incarnation, self = env.Incarnation(), env.Self()
	})
	for agent := range 4 {
		before := incarnation
		name := self
		began := boot
		s.Start(clock)
		s.reaches("that the clock is read", func() bool { return incarnation > before })
		if name != "" && (name != self || boot > began+patience) {
			s.Errorf("the next agent is %s at %v, the one before was %s at %v", self, boot, name, began)
		}
		if agent%2 == 0 { // the others end at once
			began = boot
			s.pass(10 * time.Second)
			if passed := boot - began; passed < 9*time.Second || passed > 11*time.Second {
				s.Errorf("in 10s the boot clock counts %v", passed)
			}
		}
		s.Crash()
	}
}

func testCrash(s *suite) {
	var heard []any
	s.Start(s.actor("sink", func(env actors.Env, msg any) {
		heard = append(heard, msg)
		for range 10 {
			env.After(time.Second, "timer")
		}
		if msg != "sent" {
			env.After(time.Millisecond, "soon")
			env.Send(actors.Address{Actor: "sink"}, "sent")
		}
	}))
	s.reaches("that something is heard", func() bool { return len(heard) > 10 })
	s.Crash()
	before := len(heard)
	var next []any
	s.Start(s.actor("sink", func(_ actors.Env, msg any) { next = append(next, msg) }))
	s.pass(10 * time.Second)
	if len(heard) != before {
		s.Errorf("an actor of an agent that has ended received %v", heard[before:])
	}
	if len(next) != 1 {
		s.Errorf("the next agent's actor received %v", next)
	}
}
