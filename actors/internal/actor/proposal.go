package actor

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MaxEntryBytes bounds the commands in one log entry to what the log's disk writes efficiently.
const MaxEntryBytes = 1 << 20

// Propose asks the Proposer to submit a command to the log. The answer is Proposed.
type Propose struct {
	ReplyTo string // the name of the actor that gets the answer
	Ref     uint64 // chosen by the sender, and returned in the answer
	Term    uint64 // the leadership in which the command was computed
	Command *orrerypb.Command
	More    bool // the sender's next message is a Propose in the same term, which may share the entry
}

// Proposed reports the outcome of a Propose or a FireDue.
type Proposed struct {
	Ref    uint64
	Fate   Fate
	Answer *orrerypb.Answer  // what Apply answered; set only with FateApplied
	Job    *orrerypb.JobView // the job that a client wrote or ran, in its new state; nil if there is no such job

	Overloaded bool // in the answer to a FireDue: some of its calls had to wait for free capacity
}

// Fate is the outcome of a proposal.
type Fate uint8

// The outcomes of a proposal.
const (
	FateApplied Fate = iota // the command was applied; the answer says what it did
	FateRefused             // the command will never be applied
	FateUnknown             // the command may have been applied, or may be applied later
)

// TookEffect reports whether the state has carried out a command. FateApplied alone does not prove that: an entry that
// is committed under another leadership is void, and its commands are answered with an error.
func TookEffect(m Proposed) bool {
	if m.Fate != FateApplied {
		return false
	}
	code := check.Code(m.Answer.GetCode())
	return code != check.Unavailable && code != check.Unknown
}
