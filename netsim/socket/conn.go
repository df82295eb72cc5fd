package socket

import (
	"io"
	"time"
)

// state is the state of a connection.
type state uint8

const (
	synSent     state = iota // we sent a SYN
	synReceived              // we received a SYN and answered it
	open                     // either end may have finished sending
	gone                     // no more segments: finished, failed or closed
)

// never is an infinite deadline.
const never = time.Duration(1<<63 - 1)

// Conn is one end of a stream.
//
//	Dial → synSent ───SYN, ACK──▶ open ──FIN and its ACK both ways──▶ gone
//	 SYN → synReceived ──ACK──────▲  └──RST, timeout, data after Close──▲
type Conn struct {
	stack    *Stack
	id       uint64
	at       peer
	state    state
	listener *Listener // until it is accepted
	closed   bool      // by Close, or with its owner
	err      error     // why it failed
	ready    func()

	in  recvState
	out sendState

	// Deadlines, all served by one timer. It may fire early and is then set again, which is cheaper
	// than a new timer for each segment.
	retryAt time.Duration // retransmit, or probe the window
	ackAt   time.Duration // send a delayed acknowledgement
	endAt   time.Duration // stop waiting for the peer's FIN after Close
	armedAt time.Duration // when the timer fires
	disarm  func()        // of the timer; nil if armedAt is never
}

// Dial starts a connection and returns immediately. CanWrite becomes true when the connection is open or has
// failed. A machine can dial itself.
func (s *Stack) Dial(to Address) *Conn {
	port, err := s.freePort(func(port uint16) bool {
		at := peer{port, to}
		_, finished := s.finished.lookup(s.host.Now(), at)
		return s.listeners[port] != nil || s.conns[at] != nil || finished || to == Address{s.name, port}
	})
	if err != nil {
		return &Conn{stack: s, at: peer{0, to}, state: gone, err: err}
	}
	c := s.newConn(peer{port, to})
	c.sendSYN(flagSYN)
	c.arm()
	return c
}

func (s *Stack) newConn(at peer) *Conn {
	s.lastID++
	c := &Conn{stack: s, id: s.lastID, at: at, retryAt: never, ackAt: never, endAt: never, armedAt: never}
	c.out.start(s.chance.Uint64())
	s.conns[at] = c
	return c
}

// Ready sets a function to call when CanRead or CanWrite becomes true. It is called from within [Stack.Receive] or
// a timer, never from within a method of a socket, and may use all sockets. It is not called for conditions that
// are already true, so check them first. f may be nil.
func (c *Conn) Ready(f func()) { c.ready = f }

// Local returns the address of this end, Remote that of the other.
func (c *Conn) Local() Address  { return Address{c.stack.name, c.at.port} }
func (c *Conn) Remote() Address { return c.at.remote }

// Connecting reports whether a dial is still in progress.
func (c *Conn) Connecting() bool { return c.state < open }

// Err returns why the connection failed: [ErrRefused], [ErrReset], [ErrTimedOut], or [ErrInUse] if a dial found no
// free port. It is nil for a working connection and after a normal end.
func (c *Conn) Err() error { return c.err }

// CanRead reports whether Read would not block.
func (c *Conn) CanRead() bool {
	return c.in.unread() > 0 || c.in.done || c.state == gone || c.closed
}

// CanWrite reports whether there is enough buffer space to write, or Write would fail immediately. As on Linux, a
// third of the buffer must be free, so that a writer does not wake up for each acknowledged segment.
func (c *Conn) CanWrite() bool {
	return c.state == gone || c.closed ||
		(c.state == open && (c.out.fin || c.out.waiting() <= c.stack.buffer-c.stack.buffer/3))
}

// Read reads received data. It returns [ErrWouldBlock] if there is none, [io.EOF] after the peer's last byte, the
// error of Err after a failure and all data received before it, and [ErrClosed] after Close.
func (c *Conn) Read(p []byte) (int, error) {
	if c.closed {
		return 0, ErrClosed
	}
	if n := min(len(p), c.in.unread()); n > 0 || len(p) == 0 {
		c.in.get(c.in.read, p[:n])
		c.in.read += uint64(n)
		c.updateWindow()
		return n, nil
	}
	switch {
	case c.in.done:
		return 0, io.EOF
	case c.err != nil:
		return 0, c.err
	}
	return 0, ErrWouldBlock
}

// Write writes as much of p as fits, and returns how much that is. It returns [ErrWouldBlock] if nothing fits or
// the connection is not open yet, the error of Err after a failure, and [ErrClosed] after CloseWrite or Close.
func (c *Conn) Write(p []byte) (int, error) {
	switch {
	case c.closed || c.out.fin:
		return 0, ErrClosed
	case c.err != nil:
		return 0, c.err
	case c.state != open:
		return 0, ErrWouldBlock
	case len(p) == 0:
		return 0, nil
	}
	n := min(len(p), c.stack.buffer-c.out.waiting())
	if n <= 0 {
		return 0, ErrWouldBlock
	}
	c.out.append(p[:n])
	c.push()
	c.arm()
	return n, nil
}

// CloseWrite sends a FIN: no more data follows. Reading still works. It is a no-op if the connection is not open or
// CloseWrite was called before.
func (c *Conn) CloseWrite() {
	if c.state != open || c.out.fin {
		return
	}
	c.out.fin = true
	c.push()
	c.arm()
}

// Close closes the connection. Written data is still delivered, unless there is unread data: then the peer gets a
// reset, as on Linux. The Ready function is not called any more.
func (c *Conn) Close() {
	if c.closed {
		return
	}
	c.ready = nil
	switch {
	case c.state == gone:
	case c.state != open || c.in.unread() > 0:
		c.abort()
	default:
		c.CloseWrite()
		c.orphan()
		c.arm()
	}
	c.closed = true
	c.in.ring = nil
}

// update runs f, and then calls the Ready function if f has made the connection readable or writable.
func (c *Conn) update(f func()) {
	couldRead, couldWrite := c.CanRead(), c.CanWrite()
	waited := c.state == synReceived && c.listener != nil
	f()
	c.arm()
	switch {
	case waited && c.state == open:
		c.listener.enqueue(c)
	case c.ready != nil && ((c.CanRead() && !couldRead) || (c.CanWrite() && !couldWrite)):
		c.ready()
	}
}

// fail ends the connection with an error.
func (c *Conn) fail(err error) {
	c.err = err
	c.leave()
}

// abort ends the connection and resets the peer, if there is one.
func (c *Conn) abort() {
	if c.state != synSent && c.state != gone {
		c.emit(flagRST|flagACK, c.out.max, 0)
	}
	c.leave()
}

// finish ends the connection once both sides have sent and acknowledged everything.
func (c *Conn) finish() {
	if c.state == open && c.out.fin && c.out.una == c.out.end+1 && c.in.done {
		c.stack.finished.add(c.stack.host.Now(), c.at, timeWait{seq: c.out.max, ack: c.in.next, first: c.in.first})
		c.leave()
	}
}

// leave removes the connection from the stack. Received data can still be read.
func (c *Conn) leave() {
	if c.state == gone {
		return
	}
	if c.state == synReceived && c.listener != nil {
		c.listener.pending--
	}
	c.state = gone
	c.retryAt = never
	c.ackAt = never
	c.endAt = never
	c.armedAt = never
	if c.disarm != nil {
		c.disarm()
		c.disarm = nil
	}
	c.out.ring = nil
	delete(c.stack.conns, c.at)
}

// Timeouts as on Linux.
const (
	synTimeout    = time.Second            // before the first SYN is retransmitted
	minRTO        = 200 * time.Millisecond // minimum that a timeout adds to the round trip
	maxRTO        = 2 * time.Minute        // maximum between two tries
	synRetries    = 6                      // SYNs after the first: gives up after 127 s
	synAckRetries = 5                      // SYN-ACKs after the first: 63 s
	dataRetries   = 15                     // retransmissions, about 15 minutes
	orphanRetries = 8                      // the same after Close: under two minutes
	ackDelay      = 40 * time.Millisecond  // how long an acknowledgement waits to piggyback on data
	finTimeout    = time.Minute            // how long a closed connection waits for the peer's FIN
)

// arm makes sure that the timer fires no later than the first deadline.
func (c *Conn) arm() {
	at := min(c.retryAt, c.ackAt, c.endAt)
	if at >= c.armedAt {
		return
	}
	if c.disarm != nil {
		c.disarm()
	}
	c.armedAt = at
	c.disarm = c.stack.host.After(max(0, at-c.stack.host.Now()), c.wake)
}

// wake handles the timer.
func (c *Conn) wake() {
	c.armedAt = never
	c.disarm = nil
	c.update(func() {
		now := c.stack.host.Now()
		if now >= c.endAt {
			c.leave()
			return
		}
		if now >= c.ackAt {
			c.acknowledge()
		}
		if now >= c.retryAt {
			c.retry(now)
		}
	})
}

// retry retransmits what was not acknowledged in time, or gives up.
func (c *Conn) retry(now time.Duration) {
	c.out.tries++
	switch {
	case c.out.tries > c.maxRetries():
		c.fail(ErrTimedOut)
	case c.state == synSent:
		c.sendSYN(flagSYN)
	case c.state == synReceived:
		c.sendSYN(flagSYN | flagACK)
	default:
		if c.out.max != c.out.una {
			c.retryAt = now + min(c.out.timeout<<c.out.tries, maxRTO)
			c.out.collapse()
			c.push()
			return
		}
		c.out.probes = min(c.out.probes+1, dataRetries)
		c.retryAt = now + min(c.out.timeout<<c.out.probes, maxRTO)
		c.emit(flagACK, c.out.una-1, 0) // outside the peer's window, so the peer answers with its current window
	}
}

func (c *Conn) maxRetries() int {
	switch {
	case c.state == synSent:
		return synRetries
	case c.state == synReceived:
		return synAckRetries
	case c.closed:
		return orphanRetries
	}
	return dataRetries
}

// orphan sets a deadline for a closed connection if only the peer's FIN is missing.
func (c *Conn) orphan() {
	if c.state == open && c.out.fin && c.out.una == c.out.end+1 && c.endAt == never {
		c.endAt = c.stack.host.Now() + finTimeout
	}
}
