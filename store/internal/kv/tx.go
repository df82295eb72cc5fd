package kv

import (
	"strings"

	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
)

// Tx is one transaction. It is invalid after the function that received it returns.
type Tx struct {
	of   *Map
	bunt items
}

// Get returns the value of key; ok is false if there is none.
func (t *Tx) Get(key string) (value string, ok bool) {
	if t.of.shows != nil {
		return t.of.shows.get(key)
	}
	if t.of.bare != nil {
		return t.of.bare.Get(key)
	}
	return t.bunt.get(key)
}

// Put sets the value of key, which must not be "". It must not be called during a scan.
func (t *Tx) Put(key, value string) {
	if key == "" {
		panic("store: record without a key")
	}
	former, had := t.set(key, value)
	if had {
		t.of.sum -= snapshotfile.RecordHash(key, former)
		t.of.updateUsages(key, former, -1)
	} else {
		t.of.sizes.add(key, 1)
	}
	t.of.sum += snapshotfile.RecordHash(key, value)
	t.of.updateUsages(key, value, 1)
	t.of.updateViews(key, former, had)
}

func (t *Tx) set(key, value string) (former string, had bool) {
	if t.of.bare != nil {
		return t.of.bare.Set(key, value)
	}
	return t.bunt.set(key, value)
}

// Del removes key if it exists. It must not be called during a scan.
func (t *Tx) Del(key string) {
	former, had := t.unset(key)
	if !had {
		return
	}
	t.of.sum -= snapshotfile.RecordHash(key, former)
	t.of.sizes.add(key, -1)
	t.of.updateUsages(key, former, -1)
	t.of.updateViews(key, former, true)
}

func (t *Tx) unset(key string) (former string, had bool) {
	if t.of.bare != nil {
		return t.of.bare.Delete(key)
	}
	return t.bunt.delete(key)
}

// Scan calls fn for the records whose key has the prefix and is at least from, ascending, until fn returns false. fn
// may read, but not write.
func (t *Tx) Scan(prefix, from string, fn func(key, value string) bool) {
	if t.of.shows != nil {
		t.of.shows.scan(prefix, from, false, fn)
		return
	}
	visit := func(key, value string) bool { return strings.HasPrefix(key, prefix) && fn(key, value) }
	if t.of.bare != nil {
		t.of.bare.Ascend(max(prefix, from), visit)
		return
	}
	t.bunt.ascend(max(prefix, from), visit)
}

// ScanDown is [Tx.Scan] in reverse: keys with the prefix up to and including upTo, descending. An empty upTo is the end
// of the prefix.
func (t *Tx) ScanDown(prefix, upTo string, fn func(key, value string) bool) {
	if t.of.shows != nil {
		t.of.shows.scan(prefix, upTo, true, fn)
		return
	}
	end := prefixEnd(prefix)
	if upTo != "" && (end == "" || upTo < end) {
		end = upTo
	}
	visit := func(key, value string) bool {
		if key == end && !strings.HasPrefix(key, prefix) {
			return true // the first key after the prefix
		}
		return strings.HasPrefix(key, prefix) && fn(key, value)
	}
	switch bare := t.of.bare; {
	case bare != nil && end == "":
		bare.Reverse(visit)
	case bare != nil:
		bare.Descend(end, visit)
	default:
		t.bunt.descend(end, visit)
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
