package work

import (
	"bytes"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A member begins the output of an HTTP call that got no response with one of these phrases. Stored results have them,
// so they must not change. Releases up to 1.2.0 wrote UnansweredPhrase in both cases.
const (
	NotSentPhrase    = "call not sent: "
	UnansweredPhrase = "call failed: "
)

// CallNotSent reports whether an attempt is an HTTP call that has ended before it had a connection, and so has had no
// effect. a may be nil.
func CallNotSent(a *orrerypb.AttemptRecord) bool { return failedWith(a, NotSentPhrase) }

// MayHaveSentCall reports whether an execution has an attempt for which [CallNotSent] is false.
func MayHaveSentCall(x *orrerypb.ExecutionRecord) bool {
	return slices.ContainsFunc(x.GetSlots(), func(s *orrerypb.SlotRecord) bool {
		return slices.ContainsFunc(s.Attempts, func(a *orrerypb.AttemptRecord) bool { return !CallNotSent(a) })
	})
}

// CallUnanswered reports whether an attempt is an HTTP call that may have been sent, and has failed without a response,
// as when its connection is reset. It is false for a call that was aborted, as by a timeout. a may be nil.
func CallUnanswered(a *orrerypb.AttemptRecord) bool {
	return execution.Reason(a.GetReason()) == execution.ReasonExit && failedWith(a, UnansweredPhrase)
}

// failedWith looks at the first line of a failed attempt's output, which is the member's and never the job's.
func failedWith(a *orrerypb.AttemptRecord, phrase string) bool {
	return !a.GetResult().GetSucceeded() && bytes.HasPrefix(a.GetResult().GetOutput(), []byte(phrase))
}
