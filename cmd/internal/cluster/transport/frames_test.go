package transport

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// script is a scripted stream, which may violate the protocol.
type script struct {
	grpc.ServerStream
	ctx    context.Context
	frames [][]byte
}

func (s *script) Context() context.Context     { return s.ctx }
func (s *script) SendHeader(metadata.MD) error { return nil }
func (s *script) RecvMsg(v any) error {
	if len(s.frames) == 0 {
		return io.EOF
	}
	*v.(*[]byte), s.frames = s.frames[0], s.frames[1:]
	return nil
}

// from is a stream of member m, whose connection is known, that begins with incarnation.
func from(incarnation string, frames ...[]byte) *script {
	ctx := grpcpeer.NewContext(context.Background(), &grpcpeer.Peer{AuthInfo: authInfo{"m"}})
	return &script{
		ctx:    metadata.NewIncomingContext(ctx, metadata.Pairs(incarnationHeader, incarnation)),
		frames: frames,
	}
}

// receiver returns member n, whose gossip knows incarnation 5 of m.
func receiver(t testing.TB, deliver func(*orrerypb.Envelope)) *Transport {
	l, err := network.System().Listen(context.Background(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := New(Config{
		Self:        "n",
		Incarnation: 1,
		Network:     network.System(),
		Trust:       trust.Insecure(),
		Listener:    l,
		Log:         slog.New(slog.DiscardHandler),
		Address: func(member string) (string, uint64, bool) {
			incarnation, ok := map[string]uint64{"m": 5, "n": 1}[member]
			return l.Addr().String(), incarnation, ok
		},
		Deliver: func(_ string, _ proto.Message, e *orrerypb.Envelope) { deliver(e) },
	})
	t.Cleanup(func() { n.Close() })
	return n
}

func frameOf(t testing.TB, from string, incarnation uint64, to string) []byte {
	t.Helper()
	b, err := wire.EncodeEnvelope(
		&orrerypb.Envelope{FromMember: from, FromIncarnation: incarnation, ToMember: to, ToActor: "dispatcher"},
		&orrerypb.Heartbeat{Seq: 1},
	)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestRulesOfAStream(t *testing.T) {
	good := frameOf(t, "m", 5, "n")
	nobody := metadata.NewIncomingContext(
		grpcpeer.NewContext(context.Background(), &grpcpeer.Peer{AuthInfo: authInfo{"x"}}),
		metadata.Pairs(incarnationHeader, "5"),
	)
	for name, c := range map[string]struct {
		stream    *script
		delivered int
		want      string // of the error; "" for none
	}{
		"nothing":     {from("5"), 0, ""},
		"good frames": {from("5", good, good), 2, ""},
		"no peer":     {&script{ctx: context.Background()}, 0, "unidentified peer"},
		"no incarnation": {
			&script{ctx: metadata.NewIncomingContext(from("5").ctx, nil)}, 0, "0 incarnations",
		},
		"incarnation no number":    {from("-5", good), 0, `incarnation "-5"`},
		"incarnation 0":            {from("0", good), 0, `incarnation "0"`},
		"incarnation that is over": {from("4", frameOf(t, "m", 4, "n")), 0, "is over, 5 is known"},
		"newer than gossip knows": {
			from("6", frameOf(t, "m", 6, "n")), 0, "does another member have the same name?",
		},
		"an unknown name":               {&script{ctx: nobody}, 0, "member \"x\" is not known"},
		"frame of another member":       {from("5", good, frameOf(t, "x", 5, "n"), good), 1, `from member "x"`},
		"frame of an older incarnation": {from("5", good, frameOf(t, "m", 4, "n"), good), 1, "from incarnation 4"},
		"frame for another member":      {from("5", good, frameOf(t, "m", 5, "x"), good), 1, `for member "x"`},
		"a frame of a later kind":       {from("5", good, []byte("\x0a\x01m\x30\x63"), good), 2, ""},
		"an undecodable frame":          {from("5", good, []byte("junk"), good), 2, ""},
		"a frame without any bytes":     {from("5", good, nil, good), 2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			delivered := 0
			n := receiver(t, func(*orrerypb.Envelope) { delivered++ })
			n.incarnations.timeout = 0
			err := n.receive(c.stream)
			if (c.want == "" && err != nil) ||
				(c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want))) {
				t.Errorf("error is %v, want %q", err, c.want)
			}
			if delivered != c.delivered {
				t.Errorf("%d frames were delivered, want %d", delivered, c.delivered)
			}
		})
	}
}

// A restarted member is dialed as soon as it connects, without waiting for the backoff.
func TestIncomingStreamEndsBackoff(t *testing.T) {
	for name, c := range map[string]struct {
		stream *script
		waited time.Duration // at least
		next   time.Duration
	}{
		"the current incarnation": {from("5"), 0, minBackoff},
		"one that is over":        {from("4"), maxBackoff / 4, maxBackoff},
		"no stream came here":     {nil, maxBackoff / 4, maxBackoff},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := receiver(t, func(*orrerypb.Envelope) {})
				p := newPeer(n, "m")
				n.peers["m"] = p
				if c.stream != nil {
					_ = n.receive(c.stream) // refused, or at its end
				}
				began := time.Now()
				if next := p.backOff(maxBackoff / 2); next != c.next {
					t.Errorf("the next pause is %v, want %v", next, c.next)
				}
				if waited := time.Since(began); waited < c.waited || (c.waited == 0 && waited > 0) {
					t.Errorf("rested for %v, want %v at least", waited, c.waited)
				}
			})
		})
	}
}

// A sender that exceeds the maximum message size is cut off before it costs memory.
func TestAFrameThatIsTooLong(t *testing.T) {
	n := receiver(t, func(*orrerypb.Envelope) { t.Error("it was delivered") })
	n.Start()
	s, err := newPeer(n, "n").connect() // to itself, which is a member as any other
	if err != nil {
		t.Fatal(err)
	}
	_ = s.send(make([]byte, wire.MaxMessage+1)) // the error may come only with the end
	<-s.ended
	if s.err == nil || !strings.Contains(s.err.Error(), "larger than max") {
		t.Errorf("the stream ended with %v", s.err)
	}
	s.close()
}

// No input panics, and every delivered frame is from that member and incarnation, and for us.
func FuzzFrame(f *testing.F) {
	f.Add("5", frameOf(f, "m", 5, "n"))
	f.Add("6", frameOf(f, "m", 6, "n"))
	f.Add("4", frameOf(f, "x", 5, "n"))
	f.Add("", []byte("\x0a\x01m\x30\x63"))
	var life uint64
	n := receiver(f, func(e *orrerypb.Envelope) {
		if e.FromMember != "m" || e.FromIncarnation != life || e.ToMember != "n" || life != 5 {
			f.Errorf("delivered %v on a stream of m's incarnation %d", e, life)
		}
	})
	n.incarnations.timeout = 0
	f.Fuzz(func(t *testing.T, incarnation string, frame []byte) {
		s := from(incarnation, frame, frame)
		sender, _ := n.senderOf(s.Context())
		life = sender.incarnation
		_ = n.receive(s)
	})
}

// monologue is a connection whose peer has already sent everything.
type monologue struct {
	io.Reader
	io.Writer
}

func FuzzGreeting(f *testing.F) {
	good, err := appendStrings([]byte{magic}, raftProtocol, "m", "n")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add(good[:7])
	f.Add([]byte("GET / HTTP/1.1\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		in := strings.NewReader(string(b))
		g, err := readGreeting(monologue{in, io.Discard}, "n")
		if err != nil {
			return
		}
		again, err := appendStrings([]byte{magic}, g.protocol, g.from, g.to)
		if err != nil || string(again) != string(b[:len(b)-in.Len()]) || g.from == "" || (g.to != "" && g.to != "n") {
			t.Errorf("%q was heard as %+v, %v", b, g, err)
		}
	})
}

// Both sides of a greeting that is refused learn why.
func TestARefusedGreeting(t *testing.T) {
	for _, to := range []string{"n", ""} { // anybody
		if why := (greeting{protocol: raftProtocol, from: "m", to: to}).check("n"); why != "" {
			t.Errorf("n refuses a greeting to %q: %s", to, why)
		}
	}
	for name, g := range map[string]greeting{
		"no name":          {protocol: raftProtocol},
		"another member":   {protocol: raftProtocol, from: "m", to: "x"},
		"another protocol": {protocol: "gopher", from: "m"},
	} {
		here, there := net.Pipe()
		heard := make(chan error, 1)
		go func() {
			_, err := readGreeting(there, "n")
			heard <- err
		}()
		_, said := sendGreeting(here, g)
		if err := <-heard; err == nil || said == nil || !strings.Contains(said.Error(), `member "n" refuses`) {
			t.Errorf("%s: one side sees %v, the other %v", name, said, err)
		}
		here.Close()
		there.Close()
	}
	for length, fits := range map[int]bool{255: true, 256: false} {
		if _, err := appendStrings(nil, strings.Repeat("m", length)); (err == nil) != fits {
			t.Errorf("a name of %d bytes: %v", length, err)
		}
	}
}

// A truncated greeting or answer is an error, and so is a failed write.
func TestTruncatedGreeting(t *testing.T) {
	g := greeting{protocol: raftProtocol, from: "m", to: "n"}
	said, err := appendStrings([]byte{magic}, g.protocol, g.from, g.to)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := appendStrings([]byte{magic}, "n", "")
	if err != nil {
		t.Fatal(err)
	}
	for length := range said {
		if _, err := readGreeting(monologue{strings.NewReader(string(said[:length])), io.Discard}, "n"); err == nil {
			t.Errorf("%q was heard as a greeting", said[:length])
		}
	}
	for length := range answer {
		if _, err := sendGreeting(monologue{strings.NewReader(string(answer[:length])), io.Discard}, g); err == nil {
			t.Errorf("%q was taken for an answer", answer[:length])
		}
	}
	_, deaf := io.Pipe()
	deaf.CloseWithError(io.ErrClosedPipe)
	if _, err := sendGreeting(monologue{
		strings.NewReader(string(answer)), deaf,
	}, g); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("greeting a closed connection: %v", err)
	}
	if _, err := readGreeting(monologue{
		strings.NewReader(string(said)), deaf,
	}, "n"); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("answering a closed connection: %v", err)
	}
}

func TestClosedConnectionsAreForgotten(t *testing.T) {
	n := receiver(t, func(*orrerypb.Envelope) {})
	here, there := net.Pipe()
	defer there.Close()
	c, err := n.adopt(here, "m", false)
	if err != nil || len(n.conns) != 1 {
		t.Fatalf("%d connections, %v", len(n.conns), err)
	}
	if err := c.Close(); err != nil || len(n.conns) != 0 {
		t.Errorf("%d connections are still known, %v", len(n.conns), err)
	}
	if err := c.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a connection was closed twice: %v", err)
	}
	open := func() (there net.Conn, err error) {
		here, there := net.Pipe()
		_, err = n.adopt(here, "m", false)
		return there, err
	}
	ends := func(what string, there net.Conn) {
		t.Helper()
		if _, err := there.Read(make([]byte, 1)); !errors.Is(err, io.EOF) || len(n.conns) != 0 {
			t.Errorf("%s: %v; %d connections are known", what, err, len(n.conns))
		}
	}
	if there, err = open(); err != nil {
		t.Fatal(err)
	}
	n.CloseConns()
	ends("it has hung up", there)
	if there, err = open(); err != nil {
		t.Fatal(err)
	}
	n.Close()
	ends("it is closed", there)
	if there, err = open(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a connection after the end: %v", err)
	}
	ends("it was closed before", there)
}

// Closing a subListener closes the waiting connections and refuses later ones.
func TestClosedSubListener(t *testing.T) {
	d := newSubListener(nil)
	here, there := net.Pipe()
	if !d.offer(here) || d.Close() != nil || d.Close() != nil {
		t.Fatal("the listener does not open or close")
	}
	if _, err := there.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the waiting connection sees %v", err)
	}
	if d.offer(there) {
		t.Error("a closed listener accepts a connection")
	}
	if _, err := d.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a closed door gives %v", err)
	}
}

// Only a superseded incarnation is refused permanently.
func TestPermanentRefusal(t *testing.T) {
	for code, permanent := range map[codes.Code]bool{
		codeSuperseded:         true,
		codeUnknown:            false,
		codes.PermissionDenied: false,
	} {
		err := refusal{"m", status.Error(code, "why")}
		if errors.Is(err, ErrOver) != permanent || errors.Is(err, io.EOF) {
			t.Errorf("%v: want permanent = %t", code, permanent)
		}
	}
}
