// Package snapshotfile is the format of a snapshot: its frames, its checksums, and what passes between releases. It
// does not know what the records mean.
package snapshotfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The formats. Every future one must keep the frames, with the header first and the trailer last, so that older builds
// can check and keep it.
const (
	Plain  = 1
	Packed = 2 // each chunk is a block of S2
)

// The kinds of frames, in order: one header, any number of chunks, one trailer.
const (
	Header  byte = 1
	Chunk   byte = 2
	Trailer byte = 3
)

// MaxFrame exceeds any frame that the store writes: a piece of at most 16 MiB and one more
// record. A greater length is damage.
const MaxFrame = 256 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendFrame appends length, kind, body and a CRC-32C of the three, little-endian.
func AppendFrame(b []byte, kind byte, body []byte) []byte {
	if len(body) > MaxFrame {
		panic("snapshotfile: record too long for a snapshot")
	}
	start := len(b)
	b = binary.AppendUvarint(b, uint64(len(body)))
	b = append(b, kind)
	b = append(b, body...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// Reader reads frames and tracks the position for errors.
type Reader struct {
	from *bufio.Reader
	at   int64 // start of the current frame
	next int64 // start of the next one
	body bytes.Buffer

	unpacked []byte // memory for the next chunk
}

// NewReader returns a reader at the start of a snapshot. Its errors have the code Invalid, or Unavailable
// if from fails.
func NewReader(from io.Reader) *Reader { return &Reader{from: bufio.NewReader(from)} }

// Frame returns the next frame. The body is valid until the next call.
func (r *Reader) Frame() (kind byte, body []byte, err error) {
	r.at = r.next
	length, err := r.length()
	if err != nil {
		return 0, nil, err
	}
	// The buffer grows with the data, not to the claimed length.
	r.body.Reset()
	rest := int64(1 + length + crc32.Size)
	if _, err := io.CopyN(&r.body, r.from, rest); err != nil {
		return 0, nil, r.broken(err)
	}
	prefix := binary.AppendUvarint(nil, length)
	r.next = r.at + int64(len(prefix)) + rest
	b := r.body.Bytes()
	content, seal := b[:1+length], binary.LittleEndian.Uint32(b[1+length:])
	sum := crc32.Update(crc32.Checksum(prefix, castagnoli), castagnoli, content)
	if sum != seal {
		return 0, nil, r.Invalid("frame checksum is %08x, want %08x", sum, seal)
	}
	return content[0], content[1:], nil
}

// length reads the varint that starts a frame.
func (r *Reader) length() (uint64, error) {
	head, err := r.from.Peek(binary.MaxVarintLen32) // every frame is longer
	if err != nil {
		return 0, r.broken(err)
	}
	length, n := binary.Uvarint(head)
	if n <= 0 || length > MaxFrame {
		return 0, r.Invalid("frame is longer than %d bytes", MaxFrame)
	}
	_, err = r.from.Discard(n)
	return length, err
}

// End checks that nothing follows.
func (r *Reader) End() error {
	r.at = r.next
	_, err := r.from.ReadByte()
	switch {
	case err == io.EOF:
		return nil
	case err == nil:
		return r.Invalid("unexpected data after the trailer")
	default:
		return r.broken(err)
	}
}

// Invalid returns an error about the current frame.
func (r *Reader) Invalid(format string, args ...any) error {
	return check.Invalidf("restore snapshot: at byte %d: "+format, append([]any{r.at}, args...)...)
}

// broken distinguishes a truncated snapshot from a read error.
func (r *Reader) broken(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return r.Invalid("the snapshot is truncated")
	}
	return check.Errorf(check.Unavailable, "restore snapshot: at byte %d: %v", r.at, err)
}

// ReadHeader reads the first frame. The error is a [*Newer] if only a later release knows the format.
func (r *Reader) ReadHeader(h *orrerypb.SnapshotHeader) error {
	kind, body, err := r.Frame()
	if err != nil {
		return err
	}
	if kind != Header {
		return r.Invalid("frame of kind %d, want the header (%d)", kind, Header)
	}
	if err := proto.Unmarshal(body, h); err != nil {
		return r.Invalid("invalid header: %v", err)
	}
	if h.Format == Plain || h.Format == Packed {
		return nil
	}
	unknown := r.Invalid("snapshot format %d, this version reads up to %d", h.Format, Packed)
	if h.Format == 0 {
		return unknown
	}
	return r.checkNewer(h, unknown)
}

// DecodeChunk returns a chunk of a known format, with as many keys as values.
func (r *Reader) DecodeChunk(format uint32, body []byte) (c *orrerypb.SnapshotChunk, err error) {
	if format == Packed {
		if n, _ := s2.DecodedLen(body); n > MaxFrame { // Decode reports other damage
			return nil, r.Invalid("chunk is longer than %d bytes", MaxFrame)
		}
		r.unpacked, err = s2.Decode(r.unpacked[:cap(r.unpacked)], body)
		body = r.unpacked
	}
	c = new(orrerypb.SnapshotChunk)
	if err == nil {
		err = proto.Unmarshal(body, c)
	}
	if err != nil {
		return nil, r.Invalid("invalid chunk: %v", err)
	}
	if len(c.Keys) != len(c.Values) {
		return nil, r.Invalid("chunk has %d keys but %d values", len(c.Keys), len(c.Values))
	}
	return c, nil
}
