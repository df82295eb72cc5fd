package codec

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/codec/field"
)

// maxDepth is how deeply messages may nest before the library takes over, which has its own limit. Ours nest about
// ten deep.
const maxDepth = 32

// generated is a message with generated code. Internal messages have these methods themselves. Those of orrerypb
// are public, so each is converted to a type of this package that has them.
type generated interface {
	CodecSize() int
	CodecPut(w field.Writer) field.Writer
	CodecMerge(b []byte, depth int) bool
	CodecClone() proto.Message
}

// fill encodes g into b, which has its size, and reports whether all strings were UTF-8.
func fill(b []byte, g generated) bool { return g.CodecPut(field.NewWriter(b)).Done() }

// PutNested writes the fields of m. Generated code calls it for messages that have no code in the same file.
func PutNested(w field.Writer, m proto.Message) field.Writer {
	if g := generatedFor(m); g != nil {
		return g.CodecPut(w)
	}
	b, err := deterministic.Marshal(m)
	if err != nil {
		return w.Fail()
	}
	return w.Raw(b)
}

// MergeNested adds the fields in b to m, unless they nest more than depth messages deep. If it returns false, m is
// undefined. Generated code calls it like [PutNested].
func MergeNested(m proto.Message, b []byte, depth int) bool {
	if g := generatedFor(m); g != nil {
		return g.CodecMerge(b, depth)
	}
	return depth > 0 && proto.UnmarshalOptions{Merge: true, RecursionLimit: depth}.Unmarshal(b, m) == nil
}
