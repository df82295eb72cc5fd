package kv

import (
	"slices"
	"strings"

	"github.com/tidwall/btree"
)

// View is a [Map] as it was at one moment. It keeps the former value of each record that changes, so it blocks no
// writer, and its memory grows with the changes, not with the content. Always close it.
type View struct {
	live   *Map
	t      *Tx // of live, during a step
	former btree.Map[string, formerValue]
	meter  *Meter
	shown  *Map   // reads through the view; only from [Map.Share]
	floor  string // the keys up to it will not be read again
}

// formerValue is the value that a key had before a write.
type formerValue struct {
	key, value string
	had        bool // false: the key did not exist
}

// Cut opens a view that is read once, in ascending order, with [View.Read].
func (k *Map) Cut() *View {
	v := &View{live: k}
	k.views = append(k.views, v)
	return v
}

// Read calls fn for the next records until fn returns false; that record counts as read. It returns true if there are
// no more.
func (v *View) Read(fn func(key, value string) bool) (done bool) {
	done = true
	v.Step(func() {
		v.scan("", v.floor+"\x00", false, func(key, value string) bool {
			v.floor = key
			done = fn(key, value)
			return done
		})
	})
	for {
		key, _, ok := v.former.Min()
		if !ok || key > v.floor {
			return done
		}
		v.former.PopMin()
	}
}

// Share opens a view that is read in any order: through the returned map, within [View.Step]. Each read spends work of
// m. Most readers finish before k changes, so the view only outlasts a change after [View.Detach].
func (k *Map) Share(m *Meter) (*View, *Map) {
	v := &View{live: k, meter: m}
	v.shown = &Map{shows: v, spaces: k.spaces}
	return v, v.shown
}

// Step lets fn read the view. No transaction of the original map may be open.
func (v *View) Step(fn func()) {
	v.live.View(func(t *Tx) {
		v.t = t
		fn()
	})
}

// Detach keeps later writes from changing a view from [Map.Share]. Call it at most once.
func (v *View) Detach() {
	v.live.views = append(v.live.views, v)
	v.shown.spaces = v.live.countsNow()
}

// Close releases the view. Closing nil, or closing twice, is harmless.
func (v *View) Close() {
	if v == nil || !slices.Contains(v.live.views, v) {
		return
	}
	v.live.views = slices.DeleteFunc(v.live.views, func(other *View) bool { return other == v })
	v.Forget()
	if v.live.retired {
		v.live.Retire()
	}
}

// Forget drops the former values, so that the view shows the current ones. Only a planted bug reads it afterwards.
func (v *View) Forget() { v.former = btree.Map[string, formerValue]{} }

// Views returns the number of views that each write has to update.
func (k *Map) Views() int { return len(k.views) }

// updateViews passes the former value of a key to every view. If the transaction is then undone, the kept value equals
// the current one, which is harmless.
func (k *Map) updateViews(former formerValue) {
	for _, v := range k.views {
		if former.key <= v.floor {
			continue
		}
		if _, known := v.former.Get(former.key); !known {
			v.former.Set(former.key, former)
		}
	}
}

func (v *View) get(key string) (value string, ok bool) {
	if f, changed := v.former.Get(key); changed {
		value, ok = f.value, f.had
	} else {
		value, ok = v.t.Get(key)
	}
	v.meter.spend(WorkOfLookup + WorkOfDecoding(value))
	return value, ok
}

// A scan copies the records out of live in batches, since no iterator survives a pause. Most scans want one record, so
// the batches begin small.
const (
	firstBatch = 2
	lastBatch  = 256
)

// scan is [Tx.Scan] or, if down, [Tx.ScanDown].
func (v *View) scan(prefix, from string, down bool, fn func(key, value string) bool) {
	var batch []formerValue
	visited := "" // the last key of the previous batch, with which the next one begins
	for size := firstBatch; ; size = min(4*size, lastBatch) {
		v.meter.spend(WorkOfLookup)
		batch = v.batch(batch[:0], prefix, from, down, size)
		for _, record := range batch {
			v.meter.spend(WorkOfVisit + WorkOfDecoding(record.value))
			if record.had && record.key != visited && !fn(record.key, record.value) {
				return
			}
		}
		if len(batch) < size {
			return
		}
		from = batch[size-1].key
		visited = from
	}
}

// batch appends the next size records of a scan to an empty slice. It includes those that the view must not show.
func (v *View) batch(records []formerValue, prefix, from string, down bool, size int) []formerValue {
	scan, order := v.t.Scan, 1
	if down {
		scan, order = v.t.ScanDown, -1
	}
	kept := v.formerBatch(prefix, from, down, size)
	scan(prefix, from, func(key, value string) bool {
		for len(kept) > 0 && order*strings.Compare(kept[0].key, key) < 0 {
			records = append(records, kept[0])
			kept = kept[1:]
		}
		if len(kept) > 0 && kept[0].key == key {
			records = append(records, kept[0])
			kept = kept[1:]
		} else {
			records = append(records, formerValue{key: key, value: value, had: true})
		}
		return len(records) < size
	})
	records = append(records, kept...)
	return records[:min(len(records), size)]
}

// formerBatch is like batch, for the former values alone.
func (v *View) formerBatch(prefix, from string, down bool, size int) (kept []formerValue) {
	end := prefixEnd(prefix)
	keep := func(key string, f formerValue) bool {
		if !strings.HasPrefix(key, prefix) {
			return down && key == end
		}
		kept = append(kept, f)
		return len(kept) < size
	}
	switch {
	case !down:
		v.former.Ascend(max(prefix, from), keep)
	case from != "" && (end == "" || from < end):
		v.former.Descend(from, keep)
	case end != "":
		v.former.Descend(end, keep)
	default:
		v.former.Reverse(keep)
	}
	return kept
}
