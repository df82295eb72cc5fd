package work

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Doubt is a reason why work may have happened although its execution has not succeeded, or why it may no longer be
// wanted. The zero value means that there is none.
type Doubt string

// The doubts.
const (
	Unseen        Doubt = "unseen"         // its member went silent or was deleted
	LateSuccess   Doubt = "late_success"   // an attempt reported a success after its loss was final
	BeforeRestore Doubt = "before_restore" // a restore has ended it
	Unwitnessed   Doubt = "unwitnessed"    // it is from a snapshot, and nobody knows what was done after that
	CallSent      Doubt = "call_sent"      // it is a call with an effect, may have been sent, and got no response
	SameValues    Doubt = "same_values"    // a retry would change its values to those with which another run has succeeded
	Twin          Doubt = "twin"           // a person has booked or started another run that may be meant as the same work
	RedoFailed    Doubt = "redo_failed"    // its input was wrong, and the redo of an earlier job has not succeeded yet
	LaterJobRan   Doubt = "later_job_ran"  // a job that would follow has been run by hand for the same date
	Overtaken     Doubt = "overtaken"      // it is a roll or has latest_only, and a later run has succeeded
)

// IsAboutEnd reports whether a doubt comes from the way in which an execution has ended, and not from other executions.
func (d Doubt) IsAboutEnd() bool {
	return d == Unseen || d == LateSuccess || d == BeforeRestore || d == CallSent
}

// HasDoubt reports whether a standing, which may be nil, has a doubt of the given kind.
func HasDoubt(s *orrerypb.Standing, kind Doubt) bool {
	return slices.ContainsFunc(s.GetDoubts(), func(d *orrerypb.Doubt) bool { return Doubt(d.Kind) == kind })
}

// abortsCall lists the reasons for which a call ends without a response although it may have been sent.
var abortsCall = []execution.Reason{
	execution.ReasonTimeout, execution.ReasonRestarted, execution.ReasonShutdown, execution.ReasonCutOff,
	execution.ReasonDeadline, execution.ReasonUser, execution.ReasonReplaced,
}

// DoubtOfSlot returns why a slot that has not succeeded may still have done its work, or "". isCall says that the job
// makes a request that is not safe to repeat, such as an HTTP POST.
func DoubtOfSlot(s *orrerypb.SlotRecord, isCall bool) Doubt {
	if len(s.Attempts) == 0 || s.N == 0 || execution.Outcome(s.Outcome) == execution.OutcomeSucceeded {
		return ""
	}
	succeededLate := func(a *orrerypb.AttemptRecord) bool { return a.Late && a.Result.GetSucceeded() }
	switch {
	case slices.ContainsFunc(s.Attempts, succeededLate):
		return LateSuccess
	case EndedUnseen(s, execution.ReasonSilent), EndedUnseen(s, execution.ReasonShutdown):
		return Unseen
	case isCall && lacksResponse(s.Attempts):
		return CallSent
	}
	return ""
}

// lacksResponse reports whether the latest of a call's attempts that may have been sent got no response. Later attempts
// that were not sent change nothing: a server that has crashed during the call also refuses the retry's connection.
func lacksResponse(attempts []*orrerypb.AttemptRecord) bool {
	for _, a := range slices.Backward(attempts) {
		if !CallNotSent(a) {
			return CallUnanswered(a) || slices.Contains(abortsCall, execution.Reason(a.Reason))
		}
	}
	return false
}
