package gateway

import (
	"context"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/check"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A record that stays in the list is returned exactly once, provided the list is sometimes stable. No record is ever
// returned twice.
func TestPagingAChangingList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		list := []uint64{}
		for n := range uint64(rapid.IntRange(0, 4*PageSize).Draw(t, "length")) {
			list = append(list, 10*n+50) // leaves gaps for insertions
		}
		stays := slices.Clone(list)
		moves := rapid.IntRange(0, 3).Draw(t, "moves")
		fits := rapid.SampledFrom([]int{1, 300, 100_000}).Draw(t, "fit into a message")
		ordered := rapid.Bool().Draw(t, "ordered")
		if fits == 1 {
			list, stays = list[:min(20, len(list))], stays[:min(20, len(stays))]
		}
		fetch := func(start, limit uint64) ([]uint64, uint64, error) {
			if limit == 0 {
				limit = math.MaxInt32
			}
			if start > uint64(len(list)) {
				return nil, 0, check.Invalidf("list: start %d is past the %d results", start, len(list))
			}
			page := slices.Clone(list[start:min(start+limit, uint64(len(list)))])
			if len(page) > fits+1 { // a page of one and its overlap always fit
				return nil, 0, check.Invalidf(
					"the answer is longer than a message between members; ask for a page of it",
				)
			}
			total := uint64(len(list))
			if moves > 0 && len(list) > 0 {
				moves--
				i := rapid.IntRange(0, len(list)-1).Draw(t, "place")
				if rapid.Bool().Draw(t, "goes") {
					stays = slices.DeleteFunc(stays, func(n uint64) bool { return n == list[i] })
					list = slices.Delete(list, i, i+1)
				} else {
					list = slices.Insert(list, i, list[i]-uint64(1+moves))
				}
			}
			return page, total, nil
		}
		all, _, err := collect(All, ordered, func(n uint64) uint64 { return n }, fetch)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.IsSorted(all) || len(slices.Compact(slices.Clone(all))) != len(all) {
			t.Fatal("out of order, or twice")
		}
		for _, n := range stays {
			if _, ok := slices.BinarySearch(all, n); !ok {
				t.Fatalf("%d of %d is missing among the %d found", n, len(stays), len(all))
			}
		}
	})
}

// A stable list is read once, in the minimum number of pages.
func TestStableListIsReadOnce(t *testing.T) {
	for length, want := range map[int]int{0: 1, PageSize: 1, PageSize + 1: 2, 2*PageSize + 1: 3} {
		request := 0
		all, total, err := collect(
			All,
			true,
			func(n uint64) uint64 { return n },
			func(start, limit uint64) ([]uint64, uint64, error) {
				request++
				var page []uint64
				for n := start; n < min(start+limit, uint64(length)); n++ {
					page = append(page, n)
				}
				return page, uint64(length), nil
			},
		)
		if err != nil || len(all) != length || total != length || request != want {
			t.Errorf("%d of %d and %d, %v, in %d requests, want %d", len(all), total, length, err, request, want)
		}
	}
}

// A list that shrinks is read again, even if nothing follows the page.
func TestPagingAShrinkingList(t *testing.T) {
	length := uint64(PageSize + 1)
	all, _, err := collect(
		All,
		true,
		func(n uint64) uint64 { return n },
		func(start, limit uint64) (page []uint64, total uint64, err error) {
			for n := start; n < min(start+limit, length); n++ {
				page = append(page, n)
			}
			total, length = length, PageSize-1
			return page, total, nil
		},
	)
	if err != nil || len(all) != PageSize-1 {
		t.Errorf("%d are found, %v, want %d", len(all), err, PageSize-1)
	}
}

// narrow is a member whose messages hold a limited number of executions.
type narrow struct {
	offline
	fits uint64
}

func (n narrow) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if limit := r.GetListExecutions().GetLimit(); limit > n.fits {
		return &orrerypb.Response{
			Answer: &orrerypb.Answer{
				Code: string(check.Invalid),
				Text: "the answer is longer than a message between members",
			},
		}, nil
	}
	return &orrerypb.Response{Executions: []*orrerypb.ExecutionRecord{{Id: r.GetListExecutions().GetLimit()}}}, nil
}

// A page that is too long is requested again with a smaller limit, down to one.
func TestPagesThatAreTooLong(t *testing.T) {
	for fits, want := range map[uint64]uint64{100: 100, 30: 25, 1: 1, 0: 0} {
		got, _, err := New(narrow{fits: fits}, Options{}).AsMember(t.Context()).
			SearchExecutions(&orrerypb.ListExecutionsRequest{Limit: 100})
		if (err == nil) != (want > 0) || (err == nil && got[0].Id != want) {
			t.Errorf("%d fit: %v, %v, want %d", fits, got, err, want)
		}
	}
}
