package reads

import (
	"math"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/concerns"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/forecast"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/requests"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Answer answers a read request with the rights of its author. An error is returned as the code and text of the
// response's Answer. The method Answer of store.State has the full contract.
func Answer(s *txn.State, req *orrerypb.Request) *orrerypb.Response {
	r := &orrerypb.Response{Answer: &orrerypb.Answer{}, Index: s.Index}
	var err error
	s.KV.View(func(t *kv.Tx) {
		var rights access.Rights
		if rights, err = s.Directory(t).Rights(req.GetAuthor(), 0); err == nil {
			narrowed := rights.Narrow(access.Role(min(req.GetRole(), math.MaxUint8)), req.GetScope())
			q := txn.Query{State: s, KV: t, Rights: narrowed, Former: catalog.FormerScopesOf(t, rights)}
			err = dispatch(q, req, r)
		}
	})
	if err != nil {
		refused := &orrerypb.Answer{Code: string(check.CodeOf(err)), Text: err.Error()}
		return &orrerypb.Response{Answer: refused, Index: s.Index}
	}
	return r
}

// dispatch fills r with the answer to a request, according to the request's kind.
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
	case *orrerypb.Request_Work:
		return getStanding(q, body.Work, r)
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
			SearchBookings(q, body.ListBookings, maxKeysSearched, r)
			return nil
		}
		return listBookings(q, body.ListBookings, r)
	case *orrerypb.Request_ResourceUse:
		return resourceUse(q, body.ResourceUse, r)
	case *orrerypb.Request_ListNamed:
		return listNamed(q, body.ListNamed, r)
	case *orrerypb.Request_ListAudit:
		return auditQuery(q).List(body.ListAudit, r)
	case *orrerypb.Request_ListArchiveRows:
		r.Archive = proto.CloneOf(q.State.Meta.Archive)
		r.FormerScopes = q.Former
		archive.List(q.KV, archive.Reader{Rights: q.Rights, Former: q.Former}, body.ListArchiveRows, r)
		return nil
	case *orrerypb.Request_ListTokens:
		auth.ListTokens(q.KV, q.Rights, body.ListTokens, r)
		return nil
	case *orrerypb.Request_ListWorkers:
		r.Workers = auth.ListWorkers(q.KV, q.Rights, req.Author, body.ListWorkers.GetName())
		return nil
	case *orrerypb.Request_Trial:
		r.Objections = edits.Trial(q, body.Trial, req.Author)
		return nil
	case *orrerypb.Request_Identify:
		return q.State.Directory(q.KV).Identify(body.Identify.GetHash(), req.Author, r)
	case *orrerypb.Request_Status:
		getStatus(q, body.Status, r)
		return nil
	default:
		return check.Invalidf("read %s: the state only answers get_job, list_jobs, list_executions, "+
			"get_execution, list_secrets, list_audit, stats and status", bodyName(req))
	}
}

// bodyName returns the protobuf name of a request's kind, such as "get_job", or "nothing" for a request without a body.
func bodyName(req *orrerypb.Request) string {
	m := req.ProtoReflect()
	field := m.WhichOneof(m.Descriptor().Oneofs().ByName("body"))
	if field == nil {
		return "nothing"
	}
	return string(field.Name())
}

// recall sets r.Answer to the stored answer of the write with the given request id. The error is NotFound unless that
// write succeeded and is still remembered.
func recall(q txn.Query, request string, r *orrerypb.Response) error {
	answer := requests.Succeeded(q.KV, request)
	if answer == nil {
		return check.Errorf(check.NotFound, "request %q is unknown, or failed", request)
	}
	r.Answer = answer
	return nil
}

// secretsQuery adapts a query for package secrets, which cannot read jobs itself.
func secretsQuery(q txn.Query) secrets.Query {
	return secrets.Query{
		KV:       q.KV,
		Rights:   q.Rights,
		Scopes:   defs.DefinedScopes(q.State.Catalog),
		HidesJob: q.HidesJob,
		JobName:  func(uid uint64) string { return load.Job(q.KV, uid).Name },
	}
}

// auditQuery adapts a query for package audit, which needs the former names of a job to find its older rows.
func auditQuery(q txn.Query) audit.Query {
	formerNames := func(name string) []*orrerypb.FormerName {
		if uid, ok := q.VisibleUID(name); ok {
			return load.Job(q.KV, uid).FormerNames
		}
		return nil
	}
	return audit.Query{KV: q.KV, Meta: q.State.Meta, Rights: q.Rights, Former: q.Former, FormerNames: formerNames}
}

// Choice is one of the words that a field of a request accepts, such as a sort order, with the word's meaning.
type Choice[T any] struct {
	Name  string // the word; "" for the default
	value T
}

// choose returns the meaning of a word among the choices. For an unknown word the error is Invalid, names the request's
// field as what, and lists the accepted words.
func choose[T any](what, word string, choices []Choice[T]) (value T, err error) {
	var names []string
	for _, choice := range choices {
		if choice.Name == word {
			return choice.value, nil
		}
		if choice.Name != "" {
			names = append(names, choice.Name)
		}
	}
	return value, check.Invalidf("list: unknown %s %q, want one of %s", what, word, strings.Join(names, ", "))
}
