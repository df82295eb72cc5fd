package store

import (
	"slices"
	"strings"

	"github.com/tidwall/btree"
)

// view is a kv as it was at one moment. Like a [cut], it keeps the former value of each record that changes, so its
// memory grows with the changes and it blocks no writer. Unlike a cut, it can be read in any order.
//
// Each access is paid for with [tx.spend], and so may be where a [Reading] pauses.
type view struct {
	live   *kv
	t      *tx // of live, during a step
	former btree.Map[string, formerValue]
	meter  *meter
}

// A scan copies the records out of live in batches, since no iterator survives a pause. Most scans want one record, so
// the batches begin small.
const (
	firstBatch = 2
	lastBatch  = 256
)

// follow makes the view keep the values that live loses from now on.
func (v *view) follow() { v.live.views = append(v.live.views, v) }

// close releases the view. Closing twice is harmless.
func (v *view) close() {
	if v.live == nil || !slices.Contains(v.live.views, v) {
		return
	}
	v.live.views = slices.DeleteFunc(v.live.views, func(other *view) bool { return other == v })
	if v.live.retired {
		v.live.retire()
	}
}

// preserve is like [cut.preserve].
func (v *view) preserve(key, value string, had bool) {
	if _, known := v.former.Get(key); !known {
		v.former.Set(key, formerValue{key: key, value: value, had: had})
	}
}

func (v *view) get(key string) (value string, ok bool) {
	if f, changed := v.former.Get(key); changed {
		value, ok = f.value, f.had
	} else {
		value, ok = v.t.get(key)
	}
	v.meter.spend(workOfLookup + workOfDecoding(value))
	return value, ok
}

// scan is [tx.scan] or, if down, [tx.scanDown].
func (v *view) scan(prefix, from string, down bool, fn func(key, value string) bool) {
	var batch []formerValue
	for size, done := firstBatch, ""; ; size = min(4*size, lastBatch) {
		v.meter.spend(workOfLookup)
		batch = v.batch(batch[:0], prefix, from, down, size)
		for _, record := range batch {
			v.meter.spend(workOfVisit + workOfDecoding(record.value))
			if record.had && record.key != done && !fn(record.key, record.value) {
				return
			}
		}
		if len(batch) < size {
			return
		}
		from = batch[size-1].key
		done = from
	}
}

// batch appends the next size records of a scan to an empty slice. It includes those that the view must not show.
func (v *view) batch(records []formerValue, prefix, from string, down bool, size int) []formerValue {
	scan, order := v.t.scan, 1
	if down {
		scan, order = v.t.scanDown, -1
	}
	kept := v.formerBatch(prefix, from, down, size)
	scan(prefix, from, func(key, value string) bool {
		for len(kept) > 0 && order*strings.Compare(kept[0].key, key) < 0 {
			records, kept = append(records, kept[0]), kept[1:]
		}
		if len(kept) > 0 && kept[0].key == key {
			records, kept = append(records, kept[0]), kept[1:]
		} else {
			records = append(records, formerValue{key: key, value: value, had: true})
		}
		return len(records) < size
	})
	records = append(records, kept...)
	return records[:min(len(records), size)]
}

// formerBatch is like batch, for the former values alone.
func (v *view) formerBatch(prefix, from string, down bool, size int) (kept []formerValue) {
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
