package host_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// patience is longer than anything here takes on a machine that is busy with other things.
const patience = 2 * time.Minute

// outside records a host's callbacks.
type outside struct {
	sent   chan actors.Address
	failed chan error
}

func newHost(t *testing.T) (*host.Host, outside) {
	o := outside{make(chan actors.Address, 1000), make(chan error, 10)}
	h := host.New(host.Config{
		Self: "a", Incarnation: 7,
		Send:   func(to actors.Address, _ proto.Message) { o.sent <- to },
		Emit:   func(string, any) {},
		Failed: func(err error) { o.failed <- err },
	})
	t.Cleanup(h.Stop)
	return h, o
}

// ports are those of an agent on which nothing runs.
func ports() actors.Ports {
	return actors.Ports{
		Supervisor: noSupervisor{}, Membership: noMembership{},
		Roster: actors.RosterBoot{Member: actors.Member{Name: "a", Incarnation: 7}},
	}
}

// serverPorts are those of a server without a log.
func serverPorts(t *testing.T) actors.Ports {
	p := ports()
	p.Server = true
	p.Log = &noLog{}
	p.Notify = noNotify{}
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { state.Close() })
	p.State = state
	return p
}

func within[T any](t *testing.T, c <-chan T, what string) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(patience):
		t.Fatalf("after %v there is no %s", patience, what)
		panic("unreachable")
	}
}

func TestARequestIsAnsweredOrGivenUp(t *testing.T) {
	h, _ := newHost(t)
	if err := h.Start(ports()); err != nil {
		t.Fatal(err)
	}
	if err := h.Start(ports()); err == nil {
		t.Error("there are two of each actor")
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	sent := false
	response, err := h.AskInOrder(ctx, &orrerypb.Request{}, func() { sent = true })
	if err != nil || response.GetAnswer().GetCode() != "invalid" || !sent {
		t.Errorf("an empty request is answered %v (%v), want invalid; it was sent: %t", response, err, sent)
	}
	over, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := h.Ask(over, &orrerypb.Request{
		Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: "x"}},
	}); err != context.Canceled {
		t.Errorf("a request whose asker went away ends with %v, want %v", err, context.Canceled)
	}
}

func TestMessagesForOthersGoOut(t *testing.T) {
	h, o := newHost(t)
	if err := h.Start(ports()); err != nil {
		t.Fatal(err)
	}
	h.Post(actors.GatewayName, actors.LeaderHeard{Term: 1, Leader: "b"})
	go h.Ask(t.Context(), &orrerypb.Request{Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: "x"}}})
	if to, want := within(t, o.sent, "message"), (actors.Address{Member: "b", Actor: actors.GatewayName}); to != want {
		t.Errorf("the request went to %v, want %v", to, want)
	}
}

func TestABugEndsTheMemberOnce(t *testing.T) {
	h, o := newHost(t)
	if err := h.Start(ports()); err != nil {
		t.Fatal(err)
	}
	type nonsense struct{}
	h.Post(actors.GatewayName, actors.Letter{Message: nonsense{}}) // as from another actor
	h.Post(actors.RosterName, nonsense{})
	err := within(t, o.failed, "failure")
	if !strings.Contains(err.Error(), "nonsense") || !strings.Contains(err.Error(), "goroutine") {
		t.Errorf("the failure says %q, want the message that was not understood, and a stack", err)
	}
	select {
	case err := <-o.failed:
		t.Errorf("a second failure was reported: %v", err)
	case <-time.After(100 * time.Millisecond):
	}
}

// After a bug no actor is given anything more.
func TestNoDeliveryAfterABug(t *testing.T) {
	h, o := newHost(t)
	if err := h.Start(ports()); err != nil {
		t.Fatal(err)
	}
	h.Post(actors.RosterName, struct{ nonsense int }{})
	within(t, o.failed, "failure")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if response, err := h.Ask(ctx, &orrerypb.Request{}); err == nil {
		t.Errorf("the gateway answers %v", response)
	}
}

// A server that is too old for the log does not report that as a bug.
func TestAServerThatIsTooOldSaysSo(t *testing.T) {
	h, o := newHost(t)
	if err := h.Start(serverPorts(t)); err != nil {
		t.Fatal(err)
	}
	entry, err := wire.EncodeEntry(&orrerypb.Entry{Term: 1, NeedsVersion: store.Version + 1})
	if err != nil {
		t.Fatal(err)
	}
	h.Post(actors.StoreName, store.Committed{Index: 1, Term: 1, Entry: entry})
	if err := within(t, o.failed, "failure"); !errors.As(err, new(store.TooOld)) ||
		strings.Contains(err.Error(), "bug") ||
		!strings.Contains(err.Error(), "this server offers") {
		t.Errorf("it failed with %q, want what the entry needs and what the server offers", err)
	}
}

func TestStopLeavesNothing(t *testing.T) {
	h, _ := newHost(t)
	if err := h.Start(ports()); err != nil {
		t.Fatal(err)
	}
	h.Stop()
	h.Post(actors.RosterName, actors.Start{})
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := h.Ask(ctx, &orrerypb.Request{}); err == nil {
		t.Error("a stopped host has answered")
	}
}

// slow is an actor that takes a second for each message.
type slow struct{ done *int }

func (s slow) Receive(any) {
	time.Sleep(time.Second)
	*s.done++
}

// After Stop, the caller may close what the actors use.
func TestStopWaitsForActors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		done := 0
		h := host.New(host.Config{Actors: func(actors.Ports) []actors.Named {
			return []actors.Named{{Name: "slow", New: func(actors.Env) actors.Actor { return slow{&done} }}}
		}})
		if err := h.Start(actors.Ports{}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		h.Stop()
		if done != 1 {
			t.Errorf("%d messages are done with, want the first", done)
		}
	})
}

type noSupervisor struct{ actors.Supervisor }

func (noSupervisor) SetLease(time.Duration) {}

type noMembership struct{}

func (noMembership) SetTags(map[string]string) {}
func (noMembership) Leave()                    {}

type noNotify struct{}

func (noNotify) Notify(*orrerypb.Notification) {}

type noLog struct{ store.Log }

func (*noLog) Applied(uint64) {}
