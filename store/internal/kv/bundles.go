package kv

import (
	"slices"
	"strings"
)

// The most that a bundle of several records has. Each change copies its bundle, and each look-up reads half of it.
const (
	buntBundleBytes = 1536 // about seven executions
	treeBundleBytes = 256  // about thirty keys of an index
)

// bundles is an [ordered] map in which neighbors share one item of another: a [bundle]. An item of BuntDB costs about
// 100 bytes besides its content, and three objects for the garbage collector to mark.
//
// An item's key is a lower bound for the keys of its records, and above those of the item before. No bundle is empty.
type bundles struct {
	items    ordered
	lowest   string // no key is below it
	maxBytes int

	// A function that is passed through an interface is allocated, with what it writes to. So all look-ups share these.
	take  func(bound, content string) bool
	taken item
}

// item is a bundle with its key.
type item struct {
	bound   string
	content bundle
}

func newBundles(items ordered, lowest string, maxBytes int) *bundles {
	b := &bundles{items: items, lowest: lowest, maxBytes: maxBytes}
	b.take = func(bound, content string) bool {
		b.taken = item{bound, bundle(content)}
		return false
	}
	return b
}

// itemFor returns the item to which a key belongs. Its bundle is empty if it has to be created.
func (b *bundles) itemFor(key string) item {
	b.taken = item{bound: b.lowest}
	b.items.Descend(key, b.take)
	return b.taken
}

func (b *bundles) Get(key string) (value string, ok bool) {
	at := b.itemFor(key).content.find(key)
	return at.value, at.has
}

func (b *bundles) Set(key, value string) (former string, had bool) {
	in := b.itemFor(key)
	at := in.content.find(key)
	isLast := !at.has && at.before != "" && at.after == ""
	if isLast && len(in.content)+len(key)+len(value) > b.maxBytes { // ascending keys leave full bundles behind
		b.store(strings.Clone(key), place{key: key}.with(value))
	} else {
		b.store(in.bound, at.with(value))
	}
	return strings.Clone(at.value), at.has
}

// store stores records in as many items as they need.
func (b *bundles) store(bound string, r bundle) {
	if len(r) > b.maxBytes {
		if first, middle, second := r.halves(); second != "" {
			b.store(bound, first)
			b.store(middle, second)
			return
		}
	}
	b.items.Set(bound, string(r))
}

func (b *bundles) Delete(key string) (former string, had bool) {
	in := b.itemFor(key)
	at := in.content.find(key)
	switch {
	case !at.has:
	case at.before == "" && at.after == "":
		b.items.Delete(in.bound)
	default:
		b.items.Set(in.bound, string(at.without()))
	}
	return strings.Clone(at.value), at.has
}

func (b *bundles) Ascend(from string, fn func(key, value string) bool) {
	b.items.Ascend(b.itemFor(from).bound, func(_, content string) bool {
		for key, value := range bundle(content).find(from).onward() {
			if !fn(key, value) {
				return false
			}
		}
		return true
	})
}

func (b *bundles) Descend(from string, fn func(key, value string) bool) {
	type record struct{ key, value string }
	b.items.Descend(from, func(_, content string) bool {
		at := bundle(content).find(from)
		if at.has && !fn(from, at.value) {
			return false
		}
		records := make([]record, 0, 64)
		for key, value := range at.before.find("").onward() {
			records = append(records, record{key, value})
		}
		for _, r := range slices.Backward(records) {
			if !fn(r.key, r.value) {
				return false
			}
		}
		return true
	})
}
