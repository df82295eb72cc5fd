package actors

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func newTestJanitor() *actortest.Env {
	env := newFakeEnv("m1")
	env.Actor = NewJanitor(env)
	env.Give(Start{}, gained(env, 1, time.Time{}))
	return env
}

// The Janitor deletes until nothing remains, and checks again every minute.
func TestJanitorForgetsUntilNothingIsLeft(t *testing.T) {
	env := newTestJanitor()
	env.Pass(janitorFirst - 1)
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("a new leader began with %v", sent)
	}
	env.Pass(1)
	for range 3 {
		read := asked[ReadRetention](t, env)
		if !read.Now.Equal(env.Wall) {
			t.Fatalf("asked %+v at %v", read, env.Wall)
		}
		forget := &orrerypb.Forget{Limit: 7}
		env.Give(RetentionRead{Ref: read.Ref, Forget: forget}, RetentionRead{Ref: read.Ref, Forget: forget})
		p := asked[Propose](t, env)
		if p.Term != 1 || p.Command.GetForget() != forget || p.Command.GetAtNs() != env.Wall.UnixNano() {
			t.Fatalf("proposed %+v", p)
		}
		env.Give(Proposed{Ref: p.Ref, Fate: FateApplied, Answer: &orrerypb.Answer{Changed: true}})
	}
	env.Give(RetentionRead{Ref: asked[ReadRetention](t, env).Ref})
	if env.NextTimer().At-env.Uptime != janitorEvery {
		t.Fatal("it does not wait a minute")
	}
	env.Pass(janitorEvery)
	asked[ReadRetention](t, env)
}

func TestJanitorTrimsAFullHistoryEverySecondWithPauses(t *testing.T) {
	env := newTestJanitor()
	env.Pass(janitorFirst)
	for _, step := range []struct {
		more  uint32
		waits time.Duration
	}{{1, janitorPause}, {1, janitorPause}, {0, janitorEveryWhenFilling}} {
		env.Give(RetentionRead{Ref: asked[ReadRetention](t, env).Ref, Forget: &orrerypb.Forget{}, Filling: true})
		answer := &orrerypb.Answer{Changed: true, More: step.more}
		env.Give(Proposed{Ref: asked[Propose](t, env).Ref, Fate: FateApplied, Answer: answer})
		if sent, waits := env.Taken(), env.NextTimer().At-env.Uptime; len(sent) != 0 || waits != step.waits {
			t.Fatalf("it has sent %v and waits %v, want a pause of %v", sent, waits, step.waits)
		}
		env.Pass(step.waits)
	}
}

// A Forget without effect must not cause a busy loop.
func TestJanitorWaitsAfterAForgetThatDidNothing(t *testing.T) {
	for name, outcome := range map[string]Proposed{
		"refused":         {Fate: FateRefused},
		"unknown":         {Fate: FateUnknown},
		"changed nothing": {Fate: FateApplied, Answer: &orrerypb.Answer{}},
	} {
		t.Run(name, func(t *testing.T) {
			env := newTestJanitor()
			env.Pass(janitorFirst)
			env.Give(RetentionRead{Ref: asked[ReadRetention](t, env).Ref, Forget: &orrerypb.Forget{}})
			outcome.Ref = asked[Propose](t, env).Ref
			env.Give(outcome)
			if sent := env.Taken(); len(sent) != 0 {
				t.Fatalf("sent without a pause: %v", sent)
			}
			env.Pass(janitorEvery)
			asked[ReadRetention](t, env)
		})
	}
}

func TestJanitorIdlesWithoutLeadership(t *testing.T) {
	env := newTestJanitor()
	env.Pass(janitorFirst)
	read := asked[ReadRetention](t, env)
	env.Give(LeadershipLost{Term: 1}, RetentionRead{Ref: read.Ref, Forget: &orrerypb.Forget{}}, Proposed{Ref: read.Ref})
	for _, timer := range env.Spent {
		env.Fire(timer)
	}
	env.Pass(2 * janitorEvery)
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("it sent %v", sent)
	}
}

func TestJanitorThatNeverForgetsIsNoticed(t *testing.T) {
	env := newTestJanitor()
	env.Knobs[KnobNeverForget] = true
	env.Pass(janitorFirst)
	env.Give(RetentionRead{Ref: asked[ReadRetention](t, env).Ref, Forget: &orrerypb.Forget{}})
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("it proposed %v", sent)
	}
}

// forgetPiece is how much one Forget of a janitorWorld drops.
const forgetPiece = 3

// janitorWorld is the Janitor with a Store and a Proposer that answer late, out of order and repeatedly.
type janitorWorld struct {
	env  *actortest.Env
	term uint64 // the latest
	lead bool

	surplus int // what retention allows to forget
	limbo   int // Forgets of unknown fate that may come out of the log yet

	asked   []any            // questions and commands without an answer
	current any              // the one of this leadership; nil: the Janitor waits
	offered *orrerypb.Forget // the answer to its latest question, until it is proposed
	answers []any            // answers to deliver again
	restful time.Duration    // by Boot: it must be silent until then
	asks    int              // ever

	verdict
}

func newJanitorWorld(knobs ...string) *janitorWorld {
	w := &janitorWorld{env: newFakeEnv("m1")}
	for _, k := range knobs {
		w.env.Knobs[k] = true
	}
	w.env.OnSend = w.hear
	w.env.Actor = NewJanitor(w.env)
	w.env.Give(Start{})
	return w
}

// hear takes a question or a command of the Janitor: one at a time, only while it leads,
// and not while it ought to rest.
func (w *janitorWorld) hear(s actortest.Message) {
	w.asks++
	switch {
	case !w.lead:
		w.breach("without a leadership it sent %v", s)
	case w.current != nil:
		w.breach("while %v had no answer it sent %v", w.current, s)
	case w.env.Uptime < w.restful:
		w.breach("%v before the end of its rest it sent %v", w.restful-w.env.Uptime, s)
	}
	switch m := s.Msg.(type) {
	case ReadRetention:
		if s.To != (Address{Actor: StoreName}) || m.ReplyTo != JanitorName || !m.Now.Equal(w.env.Wall) {
			w.breach("at %v it asked %v", w.env.Wall, s)
		}
	case Propose:
		w.checkProposed(s.To, m)
	default:
		w.breach("it sent %v", s)
	}
	w.current = s.Msg
	w.asked = append(w.asked, s.Msg)
}

// checkProposed: what this leadership's latest question was answered, under its term, once.
func (w *janitorWorld) checkProposed(to Address, m Propose) {
	if to != (Address{Actor: ProposerName}) || m.ReplyTo != JanitorName ||
		m.Term != w.term || m.Command.GetAtNs() != w.env.Wall.UnixNano() {
		w.breach("at %v in term %d it proposed %v to %v", w.env.Wall, w.term, m, to)
	}
	if w.offered == nil || m.Command.GetForget() != w.offered {
		w.breach("it proposed %v, it received %v", m.Command, w.offered)
	}
	w.offered = nil
}

// gain and lose change the leadership. Queries of an earlier one may still be answered, and must be
// ignored.

func (w *janitorWorld) gain() {
	w.lose()
	w.term++
	w.lead = true
	w.restful = w.env.Uptime + janitorFirst
	w.env.Give(gained(w.env, w.term, time.Time{}))
}

func (w *janitorWorld) lose() {
	if w.lead {
		w.lead = false
		w.current = nil
		w.offered = nil
		w.env.Give(LeadershipLost{Term: w.term})
	}
}

// answer answers one question, or decides one command.
func (w *janitorWorld) answer(i int, fate Fate) {
	msg := w.asked[i]
	w.asked = slices.Delete(w.asked, i, i+1)
	current := msg == w.current
	if current {
		w.current = nil
	}
	switch m := msg.(type) {
	case ReadRetention:
		w.deliver(current, w.retention(current, m))
	case Propose:
		w.deliver(current, w.decide(current, m, fate))
	}
}

func (w *janitorWorld) retention(current bool, m ReadRetention) RetentionRead {
	if w.surplus == 0 {
		w.rest(current)
		return RetentionRead{Ref: m.Ref}
	}
	forget := &orrerypb.Forget{Limit: forgetPiece}
	if current {
		w.offered = forget
	}
	return RetentionRead{Ref: m.Ref, Forget: forget}
}

// decide gives a command its fate. One of a term before is decided, and has no effect.
func (w *janitorWorld) decide(current bool, m Propose, fate Fate) Proposed {
	changed := fate == FateApplied && m.Term == w.term && w.surplus > 0
	switch {
	case changed:
		w.forget()
	case fate == FateUnknown && m.Term == w.term:
		w.limbo++
	}
	if !changed {
		w.rest(current)
	}
	return Proposed{Ref: m.Ref, Fate: fate, Answer: &orrerypb.Answer{Changed: changed}}
}

func (w *janitorWorld) forget() { w.surplus -= min(w.surplus, forgetPiece) }

// rest: after an answer that led nowhere it must not make a busy loop.
func (w *janitorWorld) rest(current bool) {
	if current {
		w.restful = w.env.Uptime + janitorEvery
	}
}

// deliver delivers an answer. One that the Janitor does not wait for must have no effect.
func (w *janitorWorld) deliver(current bool, answer any) {
	asks := w.asks
	w.answers = append(w.answers, answer)
	w.env.Give(answer)
	if !current && w.asks != asks {
		w.breach("an answer that is over, %v, led to something", answer)
	}
}

// act takes one random step.
func (w *janitorWorld) act(draw func(int) int) {
	switch draw(12) {
	case 0, 1, 2:
		if len(w.asked) > 0 {
			w.answer(draw(len(w.asked)), Fate(draw(3)))
		}
	case 3:
		if n := len(w.asked); n > 0 {
			w.answer(n-1, FateApplied)
		}
	case 4:
		if len(w.answers) > 0 {
			w.deliver(false, w.answers[draw(len(w.answers))])
		}
	case 5:
		w.surplus += draw(3 * forgetPiece)
	case 6:
		w.gain()
	case 7:
		if draw(3) == 0 {
			w.lose()
		} else {
			w.env.Give(LeadershipLost{Term: w.term - uint64(1+draw(2))}) // stale
		}
	case 8:
		w.outOfLimbo()
	case 9:
		w.env.Sleep(time.Duration(draw(90)) * time.Second) // timers will be late
	case 10:
		w.env.Pass(time.Duration(draw(90)) * time.Second)
	case 11:
		w.again(draw)
	}
}

// outOfLimbo applies an entry whose outcome was unknown.
func (w *janitorWorld) outOfLimbo() {
	if w.limbo > 0 {
		w.limbo--
		w.forget()
	}
}

// again delivers a timer that was fired or stopped already.
func (w *janitorWorld) again(draw func(int) int) {
	if len(w.env.Spent) == 0 {
		return
	}
	asks := w.asks
	w.env.Fire(w.env.Spent[draw(len(w.env.Spent))])
	if w.asks != asks {
		w.breach("a timer that is over led to something")
	}
}

// settle answers all that is asked, and commits what is proposed.
func (w *janitorWorld) settle() {
	for rounds := 0; len(w.asked) > 0; rounds++ {
		if rounds > 10_000 {
			w.breach("it asks without an end")
			return
		}
		w.answer(0, FateApplied)
	}
}

// quiet runs without faults, under the current or a new leader. Everything is deleted within one
// interval; afterwards the Janitor only polls.
func (w *janitorWorld) quiet() {
	if !w.lead {
		w.gain()
	}
	w.settle()
	w.env.Pass(janitorEvery)
	w.settle()
	if w.surplus != 0 {
		w.breach("after a quiet time %d are left to forget", w.surplus)
	}
	for range 3 {
		asks := w.asks
		w.env.Pass(janitorEvery)
		_, looks := w.current.(ReadRetention)
		w.settle()
		if !looks || w.asks != asks+1 || len(w.env.Armed) != 1 {
			w.breach("with nothing to forget it said %d things, %d timers are armed", w.asks-asks, len(w.env.Armed))
		}
	}
}

// janitorRun has things happen, and then a quiet time. What comes up after it is forgotten
// under the same leadership.
func janitorRun(draw func(int) int, n int, knobs ...string) error {
	w := newJanitorWorld(knobs...)
	for range n {
		w.act(draw)
		if w.broken != nil {
			return w.broken
		}
	}
	w.quiet()
	w.surplus += 2*forgetPiece + 1
	w.quiet()
	return w.broken
}

// The Janitor has one query or Forget pending at a time, only while it leads, pauses after each
// without effect, and eventually deletes everything.
func TestJanitorForgetsOneThingAfterAnother(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if err := janitorRun(drawn(t), rapid.IntRange(0, 150).Draw(t, "things")); err != nil {
			t.Fatal(err)
		}
	})
	t.Run("nothing forgotten is noticed", func(t *testing.T) {
		noticed(t, func(draw func(int) int) error { return janitorRun(draw, 150, KnobNeverForget) })
	})
	// rapid's draws are biased toward small values; these are uniform.
	for seed := range uint64(200) {
		if err := janitorRun(seeded(seed), 150); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
