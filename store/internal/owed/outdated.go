package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// TrackOutdated lists the jobs of a repaired chain that have run without what a repair has brought. A report with
// "on: always" runs when its parent fails, and not again after the repair. It may send mail, so a person decides whether
// to redo it. Call TrackOutdated when nothing in the tree is open.
func TrackOutdated(tx *txn.Tx, tree *orrerypb.TreeRecord) {
	if !tree.Repaired {
		return
	}
	isAlways := func(n job.Need) bool { return n.On == job.NeedAlways }
	for _, uid := range tree.Decided {
		j := tx.Job(uid)
		if j == nil || j.Deleted || !slices.ContainsFunc(j.Def.Job.Needs, isAlways) {
			continue
		}
		x := history.LatestInChain(tx, uid, tree.Root)
		if x == nil || !isOutdated(&j.Def.Job, x, tree) {
			continue
		}
		u := newRecord(tx, j, x)
		u.Reason = work.ReasonOutdated
		u.SinceNs = tx.At
		mergeRecord(tx, j, u)
	}
}

// isOutdated reports whether x has succeeded after a parent's failure, and that parent now has items or results for the
// job. A job that takes neither, such as a clean-up, has missed nothing.
func isOutdated(j *job.Job, x *txn.Execution, tree *orrerypb.TreeRecord) bool {
	const succeeded = uint32(execution.OutcomeSucceeded)
	if x.Outcome != succeeded || x.RepairedBy != 0 || x.DoneBy != 0 || x.Dismissed || x.Marked {
		return false
	}
	return slices.ContainsFunc(x.Parents, func(seen *orrerypb.Parent) bool {
		now := facts.ParentNamed(tree.Ended, seen.Job)
		if seen.Outcome == succeeded || now.GetOutcome() != succeeded || job.Followed(j) == seen.Job {
			return false
		}
		return now.FannedOut || job.TakesResults(j, wire.ToParent(now))
	})
}
