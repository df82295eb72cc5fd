package concerns

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// blame names the culprit in a concern, and the culprit's execution to repair; broken may be nil. If a repair of broken
// is already open, the concern names the repair instead. A culprit that the reader may not see is named only by its
// scope.
func (in *inspection) blame(c *orrerypb.Concern, culprit *orrerypb.JobState, broken *orrerypb.ExecutionRecord) {
	// An execution that only lacks items from its parent is not the cause, so follow the chain upwards.
	first := broken
	for range txn.MaxLinked {
		awaited := awaitedParent(in.Query, broken)
		if awaited == nil {
			break
		}
		culprit, broken = load.Job(in.KV, awaited.Uid), awaited
	}
	c.Foreign = in.HidesJob(culprit.Uid)
	if c.Foreign {
		c.Culprit = answers.ForeignJob(culprit.Scope)
		return
	}
	c.Elsewhere = (&lazy.Job{Query: in.Query, UID: culprit.Uid}).Text(field.JobExecutor) == option.ExecutorElsewhere
	c.Culprit = culprit.Name
	switch {
	case broken == nil || broken.SkippedToNs != 0 || !lazy.SeesExecution(in.Query, broken):
	case broken.RepairedBy == 0:
		c.Broken = broken.Id
		c.Standing = in.standingOf(broken)
		if broken != first && work.StateOf(c.Standing) == work.Done && !owed.IsAllDoneElsewhere(broken) {
			// Done only says that broken needs no retry: a newer execution may have replaced it, and the awaited items may
			// have been skipped or dismissed there. A mark as done would start the later jobs for those items, so that advice
			// needs a success of each one.
			c.Standing.State = string(work.LetGo)
		}
	case slices.Contains(load.OpenIDs(in.KV, culprit.Uid), broken.RepairedBy):
		c.Repairing = broken.RepairedBy
	}
}

// standingOf says where the work of an unsuccessful execution stands. That takes several reads, so only the first
// concerns of a response get an answer; the result is nil for the others.
func (in *inspection) standingOf(x *orrerypb.ExecutionRecord) *orrerypb.Standing {
	if len(in.found) > maxStandings {
		return nil
	}
	return in.standings.OfRetry(x, &orrerypb.Repair{})
}

// maxStandings is how many concerns of a response say where their work stands. That is as many as get an exact cause.
const maxStandings = 500

// awaitedParent returns the parent execution to blame for the failure of x: x has finished every item that it received,
// and only lacks items that the parent did not complete. It returns nil if x is nil, was repaired, or did not fail in
// this way.
func awaitedParent(q txn.Query, x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	if !items.OnlyAwaits(x.GetProgress()) || x.RepairedBy != 0 || !facts.IsFailure(x.Outcome) {
		return nil
	}
	j := load.Job(q.KV, x.Uid)
	if j.Deleted {
		return nil
	}
	name := job.Followed(&q.State.Definition(q.KV, j.Uid, j.Version).Job)
	parent := load.Execution(q.KV, facts.ParentNamed(load.BriefTree(q.KV, x.Root).GetEnded(), name).GetExecution())
	if parent.GetRoot() != x.Root || parent.Outcome == uint32(execution.OutcomeSucceeded) ||
		load.Job(q.KV, parent.Uid).Deleted {
		return nil
	}
	if parent.Dismissed && hasItemsFor(parent, x) { // no follow-up will come, so only a retry of x runs them
		return nil
	}
	return parent
}

// hasItemsFor reports whether parent has done an item that x awaits, as a retry can before it is cancelled.
func hasItemsFor(parent, x *orrerypb.ExecutionRecord) bool {
	sources := items.Rows(parent)
	isDone := func(row *orrerypb.ItemRow) bool {
		return items.StateOf(items.Match(sources, row.Index, row.Text)).GoesOn()
	}
	return slices.ContainsFunc(items.Filter(items.CurrentRows(x), items.Awaited.Is), isDone)
}

// failedUpstream finds the failure that keeps the execution waiter waiting for the named jobs. It searches those jobs,
// and then their parents, for a job that has failed for the waiter's date and is not due again for that date. It
// returns the job and its failed execution, or nil, nil.
func (in *inspection) failedUpstream(
	names []string, waiter *orrerypb.ExecutionRecord,
) (*orrerypb.JobState, *orrerypb.ExecutionRecord) {
	seen := map[string]bool{}
	for names = slices.Clone(names); len(names) > 0 && len(seen) < txn.MaxLinked; names = names[1:] {
		uid, ok := load.UID(in.KV, names[0])
		if !ok || seen[names[0]] {
			continue
		}
		seen[names[0]] = true
		j := load.Job(in.KV, uid)
		def, next := in.State.WithSchedule(in.KV, uid, j.Version), wire.Time(facts.NextDue(j))
		if !next.IsZero() && def.Schedule != nil && def.Schedule.DateOf(next) == schedule.Date(waiter.Date) {
			continue
		}
		if x := in.failureOn(j, waiter.Date); x != nil {
			return j, x
		}
		// A job that has not run for the date at all may itself be waiting for a failed parent.
		if j.Open == 0 && facts.EndOn(j.Ends, schedule.Date(waiter.Date)) == execution.OutcomeNone {
			names = append(names, facts.NamesOfNeeds(def.Record.Job.Needs)...)
		}
	}
	return nil, nil
}

// failureOn returns the execution to repair if a job has failed for a date. It returns nil if there is no such failure,
// or if the job has an open execution, which may still do the work.
func (in *inspection) failureOn(j *orrerypb.JobState, date int32) (failure *orrerypb.ExecutionRecord) {
	if j.Open > 0 {
		return nil
	}
	if x := in.brokenLink(j); x != nil && x.Date == date && x.Subject == 0 {
		return x
	}
	if u := owed.OwnUndone(in.KV, j, work.Key{Date: date}); u != nil && !u.Missed {
		return load.Execution(in.KV, u.Execution)
	}
	if facts.IsFailure(uint32(facts.EndOn(j.Ends, schedule.Date(date)))) {
		in.ScanLatest(records.Runs.Of(j.Uid), func(x *orrerypb.ExecutionRecord) bool {
			if x.Date == date && facts.IsFailure(x.Outcome) {
				failure = x
			}
			return failure == nil
		})
	}
	return failure
}

// brokenLink returns a job's latest closed execution within a chain if that execution failed and was neither repaired
// nor dismissed, and otherwise nil. It ignores backfills, and runs that were started without the job's parents: such a
// run begins a new chain, and does not continue the broken one.
func (in *inspection) brokenLink(j *orrerypb.JobState) (broken *orrerypb.ExecutionRecord) {
	hasNeeds := (&lazy.Job{Query: in.Query, UID: j.Uid}).Text(field.JobNeeds) != ""
	in.ScanLatest(records.Runs.Of(j.Uid), func(x *orrerypb.ExecutionRecord) bool {
		if x.Backfill != 0 || (hasNeeds && len(x.Parents) == 0) {
			return true
		}
		if facts.IsFailure(x.Outcome) && x.RepairedBy == 0 && !x.Dismissed {
			broken = x
		}
		repair := load.Execution(in.KV, x.RepairedBy)
		if repair.GetTakenOverBy() != 0 && repair.RepairedBy == 0 && !repair.Dismissed {
			broken = repair // it was skipped, so the failure still stops the chain
		}
		return false
	})
	return broken
}
