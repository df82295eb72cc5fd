package store

import (
	"container/heap"
	"slices"
)

// cut is a point-in-time view of a kv, read in ascending order and in pieces while the kv
// changes. When a change overwrites a record beyond the cursor for the first time, the cut
// keeps the old value: its memory grows with the changes, not with the content, and it does not
// block writers.
type cut struct {
	kv           *kv
	cursor       string // all keys up to it have been read; "" before the first
	kept         formerHeap
	known        map[string]bool // keys in kept
	keepsNothing bool            // a knob: keeps nothing, and reads current values
}

// formerValue is the value of a key when the cut was made.
type formerValue struct {
	key, value string
	had        bool // false: the key did not exist
}

// cut opens a view of the current content.
func (k *kv) cut() *cut {
	c := &cut{kv: k, known: make(map[string]bool)}
	k.cuts = append(k.cuts, c)
	return c
}

// close releases the cut. Closing twice is harmless.
func (c *cut) close() {
	i := slices.Index(c.kv.cuts, c)
	if i < 0 {
		return
	}
	c.kv.cuts = slices.Delete(c.kv.cuts, i, i+1)
	c.kept, c.known = nil, nil
	if c.kv.retired {
		c.kv.retire()
	}
}

// preserve is called after every change. If the transaction is then undone, the kept value equals
// the current one, which is harmless.
func (c *cut) preserve(key, value string, had bool) {
	if c.keepsNothing || key <= c.cursor || c.known[key] {
		return
	}
	c.known[key] = true
	heap.Push(&c.kept, formerValue{key: key, value: value, had: had})
}

// read calls fn for the next records, ascending, until fn returns false; that record counts as
// read. It returns true if there are no more.
func (c *cut) read(fn func(key, value string) bool) (done bool) {
	more := true
	c.kv.view(func(t *tx) {
		t.scan("", c.cursor, func(key, value string) bool {
			if key == c.cursor {
				return true
			}
			if more = c.readKept(key, fn); !more {
				return false
			}
			if len(c.kept) > 0 && c.kept[0].key == key {
				more = c.give(c.takeKept(), fn)
			} else {
				more = c.give(formerValue{key: key, value: value, had: true}, fn)
			}
			return more
		})
	})
	return more && c.readKept("", fn)
}

// readKept reads the kept records before a key; "" means all.
func (c *cut) readKept(before string, fn func(key, value string) bool) (more bool) {
	for len(c.kept) > 0 && (before == "" || c.kept[0].key < before) {
		if !c.give(c.takeKept(), fn) {
			return false
		}
	}
	return true
}

// give advances the cursor to the record, and shows it if it existed when the cut was made.
func (c *cut) give(f formerValue, fn func(key, value string) bool) (more bool) {
	c.cursor = f.key
	return !f.had || fn(f.key, f.value)
}

func (c *cut) takeKept() formerValue {
	f := heap.Pop(&c.kept).(formerValue)
	delete(c.known, f.key)
	return f
}

// formerHeap is a min-heap by key.
type formerHeap []formerValue

func (h formerHeap) Len() int           { return len(h) }
func (h formerHeap) Less(i, j int) bool { return h[i].key < h[j].key }
func (h formerHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *formerHeap) Push(x any)        { *h = append(*h, x.(formerValue)) }

func (h *formerHeap) Pop() any {
	last := len(*h) - 1
	f := (*h)[last]
	(*h)[last] = formerValue{} // release its strings
	*h = (*h)[:last]
	return f
}
