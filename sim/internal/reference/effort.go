package reference

import "fmt"

// effort counts the rounds of the loops that only the rules end. A mistake in a rule then panics at the same point on
// every machine, instead of hanging a search.
type effort struct{ spent int }

// maxEffort takes a few seconds. It is enough to list a million due times.
const maxEffort = 20_000_000

// What a round costs, roughly in proportion to its time and memory.
const (
	cronEffort  = 10  // the oracle is asked
	dueEffort   = 4   // a due time is computed
	roundEffort = 100 // a run is created, a promise is looked at, or the open runs are settled
)

func (e *effort) spend(n int) {
	if e == nil {
		return
	}
	e.spent += n
	if e.spent > maxEffort {
		panic(fmt.Sprintf("reference: no result after %d units of work", maxEffort))
	}
}

// LimitEffort grants the scheduler a fixed amount of work until the next call. A method that exceeds it panics.
// Before the first call there is no limit.
func (s *Scheduler) LimitEffort() { s.effort = &effort{} }
