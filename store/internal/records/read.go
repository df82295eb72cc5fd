package records

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// Encode is deterministic: equal messages give equal bytes on every server, as the state's hash requires.
func Encode(m proto.Message) string {
	value, err := codec.MarshalString(m)
	must(err)
	return value
}

// Decode reads a record written by [Encode]. Unknown fields are preserved, and the record does not alias value.
func Decode(value string, into proto.Message) {
	must(codec.UnmarshalString(value, into))
}

// Load returns the record at key, or nil.
func Load[T any, P interface {
	*T
	proto.Message
}](t *kv.Tx, key string) P {
	value, ok := t.Get(key)
	if !ok {
		return nil
	}
	record := P(new(T))
	Decode(value, record)
	return record
}

// FirstKey returns the first key with the prefix, or "".
func FirstKey(t *kv.Tx, prefix string) (first string) {
	t.Scan(prefix, "", func(key, _ string) bool {
		first = key
		return false
	})
	return first
}

// FirstID returns the number at the end of the first key with the prefix; ok is false if there is none.
func FirstID(t *kv.Tx, prefix string) (id uint64, ok bool) {
	t.Scan(prefix, "", func(key, _ string) bool {
		id, ok = LastNumber(key), true
		return false
	})
	return id, ok
}

// LastID is like [FirstID], for the last key.
func LastID(t *kv.Tx, prefix string) (id uint64, ok bool) {
	t.ScanDown(prefix, "", func(key, _ string) bool {
		id, ok = LastNumber(key), true
		return false
	})
	return id, ok
}

// AllIDs returns the numbers at the ends of the keys with the prefix, in key order.
func AllIDs(t *kv.Tx, prefix string) []uint64 {
	var ids []uint64
	t.Scan(prefix, "", func(key, _ string) bool {
		ids = append(ids, LastNumber(key))
		return true
	})
	return ids
}

// must panics on errors that only a bug in the store can cause.
func must(err error) {
	if err != nil {
		panic("store: " + err.Error())
	}
}
