package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// step is the part of a change that determines its order.
type step struct {
	name     string
	needs    []string // followed by the jobs of wait_for
	waits    int32    // number of the latter
	position int32    // position in the list, from 1; 0 for jobs that are not in it
	deletes  bool
}

func (s *step) order() step { return *s }

func (ch change) order() step {
	s := stepOf(ch.job, 0)
	s.name = ch.name
	s.deletes = ch.action == api.ActionDelete
	return s
}

func stepOf(j job.Job, position int) step {
	s := step{name: j.Name, waits: int32(len(j.WaitFor)), position: int32(position)}
	for _, need := range slices.Concat(j.Needs, j.WaitFor) {
		s.needs = append(s.needs, need.Job)
	}
	s.needs = slices.Clip(s.needs)
	return s
}

// ordered is a change that can be sorted by its dependencies.
type ordered interface{ order() step }

// inOrder sorts dependencies before their dependents and otherwise keeps the order of the list. Deletions come last,
// in reverse order.
func inOrder[T ordered](wanted map[string]T) []T {
	needs := map[string][]string{}
	for name, ch := range wanted {
		if s := ch.order(); s.needs != nil {
			needs[name] = s.needs
		}
	}
	return byDepth(wanted, job.Depths(needs))
}

func byDepth[T ordered](wanted map[string]T, depths map[string]int) []T {
	rank := func(s step) int {
		if s.deletes {
			return math.MaxInt32 - depths[s.name]
		}
		return depths[s.name]
	}
	all := slices.AppendSeq(make([]T, 0, len(wanted)), maps.Values(wanted))
	slices.SortFunc(all, func(a, b T) int {
		x, y := a.order(), b.order()
		return cmp.Or(rank(x)-rank(y), int(x.position-y.position), strings.Compare(x.name, y.name))
	})
	return all
}

// maxBatch is the maximum number of changes in a batch. They are decoded together, and each may have 64 KiB.
const maxBatch = 250

// batches splits ordered changes into batches whose jobs do not depend on each other. Deletions get separate batches,
// which start once all other changes have been tried.
func batches[T ordered](changes []T) (all [][]T) {
	from := 0
	in, needed := map[string]bool{}, map[string]bool{}
	for i, ch := range changes {
		s := ch.order()
		depends := slices.ContainsFunc(s.needs, func(need string) bool { return in[need] })
		if s.deletes {
			depends = needed[s.name] || !changes[from].order().deletes
		}
		if depends || i-from == maxBatch {
			all, from = append(all, changes[from:i]), i
			clear(in)
			clear(needed)
		}
		in[s.name] = true
		for _, need := range s.needs {
			needed[need] = true
		}
	}
	if from < len(changes) {
		all = append(all, changes[from:])
	}
	return all
}
