package txn

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/formerscope"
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

// MaxInspected is how many of a job's open executions, skips and past runs are examined.
const MaxInspected = 20

// Latest gives visit the latest executions in an index, newest first, until it returns false.
func (q Query) Latest(prefix string, visit func(*orrerypb.ExecutionRecord) bool) {
	left := MaxInspected
	q.KV.ScanDown(prefix, "", func(key, _ string) bool {
		left--
		return visit(load.Execution(q.KV, records.LastNumber(key))) && left > 0
	})
}

// Query reads the state for one request.
type Query struct {
	State  *State
	KV     *kv.Tx
	Rights orrery.Rights    // of the reader
	Former formerscope.List // that limit those
}

// MaxLinked bounds the number of jobs in one answer about a chain.
const MaxLinked = 1000

// JobNamed returns a job that exists, and its state.
func (q Query) JobNamed(name string) (*defs.Definition, *orrerypb.JobState) {
	uid, _ := load.UID(q.KV, name)
	j := load.Job(q.KV, uid)
	return q.State.WithSchedule(q.KV, uid, j.Version), j
}

func (q Query) Sees(scope string) bool { return q.Rights.May(orrery.RoleRead, scope) }

func (q Query) SeesAll() bool { return q.Sees(orrery.AllScopes) }

// HidesJob reports whether the reader may not see a job. A deleted job has no scope.
func (q Query) HidesJob(uid uint64) bool {
	q.KV.Spend(kv.WorkOfVisit)
	return !q.SeesAll() && !q.Sees(q.State.JobIndex.ScopeOf(uid))
}

// Lookup is load.UID for the reader.
func (q Query) Lookup(name string) (uid uint64, ok bool) {
	uid, ok = load.UID(q.KV, name)
	return uid, ok && !q.HidesJob(uid)
}

// ShownName returns the name of a job, or only its scope if the reader may not see the job.
func (q Query) ShownName(row cache.JobRow) string {
	if scope := peek.Bytes(row.State, field.StateScope); !q.Sees(scope) {
		return answers.ForeignJob(scope)
	}
	return peek.Bytes(row.State, field.StateName)
}

// Shows reports whether a reader may see a named definition; never if it is nil. Without a scope, calendars
// and resources are for everyone, and so are pauses unless they name jobs.
func Shows(rights orrery.Rights, named *orrerypb.Named) bool {
	scope := wire.ScopeOf(named)
	return named != nil && (rights.May(orrery.RoleRead, scope) || (scope == "" && len(named.Pause.GetJobs()) == 0))
}
