package kv

import (
	"iter"
	"slices"
	"strings"

	"github.com/tidwall/btree"
)

// SpaceOf returns the space of a key: the key up to and including its first slash. A key without one is a space by
// itself. So spaces sort like their keys.
func SpaceOf(key string) string {
	if slash := strings.IndexByte(key, '/'); slash >= 0 {
		return key[:slash+1]
	}
	return key
}

// Layout says how a space is kept in memory. It affects only speed and size: neither the hash nor snapshots depend on
// it. With the zero value, each record is an item of BuntDB.
type Layout struct {
	// OwnTree keeps the space in a B-tree beside BuntDB, so that the size of other spaces does not slow it down.
	OwnTree bool

	// Bundled packs neighbors into one item. It suits records that are small and come by the million. A value that is
	// read from such a space keeps its whole bundle in memory.
	Bundled bool
}

// ordered is an ordered map, with the contract of [btree.Map].
type ordered interface {
	Get(key string) (value string, ok bool)
	Set(key, value string) (former string, had bool)
	Delete(key string) (former string, had bool)
	Ascend(from string, fn func(key, value string) bool)
	Descend(from string, fn func(key, value string) bool)
}

// space has the records of one space.
type space struct {
	ordered
	name  string
	count int
}

// upTo iterates over the records up to and including a key.
func (s *space) upTo(last string) iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		s.Ascend(s.name, func(key, value string) bool { return key <= last && yield(key, value) })
	}
}

// deleteUpTo deletes those records. Like Delete, it leaves the count to the caller.
func (s *space) deleteUpTo(last string) {
	if b, isBundled := s.ordered.(*bundles); isBundled {
		deleteBelow(b.items, b.itemFor(last).bound)
	}
	deleteBelow(s, last)
	s.Delete(last)
}

// deleteBelow deletes the keys that are less than end.
func deleteBelow(m ordered, end string) {
	var keys []string
	m.Ascend("", func(key, _ string) bool {
		if key < end {
			keys = append(keys, key)
		}
		return key < end
	})
	for _, key := range keys {
		m.Delete(key)
	}
}

// spaceFor returns the space of a key, and creates it if necessary.
func (k *Map) spaceFor(key string) *space {
	if s := k.spaces[SpaceOf(key)]; s != nil {
		return s
	}
	s := &space{name: strings.Clone(SpaceOf(key))}
	layout := k.layoutOf(s.name)
	s.ordered = buntSpace{of: k, name: s.name}
	bundleBytes := buntBundleBytes
	if layout.OwnTree {
		s.ordered = new(btree.Map[string, string])
		bundleBytes = treeBundleBytes
	}
	if layout.Bundled {
		s.ordered = newBundles(s.ordered, s.name, bundleBytes)
	}
	k.spaces[s.name] = s
	at, _ := slices.BinarySearchFunc(k.sorted, s.name, compareName)
	k.sorted = slices.Insert(k.sorted, at, s)
	return s
}

func compareName(s *space, name string) int { return strings.Compare(s.name, name) }

// spacesWith returns the spaces that may have keys with a prefix, in ascending order.
func (k *Map) spacesWith(prefix string) []*space {
	name := SpaceOf(prefix)
	first, _ := slices.BinarySearchFunc(k.sorted, name, compareName)
	end := first
	for end < len(k.sorted) && strings.HasPrefix(k.sorted[end].name, name) {
		end++
	}
	return k.sorted[first:end]
}

// Len returns the number of all records.
func (k *Map) Len() (n int) {
	for _, s := range k.spaces {
		n += s.count
	}
	return n
}

// Count returns the number of records in a space, in constant time.
func (k *Map) Count(space string) int {
	if s := k.spaces[space]; s != nil {
		return s.count
	}
	return 0
}

// Count is [Map.Count], including the changes of t.
func (t *Tx) Count(space string) int { return t.of.Count(space) }

// countsNow returns spaces without records, which keep the current counts.
func (k *Map) countsNow() map[string]*space {
	counts := make(map[string]*space, len(k.sorted))
	for _, s := range k.sorted {
		counts[s.name] = &space{count: s.count}
	}
	return counts
}

// above returns the smallest string that is greater than all keys of a space.
func above(space string) string {
	if strings.HasSuffix(space, "/") {
		return prefixEnd(space)
	}
	return space + "\x00"
}
