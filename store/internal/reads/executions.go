package reads

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/listing"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// skipped reports whether a policy kept the execution from running.
func skipped(x *lazy.Execution) bool {
	return x.Number(field.ExecutionOutcome) == int64(orrery.OutcomeSkipped)
}

func getExecution(q txn.Query, id uint64, r *orrerypb.Response) error {
	x := txn.LoadSlots(q.KV, load.Execution(q.KV, id))
	if x == nil || !lazy.SeesExecution(q, x) {
		return answers.NoExecution(id)
	}
	r.Executions, r.Values = []*orrerypb.ExecutionRecord{x}, values.ForClients(q.State.Definition(q.KV, x.Uid, x.JobVersion), x)
	return nil
}

// listExecutions lists the executions of one or all jobs, including deleted ones, which may still
// run. The index is ordered by id.
func listExecutions(q txn.Query, req *orrerypb.ListExecutionsRequest, r *orrerypb.Response) error {
	if req.Completeness {
		r.CompleteSinceNs = completeSince(q, req)
	}
	if req.Looks > 0 {
		return recent(q, req, r)
	}
	key, err := lookupWord("sort", req.Sort, ExecutionOrders)
	if err != nil {
		return err
	}
	keep, err := executionConditions(q, req)
	if err != nil {
		return err
	}
	each, total, err := executionsOf(q, req)
	if err != nil {
		return err
	}
	l := listing.List[*lazy.Execution]{
		KV:      q.KV,
		Each:    each,
		Total:   total,
		Keep:    keep,
		Key:     key,
		Part:    req.Part,
		InIndex: func(x *lazy.Execution) listing.Position { return listing.Position{ID: x.ID} },
		WithID: func(id uint64) (*lazy.Execution, bool) {
			x := &lazy.Execution{Query: q, ID: id}
			return x, x.Stored() != "" && (!req.Open || x.Number(field.ExecutionOutcome) == 0)
		},
		Show:       func(x *lazy.Execution) { r.Executions = append(r.Executions, x.Decoded()) },
		Descending: !req.Ascending,
		Page:       listing.Page{Start: req.Start, Limit: req.Limit},
	}
	r.Total, err = l.Run()
	r.Rest = l.Rest
	return err
}

// eachExecution calls fn for executions by id until it returns false.
type eachExecution func(descending bool, fn func(x *lazy.Execution) bool)

// executionsOf returns the executions that the request is about, before filters, and their
// number. For all jobs without skips, that number includes skips from before version 3: they
// are not indexed until their job runs again.
func executionsOf(q txn.Query, req *orrerypb.ListExecutionsRequest) (each eachExecution, total int, err error) {
	switch {
	case len(req.Part.GetIds()) > 0:
		return nil, 0, nil
	case req.Job == "" && !req.Open && req.Real:
		return func(descending bool, fn func(x *lazy.Execution) bool) { allRuns(q, descending, fn) }, q.State.KV.Count(records.Executions.Prefix) -
			q.State.KV.Count(records.Skips.Prefix) - q.State.KV.Count(records.SkipsAside.Prefix), nil
	case req.Job == "" && !req.Open:
		return func(descending bool, fn func(x *lazy.Execution) bool) { allExecutions(q, descending, fn) }, q.State.KV.Count(records.Executions.Prefix), nil
	}
	ids, err := idsOf(q, req)
	if err != nil {
		return nil, 0, err
	}
	if req.Real && !req.Open {
		ids = slices.DeleteFunc(ids, func(id uint64) bool { return skipped((&lazy.Execution{Query: q, ID: id})) })
	}
	return listed(q, ids), len(ids), nil
}

// idsOf returns the executions of the requested job, or all open ones, in ascending order.
func idsOf(q txn.Query, req *orrerypb.ListExecutionsRequest) (ids []uint64, err error) {
	if req.Job == "" {
		ids = records.AllIDs(q.KV, records.Open.Prefix)
	} else {
		uid, ok := q.Lookup(req.Job)
		if !ok {
			return nil, answers.NoJob(req.Job)
		}
		ids = load.OpenIDs(q.KV, uid)
		if !req.Open {
			ids = append(ids, load.AllClosedIDs(q.KV, uid)...)
		}
	}
	load.SortInSteps(q.KV, ids)
	return ids, nil
}

// allRuns iterates over all executions except skips.
func allRuns(q txn.Query, descending bool, fn func(x *lazy.Execution) bool) {
	allExecutions(q, descending, func(x *lazy.Execution) bool { return skipped(x) || fn(x) })
}

func allExecutions(q txn.Query, descending bool, fn func(x *lazy.Execution) bool) {
	scan := q.KV.Scan
	if descending {
		scan = q.KV.ScanDown
	}
	scan(records.Executions.Prefix, "", func(key, value string) bool {
		return fn(&lazy.Execution{Query: q, ID: records.LastNumber(key), Record: value})
	})
}

// listed iterates over ascending ids.
func listed(q txn.Query, ids []uint64) eachExecution {
	return func(descending bool, fn func(x *lazy.Execution) bool) {
		if descending {
			slices.Reverse(ids)
		}
		for _, id := range ids {
			q.KV.Spend(kv.WorkOfVisit)
			if !fn(&lazy.Execution{Query: q, ID: id}) {
				return
			}
		}
	}
}

// ExecutionOrders are the orders of ListExecutionsRequest; nil is index order. Missing start
// and end times sort last; executions without a due time sort by their creation.
var ExecutionOrders = []NamedValue[func(x *lazy.Execution) listing.SortKey]{
	{"", nil},
	{"id", nil},
	{"started_at", func(x *lazy.Execution) listing.SortKey {
		return listing.SortKey{Number: orLast(x.Number(field.ExecutionStarted))}
	}},
	{"finished_at", func(x *lazy.Execution) listing.SortKey {
		return listing.SortKey{Number: orLast(x.Number(field.ExecutionClosed))}
	}},
	{"due", func(x *lazy.Execution) listing.SortKey {
		return listing.SortKey{Number: cmp.Or(x.Number(field.ExecutionDue), x.Number(field.ExecutionCreated))}
	}},
	{"attempt", func(x *lazy.Execution) listing.SortKey { return listing.SortKey{Number: x.Attempts()} }},
}

func executionConditions(q txn.Query, req *orrerypb.ListExecutionsRequest) (keep []func(*lazy.Execution) bool, err error) {
	if req.Outcome > uint32(orrery.OutcomeSkipped) {
		return nil, orrery.Invalidf("list: outcome %d, want 0 for any, or up to %d", req.Outcome, orrery.OutcomeSkipped)
	}
	if req.ToNs != 0 && req.FromNs > req.ToNs {
		return nil, orrery.Invalidf("list: from %d is after to %d", req.FromNs, req.ToNs)
	}
	if !q.SeesAll() {
		keep = append(keep, (*lazy.Execution).Visible)
	}
	if req.Outcome != 0 {
		keep = append(keep, func(x *lazy.Execution) bool {
			return x.Number(field.ExecutionOutcome) == int64(req.Outcome)
		})
	}
	if req.FromNs != 0 {
		keep = append(keep, func(x *lazy.Execution) bool { return x.Number(field.ExecutionCreated) >= req.FromNs })
	}
	if req.ToNs != 0 {
		keep = append(keep, func(x *lazy.Execution) bool { return x.Number(field.ExecutionCreated) < req.ToNs })
	}
	return keep, nil
}

// Clients that search a million executions usually want some of the latest.
// So this list is read backwards by id, for as many records as the request
// allows, and says where to continue.

// Creation times are stamped by different leaders, so they may decrease as ids grow. A list
// from some time on therefore ends after this many consecutive records that are too old by more
// than the clock difference, and not at a few from a leader with a wrong clock.
const (
	oldInARow  = 1000
	clockSlack = time.Minute
)

// recent lists executions backwards from the newest, or from the one in the request.
func recent(q txn.Query, req *orrerypb.ListExecutionsRequest, r *orrerypb.Response) error {
	keep, err := executionConditions(q, req)
	if err != nil {
		return err
	}
	keep = append(keep, recentConditions(req)...)
	each, err := downFrom(q, req)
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

// downFrom iterates over the candidates, newest first.
func downFrom(q txn.Query, req *orrerypb.ListExecutionsRequest) (each func(fn func(*lazy.Execution) bool), err error) {
	last := uint64(math.MaxUint64)
	if req.Before > 0 {
		last = req.Before - 1
	}
	switch {
	case req.Job != "", req.Open:
		ids, err := idsOf(q, req)
		ids = slices.DeleteFunc(ids, func(id uint64) bool { return id > last })
		return func(fn func(*lazy.Execution) bool) { listed(q, ids)(true, fn) }, err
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

// recentConditions are the additional filters of this list.
func recentConditions(req *orrerypb.ListExecutionsRequest) (keep []func(*lazy.Execution) bool) {
	if len(req.Outcomes) > 0 {
		keep = append(keep, func(x *lazy.Execution) bool {
			return slices.Contains(req.Outcomes, uint32(x.Number(field.ExecutionOutcome)))
		})
	}
	if req.Real {
		keep = append(keep, func(x *lazy.Execution) bool { return !skipped(x) })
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
			if !ranThere && x.Number(field.ExecutionOutcome) == 0 { // its slots may have their own records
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

// MaxRuns bounds one answer.
const MaxRuns = 5000

// listRuns lists the latest runs of the given jobs.
func listRuns(q txn.Query, req *orrerypb.ListRunsRequest, r *orrerypb.Response) error {
	if wanted := len(req.Uids) * int(max(req.Latest, 1)); wanted > MaxRuns {
		return orrery.Invalidf("list: the latest %d runs of %d jobs, want at most %d in all",
			req.Latest, len(req.Uids), MaxRuns)
	}
	for _, uid := range req.Uids {
		j := &lazy.Job{Query: q, UID: uid}
		if j.Stored() != "" && !q.HidesJob(uid) {
			r.Runs = append(r.Runs, runsOfJob(j, int(req.Latest)))
		}
	}
	return nil
}

// runsOfJob returns the job's running executions and its latest runs.
func runsOfJob(j *lazy.Job, latest int) *orrerypb.JobRuns {
	all := &orrerypb.JobRuns{Uid: j.UID, Streak: j.StreakRecord()}
	if j.Number(field.StateOpen) > 0 {
		for _, id := range load.OpenIDs(j.Query.KV, j.UID) {
			x := &lazy.Execution{Query: j.Query, ID: id}
			if x.Visible() {
				countOpen(x, all)
			}
		}
	}
	past := 0
	j.Query.KV.ScanDown(records.Runs.Of(j.UID), "", func(key, _ string) bool {
		if past == latest {
			return false
		}
		if x := (&lazy.Execution{Query: j.Query, ID: records.LastNumber(key)}); !skipped(x) && x.Visible() {
			// Before version 3, skips are here too.
			all.Runs = append(all.Runs, runOf(x))
			past++
		}
		return true
	})
	slices.SortFunc(all.Runs, func(x, y *orrerypb.Run) int {
		j.Query.KV.Spend(1)
		return cmp.Compare(y.Id, x.Id)
	})
	all.Runs = all.Runs[:min(latest, len(all.Runs))]
	return all
}

// countOpen adds an open execution to the runs of its job.
func countOpen(x *lazy.Execution, all *orrerypb.JobRuns) {
	if orrery.State(peek.Number(x.Stored(), field.ExecutionState)) == orrery.StateQueued {
		all.Waiting++
		return
	}
	record := x.Decoded()
	if !facts.HasStarted(record) {
		all.Waiting++
		all.Assigned++
		return
	}
	all.Running++
	all.Runs = append(all.Runs, runOf(x))
	all.UnstartedItems += uint64(record.Progress.GetWaiting() + record.Progress.GetDue())
	all.Retries += uint64(record.Progress.GetBackoff())
	for _, slot := range record.Slots {
		switch {
		case slot.State != uint32(orrery.StateBackoff):
		case slot.N == 0:
			all.UnstartedItems++
		default:
			all.Retries++
		}
	}
}

// runOf summarizes the execution. It does not read the output.
func runOf(x *lazy.Execution) *orrerypb.Run {
	run := &orrerypb.Run{Id: x.ID}
	for f, record := (peek.Field{}), x.Stored(); record != ""; {
		switch f, record = peek.Next(record); f.At {
		case field.ExecutionState:
			run.State = uint32(f.Number)
		case field.ExecutionOutcome:
			run.Outcome = uint32(f.Number)
		case field.ExecutionReason:
			run.Reason = f.Bytes
		case field.ExecutionStarted:
			run.StartedNs = int64(f.Number)
		case field.ExecutionClosed:
			run.ClosedNs = int64(f.Number)
		case field.ExecutionTook:
			run.TookNs = int64(f.Number)
		}
	}
	return run
}
