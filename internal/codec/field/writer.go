package field

import (
	"encoding/binary"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// Writer fills a buffer from its end to its start, so that the length of a nested message is known when it is
// needed. Each method writes before what has been written, and panics if there is no room. It returns the new
// Writer, which can thus stay in registers.
type Writer struct {
	free   []byte
	failed bool
}

// NewWriter returns a Writer that fills b.
func NewWriter(b []byte) Writer { return Writer{free: b} }

// Free returns how many bytes remain to be written.
func (w Writer) Free() int { return len(w.free) }

// Done reports whether the buffer is full, and nothing has failed.
func (w Writer) Done() bool { return len(w.free) == 0 && !w.failed }

// Fail marks the result as invalid.
func (w Writer) Fail() Writer { return Writer{w.free, true} }

// Raw writes b as it is.
func (w Writer) Raw(b []byte) Writer {
	at := len(w.free) - len(b)
	copy(w.free[at:], b)
	w.free = w.free[:at]
	return w
}

// RawVarint writes v without a tag.
func (w Writer) RawVarint(v uint64) Writer {
	at := len(w.free) - protowire.SizeVarint(v)
	binary.PutUvarint(w.free[at:], v)
	w.free = w.free[:at]
	return w
}

// Varint writes a field that is an integer, an enumeration or a bool.
func (w Writer) Varint(tag, v uint64) Writer {
	if tag|v >= 0x80 {
		return w.RawVarint(v).RawVarint(tag)
	}
	at := len(w.free) - 2
	w.free[at] = byte(tag)
	w.free[at+1] = byte(v)
	w.free = w.free[:at]
	return w
}

// Fixed64 writes a field of eight bytes.
func (w Writer) Fixed64(tag, v uint64) Writer {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], v)
	return w.Raw(b[:]).RawVarint(tag)
}

// Bytes writes a field of bytes.
func (w Writer) Bytes(tag uint64, b []byte) Writer { return w.Raw(b).Varint(tag, uint64(len(b))) }

// Text writes a string field, and fails unless it is UTF-8.
func (w Writer) Text(tag uint64, s string) Writer {
	if !utf8.ValidString(s) {
		return w.Fail()
	}
	at := len(w.free) - len(s)
	copy(w.free[at:], s)
	w.free = w.free[:at]
	return w.Varint(tag, uint64(len(s)))
}

// Wrap makes one field of all that has been written since [Writer.Free] returned end.
func (w Writer) Wrap(tag uint64, end int) Writer { return w.Varint(tag, uint64(end-len(w.free))) }
