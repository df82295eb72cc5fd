package reads

import (
	"math"

	"github.com/tidwall/btree"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/listing"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// listJobs answers with one page of the visible jobs that match the request, by default ordered by name.
func listJobs(q txn.Query, req *orrerypb.ListJobsRequest, r *orrerypb.Response) error {
	key, err := choose("sort", req.Sort, JobOrders)
	if err != nil {
		return err
	}
	keep, err := jobFilters(req)
	if err != nil {
		return err
	}
	if req.After != "" && (key != nil || req.Descending) {
		return check.Invalidf("list: after %q requires ascending order by name", req.After)
	}
	view := pick.If(req.Brief, (*lazy.Job).Brief, viewOf)
	l := listing.List[*lazy.Job]{
		KV:         q.KV,
		Each:       jobsByName(q, req.After),
		Total:      countJobs(q),
		Keep:       keep,
		Key:        key,
		Show:       func(j *lazy.Job) { r.Jobs = append(r.Jobs, view(j)) },
		Descending: req.Descending,
		Page:       listing.Page{Start: req.Start, Limit: req.Limit},
		Part:       req.Part,
		InIndex:    func(j *lazy.Job) listing.Position { return listing.Position{SortKey: byName(j), ID: j.UID} },
		WithID: func(uid uint64) (*lazy.Job, bool) {
			j := &lazy.Job{Query: q, UID: uid}
			return j, j.Exists() && (q.SeesAll() || q.Sees(j.ScopeName()))
		},
	}
	// Filtering or sorting examines every candidate anyway, which is faster without the index of names.
	if req.After == "" && (key != nil || len(keep) > 0) {
		l.Each = candidateJobs(q, req)
		if key == nil {
			l.Key = byName
		}
		l.Partial = len(keep) == 0 && isPageInDueIndex(q, req)
		if l.Partial {
			l.Each = nextJobs(q, req.Start+req.Limit)
		}
	}
	l.Each = visibleJobs(q, l.Each)
	r.Total, err = l.Run()
	r.Rest = l.Rest
	return err
}

// eachJob is an iterator that calls fn for jobs that are not deleted, until fn returns false. fn must not keep j,
// because the iterator may reuse it for the next job.
type eachJob = func(descending bool, fn func(j *lazy.Job) bool)

// jobsByName iterates over the jobs in the order of their names, beginning behind the name after; "" includes all jobs.
func jobsByName(q txn.Query, after string) eachJob {
	return func(descending bool, fn func(j *lazy.Job) bool) {
		scan, from := q.KV.Scan, ""
		if descending {
			scan = q.KV.ScanDown
		}
		if after != "" {
			from = records.Names.Key(after) + "\x00" // the smallest possible key behind that name
		}
		j := &lazy.Job{Query: q}
		scan(records.Names.Prefix, from, func(key, value string) bool {
			j.UID = records.ParseNumber(value)
			j.JobRow = cache.JobRow{}
			j.Named = records.Names.Name(key)
			return fn(j)
		})
	}
}

// jobsByUID iterates over all jobs in the order of their uids.
func jobsByUID(q txn.Query) eachJob {
	return func(descending bool, fn func(j *lazy.Job) bool) {
		j := &lazy.Job{Query: q}
		q.State.JobIndex.Rows.Each(descending, func(uid uint64, row *cache.JobRow) bool {
			q.KV.Spend(txn.WorkOfExamining(row))
			j.JobRow = *row
			j.UID = uid
			j.Named = ""
			return fn(j)
		})
	}
}

// candidateJobs iterates, in no particular order, over a superset of the jobs that match a request: over an index if
// one of the request's filters has an index, and otherwise over all jobs.
func candidateJobs(q txn.Query, req *orrerypb.ListJobsRequest) eachJob {
	all := &q.State.JobIndex
	switch {
	case req.Status == StatusFailed:
		return jobsIn(q, &all.Failing)
	case req.Status == StatusUnplaced:
		return jobsIn(q, &all.MaybeUnplaced)
	case req.Status == StatusEarly:
		return jobsIn(q, &all.RanEarly)
	case req.Status == StatusAttention:
		return jobsNamed(q, req.Attention)
	case req.Disabled == OnlyDisabled:
		return jobsIn(q, &all.Disabled)
	case req.Running, req.Status == statusRunning:
		return jobsIn(q, &all.MaybeUnplaced) // this set includes all jobs with open executions
	}
	return jobsByUID(q)
}

// jobsIn iterates over the jobs whose uids are in a set.
func jobsIn(q txn.Query, set *btree.Set[uint64]) eachJob {
	return func(descending bool, fn func(j *lazy.Job) bool) {
		j := new(lazy.Job)
		pick.If(descending, set.Reverse, set.Scan)(func(uid uint64) bool {
			*j = lazy.Job{Query: q, UID: uid}
			return !j.Exists() || fn(j)
		})
	}
}

// jobsNamed iterates over the named jobs that exist, always in the order of names.
func jobsNamed(q txn.Query, names []string) eachJob {
	return func(_ bool, fn func(j *lazy.Job) bool) {
		for _, name := range names {
			if uid, ok := load.UID(q.KV, name); ok && !fn(&lazy.Job{Query: q, UID: uid}) {
				return
			}
		}
	}
}

// isPageInDueIndex reports whether the requested page of an unfiltered list can be read from the front of the index of
// due times, which spares sorting all jobs.
func isPageInDueIndex(q txn.Query, req *orrerypb.ListJobsRequest) bool {
	due := uint64(q.State.KV.Count(records.Due.Prefix))
	return req.Sort == "next" && !req.Descending && req.Part == nil && q.SeesAll() &&
		req.Limit > 0 && req.Limit <= due && req.Start <= due-req.Limit
}

// nextJobs iterates over the n jobs that are due next. It includes further jobs that are due at the same instant as the
// last, because the list orders such ties by name and the index does not.
func nextJobs(q txn.Query, n uint64) eachJob {
	return func(_ bool, fn func(j *lazy.Job) bool) {
		j := new(lazy.Job)
		var seen uint64
		var last int64 // no job is due at 0
		q.KV.Scan(records.Due.Prefix, "", func(key, _ string) bool {
			at := records.Due.Time(key)
			if seen >= n && at != last {
				return false
			}
			*j = lazy.Job{Query: q, UID: records.LastNumber(key)}
			seen++
			last = at
			return fn(j)
		})
	}
}

// JobOrders lists the values of ListJobsRequest.sort with their sort keys. nil stands for the order by name, which also
// breaks ties. Jobs without a next due time sort last; jobs without a last success or a last error sort first.
var JobOrders = []Choice[func(j *lazy.Job) listing.SortKey]{
	{"", nil},
	{"name", nil},
	{"display_name", byText(field.JobDisplayName)},
	{"schedule", byText(field.JobSchedule)},
	{"owner", byText(field.JobOwner)},
	{"success_count", byNumber(field.StateSuccesses)},
	{"error_count", byNumber(field.StateErrors)},
	{"last_success", byNumber(field.StateLastSuccess)},
	{"last_error", byNumber(field.StateLastError)},
	{"last_run", func(j *lazy.Job) listing.SortKey { return listing.SortKey{Number: j.LastRun(), Text: j.Name()} }},
	{"failing_since", byFailingSince},
	{"next", func(j *lazy.Job) listing.SortKey {
		next := max(j.Number(field.StateNext), j.Number(field.StatePausedUntil))
		return listing.SortKey{Number: orLast(next), Text: j.Name()}
	}},
}

func byName(j *lazy.Job) listing.SortKey { return listing.SortKey{Text: j.Name()} }

// byNumber orders jobs by a numeric field of their state.
func byNumber(at protowire.Number) func(j *lazy.Job) listing.SortKey {
	return func(j *lazy.Job) listing.SortKey { return listing.SortKey{Number: j.Number(at), Text: j.Name()} }
}

// byText orders jobs by a text field of their definition.
func byText(at protowire.Number) func(j *lazy.Job) listing.SortKey {
	return func(j *lazy.Job) listing.SortKey { return listing.SortKey{Text: j.Text(at), Then: j.Name()} }
}

// byFailingSince orders jobs by when their current series of failures began. Jobs that are not failing come first.
func byFailingSince(j *lazy.Job) listing.SortKey {
	s, _ := j.Streak()
	return listing.SortKey{Number: s.Since, Text: j.Name()}
}

// orLast returns the sort key of an instant, such that 0, which means no instant, sorts last.
func orLast(ns int64) int64 {
	if ns == 0 {
		return math.MaxInt64
	}
	return ns
}
