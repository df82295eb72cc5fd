package gateway

import (
	"math"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Range is a part of a list: from the index Start to before End.
type Range struct{ Start, End int }

// All is the range of a whole list.
var All = Range{End: math.MaxInt}

// PageSize is the number of records per request, small enough to fit in a message between members.
const PageSize = 1000

// maxTries limits how often a list that changes during paging is read again.
const maxTries = 5

// collect reads a range of a list by offset, which costs the square of its length; see [longList]. Records that stay in
// the list are returned exactly once, even if others are added or removed: each page repeats the last record of the
// previous one, and if they differ, the list has changed and is read again. After maxTries the result is returned as it
// is. If ordered is false, each page costs as much as the whole list, so the list is requested in one piece, unless
// that is too long for a message.
func collect[T any](p Range, ordered bool, id func(T) uint64, fetch fetcher[T]) (all []T, total int, err error) {
	size := math.MaxInt32
	if ordered {
		size = PageSize
	}
	for try := 1; ; try++ {
		all, total, moved, err := collectOnce(p, size, id, fetch, try == maxTries)
		switch {
		case exceedsMessageSize(err) && size > 1:
			size, try = min(size, 2*PageSize)/2, try-1
		case err != nil || !moved:
			return all, total, err
		}
	}
}

// fetcher requests a page. limit 0 means no limit. total is the length of the whole list.
type fetcher[T any] func(start, limit uint64) (page []T, total uint64, err error)

func collectOnce[T any](
	p Range, size int, id func(T) uint64, fetch fetcher[T], lastTry bool,
) (all []T, total int, moved bool, err error) {
	seen := map[uint64]bool{}
	wanted := p.End - p.Start
	for next := p.Start; ; {
		overlap := min(1, len(all))
		limit := min(size, p.End-next) + overlap
		got, found, err := fetch(uint64(next-overlap), wireLimit(max(limit, 1))) // at least one, to get the total
		shrunk := overlap == 1 && check.CodeOf(err) == check.Invalid && !exceedsMessageSize(err)
		switch {
		case err != nil && !shrunk:
			return nil, 0, false, err
		case shrunk && lastTry:
			return all, total, false, nil
		case !lastTry && overlap == 1 && (len(got) == 0 || id(got[0]) != id(all[len(all)-1])):
			return nil, 0, true, nil
		}
		for _, record := range got {
			if !seen[id(record)] {
				seen[id(record)] = true
				all = append(all, record)
			}
		}
		total, next = int(found), next-overlap+len(got)
		if len(got) < limit || next >= min(total, p.End) {
			return all[:min(len(all), wanted)], total, false, nil
		}
	}
}

// wireLimit converts a limit for requests, where 0 means none.
func wireLimit(n int) uint64 {
	if n >= math.MaxInt32 {
		return 0
	}
	return uint64(n)
}
