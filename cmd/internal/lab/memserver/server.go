package memserver

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// slots is more than any test runs at once.
const slots = 100

// executors are those that a [Server] offers.
var executors = []string{"http", "shell"}

// Server is a [Machine] whose actors run on the agent's host, and so on the real clock. It is the leader from the start.
type Server struct {
	Host     *host.Host
	Machine  *Machine
	Output   *spool.Dir        // has the text of the commands say and hang
	Observer *observe.Observer // receives the actors' events

	reported chan struct{} // closed once Observer has the report of the server's first heartbeat
}

// Start starts a server. The server stops and closes the state when
// the test ends. started is called for each process before it does anything, and may be nil.
func Start(t testing.TB, state *store.State, started func(*orrerypb.RunAttempt)) *Server {
	t.Helper()
	output, err := spool.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Output: output, Observer: observe.New(slog.New(slog.DiscardHandler))}
	s.reported = make(chan struct{})
	noteReport := sync.OnceFunc(func() { close(s.reported) })
	emit := func(actor string, event any) {
		s.Observer.Emit(actor, event)
		if _, isReport := event.(actors.MemberReported); isReport {
			noteReport()
		}
	}
	s.Observer.Serve(observe.Server{
		StartIndex: func() (uint64, bool) { return 0, true },
		Jobs:       func(int) ([]*orrerypb.JobState, int, bool) { return nil, 0, false },
	})
	booted := time.Now().Add(-time.Hour) // the kernel's boot clock would not follow the virtual time of synctest
	s.Host = host.New(host.Config{
		Boot:        func() time.Duration { return time.Since(booted) },
		Self:        Name,
		Incarnation: 1,
		Send:        func(actors.Address, proto.Message) {},
		Emit:        emit,
		Failed:      func(err error) { t.Error(err) },
	})
	start := func(run *orrerypb.RunAttempt) {
		if started != nil {
			started(run)
		}
		if verb, text, _ := strings.Cut(run.GetExecutorConfig()["command"], " "); verb == "say" || verb == "hang" {
			s.Say(run, text)
		}
	}
	s.Machine = New(Host{Post: s.Host.Post, Now: time.Now, Started: start}, state.Index())
	s.Machine.Output = []byte("brief")
	ports, _ := s.Machine.Boot(state, actors.ExecutorBoot{Slots: slots, Executors: executors})
	if err := s.Host.Start(ports); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		s.Host.Stop()
		state.Close()
	})
	s.Machine.Elect()
	return s
}

// Report shows a member as if its heartbeat had said r. It first waits for the server's one real report, which would
// otherwise replace r.
func (s *Server) Report(r actors.MemberReported) {
	<-s.reported
	s.Observer.Emit("", r)
}

// Say writes text to the stdout of an attempt.
func (s *Server) Say(run *orrerypb.RunAttempt, text string) {
	a := run.GetAttempt()
	out := s.Output.Writer(execution.AttemptID{
		Execution: execution.ID(a.GetExecution()),
		Slot:      int(a.GetSlot()),
		N:         int(a.GetN()),
	})
	out.Write(spool.Stdout, []byte(text))
}
