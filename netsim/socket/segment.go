package socket

import (
	"encoding/binary"
	"time"
)

// frameMax is the size of the largest frame: an Ethernet frame, minus some headers of lower layers.
const frameMax = 1400

// The kind of a frame, which is its first byte.
const (
	kindStream = 'T'
	kindPacket = 'U'
)

// The flags of a segment, named as in RFC 9293.
const (
	flagSYN = 1 << iota
	flagACK
	flagFIN
	flagRST
)

// A segment starts with a big-endian header: kind, flags, source port, destination port, sequence number,
// acknowledgement, window, timestamp and echo. Data follows.
const streamHeader = 1 + 1 + 2 + 2 + 8 + 8 + 4 + 4 + 4

// mss is the maximum data of a segment.
const mss = frameMax - streamHeader

// segment is one segment of a stream.
type segment struct {
	flags    uint8
	from, to uint16 // ports
	seq, ack uint64
	window   uint32 // bytes that the sender of this segment accepts after ack
	stamp    uint32 // when it was sent, in microseconds of the sender's clock
	echo     uint32 // the stamp of the segment that this one acknowledges
	data     []byte
}

func (g *segment) has(flag uint8) bool { return g.flags&flag != 0 }

// end returns the sequence number after the data, which is that of a FIN.
func (g *segment) end() uint64 { return g.seq + uint64(len(g.data)) }

// frame returns a new frame with g's header and space for n bytes of data.
func (g *segment) frame(n int) []byte {
	b := make([]byte, streamHeader+n)
	b[0] = kindStream
	b[1] = g.flags
	binary.BigEndian.PutUint16(b[2:], g.from)
	binary.BigEndian.PutUint16(b[4:], g.to)
	binary.BigEndian.PutUint64(b[6:], g.seq)
	binary.BigEndian.PutUint64(b[14:], g.ack)
	binary.BigEndian.PutUint32(b[22:], g.window)
	binary.BigEndian.PutUint32(b[26:], g.stamp)
	binary.BigEndian.PutUint32(b[30:], g.echo)
	return b
}

// Seen is what an observer on the network can read from a frame.
type Seen struct {
	From, To uint16 // ports
	Begins   bool   // a SYN or SYN-ACK
	Data     []byte // of a stream; must not be changed
}

// Inspect reads a frame in transit. It returns false if the frame is incomplete or not from a Stack.
func Inspect(frame []byte) (Seen, bool) {
	if g, ok := parseSegment(frame); ok {
		return Seen{From: g.from, To: g.to, Begins: g.has(flagSYN), Data: g.data}, true
	}
	if len(frame) < fragmentHeader || frame[0] != kindPacket {
		return Seen{}, false
	}
	return Seen{From: binary.BigEndian.Uint16(frame[1:]), To: binary.BigEndian.Uint16(frame[3:])}, true
}

// parseSegment parses a frame of a stream. The data aliases b.
func parseSegment(b []byte) (g segment, ok bool) {
	if len(b) < streamHeader || len(b) > frameMax || b[0] != kindStream {
		return segment{}, false
	}
	return segment{
		flags:  b[1],
		from:   binary.BigEndian.Uint16(b[2:]),
		to:     binary.BigEndian.Uint16(b[4:]),
		seq:    binary.BigEndian.Uint64(b[6:]),
		ack:    binary.BigEndian.Uint64(b[14:]),
		window: binary.BigEndian.Uint32(b[22:]),
		stamp:  binary.BigEndian.Uint32(b[26:]),
		echo:   binary.BigEndian.Uint32(b[30:]),
		data:   b[streamHeader:],
	}, true
}

// stamp converts a time to a timestamp, which wraps after 71 minutes.
func stamp(now time.Duration) uint32 { return uint32(now / time.Microsecond) }

// before and after compare sequence numbers, which may wrap.
func before(a, b uint64) bool { return int64(a-b) < 0 }
func after(a, b uint64) bool  { return int64(a-b) > 0 }

func latest(a, b uint64) uint64 {
	if before(a, b) {
		return b
	}
	return a
}
