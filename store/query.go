package store

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// query reads the state for one request.
type query struct {
	s      *State
	t      *tx
	rights orrery.Rights // of the reader
}

// Answer answers read requests: get_job, list_jobs, find_jobs, list_runs, chain, count,
// list_executions, get_execution, list_secrets, list_named, list_audit, stats and status. It never fails:
// Answer.code is not_found if the object does not exist, and invalid, with a text that names
// what is accepted, for invalid requests. Records in the response are shared and must not be
// modified.
//
// What the request's author may not read does not exist, or is only named by its scope. The code is
// forbidden if the author is no longer known.
//
// Total is the length of a list before paging. Index is that of the last applied entry, in
// every response; status also returns both pauses, the settings and the version.
func (s *State) Answer(req *orrerypb.Request) *orrerypb.Response {
	r := &orrerypb.Response{Answer: &orrerypb.Answer{}, Index: s.index}
	var err error
	s.kv.view(func(t *tx) {
		var rights orrery.Rights
		if rights, err = s.rightsOf(t, req.GetAuthor(), 0); err == nil {
			err = query{s, t, rights.Narrow(orrery.Role(min(req.GetRole(), math.MaxUint8)), req.GetScope())}.answer(req, r)
		}
	})
	if err != nil {
		refused := &orrerypb.Answer{Code: string(orrery.CodeOf(err)), Text: err.Error()}
		return &orrerypb.Response{Answer: refused, Index: s.index}
	}
	return r
}

func (q query) answer(req *orrerypb.Request, r *orrerypb.Response) error {
	switch body := req.GetBody().(type) {
	case *orrerypb.Request_GetJob:
		return q.job(body.GetJob, r)
	case *orrerypb.Request_ListJobs:
		return q.jobs(body.ListJobs, r)
	case *orrerypb.Request_FindJobs:
		return q.jobs(body.FindJobs, r)
	case *orrerypb.Request_ListRuns:
		return q.runs(body.ListRuns, r)
	case *orrerypb.Request_Chain:
		return q.chain(body.Chain, r)
	case *orrerypb.Request_ListBackfills:
		return q.backfills(body.ListBackfills, r)
	case *orrerypb.Request_Forecast:
		return q.forecasts(body.Forecast, r)
	case *orrerypb.Request_Count:
		r.Count = q.count(body.Count)
		return nil
	case *orrerypb.Request_ListExecutions:
		return q.executions(body.ListExecutions, r)
	case *orrerypb.Request_GetExecution:
		return q.execution(body.GetExecution.GetId(), r)
	case *orrerypb.Request_Recall:
		return q.recall(body.Recall.GetRequestId(), r)
	case *orrerypb.Request_Stats:
		return q.stats(body.Stats, r)
	case *orrerypb.Request_ListSecrets:
		q.secrets(body.ListSecrets, r)
		return nil
	case *orrerypb.Request_ListBookings:
		return q.bookings(body.ListBookings, r)
	case *orrerypb.Request_ResourceUse:
		return q.resourceUse(body.ResourceUse, r)
	case *orrerypb.Request_ListNamed:
		return q.named(body.ListNamed, r)
	case *orrerypb.Request_ListAudit:
		return q.audit(body.ListAudit, r)
	case *orrerypb.Request_ListTokens:
		q.tokens(body.ListTokens, r)
		return nil
	case *orrerypb.Request_Identify:
		return q.identify(body.Identify.GetHash(), req.Author, r)
	case *orrerypb.Request_Status:
		if body.Status.GetDropped() {
			r.Dropped = q.dropped()
		}
		r.Scoped = q.s.catalog.Scoped()
		r.Paused, r.WritesPaused, r.Config = q.s.Paused(), q.s.WritesPaused(), wire.FromConfig(q.s.Config())
		r.Version, r.Revision, r.Notifications = q.s.meta.Version, q.s.meta.Revision, uint64(q.s.kv.count(noteSpace))
		return nil
	default:
		return orrery.Invalidf("read %s: the state only answers get_job, list_jobs, list_executions, get_execution, list_secrets, list_audit, stats and status", bodyName(req))
	}
}

// bodyName returns the protobuf name of the request's kind.
func bodyName(req *orrerypb.Request) string {
	m := req.ProtoReflect()
	field := m.WhichOneof(m.Descriptor().Oneofs().ByName("body"))
	if field == nil {
		return "nothing"
	}
	return string(field.Name())
}

// recall returns the answer that an earlier request got if it succeeded.
func (q query) recall(request string, r *orrerypb.Response) error {
	answer := succeeded(q.t, request)
	if answer == nil {
		return orrery.Errorf(orrery.NotFound, "request %q is unknown, or failed", request)
	}
	r.Answer = answer
	return nil
}

// Done returns the stored answer to a request id, or nil unless that request has succeeded.
func (s *State) Done(request string) (answer *orrerypb.Answer) {
	s.kv.view(func(t *tx) { answer = succeeded(t, request) })
	return answer
}

func succeeded(t *tx, request string) *orrerypb.Answer {
	if answer := load[orrerypb.RequestRecord](t, requestKey(request)).GetAnswer(); answer.GetCode() == "" {
		return answer
	}
	return nil
}

// maxReadyExamined is how many of the executions that wait for members are examined, oldest first.
const maxReadyExamined = 1000

// count returns totals: at a constant cost for the whole cluster, else at that of the open executions.
func (q query) count(req *orrerypb.CountRequest) *orrerypb.Count {
	c := &orrerypb.Count{
		Jobs: uint64(q.countJobs()), Disabled: uint64(q.s.jobIndex.disabled.Len()), Bookings: uint64(q.s.kv.count(bookingSpace)),
		Awaiting: q.s.meta.Awaiting, Backfills: q.s.meta.BackfillsWaiting,
	}
	count := func(space string) uint64 { return uint64(q.s.kv.count(space)) }
	if !q.seesAll() {
		count = func(space string) uint64 { return q.countExecutions(space, "") }
		c.Disabled, c.Bookings = uint64(len(slices.DeleteFunc(q.s.jobIndex.disabled.Keys(), q.hidesJob))), 0
		c.Awaiting, c.Backfills = q.countExecutions(queueSpace, "/"+laneAwaiting+"/"), q.countExecutions(queueSpace, "/"+laneBackfill+"/")
	}
	c.Running, c.Held, c.Ready = count(assignedSpace), count(queueSpace), count(readySpace)+count(linedSpace)
	c.Retrying = count(openSpace) - c.Running - c.Held - c.Ready - count(expectedSpace)
	c.BothSides, c.Orphaned = q.onBothSides(req.NowNs), q.orphaned()
	c.Held -= c.Awaiting + c.Backfills
	c.Ends, c.Cut = q.s.ends.before(req.NowNs, q.sees)
	c.Failures = q.s.ends.failuresBefore(req.NowNs, q.sees)
	examined, at := 0, map[string]*orrerypb.ReadyJob{}
	q.t.scan(readySpace, "", func(key, _ string) bool {
		x := &lazyExecution{q: q, id: uint64(Turn(lastNumber(key)).Execution())}
		if !x.visible() {
			return true
		}
		name := peekBytes(x.stored(), executionJob)
		if at[name] == nil {
			at[name] = &orrerypb.ReadyJob{Name: name}
			c.ReadyJobs = append(c.ReadyJobs, at[name])
		}
		at[name].Count++
		examined++
		return examined < maxReadyExamined
	})
	return c
}

// stats lists the latest days on which executions ended.
func (q query) stats(req *orrerypb.StatsRequest, r *orrerypb.Response) error {
	limit := int(req.Days)
	switch {
	case !q.seesAll():
		return q.rights.Check(orrery.RoleRead, orrery.AllScopes)
	case req.Days > daysKept:
		return orrery.Invalidf("stats: %d days, want at most %d, or 0 for all that are kept", req.Days, daysKept)
	case limit == 0:
		limit = daysKept
	}
	q.t.scanDown(daySpace, "", func(_, value string) bool {
		if len(r.Days) == limit {
			return false
		}
		count := new(orrerypb.DayCount)
		decode(value, count)
		r.Days = append(r.Days, count)
		return true
	})
	slices.Reverse(r.Days)
	r.Total = uint64(q.s.kv.count(daySpace))
	return nil
}

// list is a requested list: its source, filters and order. T is a record that is decoded
// lazily.
type list[T interface{ forget() }] struct {
	// each calls fn for the candidates in index order until fn returns false.
	each       func(descending bool, fn func(T) bool)
	total      int             // of candidates
	partial    bool            // each only yields the candidates up to the end of the page; total counts all
	keep       []func(T) bool  // conditions that must all hold, cheap ones first
	key        func(T) sortKey // nil: index order
	show       func(T)         // receives the page, in order
	descending bool            // exactly the reverse of ascending
	page       page
}

// sortKey holds the values that order a record, major one first.
type sortKey struct {
	number int64
	text   string
	then   string
}

func (k sortKey) compare(other sortKey) int {
	return cmp.Or(cmp.Compare(k.number, other.number), strings.Compare(k.text, other.text), strings.Compare(k.then, other.then))
}

// run shows the page and returns the length of the whole list.
func (l *list[T]) run() (total uint64, err error) {
	if l.key == nil {
		return l.runByIndex()
	}
	return l.runSorted()
}

// runByIndex decodes only the records on the page, and what the conditions need; without
// conditions it stops after the page.
func (l *list[T]) runByIndex() (uint64, error) {
	n := 0
	l.each(l.descending, func(record T) bool {
		if !l.keeps(record) {
			return true
		}
		if l.page.has(n) {
			l.show(record)
		}
		n++
		return len(l.keep) > 0 || !l.page.ends(n)
	})
	if len(l.keep) == 0 {
		n = l.total
	}
	return uint64(n), l.page.check(n)
}

// sorted is a record with its position.
type sorted[T any] struct {
	key      sortKey
	position int // among the candidates: breaks ties, so that pages never overlap
	record   T
}

func (l *list[T]) runSorted() (uint64, error) {
	var all []sorted[T]
	if len(l.keep) == 0 {
		all = make([]sorted[T], 0, l.total)
	}
	l.each(false, func(record T) bool {
		if l.keeps(record) {
			all = append(all, sorted[T]{key: l.key(record), position: len(all), record: record})
			record.forget() // the list may be long, and the page is short
		}
		return true
	})
	slices.SortFunc(all, func(a, b sorted[T]) int {
		return cmp.Or(a.key.compare(b.key), cmp.Compare(a.position, b.position))
	})
	if l.descending {
		slices.Reverse(all)
	}
	for n := range all {
		if l.page.has(n) {
			l.show(all[n].record)
		}
	}
	n := len(all)
	if l.partial {
		n = l.total
	}
	return uint64(n), l.page.check(n)
}

func (l *list[T]) keeps(record T) bool {
	for _, keep := range l.keep {
		if !keep(record) {
			return false
		}
	}
	return true
}

// page is the requested part of a list; limit 0 means up to the end.
type page struct{ start, limit uint64 }

// has reports whether a position is on the page.
func (p page) has(position int) bool {
	return uint64(position) >= p.start && (p.limit == 0 || uint64(position)-p.start < p.limit)
}

// ends reports whether a position is past the page.
func (p page) ends(position int) bool { return uint64(position) >= p.start && !p.has(position) }

// check rejects a page that starts past the end of the list. One that starts exactly at the end
// is empty, as clients that read page by page may ask for it.
func (p page) check(total int) error {
	if p.start > uint64(total) {
		return orrery.Invalidf("list: start %d is past the %d results", p.start, total)
	}
	return nil
}

// named is a word of a closed set, with its value.
type named[T any] struct {
	name  string
	value T
}

// choice looks up a word; the error lists all of them.
func choice[T any](what, word string, words []named[T]) (value T, err error) {
	var names []string
	for _, w := range words {
		if w.name == word {
			return w.value, nil
		}
		if w.name != "" {
			names = append(names, w.name)
		}
	}
	return value, orrery.Invalidf("list: unknown %s %q, want one of %s", what, word, strings.Join(names, ", "))
}
