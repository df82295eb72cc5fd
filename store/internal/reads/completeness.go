package reads

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// completeSince returns the creation time, in Unix nanoseconds, from which the state still has every execution that a
// request selects. Older executions may have been dropped from the history. It returns 0 if nothing can be missing in
// the requested range.
func completeSince(q txn.Query, req *orrerypb.ListExecutionsRequest) int64 {
	if req.Open {
		return 0
	}
	outcomes := req.Outcomes
	if req.Outcome != 0 {
		outcomes = []uint32{req.Outcome}
	}
	selects := func(some ...execution.Outcome) bool {
		return len(outcomes) == 0 ||
			slices.ContainsFunc(some, func(o execution.Outcome) bool { return slices.Contains(outcomes, uint32(o)) })
	}
	onlyRepairs := slices.Equal(req.Causes, []uint32{uint32(execution.CauseRepair) + 1})
	// Failures and repairs, other runs, and skips are kept for different times. The latest cut among the selected kinds
	// decides.
	cut := cutOf(q, req.Job)
	since := cut.GetNotableNs()
	if !onlyRepairs && selects(execution.OutcomeSucceeded, execution.OutcomeCancelled) {
		since = max(since, cut.GetRunsNs())
	}
	if !onlyRepairs && !req.Real && selects(execution.OutcomeSkipped) {
		since = max(since, cut.GetSkipsNs())
	}
	if since <= req.FromNs {
		return 0
	}
	return since
}

// cutOf returns the history cut of the named job: the times up to which executions may have been dropped. For the name
// "" it returns the latest cut among all jobs that the reader sees. The result is nil if the job is unknown or no cut
// is recorded.
func cutOf(q txn.Query, name string) *orrerypb.HistoryCut {
	switch uid, found := q.VisibleUID(name); {
	case found:
		return cmp.Or(load.Job(q.KV, uid).Cut, new(orrerypb.HistoryCut))
	case name != "":
		return nil
	case q.SeesAll():
		return q.State.Meta.Cut
	}
	all, one := q.State.Meta.UnownedCut, new(orrerypb.HistoryCut)
	visibleJobs(q, jobsByUID(q))(false, func(j *lazy.Job) bool {
		if cut := peek.Bytes(j.State, field.StateCut); cut != "" {
			q.KV.Spend(kv.WorkOfLookup)
			records.Decode(cut, one)
			all = history.LaterCut(all, one)
		}
		return true
	})
	return all
}
