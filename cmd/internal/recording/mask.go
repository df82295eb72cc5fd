package recording

import (
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Mask hides the texts of a recording in place, apart from those that mask_fields.go lists.
type Mask struct{ key []byte }

// NewMask returns a mask with a secret key. The members of a cluster need the same one, so that their recordings agree.
// Without a key, all words of one length become equal.
func NewMask(key []byte) *Mask { return &Mask{key} }

// text masks a text in a field. For the value of a map, name is its key.
func (m *Mask) text(t treatment, name string, b []byte) {
	switch t {
	case shown:
	case blanked:
		blank(b)
	case asOptions:
		if !publicOptions[name] {
			blank(b)
		}
	case asLabels:
		if !slices.Contains(publicLabels, name) {
			m.substitute(b)
		}
	case asEntry:
		m.message(b, (*orrerypb.Entry)(nil).ProtoReflect().Descriptor())
	case asRecords:
		m.message(b, (*orrerypb.NotedAttempt)(nil).ProtoReflect().Descriptor())
	default:
		m.substitute(b)
	}
}

// ofKeys returns the treatment of the keys of a map.
func (t treatment) ofKeys() treatment {
	if t == substituted || t == blanked {
		return t
	}
	return shown
}

// message masks an encoded message. A field that this release does not have is a text to it.
func (m *Mask) message(b []byte, desc protoreflect.MessageDescriptor) {
	for number, value := range delimited(b) {
		field := desc.Fields().ByNumber(number)
		if field == nil {
			m.substitute(value)
			continue
		}
		t := treatmentOf(string(desc.Name()), string(field.Name()))
		if !field.IsMap() {
			m.value(field, t, "", value)
			continue
		}
		var name string
		for number, part := range delimited(value) {
			if number == field.MapKey().Number() {
				name = string(part)
				m.text(t.ofKeys(), "", part)
			} else {
				m.value(field.MapValue(), t, name, part)
			}
		}
	}
}

// value masks one value of a field, unless it is a list of numbers.
func (m *Mask) value(field protoreflect.FieldDescriptor, t treatment, name string, b []byte) {
	switch field.Kind() {
	case protoreflect.MessageKind:
		m.message(b, field.Message())
	case protoreflect.StringKind, protoreflect.BytesKind:
		m.text(t, name, b)
	}
}

// delimited yields the fields of a message that have a length, up to any damage. What follows that is blanked.
func delimited(b []byte) iter.Seq2[protowire.Number, []byte] {
	return func(yield func(protowire.Number, []byte) bool) {
		for len(b) > 0 {
			number, kind, n := protowire.ConsumeField(b)
			if n < 0 {
				blank(b)
				return
			}
			if kind == protowire.BytesType {
				_, _, tag := protowire.ConsumeTag(b)
				value, _ := protowire.ConsumeBytes(b[tag:])
				if !yield(number, value) {
					return
				}
			}
			b = b[n:]
		}
	}
}
