package explain

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A lost attempt may have done its work. All that offers a retry says so, with what this file finds.

// maxRepairs is how far a line of repairs is followed: each is one more read, and people give up much sooner.
const maxRepairs = 20

// Losses is what is known of the lost attempts of an execution, and of those whose work it has taken over as a repair.
type Losses struct {
	Away    string // a disconnected worker that may come back with a lost attempt; "" if none
	Deleted string // a member that was deleted before it reported the end of an attempt; "" if none

	// Attempts that have ended after their loss was final. Stopped: by the leader, when its member came back.
	Succeeded, Failed, Stopped LateEnd

	of      uint64 // the execution
	isPlain bool   // its sentences have no marks
}

// LateEnd is an attempt with a late result. The zero value means that there is none.
type LateEnd struct {
	Execution uint64
	Attempt   *orrerypb.AttemptRecord
}

// LossesOf is [Cluster.Losses] for a caller that explains nothing else. Its sentences are plain text.
func LossesOf(c *gateway.Client, r *orrerypb.ExecutionRecord) Losses {
	l := Cluster{State: state{c}, Disconnected: c.Disconnected()}.Losses(r)
	l.isPlain = true
	return l
}

// Losses returns the losses of an execution, which must have its slots. r may be nil.
func (c Cluster) Losses(r *orrerypb.ExecutionRecord) Losses {
	l := Losses{of: r.GetId()}
	for x, left := r, maxRepairs; x != nil && left > 0; x, left = c.peek(x.GetRepairs()), left-1 {
		for _, s := range x.GetSlots() {
			if x != r && !takesOver(r, x, s) {
				continue
			}
			if l.Away == "" && r.GetRepairedBy() == 0 && c.isLostInSilence(s) {
				l.Away = s.GetMember()
			}
			if x == r && r.GetRepairedBy() == 0 && isLostFor(s, execution.ReasonShutdown) {
				l.Deleted = s.GetMember()
			}
			for _, a := range s.GetAttempts() {
				l.add(x, a)
			}
		}
	}
	return l
}

// add keeps the first late result of each kind.
func (l *Losses) add(x *orrerypb.ExecutionRecord, a *orrerypb.AttemptRecord) {
	var end *LateEnd
	switch reason := execution.Reason(a.GetResult().GetReason()); {
	case !a.GetLate():
	case a.GetResult().GetSucceeded():
		end = &l.Succeeded
	case reason == execution.ReasonSilent:
		end = &l.Stopped
	case reason == execution.ReasonExit, reason == execution.ReasonTimeout, reason == execution.ReasonResults:
		end = &l.Failed
	}
	if end != nil && end.Attempt == nil {
		*end = LateEnd{x.GetId(), a}
	}
}

// takesOver reports whether a repair stands for a slot of an earlier execution in its line, and has not run it with
// success.
func takesOver(repair, earlier *orrerypb.ExecutionRecord, s *orrerypb.SlotRecord) bool {
	isItem := func(item *orrerypb.Item) bool { return item.GetIndex() == s.GetItem().GetIndex() }
	isLeft := func(row *orrerypb.ItemRow) bool {
		return row.GetIndex() == s.GetItem().GetIndex() && items.StateOf(row).Left()
	}
	hasItems := earlier.GetProgress().GetItems()
	switch {
	case repair.GetMarked():
		return true
	case execution.Outcome(repair.GetOutcome()) == execution.OutcomeSucceeded,
		execution.Reason(repair.GetReason()) == execution.ReasonResumed:
		return false
	case repair.GetProgress() != nil && slices.ContainsFunc(repair.GetOthers(), isLeft):
		return true
	case repair.GetProgress() != nil && len(repair.GetSlots()) == 0:
		return false
	case len(repair.GetSlots()) == 0:
		return !hasItems || len(repair.GetRerun()) == 0 || slices.ContainsFunc(repair.GetRerun(), isItem)
	}
	return slices.ContainsFunc(repair.GetSlots(), func(again *orrerypb.SlotRecord) bool {
		same := len(earlier.GetSlots()) == 1 || again.GetMember() == s.GetMember()
		if hasItems {
			same = isItem(again.GetItem())
		}
		return same && execution.Outcome(again.GetOutcome()) != execution.OutcomeSucceeded
	})
}

// peek returns an execution with its slots, or nil if id is 0 or it cannot be read.
func (c Cluster) peek(id uint64) *orrerypb.ExecutionRecord {
	if id == 0 || c.State == nil {
		return nil
	}
	x, err := c.State.PeekExecution(id)
	if err != nil {
		return nil
	}
	return x
}

// LastRepair returns the last in the line of an execution's repairs, or the execution if it has none. Only that one can
// be retried or marked as done. The result is nil if r is, or if a repair has left the history.
func (c Cluster) LastRepair(r *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	for range maxRepairs {
		if r.GetRepairedBy() == 0 {
			return r
		}
		r = c.peek(r.GetRepairedBy())
	}
	return nil
}

// isLostInSilence reports whether a slot has ended as lost on a remote worker that has been silent since.
func (c Cluster) isLostInSilence(s *orrerypb.SlotRecord) bool {
	return isLostFor(s, execution.ReasonSilent) &&
		slices.ContainsFunc(c.Disconnected, func(m placement.Candidate) bool { return m.Member == s.GetMember() })
}

// isLostFor reports whether a slot (one item's or member's part of an execution) has ended as lost for the given
// reason, without a result from its last attempt.
func isLostFor(s *orrerypb.SlotRecord, reason execution.Reason) bool {
	return execution.Outcome(s.GetOutcome()) == execution.OutcomeLost && work.EndedUnseen(s, reason)
}

// AboutRetry says why a retry may repeat work, in a sentence each.
func (l Losses) AboutRetry() (sentences []string) {
	if l.Away != "" {
		sentences = append(sentences,
			l.Away+" is disconnected, and may still reconnect and report the result: a retry could repeat its work.")
	}
	if l.Deleted != "" {
		sentences = append(sentences,
			l.Deleted+" was deleted, so the command may have finished or may still be running: "+
				"check that machine before you retry.")
	}
	if l.Succeeded.Attempt != nil {
		sentences = append(sentences, l.describe(l.Succeeded, "has succeeded"))
	}
	return sentences
}

// AboutDone says what may still contradict a mark as done, in a sentence each.
func (l Losses) AboutDone() (sentences []string) {
	if l.Away != "" {
		sentences = append(sentences, l.Away+" is disconnected, and may still reconnect and report the lost attempt: "+
			"the result will be ignored, and if the attempt is still running, it is stopped unless its delivery is "+
			"at_least_once.")
	}
	if l.Failed.Attempt != nil {
		sentences = append(sentences, l.describe(l.Failed, "has failed"))
	}
	return sentences
}

func (l Losses) describe(end LateEnd, how string) string {
	attempt := fmt.Sprintf("Attempt %d", end.Attempt.GetN())
	if end.Execution != l.of {
		attempt += " of " + formatExecution(end.Execution)
	}
	if l.isPlain {
		attempt = unmarked(attempt)
	}
	return fmt.Sprintf("%s was declared lost, but %s on %s.", attempt, how, end.Attempt.GetMember())
}

// aboutLosses says all that is known of an execution's losses, in a sentence each.
func (c Cluster) aboutLosses(r *orrerypb.ExecutionRecord) (sentences []string) {
	l := c.Losses(r)
	if r.GetMarked() {
		sentences = l.AboutDone()
		l.Away = ""
	} else if l.Failed.Attempt != nil {
		sentences = append(sentences, l.describe(l.Failed, "has failed"))
	}
	if l.Stopped.Attempt != nil {
		sentences = append(sentences, l.describe(l.Stopped, "ran until it was stopped"))
	}
	sentences = append(sentences, l.AboutRetry()...)
	if l.Succeeded.Attempt != nil && isBroken(r) {
		sentences = append(sentences,
			fmt.Sprintf("If that attempt did all the work, run orrery execution done %d instead of a retry.",
				r.GetId()))
	}
	return sentences
}
