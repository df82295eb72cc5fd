package transport_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// pipes is an in-memory network, on which hours pass as fast as the members become idle.
type pipes struct {
	network.Network // no packets

	mu        sync.Mutex
	listeners map[string]*pipeListener
	log       witness.Log  // of all members
	dialed    atomic.Int64 // where somebody listens
	tried     atomic.Int64
}

// mostTries exceeds what any test needs; further dials block forever.
const mostTries = 5000

type pipeListener struct {
	address string
	in      chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func (p *pipes) Listen(_ context.Context, address string) (net.Listener, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &pipeListener{address: address, in: make(chan net.Conn), closed: make(chan struct{})}
	p.listeners[address] = l
	return l, nil
}

func (p *pipes) Dial(ctx context.Context, address string) (net.Conn, error) {
	if p.tried.Add(1) > mostTries {
		<-ctx.Done()
	}
	p.mu.Lock()
	l := p.listeners[address]
	p.mu.Unlock()
	if l == nil {
		return nil, errors.New("connection refused")
	}
	here, there := net.Pipe()
	select {
	case l.in <- there:
		p.dialed.Add(1)
		return here, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.in:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error   { l.once.Do(func() { close(l.closed) }); return nil }
func (l *pipeListener) Addr() net.Addr { return pipeAddress(l.address) }

type pipeAddress string

func (pipeAddress) Network() string  { return "pipe" }
func (a pipeAddress) String() string { return string(a) }

// member starts a member on the network, which the others know from now on.
func (p *pipes) member(t *testing.T, b *book, name string, deliver func()) *transport.Transport {
	l, err := p.Listen(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	b.write(name, name, 1)
	m := transport.New(transport.Config{
		Self: name, Incarnation: 1, Network: p, Trust: trust.Insecure(), Listener: l, Address: b.address,
		Deliver: func(string, proto.Message, *orrerypb.Envelope) { deliver() },
		Log:     slog.New(slog.NewTextHandler(&p.log, nil)),
	})
	m.Start()
	t.Cleanup(func() { m.Close() })
	return m
}

var (
	shortMessage = &orrerypb.Heartbeat{Seq: 1}
	longMessage  = &orrerypb.ClientRequest{
		Request: &orrerypb.Request{RequestId: strings.Repeat("x", wire.MaxMessage/2)},
	}
)

func sendShort(m *transport.Transport) {
	m.Send(actors.Address{Member: "n", Actor: actors.DispatcherName}, shortMessage)
}

func sendLong(m *transport.Transport) {
	m.Send(actors.Address{Member: "n", Actor: actors.GatewayName}, longMessage)
}

// goroutinesHere counts the goroutines of a synctest bubble. The runtime has others now and then, for
// finalizers say. No two bubbles may run at once.
func goroutinesHere() int {
	stacks := make([]byte, 1<<20)
	return bytes.Count(stacks[:runtime.Stack(stacks, true)], []byte("synctest bubble"))
}

// Two members that talk for hours, with a silence now and then, need one connection for each talk
// and lose no message. Afterwards they have no more than after the first one.
func TestHoursOfTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, b := &pipes{listeners: map[string]*pipeListener{}}, newBook()
		var received atomic.Int64
		m := net.member(t, b, "m", func() {})
		net.member(t, b, "n", func() { received.Add(1) })

		const talks, beats = 3, 100
		sent, goroutines := int64(0), 0
		for talk := range talks {
			for i := range beats { // half an hour, and more than may wait at once
				if i%10 == 0 {
					sendLong(m)
				} else {
					sendShort(m)
				}
				sent++
				time.Sleep(18 * time.Second)
			}
			if s := m.Stats(); received.Load() != sent || s.Connected != 1 || s.Queued != 0 || s.QueuedBytes != 0 {
				t.Fatalf("of %d messages %d arrived: %+v", sent, received.Load(), s)
			}
			time.Sleep(time.Hour)
			if s := m.Stats(); s.Connected != 0 {
				t.Fatalf("after an hour of silence %d members are connected", s.Connected)
			}
			now := goroutinesHere()
			if talk == 0 {
				goroutines = now
			} else if now > goroutines {
				t.Fatalf("%d goroutines after talk %d, and %d after the first", now, talk+1, goroutines)
			}
		}
		if dialed := net.dialed.Load(); dialed != talks {
			t.Errorf("%d connections were made for %d talks", dialed, talks)
		}
	})
}

// A member that is away for long is tried now and then, and reached soon after it is back.
func TestAMemberThatIsAwayForLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		net, b := &pipes{listeners: map[string]*pipeListener{}}, newBook()
		b.write("n", "n", 1)
		m := net.member(t, b, "m", func() {})
		const seconds = 600
		for range seconds {
			sendShort(m)
			time.Sleep(time.Second)
		}
		if tried := net.tried.Load(); tried < seconds || tried > 2*seconds+10 {
			t.Errorf("it was tried %d times in %d seconds, want once or twice a second", tried, seconds)
		}
		var received atomic.Int64
		net.member(t, b, "n", func() { received.Add(1) })
		time.Sleep(2 * time.Second)
		if received.Load() == 0 {
			t.Errorf("two seconds after it was back it has heard nothing: %+v", m.Stats())
		}
	})
}

// A member that answers keepalives but accepts nothing does not block its sender forever.
func TestAMemberThatStopsReading(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		net, b := &pipes{listeners: map[string]*pipeListener{}}, newBook()
		stuck := make(chan struct{})
		var received atomic.Int64
		m := net.member(t, b, "m", func() {})
		net.member(t, b, "n", func() { <-stuck; received.Add(1) })
		for range 3 {
			sendLong(m)
		}
		time.Sleep(time.Minute)
		if s := m.Stats(); s.Dropped["lost"] == 0 || s.Queued != 0 {
			t.Errorf("after a minute: %+v, want one that was lost and none that waits", s)
		}
		close(stuck)
		time.Sleep(time.Minute)
		before := received.Load()
		sendShort(m)
		time.Sleep(time.Second)
		if received.Load() != before+1 {
			t.Errorf("it takes messages again, and gets none: %+v", m.Stats())
		}
	})
}

// Either side closes a connection that stays silent.
func TestHandshakeTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		net, b := &pipes{listeners: map[string]*pipeListener{}}, newBook()
		m := net.member(t, b, "m", func() {})
		silent, err := net.Listen(t.Context(), "n")
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		b.write("n", "n", 1)
		for name, begin := range map[string]func() (io.Reader, error){
			"the dialing side": func() (io.Reader, error) { return net.Dial(t.Context(), "m") },
			"the dialed side": func() (io.Reader, error) {
				sendShort(m)
				return silent.Accept() // it is greeted, and does not answer
			},
		} {
			c, err := begin()
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			_, _ = io.Copy(io.Discard, c)
			if took := time.Since(began); took > 10*time.Second {
				t.Errorf("%s may be silent for %v", name, took)
			}
		}
	})
}

// Closing the transport does not log its interrupted connections as rejected.
func TestCloseLogsNoRejections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		net, b := &pipes{listeners: map[string]*pipeListener{}}, newBook()
		m := net.member(t, b, "m", func() {})
		c, err := net.Dial(t.Context(), "m")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := m.Close(); err != nil || net.log.String() != "" {
			t.Errorf("%v; the log says %s", err, &net.log)
		}
	})
}

// A superseded incarnation is refused immediately, and retries with backoff.
func TestARefusedSenderBacksOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		net, b := &pipes{listeners: map[string]*pipeListener{}}, newBook()
		m := net.member(t, b, "m", func() {})
		net.member(t, b, "n", func() { t.Error("it is heard") })
		b.write("m", "m", 2)
		const seconds = 300
		for range seconds {
			sendShort(m)
			time.Sleep(time.Second)
		}
		if tried := net.tried.Load(); tried < seconds/2 || tried > 2*seconds+10 {
			t.Errorf("it tried %d times in %d seconds, want once or twice a second", tried, seconds)
		}
		if err := m.Refusal("n"); !errors.Is(err, transport.ErrOver) {
			t.Errorf("it is refused because %v", err)
		}
		if err := m.Refusal("nobody"); err != nil {
			t.Errorf("a member that was sent nothing refuses: %v", err)
		}
	})
}
