// Package netsim simulates a faulty network, deterministically for a given seed.
//
// It is a pure data structure with no clock, goroutines or random source; the caller supplies time and random
// numbers. The owner of the event queue (the world in package sim) calls [Net.Send] to get a frame's deliveries,
// schedules them by time and then by order of return, and calls [Net.Arrives] for the verdict on each one when it is
// due.
//
// Code on top of this package must cope with all of this:
//
//   - a frame is delayed by a latency from a range, sometimes from a long tail, and further when earlier frames use
//     up the bandwidth;
//   - it is dropped silently;
//   - it is duplicated; the second copy arrives with the first or any time later;
//   - it is delayed by noise; packets are then overtaken, while a stream blocks everything behind it;
//   - a bit is flipped, in one copy or in both ([Unseal] detects it);
//   - a cut drops it, when it is sent or when it would arrive. Cuts are directional, so A may reach B while B does
//     not reach A. They can overlap and end independently;
//   - a clog holds it back and later releases it in one burst with everything else held there;
//   - its link's queue is full and rejects it, bulk frames sooner than control frames;
//   - its receiver crashes: stream frames for one life (run) of an endpoint never reach the next;
//   - its sender crashes: frames already on the wire still arrive, perhaps after frames of its next life.
//
// The network never delivers a frame that was not sent, before it was sent, more than twice, or across a
// cut, and never reorders the frames of a stream. A stream connects one life of the sender to one life of
// the receiver. Control and bulk are separate streams, and control goes first.
//
// No decision depends on floating-point numbers or map order.
package netsim

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"
)

// Config describes every link without faults. The zero value is a perfect network: instant and unlimited.
type Config struct {
	// Latency is the range from which a frame's transit time is drawn uniformly.
	Latency Range
	// With a probability of TailPPM, a frame's latency is multiplied by TailTimes.
	TailPPM   uint32
	TailTimes int
	// Bandwidth of each link in bytes per second; 0 is unlimited.
	Bandwidth int64
	// MaxQueue limits the deliveries in flight on one link, including held ones; 0 is unlimited. Bulk frames are
	// rejected at three quarters of it, to leave space for control frames.
	MaxQueue int
}

// LAN returns the configuration of three racks in one data center.
func LAN() Config {
	return Config{
		Latency: Range{200 * time.Microsecond, 2 * time.Millisecond},
		// One frame in a thousand waits for a retransmission, which Linux starts after 200 ms at most
		// on a link this fast: 20 ms to 200 ms.
		TailPPM:   1_000,
		TailTimes: 100,
		// 1 Gbit/s: a snapshot of 100 MB takes most of a second, long enough to delay other traffic.
		Bandwidth: 125_000_000,
		// More than a healthy member ever needs, but few enough to fill up during a clog of seconds.
		MaxQueue: 4_096,
	}
}

// Range is a range of durations, both ends included.
type Range struct{ Lo, Hi time.Duration }

func (r Range) check(what string) {
	if r.Lo < 0 || r.Hi < r.Lo {
		panic(fmt.Sprintf("netsim: %s %v..%v: want 0 <= lo <= hi", what, r.Lo, r.Hi))
	}
}

// Net is a network of named endpoints. Use [New] to create one.
type Net struct {
	config Config
	index  map[string]int32 // name to index in ends
	ends   []endpoint
	links  [][]link // by sender, then receiver; square
	faults []*fault // oldest first
	stats  Stats
	held   int // frames held by clogs
}

// endpoint is a sender and receiver of frames.
type endpoint struct {
	name  string
	known bool // has been up before
	up    bool
	life  uint32 // number of crashes; a connection belongs to one life of each end
}

// New returns a network without endpoints. It panics if config is invalid.
func New(config Config) *Net {
	config.Latency.check("latency")
	if config.TailTimes < 0 || config.Bandwidth < 0 || config.MaxQueue < 0 {
		panic(fmt.Sprintf("netsim: negative number in %+v", config))
	}
	if config.TailPPM > 0 && config.TailTimes == 0 {
		panic(fmt.Sprintf("netsim: TailPPM is %d, but TailTimes is 0: want at least 1", config.TailPPM))
	}
	return &Net{config: config, index: make(map[string]int32)}
}

// Up starts the endpoint name, for the first time or after a crash. Frames from or to an endpoint that was
// never up get the verdict [Nobody].
func (n *Net) Up(name string) {
	end := &n.ends[n.intern(name)]
	end.known = true
	end.up = true
}

// Down crashes the endpoint name. Streams to it break and lose everything in transit, but frames it sent
// before may still arrive. It is a no-op if the endpoint is down.
func (n *Net) Down(name string) {
	end := &n.ends[n.intern(name)]
	end.up = false
	end.life++
}

// IsUp reports whether the endpoint name is up.
func (n *Net) IsUp(name string) bool {
	i, ok := n.index[name]
	return ok && n.ends[i].up
}

// intern returns the index of name, and adds its links if it is new. Faults on [Any] apply to the new endpoint too.
func (n *Net) intern(name string) int32 {
	if i, ok := n.index[name]; ok {
		return i
	}
	if name == Any {
		panic("netsim: " + Any + " stands for any endpoint and cannot name one")
	}
	i := int32(len(n.ends))
	n.index[name] = i
	n.ends = append(n.ends, endpoint{name: name})
	for row := range n.links {
		n.links[row] = append(n.links[row], link{})
	}
	n.links = append(n.links, make([]link, len(n.ends)))
	for _, f := range n.faults {
		n.extend(f, i)
	}
	return i
}

// Verdict is the fate of a frame.
type Verdict uint8

const (
	// Sent: the frame is on its way. Only from Send.
	Sent Verdict = iota
	// Delivered: pass it to its receiver now. Only from Arrives.
	Delivered
	// Held: do not deliver it yet; it will return as a new Delivery. Only from Arrives.
	Held
	// Dropped: randomly lost. Only from Send.
	Dropped
	// Cut: the link is cut in this direction.
	Cut
	// Full: the link's queue is full. Only from Send; the only loss that senders learn of.
	Full
	// Down: an endpoint was down. From Send: the sender or, for a stream, the receiver. From Arrives: the
	// receiver.
	Down
	// Stale: the receiver has crashed and restarted since the frame was sent, which broke the stream. Only from
	// Arrives.
	Stale
	// Nobody: an endpoint with that name was never up. Only from Send.
	Nobody

	verdicts
)

var verdictNames = [verdicts]string{
	"sent", "delivered", "held", "dropped", "cut", "full", "down", "stale", "nobody",
}

func (v Verdict) String() string { return verdictNames[v] }

// Stats has counts since New, by verdict.
type Stats struct {
	Sends    [verdicts]uint64 // verdicts of Send
	Arrivals [verdicts]uint64 // verdicts of Arrives; held deliveries count each time
	Doubled  uint64           // frames that were duplicated
	Corrupt  uint64           // copies with a flipped bit
}

// UnderWay returns the number of deliveries in flight, including held ones.
func (s Stats) UnderWay() uint64 {
	inFlight := s.Sends[Sent] + s.Doubled
	for v, count := range s.Arrivals {
		if Verdict(v) != Held {
			inFlight -= count
		}
	}
	return inFlight
}

// Stats returns the counts so far.
func (n *Net) Stats() Stats { return n.stats }

// Frame is a message between endpoints. The network does not interpret its bytes.
type Frame struct {
	ID       uint64 // for the caller; not interpreted
	From, To string

	// Bulk marks data that may wait, such as output and snapshots. Control frames go first.
	Bulk bool
	// Packet marks a datagram, as over UDP: it is unordered, and goes to whichever life of the endpoint is up when it
	// arrives. Other frames travel in streams, as over TCP.
	Packet bool

	// Bytes must not be changed after sending, by the sender or a receiver, because both copies of a duplicated
	// frame share them.
	Bytes []byte
}

// Delivery is a frame that is due at its receiver. The caller keeps it until At, and then calls [Net.Arrives]
// exactly once.
type Delivery struct {
	At    time.Duration // since the world's start
	Frame Frame

	// For traces and checkers; hidden from receivers.
	Double  bool // the second copy of a duplicated frame
	Corrupt bool // a bit was flipped

	on    pair
	conn  connection
	burst uint32 // the clog release that it belongs to, which precedes other frames due at that time; 0 if none
}

// castagnoli is the polynomial of iSCSI and ext4. A 32-bit CRC detects every single flipped bit and every burst
// of up to 32 bits, whereas a truncated hash would only do so with high probability. This polynomial has
// hardware support on amd64 and arm64. The CRC is computed from the lowest bit up and therefore appended lowest
// byte first; otherwise a burst across the boundary could go undetected.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// SealSize is the size of a seal in bytes.
const SealSize = crc32.Size

// Seal appends the checksum for [Unseal] to b. Like append, it may write into b's spare capacity.
func Seal(b []byte) []byte { return SealFor(0, b) }

// Unseal verifies and strips the checksum that [Seal] appended, without copying.
func Unseal(sealed []byte) ([]byte, error) { return UnsealFor(0, sealed) }

// SealFor seals b so that only [UnsealFor] with the same cluster number accepts it. The number stands in for the
// secret that the members of a real cluster share.
func SealFor(cluster uint32, b []byte) []byte {
	return binary.LittleEndian.AppendUint32(b, crc32.Update(cluster, castagnoli, b))
}

// UnsealFor verifies and strips the checksum that [SealFor] appended for the same cluster, without copying.
func UnsealFor(cluster uint32, sealed []byte) ([]byte, error) {
	end := len(sealed) - SealSize
	if end < 0 {
		return nil, fmt.Errorf("unseal frame: %d bytes, want at least the %d of a checksum", len(sealed), SealSize)
	}
	got, want := crc32.Update(cluster, castagnoli, sealed[:end]), binary.LittleEndian.Uint32(sealed[end:])
	if got != want {
		return nil, fmt.Errorf("unseal frame: %d bytes have checksum %08x, their seal says %08x", end, got, want)
	}
	return sealed[:end:end], nil
}
