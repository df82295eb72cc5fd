package reads

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A backward search cannot stop at the first execution that is older than the requested range: leaders with different
// clocks set the creation times, so a lower id may have a later time. The search stops after oldInARow consecutive
// executions that are too old by more than clockSlack.
const (
	oldInARow  = 1000
	clockSlack = time.Minute
)

// searchRecent lists matching executions from the newest backwards, or from below the id req.Before. A client that
// searches a million executions usually wants a few of the latest, so the search examines at most req.Looks records and
// computes no total. If it stops early, r.More is the value of Before with which to continue.
func searchRecent(q txn.Query, req *orrerypb.ListExecutionsRequest, r *orrerypb.Response) error {
	keep, err := executionFilters(q, req)
	if err != nil {
		return err
	}
	keep = append(keep, searchFilters(req)...)
	each, err := recentCandidates(q, req)
	if err != nil {
		return err
	}
	examined := uint64(0)
	before := uint64(0)
	old := 0
	each(func(x *lazy.Execution) bool {
		if examined == req.Looks || (req.Limit > 0 && uint64(len(r.Executions)) == req.Limit) {
			r.More = before
			return false
		}
		examined, before = examined+1, x.ID
		if req.FromNs != 0 && x.Number(field.ExecutionCreated) < req.FromNs-int64(clockSlack) {
			old++
			return old < oldInARow
		}
		old = 0
		if !slices.ContainsFunc(keep, func(matches func(*lazy.Execution) bool) bool { return !matches(x) }) {
			record := x.Decoded()
			if req.Values {
				record.Values = values.ForLists(q.State.Definition(q.KV, record.Uid, record.JobVersion), record)
			}
			r.Executions = append(r.Executions, record)
		}
		return true
	})
	return nil
}

// recentCandidates returns an iterator over the executions that [searchRecent] must examine, newest first. It uses an
// index if the request is for one job, for open executions, or only for unsuccessful outcomes.
func recentCandidates(
	q txn.Query, req *orrerypb.ListExecutionsRequest,
) (each func(fn func(*lazy.Execution) bool), err error) {
	last := uint64(math.MaxUint64)
	if req.Before > 0 {
		last = req.Before - 1
	}
	switch {
	case req.Job != "", req.Open:
		ids, err := executionIDs(q, req)
		ids = slices.DeleteFunc(ids, func(id uint64) bool { return id > last })
		return func(fn func(*lazy.Execution) bool) { executionsWithIDs(q, ids)(true, fn) }, err
	case len(req.Outcomes) > 0 &&
		!slices.ContainsFunc(req.Outcomes, func(outcome uint32) bool { return !facts.IsUnsuccessful(outcome) }):
		return func(fn func(*lazy.Execution) bool) {
			q.State.Unsuccessful.Descend(last, func(id uint64) bool {
				q.KV.Spend(kv.WorkOfVisit)
				return fn(&lazy.Execution{Query: q, ID: id})
			})
		}, nil
	}
	return func(fn func(*lazy.Execution) bool) {
		q.KV.ScanDown(records.Executions.Prefix, records.Executions.Key(last), func(key, value string) bool {
			return fn(&lazy.Execution{Query: q, ID: records.LastNumber(key), Record: value})
		})
	}, nil
}

// searchFilters returns the predicates that only [searchRecent] supports, in addition to [executionFilters].
func searchFilters(req *orrerypb.ListExecutionsRequest) (keep []func(*lazy.Execution) bool) {
	if len(req.Outcomes) > 0 {
		keep = append(keep, func(x *lazy.Execution) bool {
			return slices.Contains(req.Outcomes, uint32(x.Number(field.ExecutionOutcome)))
		})
	}
	if req.Real {
		keep = append(keep, func(x *lazy.Execution) bool { return !isSkipped(x) })
	}
	if len(req.Causes) > 0 {
		keep = append(keep, func(x *lazy.Execution) bool {
			return slices.Contains(req.Causes, uint32(x.Number(field.ExecutionCause))+1)
		})
	}
	if len(req.Reasons) > 0 {
		keep = append(keep, func(x *lazy.Execution) bool {
			return slices.Contains(req.Reasons, peek.Bytes(x.Stored(), field.ExecutionReason))
		})
	}
	if req.Date != 0 {
		keep = append(keep, func(x *lazy.Execution) bool { return int32(x.Number(field.ExecutionDate)) == req.Date })
	}
	if req.Booking != "" {
		keep = append(keep, func(x *lazy.Execution) bool {
			return cmp.Or(
				peek.Bytes(x.Stored(), field.ExecutionBooking),
				peek.Bytes(x.Stored(), field.ExecutionRepairsBooking),
			) == req.Booking
		})
	}
	if req.By != "" {
		keep = append(keep, func(x *lazy.Execution) bool {
			return strings.EqualFold(peek.Bytes(peek.Bytes(x.Stored(), field.ExecutionAuthor), field.AuthorWho), req.By)
		})
	}
	if req.Member != "" {
		keep = append(keep, func(x *lazy.Execution) bool {
			ranThere := peek.Any(x.Stored(), req.Member, field.ExecutionSlots, field.SlotAttempts, field.AttemptMember)
			// An open execution may store its slots in separate records.
			if !ranThere && x.Number(field.ExecutionOutcome) == 0 {
				x.Query.KV.Scan(records.Slots.Of(x.ID), "", func(_, slot string) bool {
					ranThere = peek.Any(slot, req.Member, field.SlotAttempts, field.AttemptMember)
					return !ranThere
				})
			}
			return ranThere
		})
	}
	return keep
}
