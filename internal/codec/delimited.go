package codec

import (
	"bufio"
	"io"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// AppendDelimited is like [Append], and puts the message's length before it as a varint.
func AppendDelimited(b []byte, m proto.Message) ([]byte, error) {
	size := Size(m)
	longer, err := appendSized(protowire.AppendVarint(b, uint64(size)), m, size)
	if err != nil {
		return b, err
	}
	return longer, nil
}

// WriteDelimited writes what [AppendDelimited] appends, in one call of Write. It writes nothing if m is invalid.
func WriteDelimited(w io.Writer, m proto.Message) error {
	var b []byte
	if buffered, ok := w.(*bufio.Writer); ok {
		b = buffered.AvailableBuffer()
	}
	b, err := AppendDelimited(b, m)
	if err != nil {
		return err
	}
	_, err = w.Write(b)
	return err
}

// ReadDelimited reads into m one message of at most limit bytes, which must be positive. The errors are those of
// protodelim: io.EOF only if the stream ends between two messages.
func ReadDelimited(r *bufio.Reader, m proto.Message, limit int) error {
	if _, err := r.Peek(1); err != nil {
		return err
	}
	buffered, _ := r.Peek(r.Buffered())
	body, n := protowire.ConsumeBytes(buffered)
	if n < 0 || len(body) > limit { // at most once for each buffer that is read
		return protodelim.UnmarshalOptions{MaxSize: int64(limit)}.UnmarshalFrom(r, m)
	}
	err := Unmarshal(body, m)
	_, _ = r.Discard(n) // they are buffered
	return err
}
