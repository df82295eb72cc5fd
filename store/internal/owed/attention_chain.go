package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// StrandedJob is a job that an unsuccessful execution keeps from running in its chain.
type StrandedJob struct {
	Job  *orrerypb.JobState
	Join bool // it, or one before it, also needs a job that is not stranded
}

// StrandedBy returns the enabled jobs that wait for the repair of an execution of a job, nearest first.
func StrandedBy(q txn.Query, name string, broken *orrerypb.ExecutionRecord) (all []StrandedJob) {
	tree := load.BriefTree(q.KV, broken.Root)
	if tree == nil || tree.Open > 0 {
		return nil
	}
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
			other := func(n orrery.Need) bool { _, stranded := joins[n.Job]; return !stranded }
			joins[j.Name] = joins[queue[0]] ||
				(len(broken.Parents) > 0 && def.Job.Join == orrery.JoinAll && slices.ContainsFunc(def.Job.Needs, other))
			queue = append(queue, j.Name)
			all = append(all, StrandedJob{j, joins[j.Name]})
		}
	}
	return all
}

func needsSuccessOf(def *defs.Definition, parent string) bool {
	return slices.ContainsFunc(def.Job.Needs, func(n orrery.Need) bool {
		return n.Job == parent && n.On.Matches(orrery.OutcomeSucceeded)
	})
}

// hasMadeUp reports whether a job has a run, since an execution before it has ended, for the work of that.
func hasMadeUp(q txn.Query, j *orrerypb.JobState, broken *orrerypb.ExecutionRecord) (has bool) {
	ranSince := max(j.LastSuccessNs, j.LastErrorNs) > broken.ClosedNs
	if !ranSince && j.Open == 0 {
		return false
	}
	work := &orrerypb.Undone{Owed: broken.Owed, Date: broken.Date, Subject: broken.Subject}
	sawAny := false
	for _, index := range []string{records.Open.Of(j.Uid), records.Runs.Of(j.Uid)} {
		q.Latest(index, func(x *orrerypb.ExecutionRecord) bool {
			if x.Outcome == 0 || x.ClosedNs > broken.ClosedNs {
				sawAny = true
				has = has || doesWork(&txn.Execution{ExecutionRecord: x}, work)
			}
			return !has
		})
	}
	return has || (!sawAny && !broken.Owed) // the job keeps no history
}
