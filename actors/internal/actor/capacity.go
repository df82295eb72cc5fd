package actor

import "github.com/orrery-scheduler/orrery/internal/job"

// The cost of an attempt is the capacity that the attempt uses on a member. The configuration counts capacity in slots,
// one per process, and a process costs [queue.SlotCost].
//
// A call, such as an HTTP request, costs only jobs.CallCost: it needs a connection and a few pages of memory, against
// megabytes and a core. At the cost of a process, a member could not sustain a few hundred calls a second, as each call
// holds its capacity until its end is committed.

// denseCallCost is the cost of a call on a member whose operator has set no limit. Such a member holds more calls, so
// that a burst need not wait for the ends of its first calls.
const denseCallCost = 1

// ChargedCost returns how much capacity an attempt of the given cost uses on a member. denseCalls says that the
// member's operator has set no limit, which makes calls cheaper.
func ChargedCost(cost int, denseCalls bool) int {
	if cost == job.CallCost && denseCalls {
		return denseCallCost
	}
	return cost
}

// NoExecutor is the list of executors that a draining member offers. No job can request the empty name in it.
var NoExecutor = []string{""}
