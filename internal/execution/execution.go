package execution

import (
	"fmt"
	"time"
)

// ID identifies an execution. IDs come from a counter in the replicated state: they
// are unique and increase with each new execution. The state admits one execution per Cause,
// such as a due time, a request or a parent.
type ID uint64

// AttemptID identifies one attempt of an execution on one of its slots.
type AttemptID struct {
	Execution ID
	Slot      int // index among the chosen members, from 0; unrelated to Candidate.Slots
	N         int // from 1
}

func (a AttemptID) String() string { return fmt.Sprintf("%d.%d.%d", a.Execution, a.Slot, a.N) }

// Fence invalidates messages from former holders of a slot. It is a counter in the replicated
// state, incremented by each assignment, and unique to an attempt.
type Fence uint64

// CauseKind says why an execution exists.
type CauseKind uint8

const (
	CauseScheduled CauseKind = iota // its due time came
	CauseCatchUp                    // its due time passed while the scheduler could not fire
	CauseManual                     // requested by a user
	CauseChain                      // the jobs it needs have ended
	CauseBackfill                   // a user requested a past due time
	CauseBoot                       // a member's machine booted; the execution runs on that member
	CauseBooking                    // a call, a file, a message, or a user with a key or a time
	CauseRepair                     // it takes the place of one that did not succeed
	CausePing                       // a run elsewhere that no due time waited for
)

// Outcome is how an execution, or one of its slots, ended. OutcomeNone means that it is still
// open.
type Outcome uint8

const (
	OutcomeNone Outcome = iota
	OutcomeSucceeded
	OutcomeFailed
	OutcomeLost
	OutcomeCancelled
	OutcomeSkipped
)

// State is the state of an execution.
type State uint8

const (
	StateQueued     State = iota // waits for its turn or for a member
	StateRunning                 // an attempt is assigned
	StateBackoff                 // every open slot waits for its next attempt
	StateCancelling              // no further attempts; waits for the current ones to end
	StateClosed                  // has an Outcome
)

// Reason says why something ended or was not done.
type Reason string

// IsLoss reports whether a member that gives this reason has lost an attempt: a restart, an expired lease or a shutdown has
// ended it.
func IsLoss(r Reason) bool { return r == ReasonRestarted || r == ReasonCutOff || r == ReasonShutdown }

const (
	ReasonNone          Reason = ""
	ReasonExit          Reason = "exit"           // the process ended with a code that is not 0
	ReasonTimeout       Reason = "timeout"        // Timeout of the attempt
	ReasonDeadline      Reason = "deadline"       // Deadline of the execution
	ReasonStartDeadline Reason = "start_deadline" // StartDeadline passed before an attempt could start
	ReasonUser          Reason = "user"           // cancelled by a user
	ReasonReplaced      Reason = "replaced"       // replaced by a newer execution
	ReasonOverlap       Reason = "overlap"        // an older execution was open
	ReasonQueueFull     Reason = "queue_full"
	ReasonMisfire       Reason = "misfire"      // due while the scheduler could not fire, and skipped by policy
	ReasonPaused        Reason = "paused"       // due in a pause, or settled by an edit while the scheduler was paused
	ReasonDisabled      Reason = "disabled"     // the child of a chain was disabled
	ReasonEarly         Reason = "early"        // the child of a chain had not reached its StartsAt
	ReasonDeleted       Reason = "deleted"      // the job was deleted
	ReasonCutOff        Reason = "cut_off"      // the member lost its lease and ended the process itself
	ReasonSilent        Reason = "silent"       // no heartbeat for lost_after
	ReasonRestarted     Reason = "restarted"    // the member or its supervisor restarted and does not know the attempt
	ReasonRefused       Reason = "refused"      // the member refused to start it
	ReasonShutdown      Reason = "shutdown"     // the member was stopped or deleted
	ReasonStartFailed   Reason = "start_failed" // the process could not be started
	ReasonOver          Reason = "over"         // the job had expired, or was ephemeral and done
	ReasonRestored      Reason = "restored"     // dropped by a restore: it may have run since the backup
	ReasonUnmet         Reason = "unmet"        // the jobs in WaitFor had not ended as required within WaitLimit
	ReasonParameters    Reason = "parameters"   // a value was missing or wrong; never retried
	ReasonResults       Reason = "results"      // the command wrote results that are malformed or too long
	ReasonNoPing        Reason = "no_ping"      // a job elsewhere did not report a run in time
	ReasonPiledUp       Reason = "piled_up"     // too many runs of the job were waiting already
	ReasonElsewhere     Reason = "elsewhere"    // the cluster cannot start it, as the job runs elsewhere
	ReasonResumed       Reason = "resumed"      // a repair or manual run was withdrawn, as the lost execution has continued
	ReasonIncomplete    Reason = "incomplete"   // none of its own items failed, but others of its run are not done
	ReasonRejected      Reason = "rejected"     // a person refused the approval
	ReasonUnapproved    Reason = "unapproved"   // nobody approved it in time

	// ReasonUnplaced means that an execution has waited longer than MisfireAfter for a member:
	// none matches, or the matching ones are full. It also marks a due time that was skipped
	// because it could wait no longer, or because another one was already waiting.
	ReasonUnplaced Reason = "unplaced"
)

// Reasons lists all reasons except ReasonNone.
var Reasons = []Reason{
	ReasonExit, ReasonTimeout, ReasonDeadline, ReasonStartDeadline, ReasonUser,
	ReasonReplaced, ReasonOverlap, ReasonQueueFull, ReasonMisfire, ReasonUnplaced,
	ReasonPaused, ReasonDisabled, ReasonEarly, ReasonDeleted, ReasonCutOff,
	ReasonSilent, ReasonRestarted, ReasonRefused, ReasonShutdown, ReasonStartFailed,
	ReasonOver, ReasonRestored, ReasonUnmet, ReasonParameters,
	ReasonResults, ReasonNoPing, ReasonElsewhere, ReasonPiledUp, ReasonResumed,
	ReasonIncomplete, ReasonRejected, ReasonUnapproved,
}

// Result is how an attempt ended, as reported by its member.
type Result struct {
	Succeeded bool
	ExitCode  int
	Reason    Reason
	Started   time.Time // by the member's clock
	Finished  time.Time
	Output    []byte // the tail, at most MaxChainOutput bytes; records keep MaxOutputTail of it
	Truncated bool   // the output was longer
	Excerpt   []byte // of a failure: at most MaxOutputTail bytes of output that explain it; nil: Output serves as that

	Results map[string]string // see ParseResults; nil: none
	Handed  *Handed           // nil: no job runs after it, or its member is of an earlier release
	Cost    Cost              // zero unless it ran a command

	RetryAfter time.Duration // that the server of a failed HTTP call has asked for; 0: none
}

// Handed is what only the jobs after an attempt get.
type Handed struct {
	Output []byte            // at most MaxChainOutput bytes; nil: the same as in the Result
	Stdout []byte            // the end of that stream alone; nil: the same as Output
	Cut    bool              // that stream was longer
	Sealed map[string][]byte // by path, the results that are masked, and their masked parts

	NoStdout bool // that stream is empty, although Output is not
}

// MaxOutputTail is how many bytes of output a record keeps: enough for the error message, and
// small enough for a hundred thousand records in memory.
const MaxOutputTail = 1 << 10

// MaxChainOutput is how many bytes of a parent's output its children receive.
const MaxChainOutput = 4 << 10
