package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// followEdit applies a new version of a job to its executions that have no members yet.
func (c *transaction) followEdit(j *job) {
	if !c.Has(feature.Holds) {
		return
	}
	for _, id := range openIDs(c.Tx, j.Uid) {
		x := c.execution(id)
		updated := c.update(j, x)
		if mayAsk(x) {
			c.ask(j, x)
		}
		if updated && x.Ready {
			c.emitReady(x)
		}
	}
	c.reviewHolds(j)
	c.dropQuestions(j)
}

// update moves an execution without members to the current version of its job, and reports whether it has
// moved. It keeps its due time, its date and its values. If those values would not fit, it keeps its version too.
func (c *transaction) update(j *job, x *execution) bool {
	former := x.JobVersion
	if former == j.Version || hasSlots(x.ExecutionRecord) || x.Elsewhere ||
		j.def.Job.Elsewhere() || c.Knob("keep-old-version") {
		return false
	}
	if c.Has(feature.KeptFits) && isUnfit(x, j.def) && !c.Knob("follow-unfit-edit") {
		return false
	}
	if c.Has(feature.CurrentValues) && c.losesValues(j, x) {
		return false
	}
	if losesChoice(x, j.def) {
		return false
	}
	c.leaveLine(x)
	x.Inherited = c.inherit(j, x.Inherited)
	x.def = j.def
	x.JobVersion = j.Version
	x.Scope = j.Scope
	x.Parents, x.UnderQuota = c.receive(j, x.Parents), c.isUnderQuota(x)
	followEach(x)
	c.findHomes(x)
	x.Revision++
	if x.Backfill == 0 {
		x.Rank = rankOf(j.def.Job.Priority)
	}
	c.save(x)
	c.releaseVersion(j, former)
	c.emitExecution(x, &orrerypb.Event{Kind: EventExecutionUpdated})
	return true
}

// isUnfit reports whether an edit would make an execution fail. That happens if it removes a parameter that has a given
// value, or requires a new one that no other job can supply.
func isUnfit(x *execution, next *Definition) bool {
	given := wire.ToGiven(x.Given)
	if next.Job.Params.CheckDeclared(given) != nil {
		return x.def.Job.Params.CheckDeclared(given) == nil
	}
	for name, p := range next.Job.Params {
		_, plain := given.Values[name]
		_, sealed := given.Sealed[name]
		was, had := x.def.Job.Params[name]
		required, wasRequired := p.Default == nil, had && was.Default == nil
		if required && !wasRequired && !plain && !sealed && len(x.Parents) == 0 {
			return true
		}
	}
	return false
}

// wasRenamed reports whether the job with the name to had the name from, which no other job has taken since.
func (c *transaction) wasRenamed(from, to string) bool {
	j := c.jobNamed(to)
	return j != nil && HadName(j.JobState, from) && c.jobNamed(from) == nil
}

// losesValues reports whether the current version of a job would keep a chained execution from the values that its
// parents have handed on.
func (c *transaction) losesValues(j *job, x *execution) bool {
	renamed := func(from, to string) bool { return c.wasRenamed(from, to) }
	return len(x.Parents) > 0 && (jobs.ChangesSources(&x.def.Job, &j.def.Job, renamed) || c.dropsHandedValue(j, x))
}

// dropsHandedValue reports whether the current version of a job would not take a value that a chained execution has
// from its root or from a result: the parameter is gone, or reads a result that no parent has.
func (c *transaction) dropsHandedValue(j *job, x *execution) bool {
	former, next := &x.def.Job, &j.def.Job
	root, given := wire.ToGiven(x.Inherited), wire.ToGiven(x.Given)
	formerParents := neededParents(former, x.ExecutionRecord)
	nextParents := neededParents(next, &orrerypb.ExecutionRecord{Parents: c.currentParents(j, x.Parents)})
	return slices.ContainsFunc(former.Params.Names(), func(name string) bool {
		if _, isGiven := given.Values[name]; isGiven || given.Sealed[name] != nil {
			return false
		}
		was := jobs.HandedBy(former.Params, name, root, formerParents)
		now := jobs.HandedBy(next.Params, name, root, nextParents)
		return was != jobs.SourceDefault && now != was && now != jobs.SourceResult
	})
}
