package chains

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CurrentParents returns the parents of an execution under the names that their jobs have now. needed are the jobs that
// its job needs. uidOf returns the job of an execution, or 0 if that is not known. parents is not modified.
func CurrentParents(
	parents []*orrerypb.Parent, needed []*orrerypb.JobState, uidOf func(execution uint64) uint64,
) []*orrerypb.Parent {
	parents = slices.Clone(parents)
	for i, p := range parents {
		inUse := slices.ContainsFunc(needed, func(state *orrerypb.JobState) bool { return state.Name == p.Job })
		for _, state := range needed {
			if !facts.HadName(state, p.Job) {
				continue
			}
			if uid := uidOf(p.Execution); uid == state.Uid || (uid == 0 && !inUse) {
				parents[i] = proto.CloneOf(p)
				parents[i].Job = state.Name
			}
		}
	}
	return parents
}

// ParentsByCurrentName is [CurrentParents] for an execution of a job.
func ParentsByCurrentName(tx *txn.Tx, j *txn.Job, parents []*orrerypb.Parent) []*orrerypb.Parent {
	if len(parents) == 0 || j.Def == nil {
		return slices.Clone(parents)
	}
	var needed []*orrerypb.JobState
	for _, need := range j.Def.Job.Needs {
		if parent := tx.JobNamed(need.Job); parent != nil {
			needed = append(needed, parent.JobState)
		}
	}
	return CurrentParents(parents, needed, func(id uint64) uint64 {
		if x := tx.Execution(id); x != nil {
			return x.Uid
		}
		return 0
	})
}
