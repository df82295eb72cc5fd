package reads

import (
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Hides reports whether an author has no role in a scope, and so must learn nothing about the scope's contents. It is
// false for a nil author, which stands for the cluster itself.
func Hides(s *txn.State, author *orrerypb.Author, scope string) (hides bool) {
	if author.GetWay() != "" {
		s.KV.View(func(t *kv.Tx) {
			rights, _ := s.Directory(t).Rights(author, 0)
			hides = !rights.May(access.RolePing, scope)
		})
	}
	return hides
}

// ShowsEvent reports whether a reader with the given rights may see an event. The reader needs the role read in the
// event's scope, except for events about the cluster that cannot name a job, which everyone may see.
func ShowsEvent(rights access.Rights, e *orrerypb.Event) bool {
	mayNameJobs := e.Job != "" || e.Kind == event.PausePut ||
		e.Kind == event.PauseDeleted || e.Kind == event.CommandPanicked
	return rights.May(access.RoleRead, e.Scope) || (e.Scope == "" && !mayNameJobs)
}

// visibleJobs returns an iterator like each that skips the jobs which the reader may not see.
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
	for _, scope := range q.Rights.Where(access.RoleRead) {
		n += q.State.JobIndex.JobsInScope(scope)
	}
	return n
}

// countExecutions counts the visible executions in the index with the key prefix space. Only keys that contain text
// count, which selects one lane of the queue; "" selects all keys.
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

// shownName returns the name of a job or, if the reader may not see the job, a placeholder that names its scope.
func shownName(j *lazy.Job) string { return j.Query.ShownName(*j.Row()) }
