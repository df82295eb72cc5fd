package output

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Unrecorded returns the attempts whose output is in the archive while their executions are in no list, newest first.
// Their ids are from low to high; 0 means no limit. The error is Conflict without an archive, and otherwise as for
// [Reader.Archived].
func (r *Reader) Unrecorded(c *gateway.Client, low, high execution.ID) ([]api.UnrecordedAttempt, error) {
	high = cmp.Or(high, math.MaxInt64)
	if low > high {
		return nil, check.Invalidf("executions %d to %d: expected the lower id first", low, high)
	}
	stored, err := r.Archived(c, max(1, low), high)
	if errors.Is(err, archive.ErrNoArchive) { // waiting would not help
		return nil, check.Errorf(check.Conflict, "%v: see orrery archive set", err)
	} else if err != nil {
		return nil, err
	}
	found := []api.UnrecordedAttempt{}
	page := recordedIDs{from: math.MaxUint64}
	for _, s := range slices.Backward(stored) {
		id := uint64(s.ID.Execution)
		if id < page.from {
			if page, err = recordedUpTo(c, id); err != nil {
				return nil, err
			}
		}
		if !page.has[id] {
			part := fmt.Sprintf("%d.%d", id, s.ID.Slot)
			found = append(found, api.UnrecordedAttempt{ID: part, Attempt: s.ID.N, Member: s.Origin.Member})
		}
	}
	return found, nil
}

// recordedIDs are the ids in a page of the list of all executions.
type recordedIDs struct {
	has  map[uint64]bool
	from uint64 // the lowest that the page covers
}

// recordedUpTo returns the page that ends with an id.
func recordedUpTo(c *gateway.Client, id uint64) (recordedIDs, error) {
	list, err := runs.Search(c, runs.Query{Filter: runs.Filter{Skipped: true}, Before: id + 1, Limit: gateway.PageSize})
	if err == nil && list.More > id {
		err = check.Errorf(check.Unavailable, "the archive is too slow to find the record of execution %d", id)
	}
	page := recordedIDs{has: map[uint64]bool{}, from: list.More}
	for _, x := range list.Executions {
		page.has[uint64(x.Group)] = true
	}
	return page, err
}
