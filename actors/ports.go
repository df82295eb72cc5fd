package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Membership is the interface to gossip, which reports MemberChanged and MemberForgotten to the Roster.
//
// It may consider a dead member alive for seconds, or a live one suspect or failed; give different
// members different updates in a different order; deliver stale updates after newer ones;
// temporarily lose tags; and report a new incarnation of a member without ever having reported
// its failure. It forgets only members that it has reported as failed or left.
type Membership interface {
	SetTags(tags map[string]string)
	Leave()
}

// Supervisor is the interface to the processes of a member. They belong to a separate process
// that outlives the agent: they continue when the agent crashes, is paused or upgraded; a power
// loss ends them. Answers are messages to the Executor. Package supervisortest tests this contract.
//
// It may:
//   - take any time, fail to start a process, or end one at any moment;
//   - hang, or refuse every start, and report that and its recovery with message.HealthObserved;
//   - find that a process ignores TERM;
//   - not report a Start before the agent crashes, and still know the process afterwards;
//   - lose calls together with the agent that made them;
//   - apply SetLease before earlier calls;
//   - deliver ProcessEnded again after each boot, until Forget.
//
// It never:
//   - starts an earlier agent's process after a new agent has booted, unless ProcessFound named it;
//   - starts a fence twice;
//   - lets a leased process outlive the lease;
//   - reports an end while the process runs, or a different result than before;
//   - loses a reported result before Forget, even in a power loss, as long as its disk works.
//
// Except for Start, calls for an unknown fence have no effect, even if it is started later.
type Supervisor interface {
	// Start starts a process. It never starts a known fence again, but may repeat its answer.
	Start(StartProcess)
	// End sends TERM, and KILL after the process's grace. The first reason counts. An ended
	// process keeps its result.
	End(fence execution.Fence, reason execution.Reason)
	// SetLease sets the time, by the boot-time clock, by which all leased processes must have
	// ended. TERM is sent earlier, by each process's grace; from then on, no leased process
	// begins. The latest call counts, whether its time is earlier or later, and holds without
	// an agent too. Before the first one, and after a power loss, there is no lease.
	SetLease(until time.Duration)
	// SetLeased changes whether the lease ends a process.
	SetLeased(fence execution.Fence, leased bool)
	// Forget drops the record of an ended process. It ignores a running one.
	Forget(fence execution.Fence)
}

// StartProcess describes a process to run.
type StartProcess struct {
	Run     *orrerypb.RunAttempt // command, identity, limits; must not be modified
	Leased  bool                 // ended when the lease runs out
	Timeout time.Duration        // 0: none
	Grace   time.Duration        // between TERM and KILL
}

// ProcessStarted and ProcessEnded are the Supervisor's answers. Result.Reason says what ended
// it: exit, timeout, cut_off, the reason given to End, or start_failed, with the exit code 127
// of a shell. Result.Output is the tail of its output.
//
// If the machine is why an attempt has not begun and never will, the reason is refused, Result.Started is zero, and
// Result.Output is the cause, such as "too many open files". Such an attempt is placed again. A job's own mistake, such
// as a missing program, is start_failed.
type ProcessStarted struct{ Fence execution.Fence }

type ProcessEnded struct {
	Fence  execution.Fence
	Result execution.Result
}

// ProcessFound is a process that the Supervisor held when the agent booted. All are passed to
// the Executor's constructor.
type ProcessFound struct {
	Run   *orrerypb.RunAttempt
	Ended *execution.Result // nil: it runs
}
