package reads

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/listing"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// getExecution answers with one execution, including all its slots and the values of its parameters.
func getExecution(q txn.Query, id uint64, r *orrerypb.Response) error {
	x := txn.LoadSlots(q.KV, load.Execution(q.KV, id))
	if x == nil || !lazy.SeesExecution(q, x) {
		return answers.NoExecution(id)
	}
	r.Executions = []*orrerypb.ExecutionRecord{x}
	def := q.State.Definition(q.KV, x.Uid, x.JobVersion)
	r.Values = values.ForClients(def, x)
	if gate.AwaitsApproval(x) && def != nil && !def.Job.Each.IsZero() {
		r.AskedItems = plannedItems(q, &txn.Execution{ExecutionRecord: x, Def: def}, r.Values)
	}
	return nil
}

// plannedItems returns the items that an execution would run if it started now. Each has the values that only it gets:
// the item's own text is left out, and so are the values in shared, which all items get.
func plannedItems(q txn.Query, x *txn.Execution, shared []*orrerypb.Value) (all []*orrerypb.ItemValues) {
	plan, _ := chains.PreviewItems(q, x) // an invalid list runs nothing
	isShown := func(v *orrerypb.Value) bool {
		return v.Name == x.Def.Job.Each.Name ||
			slices.ContainsFunc(shared, func(other *orrerypb.Value) bool { return other.Name == v.Name })
	}
	for _, item := range plan.Items {
		own, _ := values.OfSlot(&x.Def.Job, x.ExecutionRecord, item) // an item whose values do not fit does not run
		all = append(all, &orrerypb.ItemValues{Text: item.Text, Values: slices.DeleteFunc(values.Redact(own), isShown)})
	}
	return all
}

// listExecutions answers with one page of the executions of one job or of all jobs, by default newest first. The list
// for all jobs includes deleted jobs, whose executions may still be running. A request that sets Looks is answered by
// [searchRecent].
func listExecutions(q txn.Query, req *orrerypb.ListExecutionsRequest, r *orrerypb.Response) error {
	if req.Completeness {
		r.CompleteSinceNs = completeSince(q, req)
	}
	if req.Looks > 0 {
		return searchRecent(q, req, r)
	}
	key, err := choose("sort", req.Sort, ExecutionOrders)
	if err != nil {
		return err
	}
	keep, err := executionFilters(q, req)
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

// eachExecution is an iterator that calls fn for executions in the order of their ids, until fn returns false.
type eachExecution func(descending bool, fn func(x *lazy.Execution) bool)

// executionsOf returns an iterator over the executions that a request is about, before its filters, and their number.
// The iterator is nil if the request lists the ids itself.
func executionsOf(q txn.Query, req *orrerypb.ListExecutionsRequest) (each eachExecution, total int, err error) {
	switch {
	case len(req.Part.GetIds()) > 0:
		return nil, 0, nil
	case req.Job == "" && !req.Open && req.Real:
		skips := q.State.KV.Count(records.Skips.Prefix) + q.State.KV.Count(records.SkipsAside.Prefix)
		return allRuns(q), q.State.KV.Count(records.Executions.Prefix) - skips, nil
	case req.Job == "" && !req.Open:
		return allExecutions(q), q.State.KV.Count(records.Executions.Prefix), nil
	}
	ids, err := executionIDs(q, req)
	if err != nil {
		return nil, 0, err
	}
	if req.Real && !req.Open {
		ids = slices.DeleteFunc(ids, func(id uint64) bool { return isSkipped(&lazy.Execution{Query: q, ID: id}) })
	}
	return executionsWithIDs(q, ids), len(ids), nil
}

// executionIDs returns, in ascending order, the ids of the requested job's executions or, if the request names no job,
// the ids of all open executions.
func executionIDs(q txn.Query, req *orrerypb.ListExecutionsRequest) (ids []uint64, err error) {
	if req.Job == "" {
		ids = records.AllIDs(q.KV, records.Open.Prefix)
	} else {
		uid, ok := q.VisibleUID(req.Job)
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

// allExecutions iterates over every execution that the state keeps.
func allExecutions(q txn.Query) eachExecution {
	return func(descending bool, fn func(x *lazy.Execution) bool) {
		scan := q.KV.Scan
		if descending {
			scan = q.KV.ScanDown
		}
		scan(records.Executions.Prefix, "", func(key, value string) bool {
			return fn(&lazy.Execution{Query: q, ID: records.LastNumber(key), Record: value})
		})
	}
}

// allRuns iterates over all executions that were not skipped.
func allRuns(q txn.Query) eachExecution {
	return func(descending bool, fn func(x *lazy.Execution) bool) {
		allExecutions(q)(descending, func(x *lazy.Execution) bool { return isSkipped(x) || fn(x) })
	}
}

// executionsWithIDs iterates over the executions with the given ids, which must ascend. Use the iterator only once: it
// may reverse ids in place.
func executionsWithIDs(q txn.Query, ids []uint64) eachExecution {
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

// isSkipped reports whether an execution was closed without running, for example by its job's overlap policy.
func isSkipped(x *lazy.Execution) bool {
	return x.Number(field.ExecutionOutcome) == int64(execution.OutcomeSkipped)
}

// ExecutionOrders lists the values of ListExecutionsRequest.sort with their sort keys; nil stands for the order by id.
// Missing start and end times sort last. An execution without a due time sorts by its creation time.
var ExecutionOrders = []Choice[func(x *lazy.Execution) listing.SortKey]{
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

// executionFilters returns the predicates that every list of executions applies: the reader's rights, the outcome and
// the range of creation times. The error is Invalid.
func executionFilters(q txn.Query, req *orrerypb.ListExecutionsRequest) ([]func(*lazy.Execution) bool, error) {
	if req.Outcome > uint32(execution.OutcomeSkipped) {
		return nil, check.Invalidf(
			"list: outcome %d, want 0 for any, or up to %d", req.Outcome, execution.OutcomeSkipped,
		)
	}
	if req.ToNs != 0 && req.FromNs > req.ToNs {
		return nil, check.Invalidf("list: from %d is after to %d", req.FromNs, req.ToNs)
	}
	var keep []func(*lazy.Execution) bool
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
