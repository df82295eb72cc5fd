package owed

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// If extract fails in the chain extract → load, then load is stranded. Normally only extract has an undone record,
// because its repair also starts load. A stranded job gets a record of its own when it can no longer count on that
// repair.

// StrandedJob is a job that cannot run in a chain because an earlier execution of the chain did not succeed.
type StrandedJob struct {
	Job *orrerypb.JobState

	// Join is set if this job, or a stranded job before it, also needs a parent on another branch of the chain. A new
	// run of the failed job, outside the chain, would therefore not start this job.
	Join bool
}

// StrandedBy returns the enabled jobs that cannot run until the execution broken is repaired, nearest first. name is
// the current name of broken's job. Jobs that were created after broken ended, or have made up for the work, are left
// out. The result is nil while the chain is still running.
func StrandedBy(q txn.Query, name string, broken *orrerypb.ExecutionRecord) (all []StrandedJob) {
	tree := load.BriefTree(q.KV, broken.Root)
	if tree == nil || tree.Open > 0 {
		return nil
	}
	// Search breadth first. joins has each job found so far, with its value of StrandedJob.Join.
	joins := map[string]bool{name: false}
	for queue := []string{name}; len(queue) > 0 && len(joins) < txn.MaxLinked; queue = queue[1:] {
		for _, uid := range load.ChildIDs(q.KV, queue[0]) {
			j := load.Job(q.KV, uid)
			_, known := joins[j.Name]
			if known || !facts.IsEnabled(j) || slices.Contains(tree.Decided, uid) || hasMadeUp(q, j, broken) {
				continue
			}
			def := q.State.Definition(q.KV, uid, j.Version)
			if def.Record.CreatedNs > broken.ClosedNs || !needsSuccessOf(def, queue[0]) {
				continue
			}
			notStranded := func(n job.Need) bool { _, stranded := joins[n.Job]; return !stranded }
			joins[j.Name] = joins[queue[0]] ||
				(len(broken.Parents) > 0 && def.Job.Join == job.JoinAll &&
					slices.ContainsFunc(def.Job.Needs, notStranded))
			queue = append(queue, j.Name)
			all = append(all, StrandedJob{j, joins[j.Name]})
		}
	}
	return all
}

// needsSuccessOf reports whether a definition has a need that a success of the job named parent satisfies.
func needsSuccessOf(def *defs.Definition, parent string) bool {
	return slices.ContainsFunc(def.Job.Needs, func(n job.Need) bool {
		return n.Job == parent && n.On.Matches(execution.OutcomeSucceeded)
	})
}

// hasMadeUp reports whether the job j has a run for the same work as broken, an unsuccessful execution earlier in j's
// chain. The run must be open, or have ended after broken. Its outcome does not matter.
func hasMadeUp(q txn.Query, j *orrerypb.JobState, broken *orrerypb.ExecutionRecord) (has bool) {
	ranSince := max(j.LastSuccessNs, j.LastErrorNs) > broken.ClosedNs
	if !ranSince && j.Open == 0 {
		return false
	}
	left := &orrerypb.Undone{
		Owed: broken.Owed, Date: broken.Date, Subject: broken.Subject, Occurrence: broken.Occurrence, Origin: broken.Origin,
	}
	sawAny := false
	for _, index := range []string{records.Open.Of(j.Uid), records.Runs.Of(j.Uid)} {
		q.ScanLatest(index, func(x *orrerypb.ExecutionRecord) bool {
			if x.Outcome == 0 || x.ClosedNs > broken.ClosedNs {
				sawAny = true
				has = has || doesWork(&txn.Execution{ExecutionRecord: x}, left)
			}
			return !has
		})
	}
	// If the job has run but keeps no history, assume that the run made up for work that is not owed.
	return has || (!sawAny && !broken.Owed)
}

// HandOn passes the work of j's undone record u on to the jobs that are stranded behind u's execution. Each stranded
// job for which gets returns true receives a record of its own. HandOn does nothing if the work is not owed, or the
// execution has left the history.
func HandOn(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone, gets func(StrandedJob) bool) {
	broken := tx.Execution(u.Execution)
	if !u.Owed || broken == nil {
		return
	}
	tx.Flush() // StrandedBy reads the stored records
	for _, s := range StrandedBy(txn.Query{State: tx.State, KV: tx.KV}, j.Name, broken.ExecutionRecord) {
		if gets(s) {
			addStrandedRecord(tx, tx.Job(s.Job.Uid), broken)
		}
	}
}

// handOnToJoins is called when another run takes over the work of the undone record u. chained says whether a parent
// job started that run. If u's run was part of a chain and the new run is not, the jobs that join several branches of
// the chain will not follow the new run, so they get undone records of their own.
func handOnToJoins(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone, chained bool) {
	if u.Chained && !chained {
		HandOn(tx, j, u, func(s StrandedJob) bool { return s.Join })
	}
}

// TrackEditedNeeds keeps an edit of a job's needs from silently losing owed work. The edit may take the job out of a
// chain that has not reached it yet. So the job gets an undone record for each owed run, open or undone, that would
// have led to it under the former definition. former is nil for a new job.
//
// Such a record is not shown while its chain is running. If the job runs in the chain after all, its success removes
// the record as usual.
func TrackEditedNeeds(tx *txn.Tx, j *txn.Job, former *defs.Definition) {
	if former == nil || former.Job.Disabled {
		return
	}
	if !job.ChangesNeeds(&former.Job, &j.Def.Job, tx.WasRenamed) {
		return
	}
	for _, upstream := range upstreamJobs(tx, former) {
		ids := load.OpenIDs(tx.KV, upstream.Uid)
		for _, u := range AllUndone(tx.KV, upstream.JobState) {
			ids = append(ids, u.Execution)
		}
		for _, id := range ids {
			x := tx.Execution(id)
			if x != nil && x.Owed && !slices.Contains(load.Tree(tx.KV, x.Root).GetDecided(), j.Uid) {
				addStrandedRecord(tx, j, x)
			}
		}
	}
}

// upstreamJobs returns the jobs whose successes lead, directly or through other jobs, to a run of def.
func upstreamJobs(tx *txn.Tx, def *defs.Definition) []*txn.Job {
	return txn.Upstream(def.Job.Needs, func(need job.Need) (*txn.Job, []job.Need) {
		if !need.On.Matches(execution.OutcomeSucceeded) {
			return nil, nil
		}
		return tx.NeededJob(need)
	})
}

// addStrandedRecord gives the job j an undone record for the work of x, an execution of an earlier job in j's chain.
// It does nothing if j already has a record for that work.
func addStrandedRecord(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if load.Undone(tx.KV, j.Uid, WorkKey(work.KeyOf(x))) != nil {
		return
	}
	u := newRecord(tx, j, x)
	u.Behind = x.Id
	u.Execution = 0
	u.Input = 0
	u.Member = ""
	u.Reason = ""
	u.Missed = true
	u.Chained = true
	u.SinceNs = cmp.Or(x.ClosedNs, tx.At)
	if x.Scope != j.Scope { // booking keys and values must not leak into another scope
		u.Scope = j.Scope
		u.Booking = ""
		u.Values = nil
	}
	mergeRecord(tx, j, u)
	history.Trim(tx, j)
}
