package reads

import (
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An object that a reader may not see is treated as missing. Where it affects a visible object, such as a
// dependent of one of the reader's jobs, it is named only by its scope.

// Hides reports whether an author has no role in a scope, and so must learn nothing about its contents.
func Hides(s *txn.State, author *orrerypb.Author, scope string) (hides bool) {
	if author.GetWay() != "" {
		s.KV.View(func(t *kv.Tx) {
			rights, _ := s.Directory(t).Rights(author, 0)
			hides = !rights.May(orrery.RolePing, scope)
		})
	}
	return hides
}

// visibleJobs leaves the jobs that the reader may not see out of an iteration.
func visibleJobs(q txn.Query, each eachJob) eachJob {
	if q.SeesAll() {
		return each
	}
	return func(descending bool, fn func(*lazy.Job) bool) {
		each(descending, func(j *lazy.Job) bool { return !q.Sees(j.Row().ScopeName()) || fn(j) })
	}
}

// countJobs returns the number of jobs that the reader sees.
func countJobs(q txn.Query) (n int) {
	if q.SeesAll() {
		return q.State.KV.Count(records.Names.Prefix)
	}
	for _, scope := range q.Rights.Where(orrery.RoleRead) {
		n += q.State.JobIndex.InScope(scope)
	}
	return n
}

// countExecutions returns how many executions the reader sees in an index, among the keys that contain a text.
func countExecutions(q txn.Query, space, text string) (n uint64) {
	q.KV.Scan(space, "", func(key, _ string) bool {
		id := records.LastNumber(key)
		if space == records.Ready.Prefix {
			id = uint64(index.Turn(id).Execution())
		}
		if strings.Contains(key, text) && (&lazy.Execution{Query: q, ID: id}).Visible() {
			n++
		}
		return true
	})
	return n
}

func shownName(j *lazy.Job) string { return j.Query.ShownName(*j.Row()) }

// ShowsEvent is like Shows, for an event. Events about the cluster are for everyone.
func ShowsEvent(rights orrery.Rights, e *orrerypb.Event) bool {
	mayNameJobs := e.Job != "" || e.Kind == event.PausePut ||
		e.Kind == event.PauseDeleted || e.Kind == event.CommandPanicked
	return rights.May(orrery.RoleRead, e.Scope) || (e.Scope == "" && !mayNameJobs)
}
