package socket

import "time"

// sayHello sends a SYN, and sets the time to repeat it.
func (c *Conn) sayHello(flags uint8) {
	c.emit(flags, c.out.first, 0)
	c.retryAt = c.stack.host.Now() + helloAfter<<c.out.tries
}

// receive handles a segment.
func (c *Conn) receive(g *segment) {
	switch c.state {
	case opening:
		c.receiveAnswer(g)
	case answering:
		if c.receiveLast(g) {
			c.receiveOpen(g)
		}
	case open:
		c.receiveOpen(g)
	}
}

// receiveAnswer handles a segment while we wait for the answer to our SYN.
func (c *Conn) receiveAnswer(g *segment) {
	if g.has(flagACK) && g.ack != c.out.max {
		c.stack.refuse(c.at.remote.Host, g) // it belongs to another connection with these ports
		return
	}
	switch {
	case g.has(flagRST):
		if g.has(flagACK) {
			c.fail(ErrRefused)
		}
	case !g.has(flagSYN):
	case g.has(flagACK):
		c.in.start(g)
		c.established(g)
		c.acknowledge()
	default: // both ends dialed each other
		c.in.start(g)
		c.state = answering
		c.out.tries = 0
		c.sayHello(flagSYN | flagACK)
	}
}

// receiveLast handles a segment while we wait for the acknowledgement of our answer to a SYN. It
// returns true if the connection is now open and the segment may have more to process.
func (c *Conn) receiveLast(g *segment) bool {
	switch {
	case g.has(flagRST):
		if c.in.wants(g.seq) {
			c.fail(ErrRefused)
		}
	case g.has(flagSYN) && !g.has(flagACK):
		if g.seq == c.in.first {
			c.emit(flagSYN|flagACK, c.out.first, 0)
		} else {
			c.acknowledge() // the peer has restarted; it will answer with a reset
		}
	case !g.has(flagACK):
	case g.ack != c.out.max:
		c.stack.refuse(c.at.remote.Host, g)
	case g.has(flagSYN) && g.seq != c.in.first:
	default:
		c.established(g)
		return !g.has(flagSYN)
	}
	return false
}

func (c *Conn) established(g *segment) {
	c.state = open
	c.retryAt = never
	if c.out.tries == 0 {
		c.out.sample(stamp(c.stack.host.Now()) - g.echo)
	}
	c.out.tries = 0
	c.out.una = g.ack
	c.out.right = g.ack + uint64(g.window)
}

// backlog limits the connections of a listener that were not accepted yet. Further SYNs are
// dropped, and the peer tries again, as on Linux, where 128 was the limit for twenty years.
const backlog = 128

// Listener accepts connections to a port.
type Listener struct {
	stack  *Stack
	port   uint16
	queue  []*Conn // open, but not accepted
	begun  int     // number of connections in the queue or in a handshake
	ready  func()
	closed bool
}

// Listen opens a port for connections; 0 means any free port. It fails with [ErrInUse].
func (s *Stack) Listen(port uint16) (*Listener, error) {
	port, err := s.portToListen(port, func(port uint16) bool { return s.listeners[port] != nil })
	if err != nil {
		return nil, err
	}
	l := &Listener{stack: s, port: port}
	s.listeners[port] = l
	return l, nil
}

// Ready sets a function to call when CanAccept becomes true. It is called from within [Stack.Receive] or a
// timer, never from within a method of a socket, and may use all sockets.
func (l *Listener) Ready(f func()) { l.ready = f }

// CanAccept reports whether Accept would not block.
func (l *Listener) CanAccept() bool { return l.closed || len(l.queue) > 0 }

// Accept returns the connection that has waited longest. It may have failed in the meantime. Errors are
// [ErrWouldBlock] and [ErrClosed].
func (l *Listener) Accept() (*Conn, error) {
	switch {
	case l.closed:
		return nil, ErrClosed
	case len(l.queue) == 0:
		return nil, ErrWouldBlock
	}
	c := l.queue[0]
	l.queue[0] = nil
	l.queue = l.queue[1:]
	l.begun--
	c.listener = nil
	return c, nil
}

// Address returns the address on which it listens.
func (l *Listener) Address() Address { return Address{l.stack.name, l.port} }

// Close frees the port and resets connections that were not accepted. Further calls do nothing.
func (l *Listener) Close() {
	if l.closed {
		return
	}
	l.closed, l.queue, l.ready = true, nil, nil
	delete(l.stack.listeners, l.port)
	for _, c := range l.stack.inOrder() {
		if c.listener == l {
			c.abort()
			c.closed = true
		}
	}
}

// greet answers a SYN.
func (l *Listener) greet(at peer, g *segment) {
	if l.begun >= backlog {
		return
	}
	l.begun++
	c := l.stack.newConn(at)
	c.listener = l
	c.state = answering
	c.in.start(g)
	c.sayHello(flagSYN | flagACK)
	c.arm()
}

// welcome adds an open connection to the queue.
func (l *Listener) welcome(c *Conn) {
	l.queue = append(l.queue, c)
	if len(l.queue) == 1 && l.ready != nil {
		l.ready()
	}
}

// rememberFor is how long a finished connection is remembered, to acknowledge the peer's FIN again if the
// first acknowledgement was lost: TIME_WAIT, as long as on Linux.
const rememberFor = time.Minute

// rememberMax limits the finished connections that are remembered; the oldest ones are dropped. If
// the peer of a dropped one sends again, it gets a reset, but it has received everything by then.
const rememberMax = 4096

// farewell is the remaining state of a finished connection.
type farewell struct {
	until    time.Duration
	seq, ack uint64 // of the last acknowledgement
	first    uint64 // the sequence number of the peer's SYN
}

// farewells are the finished connections. They need no timer, because adding one removes the expired ones.
type farewells struct {
	by    map[peer]farewell
	order []leaving // oldest first; some may have been replaced since
}

type leaving struct {
	at    peer
	until time.Duration
}

func (f *farewells) add(now time.Duration, at peer, w farewell) {
	if f.by == nil {
		f.by = make(map[peer]farewell)
	}
	w.until = now + rememberFor
	f.by[at] = w
	f.order = append(f.order, leaving{at, w.until})
	for f.order[0].until <= now || len(f.order) > rememberMax {
		if old := f.order[0]; f.by[old.at].until == old.until {
			delete(f.by, old.at)
		}
		f.order = f.order[1:]
	}
}

// recall returns the remaining state of a connection, unless it has expired.
func (f *farewells) recall(now time.Duration, at peer) (w farewell, found bool) {
	w, found = f.by[at]
	return w, found && now < w.until
}

// receive answers a segment of a finished connection. It returns false if there is no such
// connection, or if the segment begins a new one.
func (f *farewells) receive(s *Stack, at peer, g *segment) bool {
	w, found := f.recall(s.host.Now(), at)
	switch {
	case !found:
		return false
	case g.has(flagRST):
		return true
	case g.has(flagSYN):
		// Drop a late copy of the connection's own SYN. Any other SYN begins a new connection. An
		// answer to a late copy of our SYN is refused by the caller.
		return !g.has(flagACK) && g.seq == w.first
	case g.has(flagFIN) || len(g.data) > 0:
		ack := segment{flags: flagACK, from: g.to, to: g.from, seq: w.seq, ack: w.ack, stamp: stamp(s.host.Now()), echo: g.stamp}
		s.send(at.remote.Host, ack.frame(0))
	}
	return true
}
