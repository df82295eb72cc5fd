package txn

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// Scratch is reusable memory for the jobs and executions that one log entry decodes. Each of these records takes about
// a kilobyte, and allocating them anew would cause a third of Apply's garbage. Reuse is safe because neither answers
// nor events can refer to such records.
//
// The memory is zeroed between entries. If any content survived, a server that has just restarted could decide
// differently from the other servers.
type Scratch struct {
	jobs       arena[orrerypb.JobState]
	executions arena[orrerypb.ExecutionRecord]
}

// Release zeroes all records that were handed out, for the next entry to use. Every [Job] and [Execution] that was
// loaded into this memory is invalid afterwards.
func (s *Scratch) Release() {
	s.jobs.release()
	s.executions.release()
}

// arenaKept is the most values that an arena keeps for reuse. It is enough for a log entry that is full of fires and
// results.
const arenaKept = 1536

// arena lends values one by one, and takes them all back at once. The zero arena is ready for use.
type arena[T any] struct {
	kept []*T
	lent int // kept[:lent] are in use
}

// take returns a pointer to a zero T, which is valid until the next release.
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

// release zeroes the lent values, and makes them available again.
func (a *arena[T]) release() {
	var zero T
	for _, value := range a.kept[:a.lent] {
		*value = zero
	}
	a.lent = 0
}
