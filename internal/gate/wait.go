package gate

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Wait is why a run has not started, or waits for its next attempt. The values are stored, and are part of the API.
type Wait string

// The reasons, in the order in which a run meets them. The zero value means that it does not wait.
const (
	ForJobs      Wait = "wait_for"
	ForApproval  Wait = "approval"
	ForEnabling  Wait = "disabled"
	ForPause     Wait = "pause"
	ForSchedule  Wait = "schedule_paused"
	ForOverlap   Wait = "overlap"  // other runs of its job
	ForBackfill  Wait = "backfill" // its turn
	ForResources Wait = "resources"
	ForScope     Wait = "scope" // a member that its scope allows
	ForMember    Wait = "member"
	ForRetry     Wait = "retry" // its back-off
	ForPing      Wait = "ping"  // it runs elsewhere
)

// Held reports whether the run waits for the end of a pause, or for its job to be enabled.
func (w Wait) Held() bool { return w == ForEnabling || w == ForPause || w == ForSchedule }

// WaitOf returns why an execution waits, or "" if it runs or has ended. The record does not know what the members have,
// so [ForMember] stands for resources and the scope too.
func WaitOf(x *orrerypb.ExecutionRecord) Wait {
	runs := func(slot *orrerypb.SlotRecord) bool {
		return execution.State(slot.GetState()) == execution.StateRunning
	}
	switch p := x.GetProgress(); {
	case x.GetOutcome() != uint32(execution.OutcomeNone), p.GetRunning() > 0, slices.ContainsFunc(x.GetSlots(), runs):
		return ""
	case p.GetBackoff() > 0:
		return ForRetry
	case p.GetHeld() != "":
		return Wait(p.GetHeld())
	case p != nil:
		return ForMember
	case slices.ContainsFunc(x.GetSlots(), func(slot *orrerypb.SlotRecord) bool { return slot.GetN() > 0 }):
		return ForRetry
	case len(x.GetWaitsFor()) > 0:
		return ForJobs
	case AwaitsApproval(x):
		return ForApproval
	case x.GetElsewhere():
		return ForPing
	case x.GetHeld() != "":
		return Wait(x.GetHeld())
	case x.GetReady(), len(x.GetSlots()) > 0:
		return ForMember
	case x.GetBackfill() != 0:
		return ForBackfill
	}
	return ForOverlap
}
