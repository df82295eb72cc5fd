// Package memserver is one server in memory, for tests of the API and the command line. Its log commits each proposal
// at once, its notifications never fail, and its processes do what their commands say.
//
// [Serve] is enough for a client of the API. [Start] runs only the actors, for a test with its own API. With [New], the
// test also brings the host that runs the actors, and with it the clock.
package memserver

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Name is the name of the server.
const Name = "a"

// Host runs the actors.
type Host struct {
	Post func(actor string, msg any) // must not deliver before it returns
	Now  func() time.Time

	// Started is called for each process before it does anything. It may be nil.
	Started func(*orrerypb.RunAttempt)
}

// Machine implements the ports of the actors. It outlives their restarts, and is safe for concurrent use.
//
// A process behaves as the first word of its command says. TEXT is its output:
//
//	true, or any other   succeeds
//	false                fails with exit code 1
//	say TEXT             succeeds
//	fail TEXT            fails with exit code 127
//	hang                 runs until it is ended
type Machine struct {
	host Host

	// Output is that of the processes that succeed without a text.
	Output []byte

	mu        sync.Mutex
	index     uint64 // of the log's last entry
	term      uint64 // equals the incarnation: each start wins an election
	processes map[execution.Fence]*actors.ProcessFound
}

// New returns a machine whose log continues after an index.
func New(h Host, index uint64) *Machine {
	return &Machine{host: h, index: index, processes: map[execution.Fence]*actors.ProcessFound{}}
}

// Boot returns the ports for the next start of the agent, which inherits the processes of the previous one. boot has
// what the member offers. Once the actors have started, the caller must call Elect.
func (m *Machine) Boot(state *store.State, boot actors.ExecutorBoot) (ports actors.Ports, incarnation uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.term++
	boot.Server = true
	for _, fence := range slices.Sorted(maps.Keys(m.processes)) {
		boot.Processes = append(boot.Processes, *m.processes[fence])
	}
	for n := uint64(1); n < m.term; n++ {
		boot.Former = append(boot.Former, n)
	}
	return actors.Ports{
		Server: true, State: state, Executor: boot,
		Log: log{m}, Notify: devices{m}, Membership: devices{m}, Supervisor: supervisor{m},
		Roster: actors.RosterBoot{Member: actors.Member{Name: Name, Incarnation: m.term, Server: true}},
	}, m.term
}

// Elect makes the server the leader.
func (m *Machine) Elect() {
	m.host.Post(actors.StoreName, store.LeaderChanged{Term: m.term, Leader: Name})
	m.host.Post(actors.StoreName, store.LeadershipGained{Term: m.term})
}

// Commit commits a command that no actor has proposed.
func (m *Machine) Commit(command *orrerypb.Command) {
	entry, err := wire.EncodeEntry(&orrerypb.Entry{Term: m.term, Commands: []*orrerypb.Command{command}})
	if err != nil {
		panic("memserver: " + err.Error())
	}
	log{m}.Propose(0, m.term, entry)
}

// Running returns the attempts whose processes have not ended, oldest first.
func (m *Machine) Running() (all []*orrerypb.RunAttempt) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, fence := range slices.Sorted(maps.Keys(m.processes)) {
		if p := m.processes[fence]; p.Ended == nil {
			all = append(all, p.Run)
		}
	}
	return all
}

// Finish ends the processes of an execution that hangs.
func (m *Machine) Finish(id uint64, r execution.Result) {
	for _, run := range m.Running() {
		if a := run.GetAttempt(); a.GetExecution() == id {
			m.end(execution.Fence(a.GetFence()), r)
		}
	}
}

func (m *Machine) end(fence execution.Fence, r execution.Result) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.processes[fence]; p != nil && p.Ended == nil {
		r.Started = m.host.Now()
		r.Finished = m.host.Now()
		p.Ended = &r
		m.host.Post(actors.ExecutorName, actors.ProcessEnded{Fence: fence, Result: r})
	}
}

type supervisor struct{ *Machine }

func (s supervisor) Start(p actors.StartProcess) {
	fence := execution.Fence(p.Run.GetAttempt().GetFence())
	s.mu.Lock()
	s.processes[fence] = &actors.ProcessFound{Run: p.Run}
	s.mu.Unlock()
	if s.host.Started != nil {
		s.host.Started(p.Run)
	}
	s.host.Post(actors.ExecutorName, actors.ProcessStarted{Fence: fence})
	switch verb, text, _ := strings.Cut(p.Run.GetExecutorConfig()["command"], " "); verb {
	case "hang":
	case "say":
		tail := text[max(0, len(text)-execution.MaxOutputTail):]
		s.end(fence, execution.Result{Succeeded: true, Output: []byte(tail), Truncated: len(tail) < len(text)})
	case "fail":
		s.end(fence, execution.Result{
			ExitCode: 127,
			Reason:   execution.ReasonExit,
			Output:   []byte("exit status 127; output:\n" + text),
		})
	case "false":
		s.end(fence, execution.Result{ExitCode: 1, Reason: execution.ReasonExit})
	default:
		s.end(fence, execution.Result{Succeeded: true, Output: s.Output})
	}
}

func (s supervisor) End(fence execution.Fence, reason execution.Reason) {
	s.end(fence, execution.Result{ExitCode: 143, Reason: reason})
}

func (s supervisor) Forget(fence execution.Fence) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.processes, fence)
}

func (supervisor) SetLease(time.Duration)          {}
func (supervisor) SetLeased(execution.Fence, bool) {}

type log struct{ *Machine }

func (l log) Propose(_, term uint64, entry []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index++
	l.host.Post(actors.StoreName, store.Committed{Index: l.index, Term: term, Entry: entry})
}

func (l log) Verify(seq, _ uint64) {
	to := actors.DispatcherName
	if store.VerifierOf(seq) == store.VerifierGateway {
		to = actors.GatewayName
	}
	l.host.Post(to, store.Verified{Seq: seq, OK: true})
}

func (log) Servers() []string                          { return []string{Name} }
func (log) TransferLeadership()                        {}
func (log) Applied(uint64)                             {}
func (log) SnapshotChunk(uint64, uint64, []byte, bool) {}
func (log) Restored(uint64, error)                     {}

// devices are the disk, the gossip and the receivers of notifications.
type devices struct{ *Machine }

func (d devices) Notify(n *orrerypb.Notification) {
	d.host.Post(actors.NotifierName, actors.NotifyDone{ID: n.GetId()})
}

func (devices) SetTags(map[string]string) {}
func (devices) Leave()                    {}
