package kv

import (
	"maps"
	"slices"
	"strings"
)

// SpaceOf returns the space of a key: the key up to and including its first slash, or "" if it has none.
func SpaceOf(key string) string { return key[:strings.IndexByte(key, '/')+1] }

// Len returns the number of all records.
func (k *Map) Len() (n int) {
	for _, size := range k.sizes.of {
		n += size
	}
	return n
}

// Count returns the number of records in a space, in constant time.
func (k *Map) Count(space string) int {
	if i, ok := k.sizes.at[space]; ok {
		return k.sizes.of[i]
	}
	return 0
}

// Count is [Map.Count], including the changes of t.
func (t *Tx) Count(space string) int { return t.of.Count(space) }

// sizes counts records by space.
type sizes struct {
	at     map[string]int // position of each space in of
	of     []int
	before []int // of, when the transaction began
}

func newSizes() sizes { return sizes{at: make(map[string]int)} }

func (s *sizes) add(key string, n int) {
	space := SpaceOf(key)
	i, ok := s.at[space]
	if !ok {
		i = len(s.of)
		s.at[space] = i
		s.of = append(s.of, 0)
	}
	s.of[i] += n
}

func (s *sizes) clone() sizes { return sizes{at: maps.Clone(s.at), of: slices.Clone(s.of)} }

func (s *sizes) begin() { s.before = append(s.before[:0], s.of...) }

func (s *sizes) rollback() {
	clear(s.of)
	copy(s.of, s.before)
}
