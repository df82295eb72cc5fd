package owed

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// compareValues notes in s how the values of next, an execution of the job's current version, differ from those of old.
// If they do not fit, next fails by itself, and nothing is noted.
func (l *lookup) compareValues(s *orrerypb.Standing, old *txn.Execution, next *orrerypb.ExecutionRecord) {
	after, err := values.Of(&l.def.Job, next)
	if err == nil && old.Reason != string(execution.ReasonParameters) {
		work.CompareValues(s, values.ForClients(old.Def, old.ExecutionRecord), values.Redact(after))
	}
}

// laterLosses returns a standing for each later job in the chain of old that would take a default in the place of one
// of the chain's values. For example, a chain with region=us has stopped at load, and an edit then renames the
// parameter region of report to area. retry has the values with which the command would run old again.
func (l *lookup) laterLosses(old, retry *txn.Execution, command *orrerypb.Repair) (losses []*orrerypb.Standing) {
	after := l.laterJobs()
	if len(after) == 0 {
		return nil
	}
	tree := load.BriefTree(l.KV, old.Root)
	began := cmp.Or(load.Execution(l.KV, old.Root), old.ExecutionRecord).CreatedNs
	for _, later := range after {
		uid := later.job.Uid
		hasRun := slices.Contains(tree.GetDecided(), uid) && !command.Redo
		if hasRun || later.def.Record.UpdatedNs <= began || !l.Rights.May(access.RoleRun, later.job.Scope) {
			continue
		}
		former := later.versionAt(began)
		handed := handedTo(later.def, tree, pick.If(command.Done, old, retry))
		maps.Copy(handed, values.GivenTo(tree, uid).GetPlain())
		maps.Copy(handed, command.Later)
		s := &orrerypb.Standing{Job: later.job.Name}
		work.CompareValues(s, ownValues(former, later.def, handedTo(former, tree, old)), ownValues(later.def, former, handed))
		if work.ChangesValues(s) {
			losses = append(losses, s)
		}
	}
	return losses
}

// versionAt returns the version that the job had at a time, in Unix nanoseconds, or else its oldest that is kept.
func (l *lookup) versionAt(ns int64) *defs.Definition {
	def := l.def
	for version := l.job.Version - 1; def.Record.UpdatedNs > ns; version-- {
		earlier := l.State.Definition(l.KV, l.job.Uid, version)
		if earlier == nil {
			break
		}
		def = earlier
	}
	return def
}

// handedTo returns the values that a chain is known to have for a later job, by name: the parameters that x hands
// down, and the results of the parents that have succeeded. tree may be nil.
func handedTo(later *defs.Definition, tree *orrerypb.TreeRecord, x *txn.Execution) map[string]string {
	root := cmp.Or(x.Inherited, x.Given)
	if x.Def != nil {
		root = values.OfRoot(&x.Def.Job, x.ExecutionRecord)
	}
	all := map[string]string{}
	maps.Copy(all, root.GetPlain())
	for _, need := range later.Job.Needs {
		if end := facts.ParentNamed(tree.GetEnded(), need.Job); end.GetOutcome() == uint32(execution.OutcomeSucceeded) {
			maps.Copy(all, end.Results)
		}
	}
	return all
}

// ownValues returns the values of the parameters that def has and other lacks: the handed one, or else the default. It
// leaves out secrets, and parameters that name their source.
func ownValues(def, other *defs.Definition, handed map[string]string) (own []*orrerypb.Value) {
	for _, name := range def.Job.Params.Names() {
		p := def.Job.Params[name]
		_, isShared := other.Job.Params[name]
		text, isHanded := handed[name]
		switch {
		case isShared, p.Secret, p.From != "":
		case isHanded:
			own = append(own, &orrerypb.Value{Name: name, Value: text, Source: string(job.SourceRoot)})
		case p.Default != nil:
			own = append(own, &orrerypb.Value{Name: name, Value: *p.Default, Source: string(job.SourceDefault)})
		}
	}
	return own
}
