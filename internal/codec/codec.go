// Package codec encodes, decodes and copies protobuf messages. Its results and errors are those of the protobuf
// library with deterministic marshaling, byte for byte: the state's hash depends on that.
//
// The messages that every execution passes have generated code, which is faster. That code handles only the usual
// case. It gives up on invalid UTF-8, and on input that is malformed, deeply nested or has unknown fields. The library
// then starts over, so it alone decides what is refused. It also handles all other messages.
//
// cmd/internal/lab/codecgen lists the messages, and `make proto` runs it.
package codec

import (
	"slices"
	"unsafe"

	"google.golang.org/protobuf/proto"
)

var deterministic = proto.MarshalOptions{Deterministic: true}

// Size returns the length of m's encoding in bytes.
func Size(m proto.Message) int {
	if g := generatedFor(m); g != nil {
		return g.CodecSize()
	}
	return proto.Size(m)
}

// Marshal encodes m, with map entries sorted by key, and with its unknown fields. It fails if a string is not UTF-8.
func Marshal(m proto.Message) ([]byte, error) {
	if g := generatedFor(m); g != nil {
		b := make([]byte, g.CodecSize())
		if len(b) > 0 && fill(b, g) { // the library tells an empty message from a nil one
			return b, nil
		}
	}
	return deterministic.Marshal(m)
}

// MarshalString is like [Marshal], and saves the copy into a string.
func MarshalString(m proto.Message) (string, error) {
	b, err := Marshal(m)
	return unsafe.String(unsafe.SliceData(b), len(b)), err // nothing else refers to b
}

// Append appends what [Marshal] returns to b. After an error, it returns b.
func Append(b []byte, m proto.Message) ([]byte, error) {
	return appendSized(b, m, Size(m))
}

// appendSized is [Append] for a message whose size has just been computed.
func appendSized(b []byte, m proto.Message, size int) ([]byte, error) {
	longer := slices.Grow(b, size)[:len(b)+size]
	if g := generatedFor(m); g != nil && fill(longer[len(b):], g) {
		return longer, nil
	}
	longer, err := deterministic.MarshalAppend(longer[:len(b)], m)
	if err != nil {
		return b, err
	}
	return longer, nil
}

// Unmarshal replaces the content of m, which must not be nil, with the message in b. Any bytes are safe to pass.
// Unknown fields are preserved, and m does not alias b.
func Unmarshal(b []byte, m proto.Message) error {
	if g := generatedFor(m); g != nil {
		proto.Reset(m)
		if g.CodecMerge(b, maxDepth) {
			return nil
		}
	}
	return proto.Unmarshal(b, m)
}

// UnmarshalString is like [Unmarshal], and saves the copy from a string.
func UnmarshalString(s string, m proto.Message) error {
	return Unmarshal(unsafe.Slice(unsafe.StringData(s), len(s)), m) // which neither changes nor keeps its input
}

// Clone returns a deep copy of m, or nil if m is nil.
func Clone[M proto.Message](m M) M {
	if g := generatedFor(m); g != nil {
		return g.CodecClone().(M)
	}
	clone, _ := proto.Clone(m).(M)
	return clone
}
