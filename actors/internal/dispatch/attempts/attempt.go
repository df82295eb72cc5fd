package attempts

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Attempt is an attempt that is assigned to a member and has not ended in the state.
type Attempt struct {
	id     execution.AttemptID
	fence  execution.Fence
	member *members.Member

	incarnation uint64           // the member's incarnation when the attempt was assigned
	admission   uint64           // the member's admission at that time; 0 unless the member was a remote worker
	cost        int              // the capacity that the attempt uses on its member; that of a process until the job is known
	holder      placement.Holder // whom cost is charged to; zero until the job is known
	list        queue.List       // whether the attempt is for an item of a list; NoList until that is known

	// These fields are read from the state after the assignment, and are zero until then. The job has the version under
	// which the execution was created.
	execution *orrerypb.ExecutionRecord
	record    *orrerypb.JobRecord
	job       *job.Job
	item      *orrerypb.Item // nil if the attempt is not for an item

	// pacedUntil is the earliest time at which a sick member gets an attempt that was refused before; 0 for other
	// attempts.
	pacedUntil actor.Uptime

	seemedHealthy bool // nothing spoke against the member when it got the attempt; see refusals.go

	// See [Offers].
	offer          actor.Uptime // the offer that the member must answer before the attempt is sent; 0 if there is none
	blocksSiblings bool         // the other attempts of the execution wait for that answer too
	independent    bool         // the attempt is for a slot of a fan-out, and waits for none of the other slots

	assignedHere bool             // the attempt was assigned under this leadership, so no other leader has sent it
	sent         bool             // this leader has sent RunAttempt
	held         bool             // the member has reported that it has the attempt
	refused      bool             // the member has reported that the attempt never started, and never will
	cancelling   execution.Reason // why the attempt must be stopped; "" if it may run
	ended        bool             // the result has arrived, and a Finish command is pending
	losing       bool             // a Lost command is pending
	maybeLost    bool             // an earlier Lost command may still be applied, so the loss must be repeated

	restartable bool // see [isRestartable]
	updated     bool // an edit of the job has changed restartable, so each tick sends UpdateAttempt

	// See orphan.go.
	orphan       bool         // another machine has taken the name of the attempt's member
	leaseEnd     actor.Uptime // when the last lease of an orphan's machine runs out
	markedOrphan bool         // the state has the attempt marked as an orphan
	markPending  bool         // a MarkOrphan command is pending
}

// ID returns the attempt's execution, slot and number.
func (a *Attempt) ID() execution.AttemptID { return a.id }

// MemberName returns the name of the member to which the attempt is assigned.
func (a *Attempt) MemberName() string { return a.member.Name }

// Job returns the attempt's job, which must not be modified. It is nil until the execution has been read.
func (a *Attempt) Job() *job.Job { return a.job }

// List returns the kind of list that the attempt's execution works through. It is NoList until that is known.
func (a *Attempt) List() queue.List { return a.list }

// IsBeingLost reports whether a command that declares the attempt lost is pending, or may have been applied.
func (a *Attempt) IsBeingLost() bool { return a.losing || a.maybeLost }

// SetWaiter tells a new attempt what kind of waiter its slot was in the queue, and in what kind of list.
func (a *Attempt) SetWaiter(kind queue.Kind, list queue.List) {
	a.list = list
	a.independent = kind == queue.Item
}

func (a *Attempt) ref() *orrerypb.AttemptRef { return wire.FromAttempt(a.id, a.fence) }

// occupiesMember reports whether the attempt is on its member or on the way there, instead of waiting at the leader.
func (a *Attempt) occupiesMember() bool { return a.sent || a.held }

// isUndelivered reports whether the machine that now has the member's name has yet to confirm the attempt.
func (a *Attempt) isUndelivered() bool { return !a.held && !a.orphan }

// unstarted reports whether it is certain that the attempt has not started. An attempt that an earlier leader has
// assigned may have been sent by that leader, so only its member can tell.
func (a *Attempt) unstarted() bool { return a.refused || (a.assignedHere && !a.occupiesMember()) }

// isRestartable reports whether the loss of an attempt could let other work start in its place: a retry, the job's next
// execution, the next slot of a fan-out, or another job that gets its resources. A member stops such an attempt of an
// exclusive job when its lease runs out, so that the two never overlap.
func isRestartable(j job.Job, x *orrerypb.ExecutionRecord, id execution.AttemptID) bool {
	if j.OnLost == job.OnLostWait {
		return false
	}
	for name := range j.Uses {
		if !placement.BuiltinResource(name) {
			return true
		}
	}
	return limitsOverlap(j) || lossStartsNextSlot(j, x.GetProgress(), id.Slot) ||
		(j.OnLost == job.OnLostRetry && j.Retry.Again(id.N, execution.OutcomeLost))
}

// limitsOverlap reports whether a job limits how many of its executions run at once, counting those that were lost.
func limitsOverlap(j job.Job) bool {
	return j.Overlap != job.OverlapAllow || j.MaxParallel > 0
}

// lossStartsNextSlot reports whether losing a slot of a fan-out may start a later slot that the job's key parallel
// holds back. p is nil for an execution that does not fan out.
func lossStartsNextSlot(j job.Job, p *orrerypb.Progress, slot int) bool {
	return p.GetParallel() < p.GetSlots() && slot+1 < int(p.GetSlots()) && j.StopAfter != 1
}
