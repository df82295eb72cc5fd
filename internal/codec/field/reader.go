package field

import (
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// Reader reads the tags and values of one message. After malformed input it has failed: it has no more to read, and
// returns zero values.
type Reader struct {
	data   []byte
	at     int
	failed bool
}

// NewReader returns a Reader of b, which it does not change.
func NewReader(b []byte) Reader { return Reader{data: b} }

// More reports whether any bytes remain.
func (r *Reader) More() bool { return r.at < len(r.data) }

// Done reports whether all is read, and nothing has failed.
func (r *Reader) Done() bool { return !r.More() && !r.failed }

// Require makes the Reader fail unless ok.
func (r *Reader) Require(ok bool) {
	if !ok {
		r.at = len(r.data)
		r.failed = true
	}
}

// advance takes a length from protowire, which is negative after an error.
func (r *Reader) advance(n int) {
	r.at += n
	r.Require(n >= 0)
}

// Varint reads a tag, an integer, an enumeration or a bool.
func (r *Reader) Varint() uint64 {
	if at := r.at; at < len(r.data) && r.data[at] < 0x80 {
		r.at++
		return uint64(r.data[at])
	}
	v, n := protowire.ConsumeVarint(r.data[r.at:])
	r.advance(n)
	return v
}

// Fixed64 reads eight bytes.
func (r *Reader) Fixed64() uint64 {
	v, n := protowire.ConsumeFixed64(r.data[r.at:])
	r.advance(n)
	return v
}

// Bytes reads a length and as many bytes. They alias the input.
func (r *Reader) Bytes() []byte {
	b, n := protowire.ConsumeBytes(r.data[r.at:])
	r.advance(n)
	return b
}

// Text reads a string, and fails unless it is UTF-8.
func (r *Reader) Text() string {
	b := r.Bytes()
	r.Require(utf8.Valid(b))
	return string(b)
}
