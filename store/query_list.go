package store

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
)

// list is a requested list: its source, filters and order. T is a record that is decoded
// lazily.
type list[T interface{ forget() }] struct {
	// each calls fn for the candidates in index order until fn returns false.
	each       func(descending bool, fn func(T) bool)
	total      int             // of candidates
	partial    bool            // each only yields the candidates up to the end of the page; total counts all
	keep       []func(T) bool  // conditions that must all hold, cheap ones first
	key        func(T) sortKey // nil: index order
	show       func(T)         // receives the page, in order
	descending bool            // exactly the reverse of ascending
	page       page
}

// sortKey holds the values that order a record, major one first.
type sortKey struct {
	number int64
	text   string
	then   string
}

func (k sortKey) compare(other sortKey) int {
	return cmp.Or(cmp.Compare(k.number, other.number), strings.Compare(k.text, other.text), strings.Compare(k.then, other.then))
}

// run shows the page and returns the length of the whole list.
func (l *list[T]) run() (total uint64, err error) {
	if l.key == nil {
		return l.runByIndex()
	}
	return l.runSorted()
}

// runByIndex decodes only the records on the page, and what the conditions need; without
// conditions it stops after the page.
func (l *list[T]) runByIndex() (uint64, error) {
	n := 0
	l.each(l.descending, func(record T) bool {
		if !l.keeps(record) {
			return true
		}
		if l.page.has(n) {
			l.show(record)
		}
		n++
		return len(l.keep) > 0 || !l.page.ends(n)
	})
	if len(l.keep) == 0 {
		n = l.total
	}
	return uint64(n), l.page.check(n)
}

// sortEntry is a record with its position.
type sortEntry[T any] struct {
	key      sortKey
	position int // among the candidates: breaks ties, so that pages never overlap
	record   T
}

func (l *list[T]) runSorted() (uint64, error) {
	var all []sortEntry[T]
	if len(l.keep) == 0 {
		all = make([]sortEntry[T], 0, l.total)
	}
	l.each(false, func(record T) bool {
		if l.keeps(record) {
			all = append(all, sortEntry[T]{key: l.key(record), position: len(all), record: record})
			record.forget() // the list may be long, and the page is short
		}
		return true
	})
	slices.SortFunc(all, func(a, b sortEntry[T]) int {
		return cmp.Or(a.key.compare(b.key), cmp.Compare(a.position, b.position))
	})
	if l.descending {
		slices.Reverse(all)
	}
	for n := range all {
		if l.page.has(n) {
			l.show(all[n].record)
		}
	}
	n := len(all)
	if l.partial {
		n = l.total
	}
	return uint64(n), l.page.check(n)
}

func (l *list[T]) keeps(record T) bool {
	for _, keep := range l.keep {
		if !keep(record) {
			return false
		}
	}
	return true
}

// page is the requested part of a list; limit 0 means up to the end.
type page struct{ start, limit uint64 }

// has reports whether a position is on the page.
func (p page) has(position int) bool {
	return uint64(position) >= p.start && (p.limit == 0 || uint64(position)-p.start < p.limit)
}

// ends reports whether a position is past the page.
func (p page) ends(position int) bool { return uint64(position) >= p.start && !p.has(position) }

// check rejects a page that starts past the end of the list. A page that starts exactly at the end
// is empty, as clients that read page by page may ask for it.
func (p page) check(total int) error {
	if p.start > uint64(total) {
		return orrery.Invalidf("list: start %d is past the %d results", p.start, total)
	}
	return nil
}

// namedValue is a word of a closed set, with its value.
type namedValue[T any] struct {
	name  string
	value T
}

// lookupWord looks up a word; the error lists all of them.
func lookupWord[T any](what, word string, words []namedValue[T]) (value T, err error) {
	var names []string
	for _, w := range words {
		if w.name == word {
			return w.value, nil
		}
		if w.name != "" {
			names = append(names, w.name)
		}
	}
	return value, orrery.Invalidf("list: unknown %s %q, want one of %s", what, word, strings.Join(names, ", "))
}
