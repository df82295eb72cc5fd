package socket

import (
	"slices"
	"time"
)

// maxHoles limits the out-of-order ranges that are buffered. It is enough for a window in which every second segment
// was lost. Further data is dropped and retransmitted.
const maxHoles = 128

// span is a range of the stream, [from, to).
type span struct{ from, to uint64 }

// recvState is the receiving side of a connection. Its positions are sequence numbers.
type recvState struct {
	ring
	first   uint64 // the sequence number of the peer's SYN
	read    uint64 // end of what was read
	next    uint64 // end of what has arrived without gaps
	right   uint64 // end of what the peer may send
	early   []span // out-of-order data beyond next: sorted and disjoint
	hasFIN  bool
	fin     uint64 // position of the peer's FIN, if hasFIN
	done    bool   // everything has arrived, including the FIN
	unacked int    // segments not yet acknowledged
	now     bool   // acknowledge them immediately
	acked   uint64 // the last acknowledgement sent
	recent  uint32 // the timestamp to echo
}

// start initializes the state from the peer's SYN.
func (in *recvState) start(g *segment) {
	in.first = g.seq
	in.read = g.seq + 1
	in.next = g.seq + 1
	in.right = g.seq + 1
	in.acked = g.seq + 1
	in.recent = g.stamp
}

// unread returns the number of bytes that can be read.
func (in *recvState) unread() int {
	end := in.next
	if in.done {
		end = in.fin
	}
	return int(end - in.read)
}

// wants reports whether the peer may use a sequence number now. A FIN may be at the end of the
// window, and a RST right after it.
func (in *recvState) wants(seq uint64) bool { return !before(seq, in.next) && !after(seq, in.right+1) }

// window extends the window as far as a buffer of limit bytes allows, and returns its size. The window never shrinks,
// and grows only by a worthwhile amount, to avoid the silly window syndrome.
func (in *recvState) window(limit int) uint32 {
	if right := in.read + uint64(limit); int64(right-in.next) >= int64(min(mss, limit/2)) {
		in.right = latest(in.right, right)
	}
	if after(in.next, in.right) { // a FIN needs no buffer space
		return 0
	}
	return uint32(in.right - in.next)
}

// take stores the data of a segment, and records a FIN.
func (in *recvState) take(g *segment) {
	if g.has(flagFIN) && !in.hasFIN && in.wants(g.end()) {
		in.hasFIN, in.fin = true, g.end()
	}
	if len(g.data) > 0 || g.has(flagFIN) {
		in.unacked++
		in.now = in.now || g.has(flagFIN) || g.seq != in.next || len(in.early) > 0 || in.unacked > 1
	}
	seq, data := in.trim(g)
	if len(data) > 0 {
		in.store(seq, data)
	}
	if in.hasFIN && !in.done && !before(in.next, in.fin) {
		in.done = true
		in.next = in.fin + 1
		in.early = nil
	}
}

// trim returns the part of a segment that is new and within the window, and its position.
func (in *recvState) trim(g *segment) (uint64, []byte) {
	if in.done {
		return 0, nil
	}
	from, to := latest(g.seq, in.next), g.end()
	if after(to, in.right) {
		to = in.right
	}
	if in.hasFIN && after(to, in.fin) {
		to = in.fin
	}
	if !before(from, to) || before(from, g.seq) || after(from, g.end()) {
		return 0, nil
	}
	return from, g.data[from-g.seq : to-g.seq]
}

// store buffers data that lies within the window.
func (in *recvState) store(seq uint64, data []byte) {
	piece := span{seq, seq + uint64(len(data))}
	// The first that ends there or later.
	i, _ := slices.BinarySearchFunc(in.early, piece, func(a, b span) int { return int(int64(a.to - b.from)) })
	j := i
	for ; j < len(in.early) && !after(in.early[j].from, piece.to); j++ {
		piece.from = earliest(piece.from, in.early[j].from)
		piece.to = latest(piece.to, in.early[j].to)
	}
	if seq != in.next && i == j && len(in.early) >= maxHoles {
		return
	}
	last := in.next
	if len(in.early) > 0 {
		last = in.early[len(in.early)-1].to
	}
	in.grow(in.read, last, int(seq+uint64(len(data))-in.read))
	in.put(seq, data)
	if seq != in.next {
		in.early = slices.Replace(in.early, i, j, piece)
		return
	}
	in.early = slices.Delete(in.early, i, j)
	in.next = piece.to
	if in.hasFIN && after(in.next, in.fin) { // the peer contradicts itself
		in.next = in.fin
	}
}

func earliest(a, b uint64) uint64 {
	if before(b, a) {
		return b
	}
	return a
}

// acknowledge sends a segment without data.
func (c *Conn) acknowledge() { c.emit(flagACK, c.out.max, 0) }

// updateWindow advertises free space, once there is enough to be worth a segment.
func (c *Conn) updateWindow() {
	if c.state != open || c.in.done {
		return
	}
	left := int64(c.in.right - c.in.next)
	space := int64(c.in.read + uint64(c.stack.buffer) - c.in.next)
	if space >= 2*left && space-left >= int64(min(mss, c.stack.buffer/2)) {
		c.acknowledge()
	}
}

// receiveOpen handles a segment of an open connection.
func (c *Conn) receiveOpen(g *segment) {
	switch {
	case g.has(flagRST):
		if c.in.wants(g.seq) {
			c.fail(ErrReset)
		}
		return
	case g.has(flagSYN): // our last answer was lost, or the peer has restarted and will answer with a reset
		c.acknowledge()
		return
	case !g.has(flagACK):
		return
	case after(g.ack, c.out.max):
		c.acknowledge()
		return
	}
	c.in.updateEcho(g)
	c.receiveACK(g)
	if c.closed && len(g.data) > 0 && after(g.end(), c.in.next) {
		c.abort() // the data will never be read
		return
	}
	c.in.take(g)
	c.push()
	isProbe := len(g.data) == 0 && !g.has(flagFIN) && g.seq == c.in.next-1 && !c.in.done
	switch {
	case (c.in.unacked > 0 && c.in.now) || isProbe:
		c.acknowledge()
	case c.in.unacked > 0 && c.ackAt == never:
		c.ackAt = c.stack.host.Now() + ackDelay
	}
	c.in.now = false
	if c.closed {
		c.orphan()
	}
	c.finish()
}

// updateEcho sets the timestamp that the next acknowledgement echoes: that of the first segment it acknowledges.
func (in *recvState) updateEcho(g *segment) {
	if !after(g.seq, in.acked) && int32(g.stamp-in.recent) >= 0 {
		in.recent = g.stamp
	}
}

// Congestion control follows RFC 5681 and 6582: slow start, fast retransmit, fast recovery, and a single segment
// after a timeout.
const (
	initialCwnd  = 10 * mss // RFC 6928
	maxCwnd      = 4 << 20
	dupThreshold = 3 // this many duplicate acknowledgements signal a loss
)

// sendState is the sending side of a connection. Its positions are sequence numbers, and its ring holds [una, end).
type sendState struct {
	ring
	first uint64 // of our SYN
	una   uint64 // end of what was acknowledged
	next  uint64 // next to send
	max   uint64 // end of what was ever sent; beyond next after a timeout
	end   uint64 // end of what was written
	right uint64 // end of what the peer accepts
	fin   bool   // writing is finished; a FIN follows end

	cwnd       int // the congestion window, in bytes
	ssthresh   int // the slow start threshold
	dups       int
	recovering bool   // in fast recovery, until una reaches mark
	mark       uint64 // max at the last loss

	srtt, rttvar time.Duration // smoothed round-trip time and its variation; 0 before the first sample
	timeout      time.Duration // for the next try
	tries        int           // timeouts since the peer last answered
	probes       int           // window probes since the last window update
}

func (o *sendState) start(first uint64) {
	o.first = first
	o.una = first
	o.next = first + 1
	o.max = first + 1
	o.end = first + 1
	o.mark = first
	o.cwnd = initialCwnd
	o.ssthresh = maxCwnd
	o.timeout = synTimeout
}

// waiting returns the number of bytes written but not acknowledged.
func (o *sendState) waiting() int { return max(0, int(int64(o.end-o.una))) }

func (o *sendState) append(p []byte) {
	o.grow(o.una, o.end, o.waiting()+len(p))
	o.put(o.end, p)
	o.end += uint64(len(p))
}

// emit sends a segment with n bytes from seq, and the current acknowledgement unless it is the first SYN.
func (c *Conn) emit(flags uint8, seq uint64, n int) {
	g := segment{flags: flags, from: c.at.port, to: c.at.remote.Port, seq: seq, stamp: stamp(c.stack.host.Now())}
	if c.state != synSent {
		g.window = c.in.window(c.stack.buffer)
		g.ack = c.in.next
		g.echo = c.in.recent
		c.in.acked = c.in.next
		c.in.unacked = 0
		c.ackAt = never
	}
	frame := g.frame(n)
	c.out.get(seq, frame[streamHeader:])
	c.stack.send(c.at.remote.Host, frame)
}

// push sends as much as the windows allow.
func (c *Conn) push() {
	if c.state != open {
		return
	}
	o := &c.out
	for {
		n, fin := o.nextSegment()
		if n == 0 && !fin {
			break
		}
		c.emitData(o.next, n, fin)
		o.next += uint64(n)
		if fin {
			o.next++
		}
		o.max = latest(o.max, o.next)
	}
	if c.retryAt == never && (o.max != o.una || o.end != o.next) {
		c.retryAt = c.stack.host.Now() + o.timeout
	}
}

func (c *Conn) emitData(seq uint64, n int, fin bool) {
	flags := uint8(flagACK)
	if fin {
		flags |= flagFIN
	}
	c.emit(flags, seq, n)
}

// nextSegment returns how many bytes to send next, and whether the FIN goes with them.
func (o *sendState) nextSegment() (n int, fin bool) {
	pending := int64(o.end - o.next)
	if pending < 0 {
		return 0, false
	}
	space := min(int64(o.una+uint64(o.cwnd)-o.next), int64(o.right-o.next))
	send := min(pending, space, mss)
	switch {
	case send < 0, send == 0 && pending > 0:
		return 0, false
	case send < mss && send < pending && o.next != o.una: // wait for more window instead of sending small segments
		return 0, false
	}
	return int(send), o.fin && send == pending
}

// receiveACK handles the acknowledgement of a segment.
func (c *Conn) receiveACK(g *segment) {
	o := &c.out
	if before(g.ack, o.una) {
		return
	}
	o.tries = 0
	opened := after(g.ack+uint64(g.window), o.right)
	if opened {
		o.right = g.ack + uint64(g.window)
		o.probes = 0
	}
	switch {
	case g.ack != o.una:
		o.sample(stamp(c.stack.host.Now()) - g.echo)
		if o.advance(g.ack) {
			c.retransmit()
		}
		c.retryAt = never
		if o.max != o.una {
			c.retryAt = c.stack.host.Now() + o.timeout
		}
	case o.max == o.una:
		if opened {
			c.retryAt = never
		}
	case !opened && len(g.data) == 0 && !g.has(flagFIN):
		if o.duplicate() {
			c.retransmit()
		}
	}
}

// retransmit resends the first unacknowledged segment.
func (c *Conn) retransmit() {
	o := &c.out
	n := max(0, min(mss, int64(o.end-o.una), int64(o.max-o.una)))
	c.emitData(o.una, int(n), o.fin && o.una+uint64(n) == o.end && after(o.max, o.end))
}

// advance handles an acknowledgement of new data. It returns true if the next segment was lost too.
func (o *sendState) advance(ack uint64) bool {
	n := int(ack - o.una)
	o.una = ack
	o.next = latest(o.next, ack)
	switch {
	case o.recovering && before(ack, o.mark):
		o.cwnd = max(o.cwnd-n+mss, mss)
		return true
	case o.recovering:
		o.recovering = false
		o.cwnd = o.ssthresh
	case o.cwnd < o.ssthresh:
		o.cwnd += min(n, 2*mss)
	default:
		o.cwnd += max(1, mss*mss/o.cwnd)
	}
	o.cwnd = min(o.cwnd, maxCwnd)
	o.dups = 0
	return false
}

// duplicate counts a duplicate acknowledgement. It returns true if that means a loss.
func (o *sendState) duplicate() bool {
	o.dups++
	if o.recovering {
		o.cwnd = min(o.cwnd+mss, maxCwnd)
		return false
	}
	if o.dups != dupThreshold || before(o.una, o.mark) {
		return false
	}
	o.lost()
	o.recovering = true
	o.cwnd = o.ssthresh + dupThreshold*mss
	return true
}

func (o *sendState) lost() {
	o.ssthresh = max(int(o.max-o.una)/2, 2*mss)
	o.mark = o.max
	o.dups = 0
}

// collapse restarts with a single segment after a timeout.
func (o *sendState) collapse() {
	o.lost()
	o.recovering = false
	o.cwnd = mss
	o.next = o.una
}

// sample updates the timeout from a round trip in microseconds, as in RFC 6298, but with Linux's minimum.
func (o *sendState) sample(micros uint32) {
	rtt := time.Duration(micros) * time.Microsecond
	if rtt > maxRTO { // implausible: we would have given up by then
		return
	}
	if o.srtt == 0 {
		o.srtt = rtt
		o.rttvar = rtt / 2
	} else {
		off := o.srtt - rtt
		o.rttvar += (max(off, -off) - o.rttvar) / 4
		o.srtt += (rtt - o.srtt) / 8
	}
	o.timeout = min(o.srtt+max(minRTO, 4*o.rttvar), maxRTO)
}

// ring holds bytes by sequence number. Its size is a power of two, or 0.
type ring []byte

// ringMin is the initial size of a ring. It is small, because most connections carry little data at a time.
const ringMin = 2 << 10

// grow makes space for the bytes [lo, lo+size), and keeps those of [lo, hi).
func (r *ring) grow(lo, hi uint64, size int) {
	if size <= len(*r) {
		return
	}
	n := max(ringMin, 2*len(*r))
	for n < size {
		n *= 2
	}
	bigger := make(ring, n)
	for at := lo; before(at, hi); {
		part := r.at(at)
		part = part[:min(len(part), int(hi-at))]
		bigger.put(at, part)
		at += uint64(len(part))
	}
	*r = bigger
}

// at returns the bytes from seq to the end of the ring's memory.
func (r ring) at(seq uint64) []byte { return r[seq&uint64(len(r)-1):] }

// put writes p from seq on.
func (r ring) put(seq uint64, p []byte) {
	if len(p) > 0 {
		n := copy(r.at(seq), p)
		copy(r, p[n:])
	}
}

// get fills p with the bytes from seq on.
func (r ring) get(seq uint64, p []byte) {
	if len(p) > 0 {
		n := copy(p, r.at(seq))
		copy(p[n:], r)
	}
}
