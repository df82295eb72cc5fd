package reads

import (
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/concerns"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/forecast"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/requests"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/upgrade"
)

// Answer answers read requests: get_job, list_jobs, find_jobs, list_runs, chain, count,
// list_executions, get_execution, list_secrets, list_named, list_audit, stats and status. It never fails:
// Answer.code is not_found if the object does not exist, and invalid, with a text that names
// what is accepted, for invalid requests. Records in the response are shared and must not be
// modified.
//
// Objects that the request's author may not read are treated as missing, or are named only by their
// scope. The code is forbidden if the author is no longer known.
//
// Total is the length of a list before paging. Index is that of the last applied entry, in
// every response; status also returns both pauses, the settings and the version.
//
// It may examine the whole state, so a server calls it within a store.Reading.
func Answer(s *txn.State, req *orrerypb.Request) *orrerypb.Response {
	r := &orrerypb.Response{Answer: &orrerypb.Answer{}, Index: s.Index}
	var err error
	s.KV.View(func(t *kv.Tx) {
		var rights orrery.Rights
		if rights, err = s.Directory(t).Rights(req.GetAuthor(), 0); err == nil {
			narrowed := rights.Narrow(orrery.Role(min(req.GetRole(), math.MaxUint8)), req.GetScope())
			err = dispatch(txn.Query{State: s, KV: t, Rights: narrowed, Former: catalog.FormerScopesOf(t, rights)}, req, r)
		}
	})
	if err != nil {
		refused := &orrerypb.Answer{Code: string(orrery.CodeOf(err)), Text: err.Error()}
		return &orrerypb.Response{Answer: refused, Index: s.Index}
	}
	return r
}

func dispatch(q txn.Query, req *orrerypb.Request, r *orrerypb.Response) error {
	switch body := req.GetBody().(type) {
	case *orrerypb.Request_GetJob:
		return getJob(q, body.GetJob, r)
	case *orrerypb.Request_ListJobs:
		return listJobs(q, body.ListJobs, r)
	case *orrerypb.Request_FindJobs:
		return listJobs(q, body.FindJobs, r)
	case *orrerypb.Request_Schedules:
		return listSchedules(q, body.Schedules, r)
	case *orrerypb.Request_ListRuns:
		return listRuns(q, body.ListRuns, r)
	case *orrerypb.Request_Chain:
		return getChain(q, body.Chain, r)
	case *orrerypb.Request_ListBackfills:
		return listBackfills(q, body.ListBackfills, r)
	case *orrerypb.Request_Forecast:
		return forecast.List(q, body.Forecast, r)
	case *orrerypb.Request_Attention:
		return concerns.List(q, body.Attention, r)
	case *orrerypb.Request_Count:
		r.Count = countAll(q, body.Count)
		return nil
	case *orrerypb.Request_ListExecutions:
		return listExecutions(q, body.ListExecutions, r)
	case *orrerypb.Request_GetExecution:
		return getExecution(q, body.GetExecution.GetId(), r)
	case *orrerypb.Request_Recall:
		return recall(q, body.Recall.GetRequestId(), r)
	case *orrerypb.Request_Stats:
		return dailyStats(q, body.Stats, r)
	case *orrerypb.Request_ListSecrets:
		r.Secrets = secretsQuery(q).List(body.ListSecrets)
		r.Total = uint64(len(r.Secrets))
		return nil
	case *orrerypb.Request_ListBookings:
		if body.ListBookings.GetSearch() != "" {
			SearchBookings(q, body.ListBookings, keysSearched, r)
			return nil
		}
		return listBookings(q, body.ListBookings, r)
	case *orrerypb.Request_ResourceUse:
		return resourceUse(q, body.ResourceUse, r)
	case *orrerypb.Request_ListNamed:
		return listNamed(q, body.ListNamed, r)
	case *orrerypb.Request_ListAudit:
		log := audit.Query{KV: q.KV, Meta: q.State.Meta, Rights: q.Rights, Former: q.Former, FormerNames: func(name string) []*orrerypb.FormerName { return formerNames(q, name) }}
		return log.List(body.ListAudit, r)
	case *orrerypb.Request_ListArchiveRows:
		r.Archive = proto.CloneOf(q.State.Meta.Archive)
		r.FormerScopes = q.Former
		archive.List(q.KV, archive.Reader{Rights: q.Rights, Former: q.Former}, body.ListArchiveRows, r)
		return nil
	case *orrerypb.Request_ListTokens:
		access.ListTokens(q.KV, q.Rights, body.ListTokens, r)
		return nil
	case *orrerypb.Request_ListWorkers:
		r.Workers = access.ListWorkers(q.KV, q.Rights, req.Author, body.ListWorkers.GetName())
		return nil
	case *orrerypb.Request_Trial:
		r.Objections = edits.Trial(q, body.Trial, req.Author)
		return nil
	case *orrerypb.Request_Identify:
		return q.State.Directory(q.KV).Identify(body.Identify.GetHash(), req.Author, r)
	case *orrerypb.Request_Status:
		if body.Status.GetDropped() {
			r.Dropped = upgrade.ReportDropped(q)
		}
		if body.Status.GetKnownProblems() && q.SeesAll() {
			r.KnownProblems = alerts.KnownProblems(q.KV)
		}
		if at := body.Status.GetFillsAtNs(); at != 0 {
			r.Quotas, r.Full = quotas(q, at), fullTables(q)
		}
		r.Scoped, r.Archive = q.State.Catalog.Scoped(), proto.CloneOf(q.State.Meta.Archive)
		if r.Archive.GetLocation() != nil {
			r.LastExecution = q.State.Meta.LastExecution
		}
		r.RestoredNs = q.State.Meta.Restored.GetAtNs()
		r.Paused = q.State.Meta.Paused
		r.WritesPaused = q.State.Meta.WritesPaused
		r.Config = wire.FromConfig(q.State.Config())
		r.Notifications = uint64(q.State.KV.Count(records.Notifications.Prefix))
		r.Version = q.State.Meta.Version
		r.Revision = q.State.Meta.Revision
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
func recall(q txn.Query, request string, r *orrerypb.Response) error {
	answer := requests.Succeeded(q.KV, request)
	if answer == nil {
		return orrery.Errorf(orrery.NotFound, "request %q is unknown, or failed", request)
	}
	r.Answer = answer
	return nil
}

// maxReadyExamined is how many of the executions that wait for members are examined, oldest first.
const maxReadyExamined = 1000

// countAll returns totals. The cost is constant if the reader sees the whole cluster, and otherwise grows
// with the open executions.
func countAll(q txn.Query, req *orrerypb.CountRequest) *orrerypb.Count {
	c := &orrerypb.Count{
		Jobs:       uint64(countJobs(q)),
		Disabled:   uint64(q.State.JobIndex.Disabled.Len()),
		Bookings:   uint64(q.State.KV.Count(records.Bookings.Prefix)),
		Awaiting:   q.State.Meta.Awaiting,
		Paused:     q.State.Meta.Held,
		Unapproved: q.State.Meta.Unapproved,
		Backfills:  q.State.Meta.BackfillsWaiting,
	}
	count := func(space string) uint64 { return uint64(q.State.KV.Count(space)) }
	if !q.SeesAll() {
		count = func(space string) uint64 { return countExecutions(q, space, "") }
		c.Disabled = 0
		c.Bookings = 0
		visibleJobs(q, jobsIn(q, &q.State.JobIndex.Disabled))(false, func(*lazy.Job) bool { c.Disabled++; return true })
		c.Awaiting, c.Backfills = countExecutions(q, records.Queued.Prefix, "/"+index.LaneAwaiting+"/"),
			countExecutions(q, records.Queued.Prefix, "/"+index.LaneBackfill+"/")
		c.Paused = countExecutions(q, records.Queued.Prefix, "/"+index.LaneHeld+"/")
		c.Unapproved = countExecutions(q, records.Queued.Prefix, "/"+index.LaneUnapproved+"/")
	}
	c.Running = count(records.Assigned.Prefix)
	c.Held = count(records.Queued.Prefix)
	c.Ready = count(records.Ready.Prefix) + count(records.InLine.Prefix)
	c.Retrying = count(records.Open.Prefix) - c.Running - c.Held - c.Ready - count(records.Expected.Prefix)
	c.BothSides, c.Orphaned = strayPinged(q, req.NowNs), orphaned(q)
	c.Held -= c.Awaiting + c.Unapproved + c.Paused + c.Backfills
	c.Ends, c.Cut = q.State.EndCounts.Before(req.NowNs, q.Sees)
	c.Failures = q.State.EndCounts.FailuresBefore(req.NowNs, q.Sees)
	examined, at := 0, map[string]*orrerypb.ReadyJob{}
	q.KV.Scan(records.Ready.Prefix, "", func(key, _ string) bool {
		x := &lazy.Execution{Query: q, ID: uint64(index.Turn(records.LastNumber(key)).Execution())}
		if !x.Visible() {
			return true
		}
		name := peek.Bytes(x.Stored(), field.ExecutionJob)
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

// dailyStats lists the latest days on which executions ended.
func dailyStats(q txn.Query, req *orrerypb.StatsRequest, r *orrerypb.Response) error {
	limit := int(req.Days)
	switch {
	case !q.SeesAll():
		return q.Rights.Check(orrery.RoleRead, orrery.AllScopes)
	case req.Days > txn.DaysKept:
		return orrery.Invalidf("stats: %d days, want at most %d, or 0 for all that are kept", req.Days, txn.DaysKept)
	case limit == 0:
		limit = txn.DaysKept
	}
	q.KV.ScanDown(records.Days.Prefix, "", func(_, value string) bool {
		if len(r.Days) == limit {
			return false
		}
		count := new(orrerypb.DayCount)
		records.Decode(value, count)
		r.Days = append(r.Days, count)
		return true
	})
	slices.Reverse(r.Days)
	r.Total = uint64(q.State.KV.Count(records.Days.Prefix))
	return nil
}

// NamedValue is a word of a closed set, with its value.
type NamedValue[T any] struct {
	Name  string
	value T
}

// lookupWord looks up a word; the error lists all of them.
func lookupWord[T any](what, word string, words []NamedValue[T]) (value T, err error) {
	var names []string
	for _, w := range words {
		if w.Name == word {
			return w.value, nil
		}
		if w.Name != "" {
			names = append(names, w.Name)
		}
	}
	return value, orrery.Invalidf("list: unknown %s %q, want one of %s", what, word, strings.Join(names, ", "))
}
