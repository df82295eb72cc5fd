package kv

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
)

// Tx is one transaction. It is invalid after the function that received it returns.
type Tx struct {
	of       *Map
	writable bool
	scans    int // that are in progress
}

// Get returns the value of key; ok is false if there is none.
func (t *Tx) Get(key string) (value string, ok bool) {
	if t.of.shows != nil {
		return t.of.shows.get(key)
	}
	if s := t.of.spaces[SpaceOf(key)]; s != nil {
		return s.Get(key)
	}
	return "", false
}

// Put sets the value of key, which must not be "". It must not be called during a scan.
func (t *Tx) Put(key, value string) {
	if key == "" {
		panic("store: record without a key")
	}
	t.checkWritable()
	t.of.noteReplaced(t.of.put(key, value))
	t.of.updateUsages(key, value, 1)
}

// Del removes key if it exists. It must not be called during a scan.
func (t *Tx) Del(key string) {
	t.checkWritable()
	if former := t.of.del(key); former.had {
		t.of.noteReplaced(former)
	}
}

// DelUpTo removes the records of a key's space up to and including that key, and returns their number and the bytes of
// their values. In a bundled space, it is several times faster than [Tx.Del]. It must not be called during a scan.
func (t *Tx) DelUpTo(last string) (records, bytes int) {
	t.checkWritable()
	s := t.of.spaceFor(last)
	var sum uint64
	for key, value := range s.upTo(last) { // nothing changes yet, as a usage may panic
		t.of.noteReplaced(formerValue{key, value, true})
		sum += snapshotfile.RecordHash(key, value)
		records++
		bytes += len(value)
	}
	s.deleteUpTo(last)
	s.count -= records
	t.of.sum -= sum
	return records, bytes
}

func (t *Tx) checkWritable() {
	if !t.writable || t.scans > 0 {
		panic("store: write during a scan, or outside an update")
	}
}

// put changes a record, the hash and the count.
func (k *Map) put(key, value string) formerValue {
	s := k.spaceFor(key)
	former, had := s.Set(key, value)
	if had {
		k.sum -= snapshotfile.RecordHash(key, former)
	} else {
		s.count++
	}
	k.sum += snapshotfile.RecordHash(key, value)
	return formerValue{key, former, had}
}

// del is like put.
func (k *Map) del(key string) formerValue {
	s := k.spaceFor(key)
	former, had := s.Delete(key)
	if had {
		k.sum -= snapshotfile.RecordHash(key, former)
		s.count--
	}
	return formerValue{key, former, had}
}

// noteReplaced passes what a write has replaced to the rollback, the views and the usages.
func (k *Map) noteReplaced(former formerValue) {
	if k.CanRollBack() {
		k.undo = append(k.undo, former)
	}
	k.updateViews(former)
	if former.had {
		k.updateUsages(former.key, former.value, -1)
	}
}

// Scan calls fn for the records whose key has the prefix and is at least from, ascending, until fn returns false. fn
// may read, but not write.
func (t *Tx) Scan(prefix, from string, fn func(key, value string) bool) {
	if t.of.shows != nil {
		t.of.shows.scan(prefix, from, false, fn)
		return
	}
	t.scans++
	defer func() { t.scans-- }()
	from = max(prefix, from)
	more := true
	for _, s := range t.of.spacesWith(prefix) {
		if !more || s.count == 0 || s.name < SpaceOf(from) {
			continue
		}
		s.Ascend(from, func(key, value string) bool {
			more = strings.HasPrefix(key, prefix) && fn(key, value)
			return more
		})
	}
}

// ScanDown is [Tx.Scan] in reverse: keys with the prefix up to and including upTo, descending. An empty upTo is the end
// of the prefix.
func (t *Tx) ScanDown(prefix, upTo string, fn func(key, value string) bool) {
	if t.of.shows != nil {
		t.of.shows.scan(prefix, upTo, true, fn)
		return
	}
	t.scans++
	defer func() { t.scans-- }()
	end := prefixEnd(prefix)
	if upTo != "" && (end == "" || upTo < end) {
		end = upTo
	}
	more := true
	for _, s := range slices.Backward(t.of.spacesWith(prefix)) {
		if !more || s.count == 0 {
			continue
		}
		s.Descend(cmp.Or(end, above(s.name)), func(key, value string) bool {
			if strings.HasPrefix(key, prefix) {
				more = fn(key, value)
			} else {
				more = key == end // the first key after the prefix
			}
			return more
		})
	}
}

// prefixEnd returns the smallest string greater than all with the prefix, or "" if there is none.
func prefixEnd(prefix string) string {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return prefix[:i] + string([]byte{prefix[i] + 1})
		}
	}
	return ""
}
