package link

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// pingEvery is how long a worker lets a link be idle. Some balancers close a connection after 5 s.
	pingEvery = 3 * time.Second

	// deadAfter is the silence after which either end closes a link: TCP has repeated a ping four times by then.
	deadAfter = 9 * time.Second

	// window is how many bytes outside the urgent lane may be under way. Without it, the buffers of kernels and proxies
	// would put megabytes of output before a heartbeat. It takes 2 s at 1 Mbit/s.
	window     = 256 << 10
	creditStep = window / 8
)

var (
	errSilent  = fmt.Errorf("nothing was received for %v", deadAfter)
	errHungUp  = errors.New("the other end, or a proxy, has closed it")
	errBacklog = errors.New("the other end does not read")
	errClosed  = errors.New("the agent is stopping")
)

// violation is something that an agent never sends.
type violation struct{ error }

// receiver handles what arrives on a link, one call at a time. An error closes the link.
type receiver interface {
	receiveState(state []byte) error
	receiveMessage(to string, msg proto.Message) error
}

// conn is either end of a link. While it is idle, its only goroutine is the caller of run.
type conn struct {
	ws      *websocket.Conn
	ctx     context.Context // its cause is why the link was closed
	close   context.CancelCauseFunc
	counts  *counts
	budget  *budget // nil: the other end is trusted
	streams *streams
	pongs   chan struct{}
	ponged  atomic.Bool // at least once

	mu          sync.Mutex
	out         [lanes]outbox
	writing     bool
	underWay    int           // bytes of the window
	streamsNext bool          // the lanes that share the window alternate
	moved       chan struct{} // closed when the lane of streams has sent a chunk; nil: nobody waits
	heard, sent time.Time
	onHeard     func() // see whenHeard; may be nil
}

// newConn returns a link that serves the other end's requests with a handler. A server gives it a budget.
func newConn(ctx context.Context, ws *websocket.Conn, requests http.Handler, counts *counts, budget *budget) *conn {
	c := &conn{
		ws:     ws,
		counts: counts,
		budget: budget,
		pongs:  make(chan struct{}, 1),
		heard:  time.Now(),
		sent:   time.Now(),
	}
	c.ctx, c.close = context.WithCancelCause(ctx)
	c.streams = newStreams(c, requests, budget != nil)
	ws.SetReadLimit(maxChunk)
	// Ends read and write, for which a context would allocate each time.
	context.AfterFunc(c.ctx, func() { _ = ws.CloseNow() })
	return c
}

// run receives until the link is closed, and returns why. It sends a ping whenever the link was idle for ping.
func (c *conn) run(to receiver, ping time.Duration) error {
	c.watch(ping)
	c.close(c.read(to))
	return context.Cause(c.ctx)
}

// watch sends a ping if one is due, or closes a silent link. It repeats itself until the link is closed.
func (c *conn) watch(ping time.Duration) {
	unheard, unsent := c.silence()
	if unheard >= deadAfter || c.ctx.Err() != nil {
		c.close(errSilent) // an earlier cause stays
		return
	}
	idle := max(unheard, unsent)
	if idle >= ping {
		c.push(laneUrgent, kindPing, nil)
		idle = 0
	}
	time.AfterFunc(min(ping-idle, deadAfter-unheard), func() { c.watch(ping) })
}

// silence returns the time since something was received, and since something was sent.
func (c *conn) silence() (unheard, unsent time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.heard), time.Since(c.sent)
}

// whenHeard calls f once something was received since a time. It replaces an earlier f. f must not block.
func (c *conn) whenHeard(since time.Time, f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.heard.After(since) {
		f()
		return
	}
	c.onHeard = f
}

// hear records that something was received.
func (c *conn) hear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heard = time.Now()
	if c.onHeard != nil {
		c.onHeard()
		c.onHeard = nil
	}
}

// answers reports whether the other end answers a ping in time.
func (c *conn) answers(timeout time.Duration) bool {
	select {
	case <-c.pongs: // of an earlier ping
	default:
	}
	c.push(laneUrgent, kindPing, nil)
	select {
	case <-c.pongs:
		return true
	case <-c.ctx.Done():
	case <-time.After(timeout):
	}
	return false
}

// send queues a message in an envelope that has its addresses.
func (c *conn) send(e *orrerypb.Envelope, msg proto.Message) error {
	content, err := wire.EncodeEnvelope(e, msg)
	if err != nil {
		c.counts.dropped.Add(1)
		return err
	}
	c.counts.sent.Add(1)
	c.push(laneOf(msg), kindEnvelope, content)
	return nil
}

func laneOf(msg proto.Message) int {
	switch msg.(type) {
	case *orrerypb.Heartbeat, *orrerypb.HeartbeatGranted,
		*orrerypb.NotLeader, *orrerypb.AskLeader, *orrerypb.LeaderKnown:
		return laneUrgent
	}
	return laneMessages
}

// push queues a frame, and never blocks. Only envelopes may be lost, so if another does not fit, it closes the link.
func (c *conn) push(lane int, k kind, content []byte) {
	c.streams.pacer.pushed(k)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.out[lane].push(frame{k, content, time.Now()}):
		c.startWriter()
	case k == kindEnvelope:
		c.counts.dropped.Add(1)
	default:
		c.close(errBacklog)
	}
}

// awaitCapacity waits until at most two chunks wait in the lane of streams. It returns false if ctx ends first.
func (c *conn) awaitCapacity(ctx context.Context) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.out[laneStreams].bytes > 2*maxChunk && ctx.Err() == nil {
		if c.moved == nil {
			c.moved = make(chan struct{})
		}
		moved := c.moved
		c.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
	return ctx.Err() == nil
}

// startWriter starts write, unless it runs. The lock must be held.
func (c *conn) startWriter() {
	if !c.writing {
		c.writing = true
		go c.write()
	}
}

// write sends chunks until none can be sent.
func (c *conn) write() {
	const usual = 256 // bytes: a heartbeat or a grant
	for chunk := c.nextChunk(make([]byte, usual)); chunk != nil && c.ctx.Err() == nil; chunk = c.nextChunk(chunk) {
		if err := c.ws.Write(context.Background(), websocket.MessageBinary, chunk); err != nil {
			c.close(err)
		}
	}
}

// nextChunk overwrites a chunk with the next. If it returns nil, the writer must end.
func (c *conn) nextChunk(chunk []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	order, now := []int{laneUrgent, laneMessages, laneStreams}, time.Now()
	if c.underWay >= window {
		order = order[:1]
	} else if c.streamsNext {
		order[1], order[2] = order[2], order[1]
	}
	for _, lane := range order {
		var late uint64
		chunk, late = c.out[lane].fill(append(chunk[:0], byte(lane)), now)
		c.counts.dropped.Add(late)
		if len(chunk) == 1 {
			continue
		}
		c.sent = now
		if lane != laneUrgent {
			c.underWay = c.underWay + len(chunk)
			c.streamsNext = lane == laneMessages
			c.counts.bulk.Add(uint64(len(chunk)))
		}
		if lane == laneStreams && c.moved != nil {
			close(c.moved)
			c.moved = nil
		}
		return chunk
	}
	c.writing = false
	return nil
}

// read receives chunks, and delivers their frames itself.
func (c *conn) read(to receiver) error {
	var (
		in       [lanes]inbox
		buffer   bytes.Buffer
		consumed int // bytes of the window that were not credited yet
	)
	for {
		buffer.Reset()
		_, message, err := c.ws.Reader(context.Background())
		if err == nil {
			_, err = buffer.ReadFrom(message)
		}
		chunk := buffer.Bytes()
		switch {
		case errors.Is(err, websocket.ErrMessageTooBig), err == nil && (len(chunk) <= 1 || chunk[0] >= lanes):
			return violation{fmt.Errorf("a WebSocket message is not a chunk of 2 to %d bytes", maxChunk)}
		case errors.Is(err, io.EOF):
			return errHungUp
		case err != nil:
			return err
		}
		c.hear()
		c.budget.spend(c.ctx, len(chunk)) // the socket has charged for its frames
		if err := in[chunk[0]].add(chunk[1:], func(k kind, content []byte) error {
			return c.receive(k, content, to)
		}); err != nil {
			return err
		}
		if chunk[0] != laneUrgent {
			consumed += len(chunk)
			c.counts.bulk.Add(uint64(len(chunk)))
		}
		for ; consumed >= creditStep; consumed -= creditStep {
			c.push(laneUrgent, kindCredit, nil)
		}
	}
}

// receive handles one frame.
func (c *conn) receive(k kind, content []byte, to receiver) error {
	c.budget.spend(c.ctx, costFrame)
	if c.ctx.Err() != nil {
		return c.ctx.Err()
	}
	switch k {
	case kindEnvelope:
		e, msg, err := wire.DecodeEnvelope(content)
		if err == nil {
			c.counts.received.Add(1)
			return to.receiveMessage(e.GetToActor(), msg)
		}
		c.counts.dropped.Add(1)
		if c.budget != nil { // a server may run a later release
			return violation{err}
		}
	case kindState:
		return to.receiveState(content)
	case kindRequests, kindResponses:
		return c.streams.receive(k, content)
	case kindPing:
		c.push(laneUrgent, kindPong, nil)
	case kindPong:
		c.ponged.Store(true)
		c.streams.pacer.ponged()
		wake(c.pongs)
	case kindCredit:
		c.mu.Lock()
		c.underWay = max(0, c.underWay-creditStep)
		c.startWriter()
		c.mu.Unlock()
	default:
		return violation{fmt.Errorf("a frame has the unknown kind %d", k)}
	}
	return nil
}

// Stats describe the links of a hub or a worker. All but Up only grow.
type Stats struct {
	Up int

	Opened, Refused uint64 // links, and requests for one that failed
	Violations      uint64 // links that a hub closed because the worker broke the protocol

	Sent, Received uint64 // messages
	Dropped        uint64 // messages: there was no link, or too many waited, or for too long

	Throttled time.Duration // that a hub has made workers wait, in all
}

// counts are the counters behind Stats.
type counts struct {
	opened, refused, violations, sent, received, dropped, throttled atomic.Uint64

	bulk atomic.Uint64 // bytes outside the urgent lane, in both directions
}

func (c *counts) stats(up int) Stats {
	return Stats{
		Up:         up,
		Opened:     c.opened.Load(),
		Refused:    c.refused.Load(),
		Violations: c.violations.Load(),
		Sent:       c.sent.Load(),
		Received:   c.received.Load(),
		Dropped:    c.dropped.Load(),
		Throttled:  time.Duration(c.throttled.Load()),
	}
}
