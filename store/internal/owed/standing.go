package owed

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Standings says where work stands, for [work.Decide]. It only reads, and also works on a state of version 8. It
// remembers what it has read, so use it for one request, and not after a write.
type Standings struct {
	txn.Query
	jobs map[uint64]*lookup
}

// NewStandings returns the standings that the reader of q sees.
func NewStandings(q txn.Query) Standings { return Standings{q, map[uint64]*lookup{}} }

// lookup answers questions about the work of one job.
type lookup struct {
	Standings
	job    *orrerypb.JobState
	def    *defs.Definition
	open   map[int32][]*orrerypb.ExecutionRecord // by date; nil until firstOpen needs them
	latest []*orrerypb.ExecutionRecord           // the latest runs, newest first; nil until successAfter needs them
}

// lookUp returns the lookup for the job uid. ok is false if the job is deleted.
func (all Standings) lookUp(uid uint64) (l *lookup, ok bool) {
	if known := all.jobs[uid]; known != nil {
		return known, true
	}
	j := load.Job(all.KV, uid)
	if j == nil || j.Deleted {
		return nil, false
	}
	all.jobs[uid] = &lookup{Standings: all, job: j, def: all.State.Definition(all.KV, uid, j.Version)}
	return all.jobs[uid], true
}

// laterJobs returns the jobs that run after the job, directly or not: the nearest first, and at most [txn.MaxLinked].
func (l *lookup) laterJobs() []*lookup {
	all := []*lookup{l}
	for i := 0; i < len(all); i++ {
		for _, uid := range load.ChildIDs(l.KV, all[i].job.Name) {
			if len(all) > txn.MaxLinked {
				break
			}
			if child, ok := l.lookUp(uid); ok && !slices.Contains(all, child) {
				all = append(all, child)
			}
		}
	}
	return all[1:]
}

// earlierJobs returns the jobs that the job runs after, directly or not, in the order of [txn.Upstream].
func (l *lookup) earlierJobs() []*lookup {
	return txn.Upstream(l.def.Job.Needs, func(need job.Need) (*lookup, []job.Need) {
		uid, _ := load.UID(l.KV, need.Job)
		parent, ok := l.lookUp(uid)
		if !ok {
			return nil, nil
		}
		return parent, parent.def.Job.Needs
	})
}

// withDefinition pairs a record with its version of the job.
func (l *lookup) withDefinition(x *orrerypb.ExecutionRecord) *txn.Execution {
	return &txn.Execution{ExecutionRecord: x, Def: l.State.Definition(l.KV, x.Uid, x.JobVersion)}
}

// OfRetry says where the work stands that a retry of the closed execution x would do. Of the command, it reads the
// values, the items and Redo. The result is nil if x has no work left and is not redone, or if its job is deleted.
func (all Standings) OfRetry(x *orrerypb.ExecutionRecord, command *orrerypb.Repair) *orrerypb.Standing {
	l, ok := all.lookUp(x.Uid)
	hasSucceeded := x.Outcome == uint32(execution.OutcomeSucceeded) && !MissesMembers(x)
	if !ok || x.Outcome == 0 || (hasSucceeded && !command.Redo) {
		return nil
	}
	old := l.withDefinition(x)
	given := wire.ToGiven(cmp.Or(command.Values, x.SharedGiven, x.Given))
	retry := &txn.Execution{Def: l.def, ExecutionRecord: &orrerypb.ExecutionRecord{
		Given: wire.FromGiven(l.def.Job.Params.Declared(given)), Inherited: x.Inherited, Parents: x.Parents,
	}}
	s := &orrerypb.Standing{Execution: x.Id, Later: l.laterLosses(old, retry, command)}
	if x.JobVersion != l.job.Version {
		l.compareValues(s, old, retry.ExecutionRecord)
	}
	if command.Redo {
		return s
	}
	state, by := l.stateOf(old, command.Items)
	if state == work.Undone {
		s.Doubts = l.doubtsOfRetry(old, retry, command.Items)
		state = pick.If(len(s.Doubts) == 0, work.Undone, work.InDoubt)
	}
	s.State = string(state)
	s.By = by
	if IsOfBoot(l.recordOf(x)) { // any newer success was on another member
		return s
	}
	s.NewerSuccess = l.successAfter(x, func(other *orrerypb.ExecutionRecord) bool {
		isNamed := func(d *orrerypb.Doubt) bool { return d.Execution == other.Id }
		return other.Id != by && !slices.ContainsFunc(s.Doubts, isNamed) && !doersOfItems(x)[other.Id]
	})
	return s
}

// Doing returns an open execution of the job uid, other than a repair, whose success would end the owed record u. It
// returns 0 if there is none that the reader sees.
func (all Standings) Doing(uid uint64, u *orrerypb.Undone) uint64 {
	l, ok := all.lookUp(uid)
	if !ok || !u.Owed {
		return 0
	}
	return l.firstOpen(u.Date, func(open *orrerypb.ExecutionRecord) bool {
		return open.Repairs == 0 && l.Sees(open.Scope) && l.wouldDo(l.withDefinition(open), u)
	}).GetId()
}

// HasOpenTwin reports whether an open execution of the job uid, other than a repair, has the key of the record u.
// Whatever its outcome, that execution then settles or replaces the record.
func (all Standings) HasOpenTwin(uid uint64, u *orrerypb.Undone) bool {
	l, ok := all.lookUp(uid)
	return ok && l.firstOpen(u.Date, func(open *orrerypb.ExecutionRecord) bool {
		isTwin := work.KeyOf(open) == work.KeyOf(u) && (!IsOfBoot(u) || runsOnMemberOf(open, u))
		return open.Repairs == 0 && l.Sees(open.Scope) && isTwin
	}) != nil
}

// maxOpenCompared is how many of a job's open executions are compared with a piece of work: as many as two of the
// largest backfills have.
const maxOpenCompared = 2 * schedule.MaxFires

// firstOpen returns the job's first open execution that has this date and for which fits returns true, or nil.
func (l *lookup) firstOpen(date int32, fits func(*orrerypb.ExecutionRecord) bool) *orrerypb.ExecutionRecord {
	if l.open == nil {
		l.open = map[int32][]*orrerypb.ExecutionRecord{}
		for _, id := range firstOpenIDs(l.KV, l.job.Uid) {
			x := load.Execution(l.KV, id)
			l.open[x.Date] = append(l.open[x.Date], x)
		}
	}
	if i := slices.IndexFunc(l.open[date], fits); i >= 0 {
		return l.open[date][i]
	}
	return nil
}

// firstOpenIDs returns the ids of at most maxOpenCompared open executions of a job, oldest version first.
func firstOpenIDs(t *kv.Tx, uid uint64) (ids []uint64) {
	t.Scan(records.Open.Of(uid), "", func(key, _ string) bool {
		ids = append(ids, records.LastNumber(key))
		return len(ids) < maxOpenCompared
	})
	return ids
}

// successAfter returns the id of the job's latest success that has ended after x and fits, or 0. It only examines the
// latest runs. With a nil x, any success counts.
func (l *lookup) successAfter(x *orrerypb.ExecutionRecord, fits func(*orrerypb.ExecutionRecord) bool) uint64 {
	if l.job.LastSuccessNs < x.GetClosedNs() {
		return 0
	}
	if l.latest == nil {
		l.ScanLatest(records.Runs.Of(l.job.Uid), func(other *orrerypb.ExecutionRecord) bool {
			l.latest = append(l.latest, other)
			return true
		})
	}
	for _, other := range l.latest {
		isLater := other.ClosedIndex > x.GetClosedIndex()
		if isLater && other.Outcome == uint32(execution.OutcomeSucceeded) && l.Sees(other.Scope) && fits(other) {
			return other.Id
		}
	}
	return 0
}

// IsAllDoneElsewhere reports whether an execution has left some items, and other chains have done all of them since.
func IsAllDoneElsewhere(x *orrerypb.ExecutionRecord) bool {
	// Members that were away are left for the retry of a success.
	wantsAway := x.Completes || x.Outcome == uint32(execution.OutcomeSucceeded)
	isLeft := func(s items.State) bool { return s.Unsettled() && (s != items.Away || wantsAway) }
	return len(x.DoneElsewhere) > 0 && items.Count(items.CurrentRows(x), isLeft) == 0
}
