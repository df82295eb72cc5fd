package link

import (
	"encoding/binary"
	"fmt"
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
)

// A link has three lanes in each direction. A lane is a sequence of frames: a kind (1 byte), a length (4 bytes,
// big-endian) and the content. A WebSocket message is the number of a lane (1 byte) and its next chunk, so small frames
// share a write, and a large one does not hold up the other lanes.
const (
	laneUrgent   = iota // what keeps the link and the lease alive
	laneMessages        // the other messages of actors
	laneStreams         // HTTP
	lanes
)

// kind is the type of a frame.
type kind byte

const (
	kindEnvelope  kind = iota + 1 // a message to an actor
	kindState                     // a [Profile] or a view, as JSON
	kindRequests                  // of a session, from the end that opens its streams
	kindResponses                 // from the other end
	kindPing
	kindPong
	kindCredit // creditStep more bytes of the window were consumed
)

const (
	frameHeader = 5

	// maxChunk takes an eighth of a second at 1 Mbit/s.
	maxChunk = 16 << 10

	// Limits for the frames that wait in a lane, as between members: a burst of ten thousand messages, or a few of the
	// longest.
	maxQueued      = 16 << 10
	maxQueuedBytes = 4 * wire.MaxMessage

	// maxWait is how long an envelope waits. Its sender has repeated it by then.
	maxWait = 5 * time.Second
)

// frame is a frame that waits.
type frame struct {
	kind    kind
	content []byte
	at      time.Time
}

// outbox is the sending end of a lane.
type outbox struct {
	frames []frame
	bytes  int
	rest   []byte // of the frame that the last chunk has begun
}

// push adds a frame, unless the lane is full.
func (o *outbox) push(f frame) bool {
	if len(o.frames) >= maxQueued || o.bytes+len(f.content) > maxQueuedBytes {
		return false
	}
	o.frames = append(o.frames, f)
	o.bytes = o.bytes + len(f.content)
	return true
}

// fill appends what waits to a chunk, up to maxChunk. late is the number of envelopes that it has dropped.
func (o *outbox) fill(chunk []byte, now time.Time) (filled []byte, late uint64) {
	for {
		n := min(len(o.rest), maxChunk-len(chunk))
		chunk = append(chunk, o.rest[:n]...)
		o.rest = o.rest[n:]
		if len(o.rest) == 0 {
			o.rest = nil // frees the frame
		}
		if len(o.frames) == 0 || len(chunk)+frameHeader > maxChunk {
			return chunk, late
		}
		f := o.frames[0]
		o.frames[0] = frame{}
		o.frames = o.frames[1:]
		o.bytes = o.bytes - len(f.content)
		if f.kind == kindEnvelope && now.Sub(f.at) > maxWait {
			late++
			continue
		}
		chunk = binary.BigEndian.AppendUint32(append(chunk, byte(f.kind)), uint32(len(f.content)))
		o.rest = f.content
	}
}

// inbox is the receiving end of a lane. It holds the start of an incomplete frame.
type inbox []byte

// add calls each for the frames that a chunk completes, until it fails. Their content is valid only during the call.
func (in *inbox) add(chunk []byte, each func(kind, []byte) error) error {
	data := append(*in, chunk...)
	for len(data) >= frameHeader {
		size := binary.BigEndian.Uint32(data[1:])
		if size > wire.MaxMessage {
			return violation{fmt.Errorf("a frame has %d bytes; at most %d are accepted", size, wire.MaxMessage)}
		}
		end := frameHeader + int(size)
		if len(data) < end {
			break
		}
		if err := each(kind(data[0]), data[frameHeader:end]); err != nil {
			return err
		}
		data = data[end:]
	}
	*in = data
	if len(data) == 0 {
		*in = nil // frees the frame
	}
	return nil
}
