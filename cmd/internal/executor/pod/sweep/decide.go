// Package sweep removes the pods that no supervisor will remove, stops those that a silent member cannot stop, and reports the
// ends that it cannot report.
//
// A [Sweeper] on each member lists the pods, and sends a [Question] about them to the leader, whose [Judge] has the
// state but may have no access to Kubernetes. Without an answer, no pod is touched. [Purge] works without a cluster.
package sweep

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Action is what happens to a pod. One of a later release counts as [Keep].
type Action string

const (
	Keep   Action = ""
	Stop   Action = "stop"   // end it, but leave its finalizer, so that its member can still read its result
	Remove Action = "remove" // delete it with its finalizer
	Report Action = "report" // ask again with its result; the next sweep finds that in the state
)

// Verdict is the decision about a pod.
type Verdict struct {
	Action Action `json:"action,omitzero"`
	Why    string `json:"why,omitzero"` // for the log
}

// Presence is what the leader knows about the member of a pod.
type Presence uint8

const (
	Present Presence = iota // it sweeps its own pods
	Silent                  // it may return, even if it is no longer listed
	Removed                 // it has left, or was deleted
	asking                  // it asks itself, so none of its supervisors holds the pod
)

// progress is what the state knows about the attempt of a pod.
type progress uint8

const (
	open       progress = iota
	cancelling          // it is open until its member confirms the cancellation
	lost                // without a result, which its member may still report
	givenUp             // likewise, and its execution or item is cancelled
	reported            // the state has its result
	deserted            // it was lost when its member left, which may no longer be listed
	forgotten           // it has left the history, or is a test
	unassigned          // its execution does not have it: it was withdrawn before its start, or is from another state
)

// slotOf returns the slot of a pod in its execution, or nil. x may be nil.
func slotOf(c Case, x *orrerypb.ExecutionRecord) *orrerypb.SlotRecord {
	if c.Slot < 0 || c.Slot >= len(x.GetSlots()) {
		return nil
	}
	return x.Slots[c.Slot]
}

// attemptOf returns the attempt of a pod in its execution, or nil. x may be nil.
func attemptOf(c Case, x *orrerypb.ExecutionRecord) *orrerypb.AttemptRecord {
	for _, a := range slotOf(c, x).GetAttempts() {
		if execution.Fence(a.Fence) == c.Fence && a.Member == c.Member {
			return a
		}
	}
	return nil
}

// progressOf finds the attempt of a pod in its execution, which is nil if the state does not have it.
func progressOf(c Case, x *orrerypb.ExecutionRecord) progress {
	slot := slotOf(c, x)
	if a := attemptOf(c, x); a != nil {
		return progressOfAttempt(a, x.Cancelling != "" || slot.Cancelling)
	}
	if kept := slot.GetAttempts(); x == nil || (len(kept) > 0 && c.N < int(kept[0].N)) { // a slot keeps only its latest attempts
		return forgotten
	}
	return unassigned
}

func progressOfAttempt(a *orrerypb.AttemptRecord, cancelled bool) progress {
	switch outcome := execution.Outcome(a.Outcome); {
	case outcome == execution.OutcomeNone && cancelled:
		return cancelling
	case outcome == execution.OutcomeNone:
		return open
	case a.Result != nil:
		return reported
	case a.Reason == string(execution.ReasonShutdown):
		return deserted
	case cancelled:
		return givenUp
	}
	return lost
}

// needsReport reports whether the state waits for the result of a pod, and should take it from the member that asks. The
// arguments are those of [decide].
func needsReport(c Case, x *orrerypb.ExecutionRecord, member Presence) bool {
	attempt := progressOf(c, x)
	switch {
	case c.End == nil, c.End.Unreadable, member == Present:
		return false
	case attempt == reported, attempt == forgotten, attempt == unassigned:
		return false
	case c.End.InDoubt && attempt != open: // Orrery itself may have stopped it
		return false
	case member == Removed && attemptOf(c, x).Admission != 0: // the Dispatcher takes no late result in a removed worker's name
		return attempt == open || attempt == cancelling
	}
	return member != Silent || c.End.Deleted || c.End.Overdue
}

// isAwaitedByRetry reports whether a pod has done the work of a slot that is still open. The next attempt takes its result.
func isAwaitedByRetry(c Case, x *orrerypb.ExecutionRecord) bool {
	isOpen := attemptOf(c, x) != nil && execution.State(slotOf(c, x).State) != execution.StateClosed
	return isOpen && c.End != nil && c.End.Succeeded
}

// decide returns what happens to a pod that needs no report. x is its execution, or nil if the state does not have it.
// Both x and member must have been read after the pod was listed.
func decide(c Case, x *orrerypb.ExecutionRecord, member Presence) Verdict {
	attempt := progressOf(c, x)
	isUnreported := attempt == lost || attempt == givenUp || attempt == deserted
	switch {
	case member == Removed && attempt == open && c.Pending && !c.Gated:
		return stop(c, "its member was removed before it has started") // its report then returns the work to the queue
	case member == Present, attempt == open, isAwaitedByRetry(c, x):
		return Verdict{}
	case isUnreported && c.End != nil && c.End.Succeeded && !c.End.Deleted:
		return removeIfStale(c) // it is the only evidence that the work is done
	case c.Former && (attempt == unassigned || attempt == forgotten):
		return removeIfStale(c) // it may show a run that the recovery has forgotten
	case attempt == unassigned && !c.Gated, attempt == forgotten && c.Elsewhere && member != Removed:
		return Verdict{} // this cluster may be a copy of the disks of the one that runs it
	case attempt == cancelling:
		return stop(c, "its attempt is cancelled, and no supervisor can be reached to stop it")
	case isUnreported && c.Runs && !c.Gated && (member != Silent || attempt == deserted):
		return stop(c, "its attempt is lost, and no supervisor will stop it") // it may yet end by itself, and is then reported
	case member == Removed, attempt == deserted:
		return Verdict{Remove, "its member was removed"}
	case member == asking:
		return Verdict{Remove, "its attempt is over, and no supervisor holds it"}
	case attempt == givenUp:
		return stop(c, "its attempt is cancelled, and its member is silent")
	case attempt == lost && c.Leased:
		return stop(c, "its attempt is lost, and must not overlap with another")
	case attempt == lost:
		return Verdict{}
	case attempt == reported && c.End != nil && !c.End.Deleted:
		return Verdict{} // its member stores the rest of its log when it returns
	}
	return Verdict{Remove, "no result of its attempt is expected, and its member is silent"}
}

func removeIfStale(c Case) Verdict {
	if !c.Stale {
		return Verdict{}
	}
	return Verdict{Remove, "it has been idle for a day, and the cluster cannot record its end"}
}

func stop(c Case, why string) Verdict {
	if c.Stopped { // deleting a pod that has ended would only lose its log
		return Verdict{}
	}
	return Verdict{Stop, why}
}
