package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/orrery-scheduler/orrery/actors"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestMain(m *testing.M) { witness.NoLeaks(m) }

// A caller that stops waiting for an answer is forgotten.
func TestCancelledCallerIsForgotten(t *testing.T) {
	h := &Host{callers: callers{waiting: map[uint64]chan *orrerypb.Response{}}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := h.Ask(ctx, &orrerypb.Request{}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if n := len(h.callers.waiting); n != 0 {
		t.Errorf("%d are waited for", n)
	}
}

// Times that both have a monotonic reading are compared by it.
func TestNowIsTheWallClockAlone(t *testing.T) {
	if now := (&env{host: &Host{cfg: Config{Now: time.Now}}}).Now(); now != now.Round(0) {
		t.Errorf("%v has more than the wall clock", now)
	}
}

// An actor's events and requests reach the host's owner under the actor's name. Only the Scheduler's
// timers set the alarm.
func TestEnvCallbacks(t *testing.T) {
	var heard []string
	note := func(what, of string) bool { heard = append(heard, what+" "+of); return true }
	h := &Host{cfg: Config{
		Emit:   func(actor string, event any) { note(actor, event.(string)) },
		Alarm:  func(d time.Duration) { note("alarm", d.String()) },
		Chance: func(what string) bool { return note("chance", what) && what != "" },
		Knob:   func(name string) bool { return note("knob", name) && name != "" },
		Failed: func(err error) { note("failed:", err.Error()) },
	}}
	for i, name := range []string{actors.GatewayName, actors.SchedulerName, actors.RosterName} {
		(&env{host: h, actor: name}).After(time.Duration(i+1)*time.Hour, nil)()
	}
	e := &env{host: h, actor: "a"}
	e.Emit("b")
	if !e.Chance("c") || !e.Knob("d") || e.Chance("") || e.Knob("") {
		t.Error("a simulation is not asked")
	}
	func() {
		defer func() { note("panic:", fmt.Sprint(recover())) }()
		e.Send(actors.Address{Member: "m2", Actor: "e"}, 7)
	}()
	guardian{h}.HandleFailure(nil, nil, actor.NewPID("", "f"), nil, "a bug", nil)
	want := []string{
		"alarm 2h0m0s", "a b", "chance c", "knob d", "chance ", "knob ",
		"panic: int, sent to {m2 e}, is not a network message", "failed: actor f failed: a bug",
	}
	if !slices.Equal(heard, want) {
		t.Errorf("heard %q, want %q", heard, want)
	}
	e = &env{host: new(Host), actor: actors.SchedulerName}
	e.After(time.Hour, nil)()
	if e.Chance("c") || e.Knob("d") {
		t.Error("in production rare things happen on purpose")
	}
}

// Each caller gets the answer to its own request, once.
func TestAnswersReachTheirCallers(t *testing.T) {
	h := &Host{callers: callers{waiting: map[uint64]chan *orrerypb.Response{}}}
	one, first := h.callers.open()
	two, second := h.callers.open()
	answer := func(ref uint64) *orrerypb.Response {
		r := &orrerypb.Response{}
		for range 2 { // the second would wait forever if it were kept
			h.Post(replyAddress, actors.Answered{Ref: ref, Response: r})
		}
		return r
	}
	if b, a := answer(two), answer(one); <-first != a || <-second != b {
		t.Error("the answers were mixed up")
	}
}

// Protoactor's registry is sized for many thousands of actors, which takes megabytes.
func TestAHostIsSmall(t *testing.T) {
	h := New(Config{})
	defer h.Stop()
	_, known := h.system.ProcessRegistry.GetLocal("eventstream")
	if !known || len(h.system.ProcessRegistry.LocalPIDs.LocalPIDs) != 1 {
		t.Errorf("%d maps of actors, want 1 with all that there are: %t",
			len(h.system.ProcessRegistry.LocalPIDs.LocalPIDs), known)
	}
}
