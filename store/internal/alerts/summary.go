package alerts

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// maxNoticeSlots is the number of slots at which a notification stops listing more. Only the slot that decided the
// outcome is added beyond it.
const maxNoticeSlots = 100

// MaxNoticeItem is how many characters of an item's text a notification keeps: enough to recognize the item.
const MaxNoticeItem = 128

// MaxNoticeAbsent is how many absent members a notification names: as many as fit into a sentence.
const MaxNoticeAbsent = 10

// summaryOf returns the reduced copy of an execution that a notification carries. The copy is never larger than the
// execution's record.
func summaryOf(tx *txn.Tx, x *txn.Execution) *orrerypb.ExecutionRecord {
	summary := &orrerypb.ExecutionRecord{
		Id:          x.Id,
		JobName:     x.JobName,
		Cause:       x.Cause,
		DueNs:       x.DueNs,
		Date:        x.Date,
		StartedNs:   x.StartedNs,
		Outcome:     x.Outcome,
		Reason:      x.Reason,
		SkippedToNs: x.SkippedToNs,
		Watch:       x.Watch,
		WaitsFor:    x.WaitsFor,
		Pause:       x.Pause,
		Scope:       x.Scope,
		Elsewhere:   x.Elsewhere,
		Progress:    proto.CloneOf(x.Progress),
		Problem:     x.Problem,
	}
	summary.FormerOutcome = x.FormerOutcome
	SummarizeAbsent(summary, x)
	if gate.AwaitsApproval(x.ExecutionRecord) {
		// The digest identifies the request for approval, which is only sent while it is unanswered.
		summary.Approval = &orrerypb.Approval{Digest: x.Approval.Digest}
	}
	summary.Backfill = x.Backfill
	summary.Held = x.Held
	summary.HeldBy = x.HeldBy
	addOrigin(tx, summary, x)
	addSlots(tx, summary, x)
	return summary
}

// addSlots adds the outcomes of an execution's slots to its summary. Only the decisive slot, which is the first with
// the execution's own outcome, keeps its output.
func addSlots(tx *txn.Tx, summary *orrerypb.ExecutionRecord, x *txn.Execution) {
	decisive := max(0, slices.IndexFunc(x.Slots, func(s *orrerypb.SlotRecord) bool { return s.Outcome == x.Outcome }))
	for i, slot := range x.Slots {
		if i != decisive && len(summary.Slots) >= maxNoticeSlots {
			continue
		}
		// A fan-out lists only its failed slots. The counts in Progress cover the rest.
		if i != decisive && x.Progress != nil && !facts.IsFailure(slot.Outcome) {
			continue
		}
		copied := &orrerypb.SlotRecord{N: slot.N, Member: slot.Member, Outcome: slot.Outcome}
		if slot.Item != nil {
			copied.Item = &orrerypb.Item{
				Index: slot.Item.Index,
				Text:  fmt.Sprintf("%.*s", MaxNoticeItem, slot.Item.Text),
			}
		}
		if last := facts.LastAttempt(slot); last != nil {
			copied.Attempts = []*orrerypb.AttemptRecord{last}
			if i != decisive {
				copied.Attempts[0] = withoutOutput(last)
			}
		}
		summary.Slots = append(summary.Slots, copied)
	}
}

// addOrigin adds to a summary what the execution was started for: its given values, with only the names of secret
// values, and the key and source of its booking. An execution without a booking of its own shows the booking of the
// first execution of its chain.
func addOrigin(tx *txn.Tx, summary *orrerypb.ExecutionRecord, x *txn.Execution) {
	first := x
	if facts.BookingKeyOf(x.ExecutionRecord) == "" && x.Root != 0 && x.Root != x.Id {
		first = cmp.Or(tx.Execution(x.Root), x)
	}
	summary.Booking = facts.BookingKeyOf(first.ExecutionRecord)
	summary.Source = first.Source
	summary.Given = values.WithoutSecrets(x.Given)
}

// SummarizeAbsent adds to a summary the members that a run on all members has left out because they were absent: their
// total number, and the first [MaxNoticeAbsent] names.
func SummarizeAbsent(summary *orrerypb.ExecutionRecord, x *txn.Execution) {
	summary.Absent = x.Absent[:min(len(x.Absent), MaxNoticeAbsent)]
	summary.AbsentCount = x.AbsentCount
}

// withoutOutput returns a copy of an attempt that says only where and when the attempt ran, and how it ended.
func withoutOutput(a *orrerypb.AttemptRecord) *orrerypb.AttemptRecord {
	end := &orrerypb.AttemptRecord{
		N:          a.N,
		Member:     a.Member,
		AssignedNs: a.AssignedNs,
		EndedNs:    a.EndedNs,
		Outcome:    a.Outcome,
		Reason:     a.Reason,
	}
	if r := a.Result; r != nil {
		end.Result = &orrerypb.Result{
			Succeeded:  r.Succeeded,
			ExitCode:   r.ExitCode,
			Reason:     r.Reason,
			StartedNs:  r.StartedNs,
			FinishedNs: r.FinishedNs,
		}
	}
	return end
}
