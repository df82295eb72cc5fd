package apimodel

import (
	"bytes"
	"context"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/vault"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// world is a server with its API and all its actors, in one goroutine. Its log commits immediately, and its clock
// jumps from timer to timer. Jobs behave as their commands say: true, false, or hang until they are ended.
type world struct {
	httpapi.Backend
	api *httpapi.API

	mu          sync.Mutex // the API asks from several goroutines
	start       time.Time
	now         time.Duration
	timers      []*timer
	mail        []letter
	actors      map[string]*box
	incarnation uint64

	state     *store.State
	index     uint64
	term      uint64
	answers   map[uint64]*orrerypb.Response
	asked     uint64
	processes map[orrery.Fence]*process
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

type process struct {
	run   *orrerypb.RunAttempt
	ended *orrery.Result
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
	w := &world{start: time.Now().Truncate(time.Second), state: state, answers: map[uint64]*orrerypb.Response{}, processes: map[orrery.Fence]*process{}}
	w.boot()
	w.index++
	w.post(actors.StoreName, store.Committed{Index: w.index, Term: w.term, Local: &orrerypb.Entry{Term: w.term, Commands: []*orrerypb.Command{
		{AtNs: w.start.UnixNano(), Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}}},
	}}})
	w.pass(2 * time.Second)
	return w
}

// boot starts an agent, which inherits the previous one's processes.
func (w *world) boot() {
	w.incarnation++
	w.term++
	w.actors, w.mail, w.timers = map[string]*box{}, nil, nil
	executor := actors.ExecutorBoot{Server: true, ApplyVersion: store.Version, Executors: []string{"shell"}, Start: "once"}
	for _, fence := range slices.Sorted(maps.Keys(w.processes)) {
		executor.Processes = append(executor.Processes, actors.ProcessFound{Run: w.processes[fence].run, Ended: w.processes[fence].ended})
	}
	for n := uint64(1); n < w.incarnation; n++ {
		executor.Former = append(executor.Former, n)
	}
	ports := actors.Ports{
		Server: true, Log: journal{w}, State: w.state, Notify: w, Disk: w, Supervisor: supervisor{w}, Membership: gossip{}, Executor: executor,
		Roster: actors.RosterBoot{Member: actors.Member{Name: "a", Incarnation: w.incarnation, Server: true}},
	}
	for _, a := range ports.Actors() {
		b := &box{world: w}
		b.actor = a.New(b)
		w.actors[a.Name] = b
		w.post(a.Name, actors.Start{})
	}
	w.post(actors.StoreName, store.LeaderChanged{Term: w.term, Leader: "a"})
	w.post(actors.StoreName, store.LeadershipGained{Term: w.term})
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
	r.Host, r.RemoteAddr = "localhost", "127.0.0.1:1"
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

// journal is the log.
type journal struct{ *world }

func (w journal) ProposeLocal(_, term uint64, entry *orrerypb.Entry) {
	w.index++
	w.post(actors.StoreName, store.Committed{Index: w.index, Term: term, Local: entry})
}
func (w journal) Propose(uint64, uint64, []byte) { panic("apimodel: the log is local") }
func (w journal) Verify(seq, _ uint64) {
	to := actors.DispatcherName
	if store.VerifierOf(seq) == store.VerifierGateway {
		to = actors.GatewayName
	}
	w.post(to, store.Verified{Seq: seq, OK: true})
}
func (w journal) TransferLeadership()                        {}
func (w journal) Servers() []string                          { return []string{"a"} }
func (w journal) Applied(uint64)                             {}
func (w journal) SnapshotChunk(uint64, uint64, []byte, bool) {}
func (w journal) Restored(uint64, error)                     {}

// The other ports.

func (w *world) Notify(n *orrerypb.Notification) {
	w.post(actors.NotifierName, actors.NotifyDone{ID: n.GetId()})
}
func (w *world) Put(key string, _ []byte) { w.post(actors.ExecutorName, store.DiskDone{Key: key}) }
func (w *world) Delete(key string)        { w.post(actors.ExecutorName, store.DiskDone{Key: key}) }

type gossip struct{}

func (gossip) SetTags(map[string]string) {}
func (gossip) Leave()                    {}

type supervisor struct{ *world }

func (s supervisor) Start(p actors.StartProcess) {
	fence := orrery.Fence(p.Run.GetAttempt().GetFence())
	s.processes[fence] = &process{run: p.Run}
	s.post(actors.ExecutorName, actors.ProcessStarted{Fence: fence})
	switch p.Run.GetExecutorConfig()["command"] {
	case "true":
		s.end(fence, orrery.Result{Succeeded: true})
	case "false":
		s.end(fence, orrery.Result{ExitCode: 1, Reason: orrery.ReasonExit})
	}
}

func (w *world) end(fence orrery.Fence, r orrery.Result) {
	p := w.processes[fence]
	if p == nil || p.ended != nil {
		return
	}
	r.Started, r.Finished = w.start.Add(w.now), w.start.Add(w.now)
	p.ended = &r
	w.post(actors.ExecutorName, actors.ProcessEnded{Fence: fence, Result: r})
}

func (s supervisor) End(fence orrery.Fence, reason orrery.Reason) {
	s.end(fence, orrery.Result{ExitCode: 143, Reason: reason})
}
func (s supervisor) SetLease(time.Duration)       {}
func (s supervisor) SetLeased(orrery.Fence, bool) {}
func (s supervisor) Forget(fence orrery.Fence)    { delete(s.processes, fence) }

// finish ends the process of an execution that hangs.
func (w *world) finish(execution uint64, succeeded bool) {
	for fence, p := range w.processes {
		if p.run.GetAttempt().GetExecution() == execution {
			r := orrery.Result{Succeeded: succeeded}
			if !succeeded {
				r.ExitCode, r.Reason = 1, orrery.ReasonExit
			}
			w.end(fence, r)
		}
	}
}

// The API's dependencies.

func (w *world) Self() httpapi.Self { return httpapi.Self{Name: "a", Version: "1", Server: true} }
func (w *world) Leader() string     { return "a" }
func (w *world) Ready() error       { return nil }
func (w *world) Standing() httpapi.Standing {
	return httpapi.Standing{Leader: "a", CaughtUp: true}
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
	httpapi.Sent(ctx)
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
