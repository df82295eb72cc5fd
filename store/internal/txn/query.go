package txn

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/formerscope"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Query reads the state for one request. The reader is the user or token that sent the request. A Query hides nothing
// by itself: code that builds an answer must ask [Query.Sees] and its relatives.
type Query struct {
	State  *State
	KV     *kv.Tx
	Rights access.Rights    // the reader's roles, by scope
	Former formerscope.List // deleted scopes, whose records are hidden from a new team with the same scope name
}

// MaxInspected limits how many of a job's open executions, skips or past runs a query examines to diagnose the job.
const MaxInspected = 20

// MaxLinked bounds the number of jobs in one answer about a chain.
const MaxLinked = 1000

// VisibleUID returns the uid of the named job. ok is false if there is no such job, or if the reader may not see the
// job.
func (q Query) VisibleUID(name string) (uid uint64, ok bool) {
	uid, ok = load.UID(q.KV, name)
	return uid, ok && !q.HidesJob(uid)
}

// JobNamed returns the current version of a job, with its schedule parsed, and the job's state. The job must exist. The
// reader's rights are not checked.
func (q Query) JobNamed(name string) (*defs.Definition, *orrerypb.JobState) {
	uid, _ := load.UID(q.KV, name)
	j := load.Job(q.KV, uid)
	return q.State.WithSchedule(q.KV, uid, j.Version), j
}

// ScanLatest calls visit for the last executions under a prefix of an index, in descending key order. It stops when
// visit returns false, or after [MaxInspected] executions. The reader's rights are not checked.
func (q Query) ScanLatest(prefix string, visit func(*orrerypb.ExecutionRecord) bool) {
	left := MaxInspected
	q.KV.ScanDown(prefix, "", func(key, _ string) bool {
		left--
		return visit(load.Execution(q.KV, records.LastNumber(key))) && left > 0
	})
}

// Sees reports whether the reader has the role read in a scope.
func (q Query) Sees(scope string) bool { return q.Rights.May(access.RoleRead, scope) }

// SeesAll reports whether the reader has the role read in the whole cluster.
func (q Query) SeesAll() bool { return q.Sees(access.AllScopes) }

// HidesJob reports whether the reader may not see a job. A deleted job is treated as a job without a scope.
func (q Query) HidesJob(uid uint64) bool {
	q.KV.Spend(kv.WorkOfVisit)
	return !q.SeesAll() && !q.Sees(q.State.JobIndex.ScopeOf(uid))
}

// ShownName returns the name of a job, or only its scope if the reader may not see the job.
func (q Query) ShownName(row cache.JobRow) string {
	if scope := peek.Bytes(row.State, field.StateScope); !q.Sees(scope) {
		return answers.ForeignJob(scope)
	}
	return peek.Bytes(row.State, field.StateName)
}

// SeesNamed reports whether a reader with the given rights may see a calendar, pause, resource or scope. A definition
// without a scope is visible to everyone, except for a pause that names jobs. The result is false if named is nil.
func SeesNamed(rights access.Rights, named *orrerypb.Named) bool {
	scope := wire.ScopeOf(named)
	return named != nil && (rights.May(access.RoleRead, scope) || (scope == "" && len(named.Pause.GetJobs()) == 0))
}

// Upstream returns the jobs that needs name, and the jobs that those need in turn: the nearest first, and at most
// [MaxLinked]. follow returns the job that a need names, with that job's own needs, or nil to leave the need out.
func Upstream[J any](needs []job.Need, follow func(job.Need) (*J, []job.Need)) (all []*J) {
	for queue := slices.Clone(needs); len(queue) > 0 && len(all) < MaxLinked; queue = queue[1:] {
		parent, next := follow(queue[0])
		if parent != nil && !slices.Contains(all, parent) {
			all = append(all, parent)
			queue = append(queue, next...)
		}
	}
	return all
}

// NeededJob returns the job that a need names, and that job's own needs, as [Upstream] wants them. The job is nil if
// there is none of that name.
func (tx *Tx) NeededJob(need job.Need) (*Job, []job.Need) {
	parent := tx.JobNamed(need.Job)
	if parent == nil {
		return nil, nil
	}
	return parent, parent.Def.Job.Needs
}
