package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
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

// FollowEdit applies a new version of a job to its executions that have no members yet.
func FollowEdit(tx *txn.Tx, j *txn.Job) {
	if !tx.Has(feature.Holds) {
		return
	}
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		x := tx.Execution(id)
		updated := moveToCurrentVersion(tx, j, x)
		if MayAsk(x) {
			ask(tx, j, x)
		}
		if updated && x.Ready {
			tx.EmitReady(x)
		}
	}
	reviewHolds(tx, j)
	dropQuestions(tx, j)
}

// moveToCurrentVersion moves an execution without members to the current version of its job, and reports whether it has
// moved. It keeps its due time, its date and its values. If those values would not fit, it keeps its version too.
func moveToCurrentVersion(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	former := x.JobVersion
	if former == j.Version || facts.HasSlots(x.ExecutionRecord) || x.Elsewhere ||
		j.Def.Job.Elsewhere() || tx.Knob("keep-old-version") {
		return false
	}
	if tx.Has(feature.KeptFits) && isUnfit(x, j.Def) && !tx.Knob("follow-unfit-edit") {
		return false
	}
	if tx.Has(feature.CurrentValues) && losesValues(tx, j, x) {
		return false
	}
	if losesChoice(x, j.Def) {
		return false
	}
	tx.LeaveLine(x)
	x.Inherited = chains.Inherit(tx, j, x.Inherited)
	x.Def = j.Def
	x.JobVersion = j.Version
	x.Scope = j.Scope
	x.Parents, x.UnderQuota = chains.Receive(tx, j, x.Parents), tx.IsUnderQuota(x)
	followEach(x)
	chains.FindHomes(tx, x)
	x.Revision++
	if x.Backfill == 0 {
		x.Rank = index.RankOf(j.Def.Job.Priority)
	}
	tx.Save(x)
	history.DropVersionIfUnused(tx, j, former)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.ExecutionUpdated})
	return true
}

// isUnfit reports whether an edit would make an execution fail. That happens if it removes a parameter that has a given
// value, or requires a new one that no other job can supply.
func isUnfit(x *txn.Execution, next *defs.Definition) bool {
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

// losesValues reports whether the current version of a job would keep a chained execution from the values that its
// parents have handed on.
func losesValues(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	renamed := func(from, to string) bool { return tx.WasRenamed(from, to) }
	return len(x.Parents) > 0 && (jobs.ChangesSources(&x.Def.Job, &j.Def.Job, renamed) || dropsHandedValue(tx, j, x))
}

// dropsHandedValue reports whether the current version of a job would not take a value that a chained execution has
// from its root or from a result: the parameter is gone, or reads a result that no parent has.
func dropsHandedValue(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	former, next := &x.Def.Job, &j.Def.Job
	root, given := wire.ToGiven(x.Inherited), wire.ToGiven(x.Given)
	formerParents := values.NeededParents(former, x.ExecutionRecord)
	nextParents := values.NeededParents(next, &orrerypb.ExecutionRecord{Parents: chains.ParentsByCurrentName(tx, j, x.Parents)})
	return slices.ContainsFunc(former.Params.Names(), func(name string) bool {
		if _, isGiven := given.Values[name]; isGiven || given.Sealed[name] != nil {
			return false
		}
		was := jobs.HandedBy(former.Params, name, root, formerParents)
		now := jobs.HandedBy(next.Params, name, root, nextParents)
		return was != jobs.SourceDefault && now != was && now != jobs.SourceResult
	})
}
