// Package runs applies the commands that act on existing executions. [Commands] lists them:
//
//	Assign        the leader has chosen members, or found none
//	Finish        members have reported the results of attempts
//	Lost          the leader expects no result for some attempts
//	Resume        an attempt that was declared lost is still running
//	MarkOrphan    another machine has taken the name of an attempt's member
//	Cancel        a user or a deadline stops an execution
//	Release       a user ends a wait for other jobs, a pause or a disabled job
//	Approve       a user answers an approval request
//	HoldForTest   a test run takes or returns resources
//
// A command may be repeated, or be outdated by the time it is committed. So each command first checks that it still
// applies, then records what has happened, and leaves the consequences to package life. An outdated report of the
// leader is ignored; a user's request is refused with the reason.
//
// The package writes the results of attempts, the answers to approval requests, and the resources of test runs. When a
// lost attempt turns up, it also clears the outcome of the execution, and cuts or withdraws the repair that was to run
// the work again. New executions are requested through packages starts and repairs.
//
// Package attempts explains slots and fan-outs. Begin with the function finish.
package runs
