// Package netsim simulates a network that misbehaves, always in the same way for the same seed.
//
// It is a data structure without a clock, goroutines or randomness of its own; the caller supplies time and
// random numbers. The owner of the event queue (the world in package sim) calls [Net.Send] to get the
// deliveries of a frame, schedules them by (time, order of return), and calls [Net.Arrives] for the verdict
// on each one when it is due.
//
// Code on top of this package must cope with all of this:
//
//   - a frame takes time: a latency from a range, sometimes from a long tail, and more when earlier
//     frames fill the bandwidth;
//   - it is dropped silently;
//   - it is duplicated; the second copy arrives with the first or any time later;
//   - it is delayed further; packets are then overtaken, while a stream makes everything behind it wait;
//   - a bit is flipped, in one copy or in both ([Unseal] detects it);
//   - a cut loses it, when it is sent or when it would arrive. Cuts have a direction, so A may hear B while B
//     does not hear A. They can overlap and end independently;
//   - a clog holds it back and later releases it in one burst with everything else held there;
//   - the queue of its link is full and refuses it, bulk sooner than control;
//   - its receiver crashes: frames for the earlier life never reach the next one;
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
	// Latency is the range from which the time on the wire is drawn uniformly.
	Latency Range
	// TailPPM of a million frames take TailTimes their drawn latency.
	TailPPM   uint32
	TailTimes int
	// Bandwidth of each link in bytes a second; 0 is unbounded.
	Bandwidth int64
	// MaxQueue limits the deliveries in progress on one link, including held ones; 0 is unlimited. Bulk is
	// refused at three quarters of it, which leaves room for control.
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
		// A gigabit a second: a snapshot of 100 MB takes most of a second, long enough to be in the way.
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
	faults []*fault // in the order in which they began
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
		panic(fmt.Sprintf("netsim: %d frames in a million have a tail of 0 times their latency: want at least 1", config.TailPPM))
	}
	return &Net{config: config, index: make(map[string]int32)}
}

// Up starts the endpoint name, for the first time or after a crash. Frames from or to an endpoint that was
// never up get the verdict [Nobody].
func (n *Net) Up(name string) {
	end := &n.ends[n.intern(name)]
	end.known, end.up = true, true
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

// intern returns the index of name, and makes room for its links if it is new. Faults on [Any] apply to the
// new endpoint too.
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
		n.welcome(f, i)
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

// UnderWay returns the number of deliveries in progress, including held ones.
func (s Stats) UnderWay() uint64 {
	promised := s.Sends[Sent] + s.Doubled
	for v, count := range s.Arrivals {
		if Verdict(v) != Held {
			promised -= count
		}
	}
	return promised
}

// Stats returns the counts so far.
func (n *Net) Stats() Stats { return n.stats }

// Frame is a message between endpoints. The network does not interpret its bytes.
type Frame struct {
	ID       uint64 // for the caller; not interpreted
	From, To string

	// Bulk marks data that may wait, such as output and snapshots. Control frames go first.
	Bulk bool
	// Packet marks a frame that travels alone, as over UDP: without order or connection, to whatever endpoint is
	// up under the name when it arrives. Other frames travel in streams, as over TCP.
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
	burst uint32 // number of the burst from a clog that it belongs to, which goes before other frames of that time; 0: none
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

// Unseal returns the sealed bytes without copying, or an error if [Seal] did not return this value.
func Unseal(sealed []byte) ([]byte, error) { return UnsealFor(0, sealed) }

// SealFor seals b so that only [UnsealFor] with the same cluster accepts it, by including the cluster's number
// in the checksum. It stands for the secret that real clusters share.
func SealFor(cluster uint32, b []byte) []byte {
	return binary.LittleEndian.AppendUint32(b, crc32.Update(cluster, castagnoli, b))
}

// UnsealFor returns the bytes sealed for the cluster without copying, or an error if [SealFor] did not return
// this value for it.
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
