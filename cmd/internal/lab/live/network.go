//go:build linux

package live

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Pair is the link from one member to another.
type Pair struct{ From, To string }

// Noise is a random disturbance. Drop, Duplicate and Corrupt are in parts per million.
type Noise struct {
	Drop      uint32 // a gossip packet is lost; stream data is delayed by retransmitDelay
	Duplicate uint32 // a packet arrives twice; no effect on streams
	Corrupt   uint32 // a bit flips
	Delay     Span
}

// Span is a range from which a duration is drawn.
type Span struct{ Lo, Hi time.Duration }

// retransmitDelay is how long a stream takes to resend lost data: Linux's minimum retransmission timeout.
const retransmitDelay = 200 * time.Millisecond

// Links is the network between the members, with its faults. All traffic between members passes through relays, which
// ask Links what happens to each chunk.
//
// It works above TCP: lost stream data arrives late, and during a cut existing connections hang and new ones
// cannot be made.
type Links struct {
	mu      sync.Mutex
	faults  map[string]*linkFault
	chance  *rand.Rand
	changed chan struct{} // closed and replaced whenever a fault starts or ends
}

type linkFault struct {
	cut   bool
	held  bool // packets wait for the end of the cut
	noise Noise
	pairs []Pair
}

func newLinks(seed uint64) *Links {
	return &Links{faults: map[string]*linkFault{}, chance: rand.New(rand.NewPCG(seed, 1)), changed: make(chan struct{})}
}

// Cut blocks the pairs until EndFault is called with the same name.
func (l *Links) Cut(name string, pairs ...Pair) { l.put(name, &linkFault{cut: true, pairs: pairs}) }

// Clog holds all traffic on the pairs until EndFault is called with the same name, which releases it in one burst.
func (l *Links) Clog(name string, pairs ...Pair) {
	l.put(name, &linkFault{cut: true, held: true, pairs: pairs})
}

// Disturb adds noise to the pairs until EndFault is called with the same name.
func (l *Links) Disturb(name string, noise Noise, pairs ...Pair) {
	l.put(name, &linkFault{noise: noise, pairs: pairs})
}

// EndFault ends the fault called name, if there is one.
func (l *Links) EndFault(name string) { l.put(name, nil) }

// HealAll ends every fault.
func (l *Links) HealAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.faults)
	l.broadcast()
}

// Heal ends every fault on the pairs. Other pairs are not affected.
func (l *Links) Heal(pairs ...Pair) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.faults {
		f.pairs = slices.DeleteFunc(slices.Clone(f.pairs), func(p Pair) bool { return slices.Contains(pairs, p) })
	}
	l.broadcast()
}

func (l *Links) put(name string, f *linkFault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f == nil {
		delete(l.faults, name)
	} else {
		l.faults[name] = f
	}
	l.broadcast()
}

// broadcast wakes all waiters for a change.
func (l *Links) broadcast() {
	close(l.changed)
	l.changed = make(chan struct{})
}

// open reports whether a pair is not cut. If it is cut, changed is closed when that may have changed.
func (l *Links) open(p Pair) (ok bool, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.faults {
		if f.cut && slices.Contains(f.pairs, p) {
			return false, l.changed
		}
	}
	return true, nil
}

// fate is what happens to a chunk of data.
type fate struct {
	lost, doubled, damaged bool
	delay                  time.Duration
}

// draw randomly decides the fate of a chunk, ignoring cuts.
func (l *Links) draw(p Pair) fate {
	l.mu.Lock()
	defer l.mu.Unlock()
	var n Noise
	for _, f := range l.faults {
		if !f.cut && slices.Contains(f.pairs, p) {
			n.Drop = n.Drop + f.noise.Drop
			n.Duplicate = n.Duplicate + f.noise.Duplicate
			n.Corrupt = n.Corrupt + f.noise.Corrupt
			n.Delay.Lo = n.Delay.Lo + f.noise.Delay.Lo
			n.Delay.Hi = n.Delay.Hi + f.noise.Delay.Hi
		}
	}
	return fate{
		lost: l.happens(n.Drop), doubled: l.happens(n.Duplicate), damaged: l.happens(n.Corrupt),
		delay: n.Delay.Lo + time.Duration(l.chance.Int64N(int64(n.Delay.Hi-n.Delay.Lo)+1)),
	}
}

func (l *Links) happens(ppm uint32) bool { return l.chance.Uint32N(1_000_000) < ppm }

// blocked returns the effect of cuts on a packet: it is lost, or it must wait until changed is closed.
func (l *Links) blocked(p Pair) (lost bool, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.faults {
		if !f.cut || !slices.Contains(f.pairs, p) {
			continue
		}
		if !f.held {
			return true, nil
		}
		changed = l.changed
	}
	return false, changed
}

// A relay listens at a member's advertised address and forwards traffic to the member as far as the links allow, so
// network faults need no support in the agent.
type relay struct {
	to     string // the member
	front  string // the advertised address
	back   string // where the member listens
	links  *Links
	dialer func(net.Addr, net.Addr) (member string, ok bool) // returns the member that opened a connection
	source func(netip.Addr) (member string, ok bool)         // returns the sender of a packet
	sender func(member string) net.PacketConn                // returns the socket at a member's advertised address

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	streams []net.Listener
	packets net.PacketConn

	mu    sync.Mutex
	conns map[net.Conn]bool
}

// The ports of each member, the same for both of its addresses.
const (
	gossipPort = "8946"
	rpcPort    = "6868"
	httpPort   = "8080"
)

// listen opens the advertised address.
func (r *relay) listen() error {
	for _, port := range []string{gossipPort, rpcPort} {
		l, err := net.Listen("tcp", net.JoinHostPort(r.front, port))
		if err != nil {
			r.close()
			return err
		}
		r.streams = append(r.streams, l)
	}
	p, err := net.ListenPacket("udp", net.JoinHostPort(r.front, gossipPort))
	if err != nil {
		r.close()
		return err
	}
	r.packets = p
	return nil
}

// start starts forwarding.
func (r *relay) start() {
	for i, l := range r.streams {
		port := []string{gossipPort, rpcPort}[i]
		r.running.Go(func() { r.accept(l, net.JoinHostPort(r.back, port)) })
	}
	r.running.Go(r.receive)
}

// close closes the relay and all of its connections.
func (r *relay) close() {
	r.cancel()
	for _, l := range r.streams {
		l.Close()
	}
	if r.packets != nil {
		r.packets.Close()
	}
	r.mu.Lock()
	for c := range r.conns {
		c.Close()
	}
	r.mu.Unlock()
	r.running.Wait()
}

// track registers a connection to be closed with the relay; drop closes it earlier.
func (r *relay) track(c net.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		c.Close()
		return
	}
	r.conns[c] = true
}

func (r *relay) drop(c net.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.conns, c)
	c.Close()
}

func (r *relay) accept(l net.Listener, target string) {
	for {
		c, err := l.Accept()
		if err != nil {
			if r.ctx.Err() != nil {
				return
			}
			time.Sleep(10 * time.Millisecond) // out of file descriptors until other connections close
			continue
		}
		r.running.Go(func() { r.connect(c, target) })
	}
}

// connect connects a caller to the member, once no cut prevents it.
func (r *relay) connect(c net.Conn, target string) {
	r.track(c)
	defer r.drop(c)
	from, ok := r.dialer(c.RemoteAddr(), c.LocalAddr())
	if !ok {
		return // the caller has exited
	}
	there, back := Pair{from, r.to}, Pair{r.to, from}
	if !r.waitOpen(there) || !r.waitOpen(back) {
		return
	}
	d := net.Dialer{Timeout: 5 * time.Second}
	t, err := d.DialContext(r.ctx, "tcp", target)
	if err != nil {
		return
	}
	r.track(t)
	defer r.drop(t)
	var both sync.WaitGroup
	both.Go(func() { r.pump(there, t, c) })
	both.Go(func() { r.pump(back, c, t) })
	both.Wait()
}

// waitOpen waits until a pair is open. It returns false if the relay is closed first.
func (r *relay) waitOpen(p Pair) bool {
	for {
		open, changed := r.links.open(p)
		if open {
			return r.ctx.Err() == nil
		}
		select {
		case <-changed:
		case <-r.ctx.Done():
			return false
		}
	}
}

// chunk is stream data, with the earliest time to forward it.
type chunk struct {
	bytes []byte
	at    time.Time
}

// maxChunks limits the data in transit on a stream to about what a socket would buffer.
const maxChunks = 64

// pump forwards one direction of a stream, in order, until either end closes it.
func (r *relay) pump(p Pair, to, from net.Conn) {
	queue := make(chan chunk, maxChunks)
	closed := make(chan struct{}) // the other end accepts no more data
	var reader sync.WaitGroup
	reader.Go(func() {
		defer close(queue)
		buf := make([]byte, 32<<10)
		for {
			n, err := from.Read(buf)
			if n > 0 {
				f := r.links.draw(p)
				if f.lost {
					f.delay += retransmitDelay
				}
				b := slices.Clone(buf[:n])
				if f.damaged {
					b[n/2] ^= 0x10
				}
				select {
				case queue <- chunk{b, time.Now().Add(f.delay)}:
				case <-closed:
					return
				}
			}
			if err != nil {
				return
			}
		}
	})
	defer func() {
		close(closed)
		from.SetReadDeadline(time.Now()) // stops the reader
		reader.Wait()
	}()
	for x := range queue {
		if !r.wait(x.at) || !r.waitOpen(p) {
			return
		}
		if _, err := to.Write(x.bytes); err != nil {
			from.Close()
			return
		}
	}
	if !r.waitOpen(p) {
		return
	}
	if half, ok := to.(interface{ CloseWrite() error }); ok {
		half.CloseWrite()
	}
}

func (r *relay) wait(until time.Time) bool {
	d := time.Until(until)
	if d <= 0 {
		return true
	}
	select {
	case <-time.After(d):
		return true
	case <-r.ctx.Done():
		return false
	}
}

// receive forwards packets.
func (r *relay) receive() {
	target, err := net.ResolveUDPAddr("udp", net.JoinHostPort(r.back, gossipPort))
	if err != nil {
		panic("live: " + err.Error()) // unreachable: the address is ours
	}
	buf := make([]byte, 64<<10)
	for {
		n, addr, err := r.packets.ReadFrom(buf)
		if r.ctx.Err() != nil {
			return
		}
		if err != nil {
			continue // the kernel reports that an earlier packet did not reach the member
		}
		from, ok := r.source(addr.(*net.UDPAddr).AddrPort().Addr().Unmap())
		if !ok {
			continue
		}
		p := Pair{from, r.to}
		f := r.links.draw(p)
		if f.lost {
			continue
		}
		b := slices.Clone(buf[:n])
		if f.damaged {
			b[n/2] ^= 0x10
		}
		send := func() { r.packet(p, b, target) }
		time.AfterFunc(f.delay, send)
		if f.doubled {
			time.AfterFunc(f.delay+time.Millisecond, send)
		}
	}
}

// packet forwards a packet, from the address that its sender advertises.
func (r *relay) packet(p Pair, b []byte, target net.Addr) {
	lost, changed := r.links.blocked(p)
	for !lost && changed != nil {
		select {
		case <-changed:
		case <-r.ctx.Done():
			return
		}
		lost, changed = r.links.blocked(p)
	}
	if from := r.sender(p.From); !lost && from != nil {
		from.WriteTo(b, target)
	}
}
