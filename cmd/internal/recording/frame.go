package recording

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"
)

// A recording is a sequence of parts from one or more members; files can simply be
// concatenated. A part is a header, which is one line of text, and frames.

// Header is the first line of a part.
type Header struct {
	Release     string    `json:"release"`
	Layout      string    `json:"layout"`
	Zones       string    `json:"zones"`
	Member      string    `json:"member"`
	Incarnation uint64    `json:"incarnation"`
	Part        uint64    `json:"part"` // number within that life, from 1
	At          time.Time `json:"at"`   // its start, by the member's clock
	Server      bool      `json:"server,omitempty"`
	Offers      uint32    `json:"offers,omitempty"` // version of Apply, for servers
	Local       bool      `json:"local,omitempty"`  // its clock shows local time
	Masked      bool      `json:"masked,omitempty"`
	Knobs       []string  `json:"knobs,omitempty"`
}

// preamble begins each part. The number is the format version.
const preamble = Word + "2 "

// Word begins each recording.
const Word = "orrery-recording "

func (h Header) encode() []byte {
	line, err := json.Marshal(h)
	if err != nil {
		panic("recording: " + err.Error()) // texts and numbers
	}
	return append(append([]byte(preamble), line...), '\n')
}

// The kinds of frames.
const (
	frameSteps    = 'S' // steps, written when finished
	frameActor    = 'A' // in a checkpoint: an actor, and the step after which it was saved
	frameState    = 'B' // in a checkpoint: a piece of the state
	frameComplete = 'E' // end of a complete checkpoint
	frameLayout   = 'L' // how the part is written; after the checkpoint, as a release that does not know it reads no further
	frameRestored = 'R' // a piece of a state that the log passed to the Store, and the step
)

// maxFrame exceeds any frame that a recorder writes: a greater length is damage.
const maxFrame = 256 << 20

// appendFrame appends a frame: kind, length of the compressed body, a checksum of that, and the
// compressed body. S2 takes a tenth of the time of deflate for a fifth more bytes. spare is memory
// for the compressed body.
func appendFrame(b []byte, kind byte, body, spare []byte) []byte {
	packed := s2.Encode(spare, body)
	b = appendNumber(append(b, kind), uint64(len(packed)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(packed, castagnoli))
	return append(b, packed...)
}

// frame is a frame as stored in a recording.
type frame struct {
	kind   byte
	packed []byte
	whole  []byte // as it is written
}

func (f frame) body() ([]byte, error) {
	if size, err := s2.DecodedLen(f.packed); err != nil || size > maxFrame {
		return nil, broken{fmt.Sprintf("a frame of kind %q with %d bytes", f.kind, size)}
	}
	body, err := s2.Decode(nil, f.packed)
	if err != nil {
		return nil, broken{fmt.Sprintf("a frame of kind %q does not unpack: %v", f.kind, err)}
	}
	return body, nil
}

// nextFrame splits the first frame off b. ok is false if it is truncated, as after a crash, or
// damaged.
func nextFrame(b []byte) (f frame, rest []byte, ok bool) {
	if len(b) == 0 {
		return f, nil, false
	}
	f.kind = b[0] // which the checksum does not cover
	length, size := binary.Uvarint(b[1:])
	if size <= 0 || length > maxFrame || !strings.ContainsRune("SABELR", rune(f.kind)) {
		return f, nil, false
	}
	at := 1 + size
	end := uint64(at) + 4 + length
	if end > uint64(len(b)) {
		return f, nil, false
	}
	f.packed, f.whole = b[at+4:end], b[:end]
	return f, b[end:], crc32.Checksum(f.packed, castagnoli) == binary.LittleEndian.Uint32(b[at:])
}

// Part is a piece of a recording that can be replayed separately if its checkpoint is complete.
type Part struct {
	Header   Header
	Complete bool // the checkpoint is whole
	frames   []frame
	written  *layout // once somebody has asked for it
}

// layout returns how the part is written.
func (p *Part) layout() (l *layout, err error) {
	if p.written != nil {
		return p.written, nil
	}
	var says []byte
	for _, f := range p.frames {
		if f.kind == frameLayout {
			if says, err = f.body(); err != nil {
				return nil, err
			}
			break
		}
	}
	p.written, err = layoutOf(p.Header.Layout, says)
	return p.written, err
}

// Parse parses concatenated recordings. The parts share memory with b. A part may lack its last
// frames; the error means that b is not a recording.
func Parse(b []byte) (parts []*Part, err error) {
	for len(b) > 0 {
		p := &Part{}
		if p.Header, b, err = parseHeader(b); err != nil {
			return nil, err
		}
		for len(b) > 0 && !bytes.HasPrefix(b, []byte(preamble)) {
			f, rest, ok := nextFrame(b)
			if !ok {
				_, b = untilPart(b)
				break
			}
			p.Complete = p.Complete || f.kind == frameComplete
			p.frames = append(p.frames, f)
			b = rest
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// untilPart finds the next part after damage.
func untilPart(b []byte) (damaged, rest []byte) {
	if i := bytes.Index(b, []byte(preamble)); i >= 0 {
		return b[:i], b[i:]
	}
	return b, nil
}

func parseHeader(b []byte) (h Header, rest []byte, err error) {
	line, rest, ok := bytes.Cut(b, []byte("\n"))
	switch {
	case !bytes.HasPrefix(line, []byte(Word)):
		return h, nil, fmt.Errorf("not a recording: it does not begin with %q", Word)
	case !bytes.HasPrefix(line, []byte(preamble)):
		format, _, _ := bytes.Cut(line[len(Word):], []byte(" "))
		return h, nil, fmt.Errorf("a recording of format %q; this release reads format 2", format)
	case !ok:
		return h, nil, fmt.Errorf("a recording that ends in its first line")
	}
	if err := json.Unmarshal(line[len(preamble):], &h); err != nil {
		return h, nil, fmt.Errorf("the first line of the recording: %w", err)
	}
	return h, rest, nil
}
