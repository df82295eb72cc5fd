package socket

import "time"

// sendSYN sends a SYN and schedules its retransmission.
func (c *Conn) sendSYN(flags uint8) {
	c.emit(flags, c.out.first, 0)
	c.retryAt = c.stack.host.Now() + synTimeout<<c.out.tries
}

// receive handles a segment.
func (c *Conn) receive(g *segment) {
	switch c.state {
	case synSent:
		c.receiveSynSent(g)
	case synReceived:
		if c.receiveSynReceived(g) {
			c.receiveOpen(g)
		}
	case open:
		c.receiveOpen(g)
	}
}

// receiveSynSent handles a segment in state SYN-SENT.
func (c *Conn) receiveSynSent(g *segment) {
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
	default: // simultaneous open
		c.in.start(g)
		c.state = synReceived
		c.out.tries = 0
		c.sendSYN(flagSYN | flagACK)
	}
}

// receiveSynReceived handles a segment in state SYN-RECEIVED. It returns true if the connection has opened and the
// segment may have more to process.
func (c *Conn) receiveSynReceived(g *segment) bool {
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

// backlog limits a listener's unaccepted connections. Further SYNs are dropped and the peer retries, as on Linux,
// where 128 was the default for twenty years.
const backlog = 128

// Listener accepts connections to a port.
type Listener struct {
	stack   *Stack
	port    uint16
	queue   []*Conn // open, but not accepted
	pending int     // number of connections in the queue or in a handshake
	ready   func()
	closed  bool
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
	l.pending--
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
	l.closed = true
	l.queue = nil
	l.ready = nil
	delete(l.stack.listeners, l.port)
	for _, c := range l.stack.inOrder() {
		if c.listener == l {
			c.abort()
			c.closed = true
		}
	}
}

// acceptSYN answers a SYN.
func (l *Listener) acceptSYN(at peer, g *segment) {
	if l.pending >= backlog {
		return
	}
	l.pending++
	c := l.stack.newConn(at)
	c.listener = l
	c.state = synReceived
	c.in.start(g)
	c.sendSYN(flagSYN | flagACK)
	c.arm()
}

// enqueue adds an open connection to the queue.
func (l *Listener) enqueue(c *Conn) {
	l.queue = append(l.queue, c)
	if len(l.queue) == 1 && l.ready != nil {
		l.ready()
	}
}

// timeWaitFor is how long a finished connection stays in TIME_WAIT, as on Linux, so that it can acknowledge the
// peer's FIN again if the first acknowledgement was lost.
const timeWaitFor = time.Minute

// maxTimeWait limits the connections in TIME_WAIT; the oldest are dropped. If the peer of a dropped one sends again,
// it gets a reset, but it has received everything by then.
const maxTimeWait = 4096

// timeWait is the state of a connection in TIME_WAIT.
type timeWait struct {
	until    time.Duration
	seq, ack uint64 // of the last acknowledgement
	first    uint64 // the sequence number of the peer's SYN
}

// timeWaits holds the finished connections. They need no timer, because adding one removes the expired ones.
type timeWaits struct {
	by    map[peer]timeWait
	order []expiry // oldest first; some may have been replaced since
}

type expiry struct {
	at    peer
	until time.Duration
}

func (f *timeWaits) add(now time.Duration, at peer, w timeWait) {
	if f.by == nil {
		f.by = make(map[peer]timeWait)
	}
	w.until = now + timeWaitFor
	f.by[at] = w
	f.order = append(f.order, expiry{at, w.until})
	for f.order[0].until <= now || len(f.order) > maxTimeWait {
		if old := f.order[0]; f.by[old.at].until == old.until {
			delete(f.by, old.at)
		}
		f.order = f.order[1:]
	}
}

// lookup returns the remaining state of a connection, unless it has expired.
func (f *timeWaits) lookup(now time.Duration, at peer) (w timeWait, found bool) {
	w, found = f.by[at]
	return w, found && now < w.until
}

// receive answers a segment of a finished connection. It returns false if there is no such connection, or if the
// segment starts a new one.
func (f *timeWaits) receive(s *Stack, at peer, g *segment) bool {
	w, found := f.lookup(s.host.Now(), at)
	switch {
	case !found:
		return false
	case g.has(flagRST):
		return true
	case g.has(flagSYN):
		// Drop a late copy of the connection's own SYN. Any other SYN starts a new connection. The caller rejects an
		// answer to a late copy of our SYN.
		return !g.has(flagACK) && g.seq == w.first
	case g.has(flagFIN) || len(g.data) > 0:
		ack := segment{
			flags: flagACK,
			from:  g.to,
			to:    g.from,
			seq:   w.seq,
			ack:   w.ack,
			stamp: stamp(s.host.Now()),
			echo:  g.stamp,
		}
		s.send(at.remote.Host, ack.frame(0))
	}
	return true
}
