// Package field reads and writes single protobuf fields, for the generated code of package codec.
//
// A tag is a field's number and wire type, as protowire.EncodeTag combines them.
package field

import (
	"reflect"
	"slices"
	"unsafe"
)

// Unknown locates the unknown fields in messages of type M. Protobuf's reflection finds them too, but with two
// dynamic calls and an atomic write for each message.
type Unknown[M any] struct{ offset uintptr }

// UnknownOf panics unless M keeps its unknown fields as protoc-gen-go's structs do.
func UnknownOf[M any]() Unknown[M] {
	f, ok := reflect.TypeFor[M]().FieldByName("unknownFields")
	if !ok || f.Type != reflect.TypeFor[[]byte]() {
		panic("field: no unknown fields in " + reflect.TypeFor[M]().String())
	}
	return Unknown[M]{f.Offset}
}

// In returns the address of the unknown fields of m, which must not be nil.
func (u Unknown[M]) In(m *M) *[]byte { return (*[]byte)(unsafe.Add(unsafe.Pointer(m), u.offset)) }

// Descending returns the keys of m from the last to the first. They use the capacity of empty, if it suffices.
func Descending[V any](empty []string, m map[string]V) []string {
	keys := slices.Grow(empty, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	slices.Reverse(keys)
	return keys
}

// OrNew returns m, or an empty message if m is nil.
func OrNew[M any](m *M) *M {
	if m == nil {
		return new(M)
	}
	return m
}
