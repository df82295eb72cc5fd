package netsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// link is one direction between two endpoints.
type link struct {
	cuts, clogs, thins int32 // number of faults that cut, clog and narrow it
	noise              Noise // sum of its faults

	conn      connection
	lanes     [2]lane
	inFlight  int        // returned by Send and not yet passed to Arrives
	held      []Delivery // by a clog, in order of arrival
	burst     uint32     // number of releases from clogs
	returning int        // frames of the last burst that have not arrived yet
}

// lane keeps the frames of one class in order.
type lane struct {
	free time.Duration // when the wire is free again
	last time.Duration // when the last frame of the stream arrives
}

const (
	control = 0
	bulk    = 1
)

// connection connects one life of the sender to one life of the receiver.
type connection struct{ from, to uint32 }

// pair is a link by the indices of its ends.
type pair struct{ from, to int32 }

func (n *Net) link(p pair) *link { return &n.links[p.from][p.to] }

// draws holds all the random numbers that a frame can need. They are drawn up front, so that no setting, fault or
// outcome of one frame affects the next.
type draws struct {
	drop, double uint64
	copies       [2]struct{ latency, tail, delay, corrupt, bit uint64 }
}

func roll(r *rand.Rand) (d draws) {
	d.drop, d.double = r.Uint64(), r.Uint64()
	for i := range d.copies {
		c := &d.copies[i]
		c.latency = r.Uint64()
		c.tail = r.Uint64()
		c.delay = r.Uint64()
		c.corrupt = r.Uint64()
		c.bit = r.Uint64()
	}
	return d
}

// Send sends f at the time now and appends its deliveries to dst: one, two if it is duplicated, or none if
// the verdict is not [Sent]. Deliveries due at the same time must be handled in the order in which the
// network returned them. Each call draws the same number of times from chance.
func (n *Net) Send(dst []Delivery, now time.Duration, chance *rand.Rand, f Frame) ([]Delivery, Verdict) {
	d := roll(chance)
	on, v := n.admit(f)
	if v == Sent {
		dst, v = n.carry(dst, now, &d, on, f)
	}
	n.stats.Sends[v]++
	return dst, v
}

// admit decides whether f gets onto its link at all.
func (n *Net) admit(f Frame) (pair, Verdict) {
	i, knownFrom := n.index[f.From]
	j, knownTo := n.index[f.To]
	if !knownFrom || !knownTo {
		return pair{}, Nobody
	}
	on := pair{i, j}
	l := n.link(on)
	from := &n.ends[i]
	to := &n.ends[j]
	limit := n.config.MaxQueue
	if f.Bulk {
		limit -= limit / 4
	}
	switch {
	case !from.known || !to.known:
		return on, Nobody
	case !from.up || (!to.up && !f.Packet):
		return on, Down
	case l.cuts > 0, l.thins > 0 && len(f.Bytes) > MaxThin:
		return on, Cut
	case limit > 0 && l.inFlight >= limit:
		return on, Full
	}
	return on, Sent
}

// carry sends an admitted frame over the wire, as its draws decide.
func (n *Net) carry(dst []Delivery, now time.Duration, d *draws, on pair, f Frame) ([]Delivery, Verdict) {
	l := n.link(on)
	if conn := (connection{n.ends[on.from].life, n.ends[on.to].life}); conn != l.conn {
		// A new connection does not wait for frames of the previous one.
		l.conn = conn
		l.lanes = [2]lane{}
	}
	class := control
	if f.Bulk {
		class = bulk
	}
	departure := l.transmit(now, class, n.cost(len(f.Bytes)))
	if hits(d.drop, l.noise.Drop) { // lost on the wire, so it still used bandwidth
		return dst, Dropped
	}

	first := n.copyOf(f, d, 0, on)
	first.At += departure
	if !f.Packet {
		first.At = max(first.At, l.lanes[class].last)
		l.lanes[class].last = first.At
	}
	dst = append(dst, first)
	if hits(d.double, l.noise.Duplicate) {
		second := n.copyOf(f, d, 1, on)
		second.At += first.At
		second.Double = true
		dst = append(dst, second)
		n.stats.Doubled++
		l.inFlight++
	}
	l.inFlight++
	return dst, Sent
}

// copyOf returns one copy of f. Its At is the time it spends on the wire.
func (n *Net) copyOf(f Frame, d *draws, which int, on pair) Delivery {
	l, c := n.link(on), &d.copies[which]
	took := within(c.latency, n.config.Latency)
	if hits(c.tail, n.config.TailPPM) {
		took *= time.Duration(n.config.TailTimes)
	}
	took += within(c.delay, l.noise.Delay)
	corrupt := len(f.Bytes) > 0 && hits(c.corrupt, l.noise.Corrupt)
	if corrupt {
		bit := scale(c.bit, uint64(len(f.Bytes))*8)
		f.Bytes = slices.Clone(f.Bytes)
		f.Bytes[bit/8] ^= 1 << (bit % 8)
		n.stats.Corrupt++
	}
	return Delivery{At: took, Frame: f, Corrupt: corrupt, on: on, conn: l.conn}
}

// cost returns how long size bytes occupy the wire.
func (n *Net) cost(size int) time.Duration {
	if n.config.Bandwidth == 0 {
		return 0
	}
	return time.Duration(int64(size) * int64(time.Second) / n.config.Bandwidth)
}

// transmit returns when a frame with the given cost has left the sender. Control frames overtake queued bulk frames,
// which are delayed accordingly.
func (l *link) transmit(now time.Duration, class int, cost time.Duration) time.Duration {
	first, later := &l.lanes[control].free, &l.lanes[bulk].free
	if class == bulk {
		*later = max(now, *first, *later) + cost
		return *later
	}
	if *later > now {
		*later += cost
	}
	*first = max(now, *first) + cost
	return *first
}

// Arrives returns the verdict on a delivery that is due. With any verdict except [Held], the delivery is
// finished. A held one either stays in the network until its clog ends, or is appended to dst as a new
// delivery for the same time, behind earlier frames that are just being released from a clog.
func (n *Net) Arrives(dst []Delivery, now time.Duration, d Delivery) ([]Delivery, Verdict) {
	l := n.link(d.on)
	if now < d.At || l.inFlight == 0 {
		panic(fmt.Sprintf("netsim: frame %d is due at %v, but Arrives was called early or twice, at %v",
			d.Frame.ID, d.At, now))
	}
	if l.queueBehindBurst(&d) {
		d.At = now
		n.stats.Arrivals[Held]++
		return append(dst, d), Held
	}
	v := n.verdict(l, &d)
	n.stats.Arrivals[v]++
	if v == Held {
		l.held = append(l.held, d)
		n.held++
	} else {
		l.inFlight--
	}
	return dst, v
}

// queueBehindBurst reports whether d must wait for frames that a clog is releasing, and if so queues it after them.
// Otherwise d, which was scheduled first, would overtake them.
func (l *link) queueBehindBurst(d *Delivery) bool {
	if l.returning == 0 {
		return false
	}
	if d.burst == l.burst {
		l.returning--
		return false
	}
	d.burst = l.burst
	l.returning++
	return true
}

func (n *Net) verdict(l *link, d *Delivery) Verdict {
	to := &n.ends[d.on.to]
	switch {
	case l.clogs > 0:
		return Held
	case l.cuts > 0:
		return Cut
	case !to.up:
		return Down
	case !d.Frame.Packet && d.conn.to != to.life:
		return Stale
	}
	return Delivered
}

// release returns all frames that a clog held, as one burst. If an earlier burst was clogged again before all of it
// had arrived, its remainder follows this one.
func (l *link) release(dst []Delivery, now time.Duration) []Delivery {
	if len(l.held) == 0 {
		return dst
	}
	l.burst++
	l.returning = len(l.held)
	for _, d := range l.held {
		d.At = now
		d.burst = l.burst
		dst = append(dst, d)
	}
	clear(l.held) // release their bytes
	l.held = l.held[:0]
	return dst
}
