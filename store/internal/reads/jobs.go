package reads

import (
	"math"
	"slices"
	"strings"

	"github.com/tidwall/btree"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/listing"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// hasAll reports whether a map in the definition contains every entry of want.
func hasAll(j *lazy.Job, at protowire.Number, want map[string]string) bool {
	all := true
	for key, value := range want {
		got, ok := peek.Entry(j.Job(), at, key)
		all = all && ok && got == value
	}
	return all
}

// viewOf decodes the job. It uses the cache of versions, but does not evict entries.
func viewOf(j *lazy.Job) *orrerypb.JobView {
	v := j.Brief()
	if def := j.Query.State.Versions.Get(j.UID, v.State.Version); def != nil {
		v.Record = def.Record
	} else {
		record := new(orrerypb.JobRecord)
		j.Query.KV.Spend(kv.WorkOfDecoding(j.Definition))
		records.Decode(j.Definition, record)
		v.Record = j.Query.State.WithInferredRules(j.Query.KV, record)
	}
	if v.Record.DatesMoved {
		v.Record = defs.FinishingMonth(j.Query.State.Catalog, j.Query.State.WithSchedule(j.Query.KV, j.UID, v.State.Version), v.State).Record
	}
	if j.Query.State.KV.Count(records.Edges.Prefix) == 0 {
		return v
	}
	for _, uid := range load.ChildIDs(j.Query.KV, v.State.Name) {
		v.Dependents = append(v.Dependents, shownName((&lazy.Job{Query: j.Query, UID: uid})))
	}
	load.SortInSteps(j.Query.KV, v.Dependents)
	return v
}

func getJob(q txn.Query, req *orrerypb.GetJobRequest, r *orrerypb.Response) error {
	uid, ok := q.Lookup(req.GetName())
	if !ok {
		return answers.NoJob(req.GetName())
	}
	seen := lazy.Job{Query: q, UID: uid}
	view := viewOf(&seen)
	if oldest := view.State.Oldest; req.GetFormer() && oldest != 0 {
		for _, version := range slices.Backward(catalog.KeptVersions(q.KV, uid, oldest, view.State.Version-1)) {
			if record := load.Definition(q.KV, uid, version); q.Sees(facts.ScopeOfJob(record.GetJob())) {
				view.Former = append(view.Former, q.State.WithInferredRules(q.KV, record))
			}
		}
	}
	if req.GetFormer() { // as explanations ask
		view.Needs = uint64(chains.RequiredFeaturesOfJob(q.State, q.KV, view.State))
	}
	r.Jobs = []*orrerypb.JobView{view}
	return nil
}

// View returns a job as clients see it, or nil if it does not exist. The record is shared and
// must not be modified.
func View(s *txn.State, uid uint64) *orrerypb.JobView { return ViewFor(s, nil, uid) }

// ViewFor is like View, for one client.
func ViewFor(s *txn.State, author *orrerypb.Author, uid uint64) (view *orrerypb.JobView) {
	s.KV.View(func(t *kv.Tx) {
		rights, _ := s.Directory(t).Rights(author, 0)
		seen := lazy.Job{Query: txn.Query{State: s, KV: t, Rights: rights, Former: catalog.FormerScopesOf(t, rights)}, UID: uid}
		if seen.Exists() && !seen.Query.HidesJob(uid) {
			view = viewOf(&seen)
		}
	})
	return view
}

// listJobs lists the jobs that are not deleted. The index is ordered by name.
func listJobs(q txn.Query, req *orrerypb.ListJobsRequest, r *orrerypb.Response) error {
	key, err := lookupWord("sort", req.Sort, JobOrders)
	if err != nil {
		return err
	}
	keep, err := jobConditions(req)
	if err != nil {
		return err
	}
	if req.After != "" && (key != nil || req.Descending) {
		return orrery.Invalidf("list: after %q requires ascending order by name", req.After)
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
	if req.After == "" && (key != nil || len(keep) > 0) { // every candidate is examined, which is faster by uid
		l.Each = candidates(q, req)
		if key == nil {
			l.Key = byName
		}
		l.Partial = len(keep) == 0 && startsWithDue(q, req)
		if l.Partial {
			l.Each = nextJobs(q, req.Start+req.Limit)
		}
	}
	l.Each = visibleJobs(q, l.Each)
	r.Total, err = l.Run()
	r.Rest = l.Rest
	return err
}

// eachJob calls fn for jobs that are not deleted until it returns false. It may reuse the argument.
type eachJob = func(descending bool, fn func(j *lazy.Job) bool)

// jobsByName iterates over the index of names, after a given one; "" starts at the first.
func jobsByName(q txn.Query, after string) eachJob {
	return func(descending bool, fn func(j *lazy.Job) bool) {
		scan, from := q.KV.Scan, ""
		if descending {
			scan = q.KV.ScanDown
		}
		if after != "" {
			from = records.Names.Key(after) + "\x00" // greater than the key, less than any other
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

// jobsByUID iterates over the table of jobs.
func jobsByUID(q txn.Query, descending bool, fn func(j *lazy.Job) bool) {
	j := &lazy.Job{Query: q}
	q.State.JobIndex.Rows.Each(descending, func(uid uint64, row *cache.JobRow) bool {
		q.KV.Spend(txn.WorkOfExamining(row))
		j.JobRow = *row
		j.UID = uid
		j.Named = ""
		return fn(j)
	})
}

// candidates iterates over the jobs that may match, in no order. For some conditions, an index narrows them down.
func candidates(q txn.Query, req *orrerypb.ListJobsRequest) eachJob {
	all := &q.State.JobIndex
	switch {
	case req.Status == StatusFailed:
		return jobsIn(q, &all.Failing)
	case req.Status == StatusUnplaced:
		return jobsIn(q, &all.MaybeUnplaced)
	case req.Status == StatusEarly:
		return jobsIn(q, &all.Early)
	case req.Status == StatusAttention:
		return jobsNamed(q, req.Attention)
	case req.Disabled == OnlyDisabled:
		return jobsIn(q, &all.Disabled)
	case req.Running, req.Status == statusRunning:
		return jobsIn(q, &all.MaybeUnplaced) // it has all jobs with open executions
	}
	return func(descending bool, fn func(j *lazy.Job) bool) { jobsByUID(q, descending, fn) }
}

func jobsIn(q txn.Query, set *btree.Set[uint64]) eachJob {
	return func(descending bool, fn func(j *lazy.Job) bool) {
		j := new(lazy.Job)
		pick.If(descending, set.Reverse, set.Scan)(func(uid uint64) bool {
			*j = lazy.Job{Query: q, UID: uid}
			return !j.Exists() || fn(j)
		})
	}
}

func jobsNamed(q txn.Query, names []string) eachJob {
	return func(_ bool, fn func(j *lazy.Job) bool) {
		for _, name := range names {
			if uid, ok := load.UID(q.KV, name); ok && !fn(&lazy.Job{Query: q, UID: uid}) {
				return
			}
		}
	}
}

// startsWithDue reports whether the requested page, if it has no conditions, is at the start of the index of due times.
func startsWithDue(q txn.Query, req *orrerypb.ListJobsRequest) bool {
	due := uint64(q.State.KV.Count(records.Due.Prefix))
	return req.Sort == "next" && !req.Descending && req.Part == nil && q.SeesAll() &&
		req.Limit > 0 && req.Limit <= due && req.Start <= due-req.Limit
}

// nextJobs iterates over the n jobs that are due next, and those that tie with them.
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
			seen = seen + 1
			last = at
			return fn(j)
		})
	}
}

// partiallyFailed reports whether the job's last execution counts as partially failed.
func partiallyFailed(j *lazy.Job) bool { return j.Number(field.StatePartly) != 0 }

func byName(j *lazy.Job) listing.SortKey { return listing.SortKey{Text: j.Name()} }

// JobOrders are the orders of ListJobsRequest; nil is index order. Ties are ordered by name.
// Jobs without a next due time come last; those that never succeeded, or never failed, come
// first.
var JobOrders = []NamedValue[func(j *lazy.Job) listing.SortKey]{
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
		return listing.SortKey{Number: orLast(max(j.Number(field.StateNext), j.Number(field.StatePausedUntil))), Text: j.Name()}
	}},
}

func byNumber(at protowire.Number) func(j *lazy.Job) listing.SortKey {
	return func(j *lazy.Job) listing.SortKey { return listing.SortKey{Number: j.Number(at), Text: j.Name()} }
}

func byText(at protowire.Number) func(j *lazy.Job) listing.SortKey {
	return func(j *lazy.Job) listing.SortKey { return listing.SortKey{Text: j.Text(at), Then: j.Name()} }
}

// orLast sorts a missing instant last.
func orLast(ns int64) int64 {
	if ns == 0 {
		return math.MaxInt64
	}
	return ns
}

// JobStatuses are Dkron's names for the outcome of the last run. Only jobs with
// orrery.CompatDkron are ever partially failed, and these have no other status then.
var JobStatuses = []NamedValue[[]orrery.Outcome]{
	{"", nil},
	{"success", []orrery.Outcome{orrery.OutcomeSucceeded}},
	{StatusFailed, []orrery.Outcome{orrery.OutcomeFailed, orrery.OutcomeLost}},
	{statusPartly, nil},
	{statusRunning, nil},
	{"cancelled", []orrery.Outcome{orrery.OutcomeCancelled}}, // not in Dkron
	{"untriggered", []orrery.Outcome{orrery.OutcomeNone}},
	{StatusUnplaced, nil},  // not in Dkron: see unplaced
	{StatusEarly, nil},     // not in Dkron: see early.go
	{StatusAttention, nil}, // not in Dkron: the request names them
}

const (
	StatusFailed    = "failed"
	StatusUnplaced  = "unplaced"
	StatusEarly     = "early"
	StatusAttention = "attention"
	statusPartly    = "partially_failed"
	statusRunning   = "running"
)

const (
	OnlyDisabled = 1 // of ListJobsRequest.disabled
	OnlyEnabled  = 2
)

func jobConditions(req *orrerypb.ListJobsRequest) (keep []func(*lazy.Job) bool, err error) {
	outcomes, err := lookupWord("status", req.Status, JobStatuses)
	if err != nil {
		return nil, err
	}
	switch req.Disabled {
	case 0:
	case OnlyDisabled, OnlyEnabled:
		keep = append(keep, func(j *lazy.Job) bool {
			return (j.Number(field.StateDisabled) != 0) == (req.Disabled == OnlyDisabled)
		})
	default:
		return nil, orrery.Invalidf("list: disabled %d, want 0 for any, %d for disabled or %d for enabled jobs",
			req.Disabled, OnlyDisabled, OnlyEnabled)
	}
	switch req.Status {
	case StatusUnplaced:
		keep = append(keep, (*lazy.Job).Unplaced)
	case StatusEarly:
		keep = append(keep, func(j *lazy.Job) bool { return dues.RecentlyEarly(j.Brief().State, j.Query.State.Meta.LastAtNs) })
	case StatusAttention:
		names := slices.Sorted(slices.Values(req.Attention))
		keep = append(keep, func(j *lazy.Job) bool { _, named := slices.BinarySearch(names, j.Name()); return named })
	case statusRunning:
		keep = append(keep, (*lazy.Job).RunsNow)
	case statusPartly:
		keep = append(keep, partiallyFailed)
	}
	if outcomes != nil {
		keep = append(keep, func(j *lazy.Job) bool {
			return !partiallyFailed(j) && slices.Contains(outcomes, orrery.Outcome(j.Number(field.StateLastOutcome)))
		})
	}
	if req.Query != "" {
		keep = append(keep, func(j *lazy.Job) bool {
			return strings.Contains(j.Name(), req.Query) || strings.Contains(j.Text(field.JobDisplayName), req.Query)
		})
	}
	if req.Running {
		keep = append(keep, (*lazy.Job).RunsNow)
	}
	if req.Executor != "" {
		keep = append(keep, func(j *lazy.Job) bool { return j.Text(field.JobExecutor) == req.Executor })
	}
	if req.Owner != "" {
		keep = append(keep, func(j *lazy.Job) bool { return j.Text(field.JobOwner) == req.Owner })
	}
	if req.Search != "" {
		keep = append(keep, newJobSearch(req.Search, req.Masked).matches)
	}
	if part := strings.ToLower(req.Description); part != "" {
		keep = append(keep, func(j *lazy.Job) bool { return containsFold(j.Text(field.JobDescription), part) })
	}
	if len(req.Metadata) > 0 {
		keep = append(keep, func(j *lazy.Job) bool { return hasAll(j, field.JobMetadata, req.Metadata) })
	}
	if len(req.Labels) > 0 {
		keep = append(keep, func(j *lazy.Job) bool { return hasAll(j, field.JobLabels, req.Labels) })
	}
	return keep, nil
}
