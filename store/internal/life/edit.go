package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// FollowEdit applies the current version of a job to its open executions. Executions without slots move to that version
// if they can. Approvals and holds are then reviewed, because the edit may have changed what runs, or disabled or
// enabled the job.
func FollowEdit(tx *txn.Tx, j *txn.Job) {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		x := tx.Execution(id)
		updated := moveToCurrentVersion(tx, j, x)
		if MayRequestApproval(x) {
			awaitApproval(tx, j, x)
		}
		if updated && x.Ready {
			tx.EmitReady(x) // the leader must place the execution by its new version
		}
	}
	reviewHolds(tx, j)
	dropApprovalRequests(tx, j)
}

// moveToCurrentVersion moves an execution without slots to the current version of its job, and reports whether it did.
// The execution keeps its due time, its date and its values. It stays on its old version if the new version would
// reject or lose those values, or would run other items than were chosen.
func moveToCurrentVersion(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	former := x.JobVersion
	if former == j.Version || facts.HasSlots(x.ExecutionRecord) || x.Elsewhere ||
		j.Def.Job.Elsewhere() || tx.Knob("keep-old-version") {
		return false
	}
	if breaksParams(x, j.Def) && !tx.Knob("follow-unfit-edit") {
		return false
	}
	if losesValues(tx, j, x) {
		return false
	}
	if losesChoice(x, j.Def) {
		return false
	}
	tx.EmitLeftLine(x) // reads the resources of the old version, so it must come first
	x.Inherited = chains.Inherit(tx, j, x.Inherited)
	x.Def = j.Def
	x.JobVersion = j.Version
	x.Scope = j.Scope
	x.Parents, x.UnderQuota = chains.ParentsFor(tx, j, x.Parents), tx.IsUnderQuota(x)
	dropOutdatedItems(x)
	chains.UpdateHomes(tx, x)
	x.Revision++
	if x.Backfill == 0 {
		x.Rank = index.RankOf(j.Def.Job.Priority)
	}
	tx.SaveExecution(x)
	history.DropVersionIfUnused(tx, j, former)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.ExecutionUpdated})
	return true
}

// breaksParams reports whether an execution would fail under the definition next because of its parameters. That
// happens if next removes a parameter for which a value was given, or newly requires a parameter that has no given
// value while the execution has no parent to supply one.
func breaksParams(x *txn.Execution, next *defs.Definition) bool {
	given := wire.ToGiven(x.Given)
	if next.Job.Params.CheckDeclared(given) != nil {
		return x.Def.Job.Params.CheckDeclared(given) == nil
	}
	for name, p := range next.Job.Params {
		_, plain := given.Values[name]
		_, sealed := given.Sealed[name]
		was, had := x.Def.Job.Params[name]
		required, wasRequired := p.Default == nil, had && was.Default == nil
		if required && !wasRequired && !plain && !sealed && len(x.Parents) == 0 {
			return true
		}
	}
	return false
}

// losesValues reports whether moving a chained execution to the current version of its job would lose values that its
// parents have handed on.
func losesValues(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	return len(x.Parents) > 0 &&
		(job.ChangesSources(&x.Def.Job, &j.Def.Job, tx.WasRenamed) || dropsHandedValue(tx, j, x))
}

// dropsHandedValue reports whether the current version of a job would ignore a value that a chained execution has
// received, either from the first execution of its chain or from a parent's result. That happens if the parameter is
// gone, or now reads a result that no parent has.
func dropsHandedValue(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	former, next := &x.Def.Job, &j.Def.Job
	root, given := wire.ToGiven(x.Inherited), wire.ToGiven(x.Given)
	formerParents := values.NeededParents(former, x.ExecutionRecord)
	renamed := &orrerypb.ExecutionRecord{Parents: chains.ParentsByCurrentName(tx, j, x.Parents)}
	nextParents := values.NeededParents(next, renamed)
	return slices.ContainsFunc(former.Params.Names(), func(name string) bool {
		if _, isGiven := given.Values[name]; isGiven || given.Sealed[name] != nil {
			return false
		}
		was := job.HandedBy(former.Params, name, root, formerParents)
		now := job.HandedBy(next.Params, name, root, nextParents)
		return was != job.SourceDefault && now != was && now != job.SourceResult
	})
}

// losesChoice reports whether an execution that is meant for particular items or members would run something else under
// the definition next. For example, an execution for one chosen item would run the whole job if next had no each.
func losesChoice(x *txn.Execution, next *defs.Definition) bool {
	was, now := &x.Def.Job, &next.Job
	if x.FollowUp {
		return job.Followed(now) == ""
	}
	isPinned := x.Chosen || (x.Completes && !x.OfMembers)
	if isPinned && !was.FansOut() { // the choice is a list of members, which only each would override
		return !now.Each.IsZero()
	}
	return (x.Chosen || x.Completes) && !job.FansOutOver(now, was.Each.IsZero())
}

// dropOutdatedItems makes a repair run the whole job afresh if the job has gained or lost its each since the original
// execution. The items, members and results that the repair took over then no longer apply.
func dropOutdatedItems(x *txn.Execution) {
	hadItems := chains.HasList(x) && len(x.Members) == 0 && !chains.IsEmptiedRoll(x)
	hasItems := !x.Def.Job.Each.IsZero()
	if hadItems != hasItems {
		x.Members = nil
		x.Rerun = nil
		x.Total = 0
		x.Carried = nil
		x.ByMember = false
		x.ByIndex = false
	}
	if hadItems != hasItems || !x.FansOut() {
		x.Others = nil
		x.OfMembers = false
	}
}
