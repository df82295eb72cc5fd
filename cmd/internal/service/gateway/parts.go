package gateway

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// longList is a list that may have a million records. It is read in parts: a server selects and sorts the ids of many
// records at one moment, and the records are then fetched page by page. So the cost grows only with the length, and a
// record that does not change meanwhile is returned exactly once. One that does is returned at most once.
type longList[T any] struct {
	client  *Client
	ordered bool // as for [collect]
	id      func(T) uint64
	records func(*orrerypb.Response) []T
	read    func(start, limit uint64, part *orrerypb.ListPart) (*orrerypb.Response, error)
}

// all returns a range of the list, and its length.
func (l longList[T]) all(p Range) (all []T, total int, err error) {
	err = l.pages(p, func(page []T, length int) bool {
		all, total = append(all, page...), length
		return true
	})
	if err != nil {
		return nil, 0, err
	}
	return all, total, nil
}

// pages gives a range of the list to yield, page by page, until that returns false. Unless it fails, there is at least
// one page. total is the length of the list when the first was read.
func (l longList[T]) pages(p Range, yield func(page []T, total int) bool) error {
	wanted := p.End - p.Start
	if wanted <= PageSize {
		return l.byOffset(p, yield)
	}
	r := &partReader[T]{longList: l, size: PageSize, left: wanted, seen: idSet{}, yield: yield}
	first, err := r.fitting(func(size uint64) (*orrerypb.Response, error) {
		return l.read(uint64(p.Start), size, &orrerypb.ListPart{Following: uint64(wanted) - size})
	})
	if err != nil {
		return err
	}
	r.total = int(first.GetTotal())
	if first.GetRest() == nil && p.Start+len(l.records(first)) < r.total {
		return l.byOffset(p, yield)
	}
	return r.readOn(first)
}

// byOffset is like pages, for a short range.
func (l longList[T]) byOffset(p Range, yield func(page []T, total int) bool) error {
	all, total, err := collect(p, l.ordered, l.id, func(start, limit uint64) ([]T, uint64, error) {
		response, err := l.read(start, limit, nil)
		return l.records(response), response.GetTotal(), err
	})
	for more := err == nil; more; {
		n := min(len(all), PageSize)
		more, all = yield(all[:n:n], total) && n < len(all), all[n:]
	}
	return err
}

// partReader is one pass over a longList.
type partReader[T any] struct {
	longList[T]
	size  uint64 // of a page that fits a message
	left  int    // records that are still wanted
	total int
	seen  idSet // a record that changes may move into a later part
	yield func(page []T, total int) bool
}

// readOn gives the page of a response, and all that follow it.
func (r *partReader[T]) readOn(response *orrerypb.Response) (err error) {
	for rest := response.GetRest(); r.give(response); {
		switch ids := rest.GetIds(); {
		case len(ids) > 0:
			response, err = r.fitting(func(size uint64) (*orrerypb.Response, error) {
				return r.read(0, size, &orrerypb.ListPart{Ids: ids[:min(uint64(len(ids)), size)]})
			})
			rest = &orrerypb.ListRest{Ids: ids[min(uint64(len(ids)), r.size):], Last: rest.Last}
		case rest.GetLast() != nil:
			response, err = r.fitting(func(size uint64) (*orrerypb.Response, error) {
				return r.read(0, size, &orrerypb.ListPart{After: rest.Last, Following: uint64(r.left)})
			})
			rest = response.GetRest()
		default:
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// give yields the records of a response that are new and wanted, and reports whether more are wanted.
func (r *partReader[T]) give(response *orrerypb.Response) (more bool) {
	page := slices.DeleteFunc(r.records(response), func(record T) bool { return !r.seen.add(r.id(record)) })
	page = page[:min(len(page), r.left)]
	r.left -= len(page)
	return r.yield(page, r.total) && r.left > 0
}

// fitting reads a page, and halves its size until it fits a message.
func (r *partReader[T]) fitting(read func(size uint64) (*orrerypb.Response, error)) (*orrerypb.Response, error) {
	for ; ; r.size /= 2 {
		if response, err := read(r.size); !exceedsMessageSize(err) || r.size == 1 {
			return response, err
		}
	}
}

// idSet is a set of ids. It takes a few bits for each if they are close together.
type idSet map[uint64]uint64

// add adds an id, and reports whether it is new.
func (s idSet) add(id uint64) bool {
	word, bit := s[id/64], uint64(1)<<(id%64)
	s[id/64] = word | bit
	return word&bit == 0
}

// exceedsMessageSize reports whether the Gateway actor has refused a response as too long for a message.
func exceedsMessageSize(err error) bool {
	return check.CodeOf(err) == check.Invalid && strings.Contains(err.Error(), "longer than a message between members")
}
