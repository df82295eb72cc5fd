// Package transport carries all traffic between members through one port each: actors' messages
// as frames in a stream, raft's connections, and HTTP requests for another member. Both sides
// of a connection are identified first.
//
// Messages may be lost or delayed, as the actors' port allows, but are never delivered to
// another incarnation of the receiver. The package does not interpret them.
package transport

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/lobby"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Config configures a transport. Fields without a comment are required.
type Config struct {
	Self        string
	Incarnation uint64

	Network  network.Network
	Trust    *trust.Trust
	Listener net.Listener // for the RPC port; the transport closes it

	// Address returns the address of a member's RPC port and its incarnation, according to
	// gossip. It must not block.
	Address func(member string) (address string, incarnation uint64, ok bool)

	// AwaitName returns nil once the member's name is accepted by the others, or an error if ctx ends
	// first. Until then, the transport makes no connections. Nil: it is accepted.
	AwaitName func(ctx context.Context) error

	// Cluster returns the id of the member's cluster, or "" if it has none yet. Frames and requests from members of
	// another cluster are refused. It must not block. It may be nil.
	Cluster func() string

	// Unknown is called when a member refuses this one because it does not know its incarnation
	// or name. It must not block. It may be nil.
	Unknown func(member string)

	// Deliver sends another member's message to an actor of this one. It is never called
	// concurrently for the same incarnation of a sender. It must not block.
	Deliver func(to string, msg proto.Message, from *orrerypb.Envelope)

	// HTTP handles requests from other members; see [Peer]. Nil: there are none.
	HTTP http.Handler

	Log *slog.Logger

	// Fault breaks connections in tests. Nil: none.
	Fault Fault
}

// Transport carries a member's traffic, from New to Close.
type Transport struct {
	cfg   Config
	ctx   context.Context // ends with Close
	close context.CancelFunc
	wg    sync.WaitGroup // of all goroutines

	lobby        *lobby.Lobby // of unidentified connections
	listeners    map[string]*subListener
	grpc         *grpc.Server
	web          *http.Server
	client       *http.Transport
	incarnations incarnations
	counts       counts
	logLimit     *rate.Limiter // limits log lines

	mu    sync.Mutex
	conns map[*conn]struct{} // all open ones
	peers map[string]*peer   // all that were sent something recently
}

// New returns a transport that does nothing before Start.
func New(cfg Config) *Transport {
	t := &Transport{
		cfg:          cfg,
		lobby:        lobby.New(maxHandshakes),
		listeners:    map[string]*subListener{},
		incarnations: incarnations{known: cfg.Address, timeout: gossipWait},
		logLimit:     rate.NewLimiter(rate.Every(time.Second), 5), // enough to see a pattern, too few to fill a disk
		conns:        map[*conn]struct{}{},
		peers:        map[string]*peer{},
	}
	if t.cfg.AwaitName == nil {
		t.cfg.AwaitName = func(context.Context) error { return nil }
	}
	t.ctx, t.close = context.WithCancel(context.Background())
	for _, protocol := range protocols {
		t.listeners[protocol] = newSubListener(cfg.Listener.Addr())
	}
	t.grpc = t.frameServer()
	t.web = t.httpServer()
	t.client = t.httpClient()
	return t
}

// Start starts listening, and sends the messages queued so far.
func (t *Transport) Start() {
	t.wg.Go(t.accept)
	t.wg.Go(func() { _ = t.grpc.Serve(t.listeners[frameProtocol]) })
	t.wg.Go(func() { _ = t.web.Serve(t.listeners[httpProtocol]) })
}

// Send sends a message to an actor of another member, or drops it if too many are waiting. It
// never blocks. The message may be modified afterwards.
func (t *Transport) Send(to actors.Address, msg proto.Message) {
	e := &orrerypb.Envelope{
		FromMember:      t.cfg.Self,
		FromIncarnation: t.cfg.Incarnation,
		ToMember:        to.Member,
		ToActor:         to.Actor,
	}
	b, err := wire.EncodeEnvelope(e, msg)
	if err != nil {
		t.counts.drop(dropInvalid)
		t.cfg.Log.Error("cannot send a message", "member", to.Member, "error", err)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		t.counts.drop(dropClosed)
		return
	}
	p := t.peers[to.Member]
	if p == nil {
		p = newPeer(t, to.Member)
		t.peers[to.Member] = p
		t.wg.Go(p.run)
	}
	p.push(b, isBulk(msg, len(b)))
}

// Close closes all connections and waits for all goroutines. The contexts of HTTP requests are
// cancelled.
func (t *Transport) Close() error {
	t.mu.Lock()
	t.close()
	t.mu.Unlock()
	err := t.cfg.Listener.Close()
	for _, d := range t.listeners {
		d.Close()
	}
	t.client.CloseIdleConnections()
	t.stopHTTP()
	t.CloseConns()
	t.grpc.Stop()
	t.wg.Wait()
	return err
}

// Reasons for dropping a frame.
type dropped int

const (
	dropFull    dropped = iota // too many wait for that member
	dropLate                   // it waited too long for a connection
	dropStale                  // its receiver's incarnation is over
	dropLost                   // the connection broke
	dropInvalid                // invalid or too long
	dropClosed                 // the transport was closed
	dropForeign                // received, but undecodable or for another member
	drops
)

var dropNames = [drops]string{"full", "late", "stale", "lost", "invalid", "closed", "foreign"}

// counts are the counters behind Stats.
type counts struct {
	sent, received, refused atomic.Uint64
	connected               atomic.Int64
	dropped                 [drops]atomic.Uint64
}

func (c *counts) drop(why dropped) { c.dropped[why].Add(1) }

// Stats are the transport's counters. All except the last three only grow.
type Stats struct {
	Sent, Received uint64            // frames
	Dropped        map[string]uint64 // frames, by reason: full, late, stale, lost, invalid, closed, foreign
	Refused        uint64            // rejected connections, and violations of the protocol on others

	Connected   int // members with an open connection for frames
	Queued      int // waiting frames
	QueuedBytes int // their size
}

// Stats returns the current counters.
func (t *Transport) Stats() Stats {
	s := Stats{
		Sent: t.counts.sent.Load(), Received: t.counts.received.Load(), Refused: t.counts.refused.Load(),
		Dropped: make(map[string]uint64, drops), Connected: int(t.counts.connected.Load()),
	}
	for i, name := range dropNames {
		s.Dropped[name] = t.counts.dropped[i].Load()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers {
		frames, bytes := p.queued()
		s.Queued += frames
		s.QueuedBytes += bytes
	}
	return s
}

// Fault breaks all traffic with a member for tests. It is queried continuously, so changes take
// effect immediately.
type Fault interface {
	// Drop cuts the member off: connections in both directions are closed, and refused while it
	// returns true.
	Drop(member string) bool

	// Delay returns how long data for the member is delayed.
	Delay(member string) time.Duration
}

// ended is an expired context, for queries that must not block.
var ended = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

var errCut = errors.New("cut off by a fault, on purpose")

func (t *Transport) cut(peer string) bool { return t.cfg.Fault != nil && t.cfg.Fault.Drop(peer) }

// Read returns no data while the member is cut off.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.t.cut(c.peer) {
		return 0, errors.Join(errCut, c.Close())
	}
	return n, err
}

func (c *conn) Write(b []byte) (int, error) {
	if c.dialed {
		if err := c.t.cfg.AwaitName(ended); err != nil { // another member has the name now
			return 0, errors.Join(err, c.Close())
		}
	}
	if c.t.cfg.Fault != nil {
		if d := c.t.cfg.Fault.Delay(c.peer); d > 0 {
			select {
			case <-time.After(d):
			case <-c.done:
			}
		}
		if c.t.cut(c.peer) {
			return 0, errors.Join(errCut, c.Close())
		}
	}
	return c.Conn.Write(b)
}
