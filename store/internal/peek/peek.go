// Package peek reads single fields of an encoded record, ten times faster than decoding it. That matters when a page
// is selected from a million records. Results share the record's memory. A malformed record is a bug, and panics.
package peek

import (
	"encoding/binary"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// FieldOf returns the number of a field. m may be a nil message. It panics if there is no such field.
func FieldOf(m proto.Message, name protoreflect.Name) protowire.Number {
	return m.ProtoReflect().Descriptor().Fields().ByName(name).Number()
}

// FieldsOf is [FieldOf] for several fields.
func FieldsOf(m proto.Message, names ...protoreflect.Name) (all []protowire.Number) {
	for _, name := range names {
		all = append(all, FieldOf(m, name))
	}
	return all
}

// The fields of a map entry.
const (
	EntryKey   protowire.Number = 1
	EntryValue protowire.Number = 2
)

// Field is one field of a stored record: a number, or bytes that share the record's memory.
type Field struct {
	At     protowire.Number
	Number uint64
	Bytes  string
}

// Next splits the first field off a record.
func Next(record string) (f Field, rest string) {
	tag, record := varint(record)
	f.At = protowire.Number(tag >> 3)
	switch protowire.Type(tag & 7) {
	case protowire.VarintType:
		f.Number, record = varint(record)
	case protowire.BytesType:
		var length uint64
		length, record = varint(record)
		f.Bytes = record[:length]
		record = record[length:]
	case protowire.Fixed32Type: // unused today, but a later version may write it
		record = record[4:]
	case protowire.Fixed64Type:
		f.Number = binary.LittleEndian.Uint64([]byte(record[:8]))
		record = record[8:]
	default:
		panic("store: record has a field of a deprecated wire type")
	}
	return f, record
}

func varint(s string) (v uint64, rest string) {
	for i := range min(len(s), binary.MaxVarintLen64) {
		v |= uint64(s[i]&0x7f) << (7 * uint(i) & 63)
		if s[i] < 0x80 {
			return v, s[i+1:]
		}
	}
	panic("store: record has a malformed number")
}

// find returns the first occurrence of a field in a stored record, or the zero value.
func find(record string, at protowire.Number) Field {
	for f := (Field{}); record != ""; {
		if f, record = Next(record); f.At == at {
			return f
		}
	}
	return Field{}
}

// Number returns a number in a stored record, or 0.
func Number(record string, at protowire.Number) uint64 { return find(record, at).Number }

// Bytes returns a string or message in a stored record, or "".
func Bytes(record string, at protowire.Number) string { return find(record, at).Bytes }

// HasAny reports whether a stored record has one of some fields. A number or text that is zero is not stored.
func HasAny(record string, fields ...protowire.Number) bool {
	for f := (Field{}); record != ""; {
		f, record = Next(record)
		if slices.Contains(fields, f.At) {
			return true
		}
	}
	return false
}

// Greatest returns the greatest of the numbers from one field to another, or 0. It stops at the first later field,
// so the record must have its fields in order, as one without a oneof has.
func Greatest(record string, from, to protowire.Number) (greatest int64) {
	for f := (Field{}); record != "" && f.At < to; {
		if f, record = Next(record); from <= f.At && f.At <= to {
			greatest = max(greatest, int64(f.Number))
		}
	}
	return greatest
}

// Entry returns the value for a key in a map of a stored record.
func Entry(record string, at protowire.Number, key string) (value string, ok bool) {
	for f := (Field{}); record != ""; {
		if f, record = Next(record); f.At == at && Bytes(f.Bytes, EntryKey) == key {
			value, ok = Bytes(f.Bytes, EntryValue), true
		}
	}
	return value, ok
}

// Any reports whether a text occurs in the last field of the path, in any of the messages
// that the path leads to.
func Any(record, text string, path ...protowire.Number) bool {
	for f := (Field{}); record != ""; {
		f, record = Next(record)
		switch {
		case f.At != path[0]:
		case len(path) == 1 && f.Bytes == text, len(path) > 1 && Any(f.Bytes, text, path[1:]...):
			return true
		}
	}
	return false
}

// Max returns the greatest value of a field in a list of messages.
func Max(record string, list, at protowire.Number) (most uint64) {
	for f := (Field{}); record != ""; {
		if f, record = Next(record); f.At == list {
			most = max(most, Number(f.Bytes, at))
		}
	}
	return most
}

// Without returns a record without some of its fields.
func Without(record string, fields ...protowire.Number) string {
	var kept strings.Builder
	for record != "" {
		f, rest := Next(record)
		if !slices.Contains(fields, f.At) {
			kept.WriteString(record[:len(record)-len(rest)])
		}
		record = rest
	}
	return kept.String()
}

// Only returns a copy of an encoded record that contains only the wanted fields.
func Only(record string, wanted []protowire.Number) string {
	var kept strings.Builder
	for record != "" {
		f, rest := Next(record)
		if slices.Contains(wanted, f.At) {
			kept.WriteString(record[:len(record)-len(rest)])
		}
		record = rest
	}
	return kept.String()
}
