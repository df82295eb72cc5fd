package executor_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// countingServer counts what it gets.
type countingServer struct {
	*httptest.Server
	opened, closed, requests atomic.Int32
	hangUps                  atomic.Int32  // how many of the next requests get no response
	respond                  chan struct{} // responses wait until it is closed
}

func newCountingServer(t *testing.T) *countingServer {
	s := &countingServer{respond: make(chan struct{})}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		s.requests.Add(1)
		if s.hangUps.Add(-1) >= 0 {
			panic(http.ErrAbortHandler)
		}
		<-s.respond
	}))
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			s.opened.Add(1)
		case http.StateClosed:
			s.closed.Add(1)
		}
	}
	t.Cleanup(s.Close)
	return s
}

// expect announces n calls to a server, and waits until it has a number of connections.
func (m *member) expect(s *countingServer, options map[string]string, n uint32, in time.Duration, connections int32) {
	m.Expect(actors.CallsExpected{
		In:    in,
		Calls: []*orrerypb.ExpectedCalls{{Executor: option.ExecutorHTTP, Options: options, Count: n}},
	})
	eventually(m.t, "the member has connected", func() bool { return s.opened.Load() >= connections })
}

func TestABurstUsesTheConnectionsThatWereOpenedForIt(t *testing.T) {
	const calls = 40
	for _, method := range []string{"GET", "POST"} {
		s, m := newCountingServer(t), newMember(t)
		s.Start()
		options := map[string]string{"url": s.URL, "method": method}
		m.expect(s, options, 2*calls, time.Hour, 2*calls) // the server may count one before the member has it
		if s.requests.Load() != 0 {
			t.Fatalf("%s: a request was sent in advance", method)
		}
		for fence := range uint64(calls) {
			m.Start(order(fence+1, option.ExecutorHTTP, options))
		}
		eventually(t, "all calls are open at once", func() bool { return s.requests.Load() == calls })
		close(s.respond)
		for fence := range execution.Fence(calls) {
			if r := m.wait(fence + 1); !r.Succeeded {
				t.Errorf("%s: %s", method, r.Output)
			}
		}
		if opened := s.opened.Load(); opened != 2*calls {
			t.Errorf("%s: %d connections, want %d", method, opened, 2*calls)
		}
		s.CloseClientConnections()
	}
}

func TestPreparedConnectionsAreClosedWhenTheirCallsEndOrNeverCome_long(t *testing.T) {
	longtest.Only(t)
	s, m := newCountingServer(t), newMember(t)
	s.Start()
	options := map[string]string{"url": s.URL}
	m.expect(s, options, 3, 2*time.Second, 3)
	m.Start(order(1, option.ExecutorHTTP, options))
	eventually(t, "the unused ones are closed", func() bool { return s.closed.Load() >= 2 })
	close(s.respond)
	if r := m.wait(1); !r.Succeeded || s.requests.Load() != 1 {
		t.Errorf("the call that outlasted them: %d requests, %s", s.requests.Load(), r.Output)
	}
	eventually(t, "all are closed", func() bool { return s.closed.Load() == s.opened.Load() })
}

func TestOnlyAReadIsRepeatedIfAPreparedConnectionBreaks(t *testing.T) {
	for method, requests := range map[string]int32{"GET": 2, "POST": 1} {
		s, m := newCountingServer(t), newMember(t)
		s.Start()
		close(s.respond)
		s.hangUps.Store(1)
		options := map[string]string{"url": s.URL, "method": method}
		m.expect(s, options, 2, time.Hour, 2)
		r := m.run(order(1, option.ExecutorHTTP, options))
		if s.requests.Load() != requests || r.Succeeded != (method == "GET") {
			t.Errorf("%s: %d requests, want %d; succeeded: %t", method, s.requests.Load(), requests, r.Succeeded)
		}
		if saysRepeated(r) != (requests == 2) {
			t.Errorf("%s: the output is %q", method, r.Output)
		}
		s.CloseClientConnections()
	}
}
