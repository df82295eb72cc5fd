package apimodel

import (
	"bytes"
	"context"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/memserver"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// world is a server with its API and all its actors, in one goroutine. Its clock jumps from timer to timer. Jobs
// behave as in [memserver.Machine].
type world struct {
	memserver.SoleLeader
	api *httpapi.API

	mu          sync.Mutex // the API asks from several goroutines
	start       time.Time
	now         time.Duration
	timers      []*timer
	mail        []letter
	actors      map[string]*box
	incarnation uint64

	state   *store.State
	machine *memserver.Machine
	answers map[uint64]*orrerypb.Response
	asked   uint64
}

// box is an actor in one life of the agent.
type box struct {
	world *world
	actor actors.Actor
	over  bool
}

type letter struct {
	to  *box
	msg any
}

type timer struct {
	at  time.Duration
	to  *box
	msg any
}

// newWorld is a new server. Knobs break rules of the state on purpose.
func newWorld(knobs ...string) *world {
	state, err := store.Open()
	if err != nil {
		panic(err)
	}
	for _, knob := range knobs {
		state.Mutate(knob)
	}
	w := &world{start: time.Now().Truncate(time.Second), state: state, answers: map[uint64]*orrerypb.Response{}}
	w.machine = memserver.New(memserver.Host{Post: w.post, Now: func() time.Time { return w.start.Add(w.now) }}, 0)
	w.boot()
	w.pass(2 * time.Second)
	return w
}

// boot starts an agent, which inherits the previous one's processes.
func (w *world) boot() {
	w.actors = map[string]*box{}
	w.mail = nil
	w.timers = nil
	var ports actors.Ports
	ports, w.incarnation = w.machine.Boot(w.state, actors.ExecutorBoot{
		Executors: []string{"shell"},
		Start:     "once",
	})
	for _, a := range ports.Actors() {
		b := &box{world: w}
		b.actor = a.New(b)
		w.actors[a.Name] = b
		w.post(a.Name, actors.Start{})
	}
	w.machine.Elect()
	w.api = httpapi.New(w, httpapi.Options{Vault: vault.New(bytes.Repeat([]byte{7}, 32))})
}

// restart ends the agent and starts another one, whose state comes from a snapshot.
func (w *world) restart() error {
	for _, b := range w.actors {
		b.over = true
	}
	var stream bytes.Buffer
	snapshot := w.state.Snapshot()
	for last := false; !last; {
		var chunk []byte
		chunk, last = snapshot.Next(1 << 20)
		stream.Write(chunk)
	}
	snapshot.Close()
	state, err := store.Open()
	if err == nil {
		err = state.Restore(&stream)
	}
	if err != nil {
		return err
	}
	_ = w.state.Close()
	w.state = state
	w.boot()
	w.pass(2 * time.Second)
	return nil
}

func (w *world) post(actor string, msg any) {
	if b := w.actors[actor]; b != nil {
		w.mail = append(w.mail, letter{b, msg})
	}
}

// deliver delivers all messages.
func (w *world) deliver() {
	for len(w.mail) > 0 {
		l := w.mail[0]
		w.mail = w.mail[1:]
		if !l.to.over {
			l.to.actor.Receive(l.msg)
		}
	}
}

// tick advances to the next timer, unless that is later than until.
func (w *world) tick(until time.Duration) bool {
	w.deliver()
	next := -1
	for i, t := range w.timers {
		if t.at <= until && (next < 0 || t.at < w.timers[next].at) {
			next = i
		}
	}
	if next < 0 {
		w.now = max(w.now, until)
		return false
	}
	t := w.timers[next]
	w.timers = slices.Delete(w.timers, next, next+1)
	w.now = max(w.now, t.at)
	w.mail = append(w.mail, letter{t.to, t.msg})
	return true
}

// pass lets time pass.
func (w *world) pass(d time.Duration) {
	for until := w.now + d; w.tick(until); {
	}
}

// ask sends a request to the API.
func (w *world) ask(method, path, body string, headers map[string]string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Host = "localhost"
	r.RemoteAddr = "127.0.0.1:1"
	for name, value := range headers {
		r.Header.Set(name, value)
	}
	answer := httptest.NewRecorder()
	w.api.ServeHTTP(answer, r)
	return answer
}

// The environment of an actor.

func (b *box) Self() string        { return "a" }
func (b *box) Incarnation() uint64 { return b.world.incarnation }
func (b *box) Now() time.Time      { return b.world.start.Add(b.world.now) }
func (b *box) Boot() time.Duration { return b.world.now }
func (b *box) Emit(any)            {}
func (b *box) Chance(string) bool  { return false }
func (b *box) Knob(string) bool    { return false }

func (b *box) Send(to actors.Address, msg any) {
	if answered, ok := msg.(actors.Answered); ok {
		b.world.answers[answered.Ref] = answered.Response
		return
	}
	b.world.post(to.Actor, msg)
}

func (b *box) After(d time.Duration, msg any) (stop func()) {
	t := &timer{b.world.now + max(d, 0), b, msg}
	b.world.timers = append(b.world.timers, t)
	return func() {
		b.world.timers = slices.DeleteFunc(b.world.timers, func(other *timer) bool { return other == t })
	}
}

// finish ends the process of an execution that hangs.
func (w *world) finish(id uint64, succeeded bool) {
	r := execution.Result{Succeeded: succeeded}
	if !succeeded {
		r.ExitCode = 1
		r.Reason = execution.ReasonExit
	}
	w.machine.Finish(id, r)
}

// The API's dependencies.

func (w *world) Self() gateway.Self { return gateway.Self{Name: "a", Version: "1", Server: true} }
func (w *world) Standing() gateway.Standing {
	return gateway.Standing{Leader: "a", CaughtUp: true}
}
func (w *world) Members() []api.Member {
	return []api.Member{{Name: "a", ID: "a", Status: api.MemberAlive, Server: true, Executors: []string{"shell"}}}
}

func (w *world) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked++
	ref := w.asked
	w.post(actors.GatewayName, actors.Ask{ReplyTo: "client", Ref: ref, Request: r})
	gateway.Sent(ctx)
	w.deliver()
	for until := w.now + time.Minute; w.answers[ref] == nil; w.deliver() {
		if !w.tick(until) {
			panic("apimodel: a request was never answered")
		}
	}
	answer := w.answers[ref]
	delete(w.answers, ref)
	return answer, nil
}
