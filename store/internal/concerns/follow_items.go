package concerns

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// awaitedBy returns the unsuccessful execution for whose items another only waits, or nil. x may be nil.
func awaitedBy(q txn.Query, x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	if !items.OnlyAwaits(x.GetProgress()) || x.RepairedBy != 0 || !facts.IsFailure(x.Outcome) {
		return nil
	}
	j := load.Job(q.KV, x.Uid)
	if j.Deleted {
		return nil
	}
	name := jobs.Followed(&q.State.Definition(q.KV, j.Uid, j.Version).Job)
	parent := load.Execution(q.KV, facts.ParentNamed(load.BriefTree(q.KV, x.Root).GetEnded(), name).GetExecution())
	if parent.GetRoot() != x.Root || parent.Outcome == uint32(orrery.OutcomeSucceeded) ||
		load.Job(q.KV, parent.Uid).Deleted {
		return nil
	}
	return parent
}
