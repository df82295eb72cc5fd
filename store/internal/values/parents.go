package values

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// NeededParents returns the parent executions from which an execution can take values, in the order of the job's needs.
// Parents that an edit has removed from the needs come last, and only if they were recorded with Exact.
func NeededParents(j *job.Job, x *orrerypb.ExecutionRecord) (parents []job.Parent) {
	for _, need := range j.Needs {
		for _, p := range x.Parents {
			if p.Job == need.Job {
				parents = append(parents, wire.ToParent(p))
			}
		}
	}
	for _, p := range FormerParents(j, x.Parents) {
		if p.Exact {
			parents = append(parents, wire.ToParent(p))
		}
	}
	return parents
}

// FormerParents returns, in a new slice, the parents whose jobs are no longer listed in job.Needs.
func FormerParents(j *job.Job, parents []*orrerypb.Parent) []*orrerypb.Parent {
	return slices.DeleteFunc(slices.Clone(parents), func(p *orrerypb.Parent) bool {
		return slices.ContainsFunc(j.Needs, func(n job.Need) bool { return n.Job == p.Job })
	})
}

// FollowedParent returns the parent whose items a job follows, or nil if there is no such parent or the parent did not
// fan out.
//
// The name in the job's each can be ambiguous. If "regions" is both a parent job and a result of another parent that
// did not fan out, the result wins and FollowedParent returns nil, because the job had that meaning in release 1.1.0.
func FollowedParent(j *job.Job, parents []*orrerypb.Parent) *orrerypb.Parent {
	name := job.Followed(j)
	parent := facts.ParentNamed(parents, name)
	hasList := func(p *orrerypb.Parent) bool { return !p.FannedOut && p.Results[name] != "" }
	if !parent.GetFannedOut() || slices.ContainsFunc(parents, hasList) {
		return nil
	}
	return parent
}

// itemAsParent presents one item of a followed parent as if it were the whole parent: a successful run that has the
// item's exit code and results, and no output.
func itemAsParent(parent *orrerypb.Parent, source *orrerypb.ItemRow) *orrerypb.Parent {
	return &orrerypb.Parent{
		Job:       parent.Job,
		Execution: cmp.Or(source.Execution, parent.Execution),
		Outcome:   uint32(execution.OutcomeSucceeded),
		ExitCode:  source.ExitCode,
		Results:   source.Results.GetPlain(),
		Sealed:    source.Results,
		Exact:     true,
		Cut:       true,
	}
}
