// Package socket is the network stack of a simulated machine. It has listeners, streams and packets that behave like
// TCP and UDP on Linux, over frames that a network may lose, duplicate, reorder and delay.
//
// It implements a real protocol. A lost segment costs a timeout, a paused reader closes the window, and a machine
// that lost power leaves its peers with half-open connections until they send. Programs written for Linux face the
// same problems here.
//
// Differences from Linux:
//
//   - Sequence numbers have 64 bits, so data of an old connection is never mistaken for that of a new one.
//   - There is no selective acknowledgment. If several segments of a window are lost, each costs a round trip.
//   - There are no keepalives. An idle connection needs no timers.
//   - The death of a process resets its connections; see [Stack.Reset].
//   - TIME_WAIT has no timer. Expired connections are dropped when others finish.
//
// The package is driven by calls from one goroutine, and the caller provides all random numbers. The same calls
// produce the same segments.
package socket

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// Host is the part of the machine and the world that a stack uses.
type Host interface {
	// Now returns the machine's monotonic clock.
	Now() time.Duration
	// After calls f once after d, unless stop is called first. It is a timer of the machine's kernel, so it continues
	// while the agent is paused. It never calls f directly.
	After(d time.Duration, f func()) (stop func())
	// Send sends a segment of at most 1,400 bytes to another endpoint. It may be lost, duplicated, late or reordered.
	// The host may keep the segment, which must not be changed afterwards. Send must not call the stack.
	Send(to string, segment []byte)
}

// The ephemeral port range, as on Linux. Dial and port 0 use it.
const (
	firstFreePort = 32768
	freePorts     = 28232
)

// bufferMax is the size of each connection's two buffers, in bytes. Linux lets them grow to several megabytes, but
// this is enough to saturate any link of the simulated network.
const bufferMax = 256 << 10

// loopDelay is the latency of frames that a machine sends to itself. It is not 0, so that an
// exchange takes time.
const loopDelay = 10 * time.Microsecond

// loopMax limits the frames in transit from a machine to itself. More are dropped.
const loopMax = 4096

// peer identifies a connection of this machine.
type peer struct {
	port   uint16 // ours
	remote Address
}

// Stack holds the sockets of one machine.
type Stack struct {
	name   string
	host   Host
	chance *rand.Rand
	buffer int // bufferMax, or less in tests

	conns     map[peer]*Conn // without finished ones
	listeners map[uint16]*Listener
	packets   map[uint16]*Packets
	finished  timeWaits
	partial   []*partial // packets with missing fragments, oldest first
	packetID  uint32     // of the last packet
	lastID    uint64     // of the last connection; connections are reset in the order of their ids
	nextPort  uint32     // counted from firstFreePort: the least recently used port

	loop     [][]byte // frames to this machine itself
	stopLoop func()   // nil if loop is empty
	life     int      // number of power losses
}

// New returns the stack of the machine called name, without sockets. chance is its only source of randomness.
func New(name string, host Host, chance *rand.Rand) *Stack {
	s := &Stack{name: name, host: host, chance: chance, buffer: bufferMax}
	s.init()
	return s
}

// init gives s the state of a new stack.
func (s *Stack) init() {
	s.conns = make(map[peer]*Conn)
	s.listeners = make(map[uint16]*Listener)
	s.packets = make(map[uint16]*Packets)
	s.finished = timeWaits{}
	s.partial = nil
	s.loop = nil
	s.packetID = s.chance.Uint32()
	s.nextPort = s.chance.Uint32N(freePorts)
}

// Receive handles a frame from another endpoint. It drops invalid ones. It neither keeps nor changes frame.
func (s *Stack) Receive(from string, frame []byte) {
	if len(frame) == 0 {
		return
	}
	switch frame[0] {
	case kindStream:
		if g, ok := parseSegment(frame); ok {
			s.receiveSegment(from, &g)
		}
	case kindPacket:
		if f, ok := parseFragment(frame); ok {
			s.receiveFragment(from, &f)
		}
	}
}

func (s *Stack) receiveSegment(from string, g *segment) {
	at := peer{g.to, Address{from, g.from}}
	if c := s.conns[at]; c != nil {
		c.update(func() { c.receive(g) })
		return
	}
	if s.finished.receive(s, at, g) {
		return
	}
	if l := s.listeners[g.to]; l != nil && g.flags&(flagSYN|flagACK|flagRST) == flagSYN {
		l.acceptSYN(at, g)
		return
	}
	s.refuse(from, g)
}

// refuse answers a segment of an unknown connection with a reset.
func (s *Stack) refuse(to string, g *segment) {
	if g.has(flagRST) {
		return
	}
	reset := segment{flags: flagRST, from: g.to, to: g.from}
	if g.has(flagACK) {
		reset.seq = g.ack
	} else {
		reset.flags |= flagACK
		reset.ack = g.end()
		if g.has(flagSYN) {
			reset.ack++
		}
		if g.has(flagFIN) {
			reset.ack++
		}
	}
	s.send(to, reset.frame(0))
}

// send sends a frame, perhaps to this machine itself.
func (s *Stack) send(to string, frame []byte) {
	switch {
	case to != s.name:
		s.host.Send(to, frame)
	case len(s.loop) < loopMax:
		s.loop = append(s.loop, frame)
		if s.stopLoop == nil {
			s.stopLoop = s.host.After(loopDelay, s.deliverLoopback)
		}
	}
}

// deliverLoopback delivers the frames that this machine sent to itself.
func (s *Stack) deliverLoopback() {
	frames, life := s.loop, s.life
	s.loop = nil
	s.stopLoop = nil
	for _, frame := range frames {
		if s.life != life {
			return
		}
		s.Receive(s.name, frame)
	}
}

// portToListen returns the wanted port, or a free one for 0.
func (s *Stack) portToListen(wanted uint16, taken func(port uint16) bool) (uint16, error) {
	switch {
	case wanted == 0:
		return s.freePort(taken)
	case taken(wanted):
		return 0, ErrInUse
	}
	return wanted, nil
}

// freePort returns the least recently used free port.
func (s *Stack) freePort(taken func(port uint16) bool) (uint16, error) {
	for range freePorts {
		port := uint16(firstFreePort + s.nextPort)
		s.nextPort = (s.nextPort + 1) % freePorts
		if !taken(port) {
			return port, nil
		}
	}
	return 0, ErrInUse
}

// Reset acts like the kernel when the process that owns all sockets has died. It resets the connections, oldest
// first, and closes everything else. Connections that the process had already closed end normally. No Ready function
// is called. The stack is then ready for the next process.
//
// Linux would instead close the connections normally and deliver written data. Here, peers notice the death
// immediately, and data in transit may be lost.
func (s *Stack) Reset() {
	for _, c := range s.inOrder() {
		if !c.closed {
			c.abort()
			c.closed = true
		}
	}
	for _, l := range s.listeners { // in any order: their connections are gone, so nothing is sent
		l.closed = true
		l.queue = nil
		l.ready = nil
	}
	for _, p := range s.packets {
		p.shut()
	}
	clear(s.listeners)
	clear(s.packets)
}

// PowerLoss drops all state silently. Peers keep half-open connections until they send.
func (s *Stack) PowerLoss() {
	for _, c := range s.inOrder() {
		c.leave()
		c.closed = true
	}
	for _, l := range s.listeners {
		l.closed = true
		l.queue = nil
		l.ready = nil
	}
	for _, p := range s.packets {
		p.shut()
	}
	if s.stopLoop != nil {
		s.stopLoop()
		s.stopLoop = nil
	}
	s.life++
	s.init()
}

func (s *Stack) inOrder() []*Conn {
	all := make([]*Conn, 0, len(s.conns))
	for _, c := range s.conns {
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b *Conn) int { return cmp.Compare(a.id, b.id) })
	return all
}

// Address is one end of a connection, or the source or destination of a packet.
type Address struct {
	Host string // an endpoint of the network, such as "m1"
	Port uint16
}

// String returns host:port.
func (a Address) String() string { return a.Host + ":" + strconv.Itoa(int(a.Port)) }

// The errors of this package, besides [io.EOF]. They are never wrapped and can be compared with ==.
var (
	ErrWouldBlock = errors.New("socket: would block")              // try again when Ready calls back
	ErrInUse      = errors.New("socket: address in use")           // EADDRINUSE; for Dial and port 0: no port is free
	ErrRefused    = errors.New("socket: connection refused")       // nothing listens there
	ErrReset      = errors.New("socket: connection reset by peer") // the peer no longer knows the connection
	ErrTimedOut   = errors.New("socket: connection timed out")     // the peer has not answered for minutes

	// Closed by this side; for Write also after CloseWrite.
	ErrClosed = errors.New("socket: closed")

	ErrTooLarge = errors.New("socket: message too long for a packet") // EMSGSIZE
)
