// Package listing filters, sorts and pages a list of records. It decodes only those on the page, and keeps only the
// positions of those before it.
package listing

import (
	"math"
	"slices"

	"github.com/tidwall/btree"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// List is a requested list: its source, filters and order. T is a record that is decoded
// lazily. Only its id is kept, so Each may reuse it.
type List[T any] struct {
	KV *kv.Tx

	// Each calls fn for the candidates until fn returns false: in index order, unless there is a Key.
	Each       func(descending bool, fn func(T) bool)
	Total      int             // of candidates
	Partial    bool            // Each only yields the candidates up to the end of the page; Total counts all
	Keep       []func(T) bool  // conditions that must all hold, cheap ones first
	Key        func(T) SortKey // nil: index order
	Show       func(T)         // receives the page, in order
	Descending bool            // exactly the reverse of ascending
	Page       Page

	// A list that can be sorted, or read in parts, also has these.
	InIndex func(T) Position       // the position in index order
	WithID  func(uint64) (T, bool) // false: there is none for the reader
	Part    *orrerypb.ListPart     // nil: only the page
	Rest    *orrerypb.ListRest     // the answer to Part, after Run
}

// maxFollowing bounds the ids that follow a page: they take half a message at most, and 20 MB to sort.
const maxFollowing = 250_000

// SortKey holds the values that order a record, major one first.
type SortKey struct {
	Number int64
	Text   string
	Then   string
}

// Position is the place of a record in a list. The id breaks ties, so that pages never overlap.
type Position struct {
	SortKey
	ID uint64
}

func (p Position) before(other Position) bool {
	switch {
	case p.Number != other.Number:
		return p.Number < other.Number
	case p.Text != other.Text:
		return p.Text < other.Text
	case p.Then != other.Then:
		return p.Then < other.Then
	}
	return p.ID < other.ID
}

// Run shows the page, fills in Rest, and returns the length of the whole list. The error is Invalid if the page
// starts past its end.
func (l *List[T]) Run() (total uint64, err error) {
	if l.Part != nil {
		l.Rest = new(orrerypb.ListRest)
	}
	if after := l.Part.GetAfter(); after != nil {
		last := Position{SortKey{after.Number, after.Text, after.Then}, after.Id}
		l.Keep = slices.Insert(l.Keep, 0, func(record T) bool { return l.precedes(last, l.positionOf(record)) })
	}
	var n int
	switch {
	case len(l.Part.GetIds()) > 0:
		return l.showIDs(l.Part.Ids), nil
	case l.Key == nil:
		n = l.runByIndex()
	default:
		n = l.runSorted()
	}
	return uint64(n), l.Page.check(n)
}

func (l *List[T]) showIDs(ids []uint64) (shown uint64) {
	for _, id := range ids {
		if record, ok := l.WithID(id); ok && l.keeps(record) {
			l.Show(record)
			shown++
		}
	}
	return shown
}

// wanted returns the page with the records whose ids follow it.
func (l *List[T]) wanted() Page {
	if l.Page.Limit == 0 {
		return l.Page
	}
	return Page{l.Page.Start, min(l.Page.Limit, math.MaxInt32) + min(l.Part.GetFollowing(), maxFollowing)}
}

// runByIndex decodes only the records on the page, and what the conditions need. It stops after the wanted records,
// unless it has to count the others.
func (l *List[T]) runByIndex() (n int) {
	wanted, counts := l.wanted(), len(l.Keep) > 0 && l.Part.GetAfter() == nil
	var last Position
	l.Each(l.Descending, func(record T) bool {
		if !l.keeps(record) {
			return true
		}
		if l.Page.has(n) {
			l.Show(record)
		} else if wanted.has(n) {
			last = l.InIndex(record)
			l.Rest.Ids = append(l.Rest.Ids, last.ID)
		}
		n++
		return counts || !wanted.ends(n-1)
	})
	l.endRest(last, n)
	if len(l.Keep) == 0 {
		return l.Total
	}
	return n
}

// runSorted keeps only the positions up to the last wanted one.
func (l *List[T]) runSorted() (n int) {
	wanted, first := l.wanted(), btree.NewBTreeGOptions(l.precedes, btree.Options{NoLocks: true})
	var last Position // in first
	l.Each(l.Descending, func(record T) bool {
		if !l.keeps(record) {
			return true
		}
		if at, full := l.positionOf(record), wanted.ends(n); !full || l.precedes(at, last) {
			l.KV.Spend(kv.WorkOfLookup)
			first.Load(at)
			if full {
				first.PopMax()
			}
			last, _ = first.Max()
		}
		n++
		return true
	})
	i := 0
	first.Scan(func(at Position) bool {
		l.KV.Spend(1)
		if l.Page.has(i) {
			record, _ := l.WithID(at.ID)
			l.Show(record)
		} else if wanted.has(i) {
			l.Rest.Ids = append(l.Rest.Ids, at.ID)
		}
		i++
		return true
	})
	if l.Partial {
		n = l.Total
	}
	l.endRest(last, n)
	return n
}

// endRest says where a list of at least n records continues, if it does.
func (l *List[T]) endRest(last Position, n int) {
	if len(l.Rest.GetIds()) > 0 && l.wanted().ends(n-1) {
		l.Rest.Last = &orrerypb.ListPosition{Number: last.Number, Text: last.Text, Then: last.Then, Id: last.ID}
	}
}

func (l *List[T]) positionOf(record T) Position {
	at := l.InIndex(record)
	if l.Key != nil {
		at.SortKey = l.Key(record)
	}
	return at
}

// precedes reports whether a comes before b in the list.
func (l *List[T]) precedes(a, b Position) bool {
	if l.Descending {
		return b.before(a)
	}
	return a.before(b)
}

func (l *List[T]) keeps(record T) bool {
	for _, keep := range l.Keep {
		l.KV.Spend(kv.WorkOfVisit)
		if !keep(record) {
			return false
		}
	}
	return true
}

// Page is the requested part of a list; Limit 0 means up to the end.
type Page struct{ Start, Limit uint64 }

// has reports whether a position is on the page.
func (p Page) has(position int) bool {
	return uint64(position) >= p.Start && (p.Limit == 0 || uint64(position)-p.Start < p.Limit)
}

// ends reports whether a position is past the page.
func (p Page) ends(position int) bool { return uint64(position) >= p.Start && !p.has(position) }

// check rejects a page that starts past the end of the list. A page that starts exactly at the end
// is empty, as clients that read page by page may ask for it.
func (p Page) check(total int) error {
	if p.Start > uint64(total) {
		return check.Invalidf("list: start %d is past the %d results", p.Start, total)
	}
	return nil
}
