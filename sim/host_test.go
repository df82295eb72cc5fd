package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// emptyWorld returns a world without members.
func emptyWorld(t testing.TB) *World {
	t.Helper()
	w, err := newWorld(load(t, "members 1 server\nlasts 1m"), 1, Options{Keep: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.close() })
	return w
}

// act is an actor that calls a function.
type act func(env actors.Env, msg any)

// bare boots an agent with acts in place of the production actors.
func bare(w *World, acts map[string]act) *modelAgent {
	m := w.members[0]
	w.net.Up(m.name)
	l := emptyAgent(m)
	for _, name := range slices.Sorted(keys(acts)) {
		do := acts[name]
		l.host.spawn(actors.Named{Name: name, New: func(env actors.Env) actors.Actor {
			return actorFunc(func(msg any) { do(env, msg) })
		}})
	}
	return l
}

// emptyAgent is an agent without actors.
func emptyAgent(m *member) *modelAgent {
	machine := m.machine.(*modelMachine)
	machine.agent = newModelAgent(m, machine.disk, m.newProcess(), 1)
	m.agent = machine.agent
	return machine.agent
}

func keys(m map[string]act) func(func(string) bool) {
	return func(yield func(string) bool) {
		for k := range m {
			if !yield(k) {
				return
			}
		}
	}
}

type actorFunc func(msg any)

func (f actorFunc) Receive(msg any) { f(msg) }

// TestOneMessagePerStep checks that mailboxes alternate at random: no actor drains its mailbox while another has
// work.
func TestOneMessagePerStep(t *testing.T) {
	w := emptyWorld(t)
	var order strings.Builder
	l := bare(w, map[string]act{
		"a": func(actors.Env, any) { order.WriteByte('a') },
		"b": func(actors.Env, any) { order.WriteByte('b') },
	})
	for range 50 {
		l.host.post("a", 0)
		l.host.post("b", 0)
	}
	w.runUntil(1, nil)
	switches := strings.Count(order.String(), "ab") + strings.Count(order.String(), "ba")
	if order.Len() != 100 || switches < 20 {
		t.Errorf("%d switches in %s", switches, order.String())
	}
}

func TestPanicEndsTheMember(t *testing.T) {
	w := emptyWorld(t)
	l := bare(w, map[string]act{
		"fragile": func(actors.Env, any) { panic("fragile: on purpose") },
		"other":   func(actors.Env, any) { t.Error("an actor of a dead member was given a message") },
	})
	l.host.post("fragile", 0)
	for w.step(1) && !l.lane.dead {
	}
	l.host.post("other", 0)
	w.runUntil(2, nil)
	h := w.history.Panics
	if len(h) != 1 || h[0].Actor != "fragile" || !strings.Contains(h[0].Reason, "on purpose") ||
		!strings.Contains(h[0].Reason, "host_test.go") {
		t.Errorf("panics: %+v", h)
	}
	if w.members[0].up() {
		t.Error("the member is still up")
	}
}

// TestPauseDelaysMessagesInOrder checks that a paused agent does nothing, and catches up in order when it
// resumes.
func TestPauseDelaysMessagesInOrder(t *testing.T) {
	w := emptyWorld(t)
	var got []any
	l := bare(w, map[string]act{"sink": func(env actors.Env, msg any) {
		got = append(got, msg)
		if msg == "start" {
			env.After(10, "timer")
		}
	}})
	l.host.post("sink", "start")
	w.runUntil(5, nil)
	l.lane.paused = true
	l.host.post("sink", "while paused")
	w.runUntil(100, nil)
	if len(got) != 1 {
		t.Fatalf("a paused actor was given %v", got)
	}
	l.lane.resume()
	w.runUntil(101, nil)
	if want := []any{"start", "while paused", "timer"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestDeadLettersStayQuiet checks that a message to an unknown actor schedules nothing.
func TestDeadLettersStayQuiet(t *testing.T) {
	w := emptyWorld(t)
	l := bare(w, nil)
	l.host.system.Root.Send(l.host.system.NewLocalPID("nobody"), "hello")
	l.host.post("nobody", "hello")
	if w.step(1) {
		t.Error("a dead letter scheduled work")
	}
}

// TestIncarnationsShareNoIDs checks that process ids differ between incarnations, so that a late reply reaches
// no actor.
func TestIncarnationsShareNoIDs(t *testing.T) {
	strategy := &failFast{}
	ids := map[string]uint64{}
	for incarnation := range uint64(5) {
		s := newSystem("m1", incarnation+1, strategy, func(*actor.PID) (actor.Process, bool) { return nil, false })
		for range 10 {
			id := s.ProcessRegistry.NextID()
			if other, ok := ids[id]; ok {
				t.Fatalf("incarnations %d and %d share the id %s", other, incarnation+1, id)
			}
			ids[id] = incarnation + 1
		}
	}
}

// TestMembersShareNoMemory checks that messages between members are copies, although both run in one process.
func TestMembersShareNoMemory(t *testing.T) {
	w, err := newWorld(load(t, "members 2 servers\nlasts 1m"), 1, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer w.close()
	sent := &orrerypb.LeaderKnown{Term: 7, Leader: "m1"}
	var got *orrerypb.LeaderKnown
	for i, do := range []act{
		func(env actors.Env, _ any) { env.Send(actors.Address{Member: "m2", Actor: "roster"}, sent) },
		func(_ actors.Env, msg any) { got = msg.(*orrerypb.LeaderKnown) },
	} {
		m := w.members[i]
		w.net.Up(m.name)
		emptyAgent(m).host.spawn(actors.Named{Name: "roster", New: func(env actors.Env) actors.Actor {
			return actorFunc(func(msg any) { do(env, msg) })
		}})
	}
	w.members[0].agent.(*modelAgent).host.post("roster", 0)
	w.runUntil(1e9, nil)
	if got == nil || got == sent || got.GetTerm() != 7 {
		t.Errorf("sent %p, got %p %v", sent, got, got)
	}
}

// TestCausesPointBackwards checks that each record names an earlier one as its cause, and
// that a message names the step that sent it.
func TestCausesPointBackwards(t *testing.T) {
	r := run(t, load(t, small), 2, Options{Keep: true})
	caused := 0
	for i, rec := range r.Records {
		if rec.Step != uint64(i+1) {
			t.Fatalf("record %d is step %d", i, rec.Step)
		}
		if rec.Cause >= rec.Step {
			t.Fatalf("step %d was caused by %d", rec.Step, rec.Cause)
		}
		if rec.Cause > 0 {
			caused++
			if cause := r.Records[rec.Cause-1]; cause.At > rec.At {
				t.Fatalf("step %d at %v was caused at %v", rec.Step, rec.At, cause.At)
			}
		}
	}
	if caused*2 < len(r.Records) {
		t.Errorf("only %d of %d records have a cause", caused, len(r.Records))
	}
}

func TestDivergeFindsTheFirstDifference(t *testing.T) {
	a := []Record{{Step: 1, What: "same"}, {Step: 2, What: "one"}}
	b := []Record{{Step: 1, What: "same"}, {Step: 2, What: "other"}}
	if at, ok := Diverge(a, b); !ok || !strings.Contains(at, "one") || !strings.Contains(at, "other") {
		t.Errorf("got %q", at)
	}
	if at, ok := Diverge(a, a[:1]); !ok || !strings.Contains(at, "the end") {
		t.Errorf("got %q", at)
	}
	if at, ok := Diverge(a, a); ok {
		t.Errorf("got %q of equal traces", at)
	}
}

// TestQueueIsStable checks that timers fire by time and, at equal times, in the order of their creation.
func TestQueueIsStable(t *testing.T) {
	chance := netsim.Stream(1, "queue")
	var q queue
	var got, want []string
	type set struct {
		at uint64
		n  int
	}
	var sets []set
	for n := range 1000 {
		at := netsim.Below(chance, 20)
		sets = append(sets, set{at, n})
		q.add(time.Duration(at), nil, func() {})
	}
	slices.SortStableFunc(sets, func(a, b set) int { return int(a.at) - int(b.at) })
	for _, s := range sets {
		want = append(want, fmt.Sprint(s.at, " ", s.n+1))
	}
	for q.head() != nil {
		x := q.pop()
		got = append(got, fmt.Sprint(int64(x.at), " ", x.seq))
	}
	if !slices.Equal(got, want) {
		t.Error("timers did not fire in order of time and creation")
	}
}
