package explain

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A lost attempt may have done its work. All that offers a retry says so, with what this file finds.

// MayStillReport returns a disconnected worker that may come back with the result of a lost execution, or "".
func (c Cluster) MayStillReport(r *orrerypb.ExecutionRecord) string {
	if i := slices.IndexFunc(r.GetSlots(), c.isLostInSilence); i >= 0 && r.GetRepairedBy() == 0 {
		return r.GetSlots()[i].GetMember()
	}
	return ""
}

// isLostInSilence reports whether a slot has ended as lost on a remote worker that has been silent since.
func (c Cluster) isLostInSilence(s *orrerypb.SlotRecord) bool {
	if len(s.GetAttempts()) == 0 || orrery.Outcome(s.GetOutcome()) != orrery.OutcomeLost {
		return false
	}
	last := s.GetAttempts()[len(s.GetAttempts())-1]
	return orrery.Reason(last.GetReason()) == orrery.ReasonSilent && last.GetResult() == nil &&
		slices.ContainsFunc(c.Disconnected, func(m orrery.Candidate) bool { return m.Member == s.GetMember() })
}

// SucceededLate returns an attempt of an execution that has succeeded after its loss was final, or nil.
func SucceededLate(r *orrerypb.ExecutionRecord) *orrerypb.AttemptRecord {
	for _, s := range r.GetSlots() {
		for _, a := range s.GetAttempts() {
			if a.GetLate() && a.GetResult().GetSucceeded() {
				return a
			}
		}
	}
	return nil
}

// AboutLosses says what is known of an execution's lost attempts, in a sentence each.
func (c Cluster) AboutLosses(r *orrerypb.ExecutionRecord) (sentences []string) {
	if member := c.MayStillReport(r); member != "" {
		sentences = append(sentences,
			member+" is disconnected, and may still come back with the result: a retry could repeat its work.")
	}
	if a := SucceededLate(r); a != nil {
		sentences = append(sentences,
			fmt.Sprintf("Attempt %d was declared lost, but has succeeded on %s.", a.GetN(), a.GetMember()))
	}
	return sentences
}
