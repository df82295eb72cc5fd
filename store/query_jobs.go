package store

import (
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// lazyJob is a stored job that a query examines. It is decoded only as far as needed.
type lazyJob struct {
	q          query
	uid        uint64
	state      string // JobState; "" until it is asked for
	definition string // current JobRecord, likewise
}

func (j *lazyJob) forget() { j.state, j.definition = "", "" }

func (j *lazyJob) stored() string {
	if j.state == "" {
		j.state, _ = j.q.t.get(jobKey(j.uid))
	}
	return j.state
}

func (j *lazyJob) name() string                     { return peekBytes(j.stored(), stateName) }
func (j *lazyJob) number(at protowire.Number) int64 { return int64(peekNumber(j.stored(), at)) }
func (j *lazyJob) text(at protowire.Number) string  { return peekBytes(j.job(), at) }
func (j *lazyJob) version() uint64                  { return peekNumber(j.stored(), stateVersion) }

// job returns the encoded current definition.
func (j *lazyJob) job() string {
	if j.definition == "" {
		j.definition, _ = j.q.t.get(defKey(j.uid, j.version()))
	}
	return peekBytes(j.definition, recordJob)
}

// hasAll reports whether a map in the definition contains every entry of want.
func (j *lazyJob) hasAll(at protowire.Number, want map[string]string) bool {
	for key, value := range want {
		if got, ok := peekEntry(j.job(), at, key); !ok || got != value {
			return false
		}
	}
	return true
}

// unplaced reports whether the job's latest due time passed without a member to run it, and none
// of its executions is running. With overlap replace, that execution was replaced instead.
func (j *lazyJob) unplaced() bool {
	ran := max(j.number(stateLastSuccess), j.number(stateLastError))
	if j.number(stateOpen) == 0 && j.number(stateLastSkip) <= ran {
		return false // nearly all jobs; costs nothing
	}
	past := pastIDs(j.q.t, j.uid)
	if len(past) == 0 {
		return false
	}
	last := &lazyExecution{q: j.q, id: slices.Max(past)}
	switch orrery.Reason(peekBytes(last.stored(), executionReason)) {
	case orrery.ReasonUnplaced, orrery.ReasonStartDeadline:
	case orrery.ReasonReplaced:
		if last.attempts() > 0 {
			return false
		}
	default:
		return false
	}
	return !j.runsNow()
}

// brief decodes the part of a job that changes while its definition does not.
func (j *lazyJob) brief() *orrerypb.JobView {
	v := &orrerypb.JobView{State: new(orrerypb.JobState)}
	decode(j.stored(), v.State)
	return v
}

// view decodes the job. Lists use the cache of versions, but do not evict entries.
func (j *lazyJob) view() *orrerypb.JobView {
	v := j.brief()
	if def := j.q.s.versions.get(j.uid, v.State.Version); def != nil {
		v.Record = def.Record
	} else {
		v.Record = j.q.s.withLegacy(j.q.t, loadDefinition(j.q.t, j.uid, v.State.Version))
	}
	if j.q.s.kv.count(edgeSpace) == 0 {
		return v
	}
	for _, uid := range dependentIDs(j.q.t, v.State.Name) {
		v.Dependents = append(v.Dependents, (&lazyJob{q: j.q, uid: uid}).shownName())
	}
	slices.Sort(v.Dependents)
	return v
}

func (q query) job(req *orrerypb.GetJobRequest, r *orrerypb.Response) error {
	uid, ok := q.lookup(req.GetName())
	if !ok {
		return noJob(req.GetName())
	}
	seen := lazyJob{q: q, uid: uid}
	view := seen.view()
	if oldest := view.State.Oldest; req.GetFormer() && oldest != 0 {
		for version := view.State.Version - 1; version >= oldest; version-- {
			if record := loadDefinition(q.t, uid, version); q.sees(scopeOfJob(record.GetJob())) {
				view.Former = append(view.Former, q.s.withLegacy(q.t, record))
			}
		}
	}
	r.Jobs = []*orrerypb.JobView{view}
	return nil
}

// View returns a job as clients see it, or nil if it does not exist. The record is shared and
// must not be modified.
func (s *State) View(uid uint64) *orrerypb.JobView { return s.ViewFor(nil, uid) }

// ViewFor is like View, for one client.
func (s *State) ViewFor(author *orrerypb.Author, uid uint64) (view *orrerypb.JobView) {
	s.kv.view(func(t *tx) {
		rights, _ := s.rightsOf(t, author, 0)
		seen := lazyJob{q: query{s, t, rights}, uid: uid}
		if seen.stored() != "" && seen.number(stateDeleted) == 0 && !seen.q.hidesJob(uid) {
			view = seen.view()
		}
	})
	return view
}

func noJob(name string) error { return orrery.Errorf(orrery.NotFound, "no job %q", name) }

// jobs lists the jobs that are not deleted. The index is ordered by name.
func (q query) jobs(req *orrerypb.ListJobsRequest, r *orrerypb.Response) error {
	key, err := lookupWord("sort", req.Sort, jobOrders)
	if err != nil {
		return err
	}
	keep, err := jobConditions(req)
	if err != nil {
		return err
	}
	each, partial := q.jobsByName(req.After), false
	switch few, ok := q.fewJobs(req); {
	case req.After != "":
	case ok:
		each = q.jobsOf(few)
		if key == nil {
			key = (*lazyJob).byName
		}
	case key != nil:
		each = q.jobsByUID
		if next := q.nextJobs(req); next != nil && len(keep) == 0 && q.seesAll() {
			each, partial = q.jobsOf(next), true
		}
	}
	if req.After != "" && (key != nil || req.Descending) {
		return orrery.Invalidf("list: after %q requires ascending order by name", req.After)
	}
	view := (*lazyJob).view
	if req.Brief {
		view = (*lazyJob).brief
	}
	l := list[*lazyJob]{
		each: q.visibleJobs(each), total: q.countJobs(), partial: partial, keep: keep, key: key,
		show:       func(j *lazyJob) { r.Jobs = append(r.Jobs, view(j)) },
		descending: req.Descending, page: page{req.Start, req.Limit},
	}
	r.Total, err = l.run()
	return err
}

// jobsByName iterates over the index of names, after a given one; "" starts at the first.
func (q query) jobsByName(after string) func(descending bool, fn func(j *lazyJob) bool) {
	return func(descending bool, fn func(j *lazyJob) bool) {
		scan, from := q.t.scan, ""
		if descending {
			scan = q.t.scanDown
		}
		if after != "" {
			from = nameKey(after) + "\x00" // greater than the key, less than any other
		}
		seen := &lazyJob{q: q} // reused, as a list in index order keeps no records
		scan(nameSpace, from, func(_, value string) bool {
			seen.forget()
			seen.uid = parseNumber(value)
			return fn(seen)
		})
	}
}

// jobsByUID iterates over the records directly, without index look-ups.
func (q query) jobsByUID(_ bool, fn func(j *lazyJob) bool) {
	q.t.scan(jobSpace, "", func(key, value string) bool {
		j := &lazyJob{q: q, uid: lastNumber(key), state: value}
		return j.number(stateDeleted) != 0 || fn(j)
	})
}

// fewJobs returns the only candidates for the requested page, if an index narrows them down; ok
// is false if all jobs are candidates.
func (q query) fewJobs(req *orrerypb.ListJobsRequest) (uids []uint64, ok bool) {
	all := &q.s.jobIndex
	switch {
	case req.Status == statusFailed:
		return all.failing.Keys(), true
	case req.Status == statusUnplaced:
		return all.maybeUnplaced.Keys(), true
	case req.Status == statusEarly:
		return all.early.Keys(), true
	case req.Status == statusAttention:
		for _, name := range req.Attention {
			if uid, ok := lookupName(q.t, name); ok {
				uids = append(uids, uid)
			}
		}
		return uids, true
	case req.Disabled == onlyDisabled:
		return all.disabled.Keys(), true
	case req.Running, req.Status == statusRunning:
		return q.openJobs(), true
	}
	return nil, false
}

// nextJobs returns the jobs due next, up to the end of the page and including ties; nil if the
// order is another, or includes jobs that are never due.
func (q query) nextJobs(req *orrerypb.ListJobsRequest) (uids []uint64) {
	wanted := req.Start + req.Limit
	if req.Sort != "next" || req.Descending || req.Limit == 0 || wanted > uint64(q.s.kv.count(dueSpace)) {
		return nil
	}
	last := int64(0)
	q.t.scan(dueSpace, "", func(key, _ string) bool {
		at := timeOf(dueSpace, key)
		if uint64(len(uids)) >= wanted && at != last {
			return false
		}
		uids, last = append(uids, lastNumber(key)), at
		return true
	})
	return uids
}

// openJobs returns the jobs with open executions.
func (q query) openJobs() (uids []uint64) {
	for from := openSpace; from != ""; {
		next := ""
		q.t.scan(openSpace, from, func(key, _ string) bool {
			uid := parseNumber(key[len(openSpace) : len(openSpace)+16])
			uids, next = append(uids, uid), prefixEnd(openPrefix(uid))
			return false
		})
		from = next
	}
	return uids
}

func (q query) jobsOf(uids []uint64) func(bool, func(j *lazyJob) bool) {
	return func(_ bool, fn func(j *lazyJob) bool) {
		for _, uid := range uids {
			if j := (&lazyJob{q: q, uid: uid}); j.number(stateDeleted) == 0 && !fn(j) {
				return
			}
		}
	}
}

// partiallyFailed reports whether the job's last execution counts as partially failed.
func (j *lazyJob) partiallyFailed() bool { return j.number(statePartly) != 0 }

// runsNow reports whether an execution of the job is running.
func (j *lazyJob) runsNow() bool {
	return slices.ContainsFunc(openIDs(j.q.t, j.uid), func(id uint64) bool { return (&lazyExecution{q: j.q, id: id}).attempts() > 0 })
}

func (j *lazyJob) byName() sortKey { return sortKey{text: j.name()} }

// jobOrders are the orders of ListJobsRequest; nil is index order. Ties are ordered by name.
// Jobs without a next due time come last; those that never succeeded, or never failed, come
// first.
var jobOrders = []namedValue[func(j *lazyJob) sortKey]{
	{"", nil},
	{"name", nil},
	{"display_name", byText(jobDisplayName)},
	{"schedule", byText(jobSchedule)},
	{"owner", byText(jobOwner)},
	{"success_count", byNumber(stateSuccesses)},
	{"error_count", byNumber(stateErrors)},
	{"last_success", byNumber(stateLastSuccess)},
	{"last_error", byNumber(stateLastError)},
	{"last_run", func(j *lazyJob) sortKey {
		return sortKey{number: max(j.number(stateLastSuccess), j.number(stateLastError)), text: j.name()}
	}},
	{"failing_since", (*lazyJob).byFailingSince},
	{"next", func(j *lazyJob) sortKey {
		return sortKey{number: orLast(max(j.number(stateNext), j.number(statePausedUntil))), text: j.name()}
	}},
}

func byNumber(at protowire.Number) func(j *lazyJob) sortKey {
	return func(j *lazyJob) sortKey { return sortKey{number: j.number(at), text: j.name()} }
}

func byText(at protowire.Number) func(j *lazyJob) sortKey {
	return func(j *lazyJob) sortKey { return sortKey{text: j.text(at), then: j.name()} }
}

// orLast sorts a missing instant last.
func orLast(ns int64) int64 {
	if ns == 0 {
		return math.MaxInt64
	}
	return ns
}

// jobStatuses are Dkron's names for the outcome of the last run. Only jobs with
// orrery.CompatDkron are ever partially failed, and these have no other status then.
var jobStatuses = []namedValue[[]orrery.Outcome]{
	{"", nil},
	{"success", []orrery.Outcome{orrery.OutcomeSucceeded}},
	{statusFailed, []orrery.Outcome{orrery.OutcomeFailed, orrery.OutcomeLost}},
	{statusPartly, nil},
	{statusRunning, nil},
	{"cancelled", []orrery.Outcome{orrery.OutcomeCancelled}}, // not in Dkron
	{"untriggered", []orrery.Outcome{orrery.OutcomeNone}},
	{statusUnplaced, nil},  // not in Dkron: see unplaced
	{statusEarly, nil},     // not in Dkron: see early.go
	{statusAttention, nil}, // not in Dkron: the request names them
}

const (
	statusFailed    = "failed"
	statusUnplaced  = "unplaced"
	statusEarly     = "early"
	statusAttention = "attention"
	statusPartly    = "partially_failed"
	statusRunning   = "running"
)

const (
	onlyDisabled = 1 // of ListJobsRequest.disabled
	onlyEnabled  = 2
)

func jobConditions(req *orrerypb.ListJobsRequest) (keep []func(*lazyJob) bool, err error) {
	outcomes, err := lookupWord("status", req.Status, jobStatuses)
	if err != nil {
		return nil, err
	}
	switch req.Disabled {
	case 0:
	case onlyDisabled, onlyEnabled:
		keep = append(keep, func(j *lazyJob) bool { return (j.number(stateDisabled) != 0) == (req.Disabled == onlyDisabled) })
	default:
		return nil, orrery.Invalidf("list: disabled %d, want 0 for any, %d for disabled or %d for enabled jobs", req.Disabled, onlyDisabled, onlyEnabled)
	}
	switch req.Status {
	case statusUnplaced:
		keep = append(keep, (*lazyJob).unplaced)
	case statusEarly:
		keep = append(keep, func(j *lazyJob) bool { return recentlyEarly(j.brief().State, j.q.s.meta.LastAtNs) })
	case statusAttention:
		names := slices.Sorted(slices.Values(req.Attention))
		keep = append(keep, func(j *lazyJob) bool { _, named := slices.BinarySearch(names, j.name()); return named })
	case statusRunning:
		keep = append(keep, (*lazyJob).runsNow)
	case statusPartly:
		keep = append(keep, (*lazyJob).partiallyFailed)
	}
	if outcomes != nil {
		keep = append(keep, func(j *lazyJob) bool {
			return !j.partiallyFailed() && slices.Contains(outcomes, orrery.Outcome(j.number(stateLastOutcome)))
		})
	}
	if req.Query != "" {
		keep = append(keep, func(j *lazyJob) bool {
			return strings.Contains(j.name(), req.Query) || strings.Contains(j.text(jobDisplayName), req.Query)
		})
	}
	if req.Running {
		keep = append(keep, (*lazyJob).runsNow)
	}
	if req.Executor != "" {
		keep = append(keep, func(j *lazyJob) bool { return j.searchable().executor == req.Executor })
	}
	if req.Owner != "" {
		keep = append(keep, func(j *lazyJob) bool { return j.searchable().owner == req.Owner })
	}
	if search := strings.ToLower(req.Search); search != "" {
		keep = append(keep, func(j *lazyJob) bool { return j.matches(search, req.Masked) })
	}
	if part := strings.ToLower(req.Description); part != "" {
		keep = append(keep, func(j *lazyJob) bool { return strings.Contains(j.searchable().description, part) })
	}
	if len(req.Metadata) > 0 {
		keep = append(keep, func(j *lazyJob) bool { return j.hasAll(jobMetadata, req.Metadata) })
	}
	if len(req.Labels) > 0 {
		keep = append(keep, func(j *lazyJob) bool { return j.hasAll(jobLabels, req.Labels) })
	}
	return keep, nil
}
