package txn

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// Scratch is the memory for the records that one entry decodes, which the next entry uses again. Each takes about a
// kilobyte, so they would be a third of Apply's garbage. Neither answers nor events can refer to them.
//
// No content passes from one entry to the next. If it did, a server that has just restarted could decide differently.
type Scratch struct {
	jobs       arena[orrerypb.JobState]
	executions arena[orrerypb.ExecutionRecord]
}

func (s *Scratch) Release() {
	s.jobs.release()
	s.executions.release()
}

// arenaKept is enough for a full entry of fires and results.
const arenaKept = 1536

// arena lends values until they are all released. The zero value is ready.
type arena[T any] struct {
	kept []*T
	lent int // the first of kept
}

// take returns a zero value.
func (a *arena[T]) take() *T {
	if a.lent == arenaKept {
		return new(T)
	}
	if a.lent == len(a.kept) {
		a.kept = append(a.kept, new(T))
	}
	a.lent++
	return a.kept[a.lent-1]
}

func (a *arena[T]) release() {
	var zero T
	for _, value := range a.kept[:a.lent] {
		*value = zero
	}
	a.lent = 0
}
