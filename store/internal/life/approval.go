package life

import (
	"bytes"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A run of a job with approval asks a question, and waits in a lane of its own, where the overlap policy does not see
// it. An answer holds for the subject of that question. Until the run has slots, another subject takes it back.
//
//	wait_for ──▶ unanswered ──approve──▶ pause, overlap, member ──▶ slots
//	              │  ▲   ▲                        │
//	              │  └───┴──── another subject ───┘
//	              └──▶ rejected, expired

// ApprovalRule returns the current rule of a job with its defaults, or nil if an execution needs no approval.
func ApprovalRule(tx *txn.Tx, j *txn.Job, x *txn.Execution) *orrerypb.ApprovalRule {
	if j.Deleted || !j.Def.Job.Approval.Required || x.Elsewhere || !tx.Has(feature.Approvals) {
		return nil
	}
	if x.Repairs != 0 && tx.Knob("start-unapproved") {
		return nil
	}
	rule := proto.CloneOf(j.Def.Record.Job.Approval)
	rule.WithinNs = int64(j.Def.Job.Approval.Limit())
	return rule
}

// awaitApproval is [ask] for an execution that has just passed wait_for. If too many wait already, it skips
// the execution, and reports that as a wait too.
func awaitApproval(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	rule := ApprovalRule(tx, j, x)
	if rule == nil || x.Approval != nil || !asksTooMany(tx, j, x) {
		return ask(tx, j, x)
	}
	x.Approval = &orrerypb.Approval{Rule: rule, AskedNs: tx.At, UntilNs: tx.At} // tells this limit from the others
	alerts.ReportMissed(tx, j, x, orrery.ReasonPiledUp)
	Skip(tx, x, orrery.ReasonPiledUp, 0)
	return true
}

// asksTooMany reports whether an execution would exceed [gate.MaxUnapproved].
func asksTooMany(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	hasOwnLimit := func(id uint64) bool {
		run := tx.Execution(id)
		return run.Backfill != 0 || run.Booking != ""
	}
	if j.Unapproved < gate.MaxUnapproved || hasOwnLimit(x.Id) {
		return false
	}
	return len(slices.DeleteFunc(unapprovedIDs(tx.KV, j.Uid), hasOwnLimit)) >= gate.MaxUnapproved
}

// unapprovedIDs returns the executions of a job that wait for an approval, oldest first.
func unapprovedIDs(t *kv.Tx, uid uint64) []uint64 {
	return records.AllIDs(t, records.Queued.Of(uid, index.LaneUnapproved))
}

// ask makes an execution without slots wait, unless it needs no approval or has one for what it would run now. It
// reports whether the execution waits.
func ask(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	rule := ApprovalRule(tx, j, x)
	if rule == nil {
		return false
	}
	former, question := x.Approval, questionOf(tx, x, rule)
	isSame := former != nil && (bytes.Equal(former.Subject, question.Subject) || tx.Knob("keep-approval"))
	switch {
	case !isSame:
		requestApproval(tx, j, x, question)
	case former.DecidedNs != 0:
		return false
	default:
		if former.Rule.WithinNs != rule.WithinNs {
			x.Revision++
		}
		former.Rule = rule
		setTerms(tx, j, x)
		tx.Save(x)
	}
	return true
}

// AskAgain is [ask] for an execution that has its turn, and gives that up if it has to wait.
func AskAgain(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	waits := ask(tx, j, x)
	if waits {
		StartQueued(tx, j)
	}
	return waits
}

// requestApproval makes an execution wait for the answer to a new question.
func requestApproval(tx *txn.Tx, j *txn.Job, x *txn.Execution, question *orrerypb.Approval) {
	if former := x.Approval; former != nil {
		question.AskedAgain = former.AskedAgain + 1
		question.Barred = former.Barred
	}
	question.AskedNs = tx.At
	question.AskedTerm = tx.State.Term
	// Clients never get the subject: they could guess masked options from it.
	question.Digest = fmt.Sprintf("%016x", owed.DigestOf(fmt.Append(nil, x.Id, tx.At, question.AskedAgain)))
	x.Approval = question
	x.Held = ""
	x.HeldBy = ""
	x.WasHeld = true
	setTerms(tx, j, x)
	takeBack(tx, x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Held, Reason: string(gate.ForApproval)})
	tx.EmitExecution(x, &orrerypb.Event{Kind: gate.EventAsked})
	notifyApprovers(tx, j, x)
}

// setTerms updates who may answer the open question of an execution, and until when.
func setTerms(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	x.Approval.Barred = barredFrom(tx, j, x)
	SetAnswerDeadline(x)
}

func SetAnswerDeadline(x *txn.Execution) {
	a := x.Approval
	a.UntilNs = facts.AddCapped(a.AskedNs, a.Rule.WithinNs)
	if limit := int64(x.Def.Job.StartDeadline); limit > 0 && x.Backfill == 0 {
		a.UntilNs = min(a.UntilNs, facts.AddCapped(x.CreatedNs, index.StartWithin(x.ExecutionRecord, limit)))
	}
}

// EndQuestion passes an execution that no longer waits for an approval on to the next condition. Its deadline counts
// from now.
func EndQuestion(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	x.Revision++
	x.ReleasedNs = tx.At
	x.ReleasedTerm = tx.State.Term
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.HoldEnded})
	if !AwaitAgain(tx, j, x) {
		proceed(tx, j, x, nil)
	}
}

// MayAsk reports whether an execution has passed wait_for, and has no slots yet.
func MayAsk(x *txn.Execution) bool {
	return !x.Closed() && !facts.HasSlots(x.ExecutionRecord) && !facts.AwaitsJobs(x.ExecutionRecord)
}

// dropQuestions lets the executions continue that wait for an approval which their job no longer demands.
func dropQuestions(tx *txn.Tx, j *txn.Job) {
	if j.Unapproved == 0 || j.Def.Job.Approval.Required {
		return
	}
	for _, id := range unapprovedIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x != nil && !x.Closed() { // an earlier one may have ended it
			x.Approval = nil
			EndQuestion(tx, j, x)
		}
	}
}

// reviewAfterRepair asks again for the executions in the tree of x that its end has changed, if that end has replaced
// another. The tree must be saved.
func reviewAfterRepair(tx *txn.Tx, x *txn.Execution) {
	if !tx.Has(feature.Approvals) || (x.Repairs == 0 && !facts.IsReopened(x.ExecutionRecord)) {
		return
	}
	for _, uid := range load.BriefTree(tx.KV, x.Root).GetDecided() {
		child := tx.Job(uid)
		if child == nil || child.Deleted || !child.Def.Job.Approval.Required {
			continue
		}
		for _, id := range load.OpenIDs(tx.KV, uid) {
			if other := tx.Execution(id); other != nil && other.Root == x.Root && MayAsk(other) {
				AskAgain(tx, child, other)
			}
		}
	}
}

// notifyApprovers adds a row to the outbox for each receiver of a question. The job's list of events does not apply: it
// chooses among alerts.
func notifyApprovers(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	notify := x.Def.Job.Notify
	if notify.On == orrery.NotifyNever || followsInBackfill(tx, j, x) {
		return
	}
	if notify.After.URL != "" {
		alerts.Enqueue(tx, x, &orrerypb.Notification{Kind: gate.NotificationAsked, Webhook: x.Def.Record.Job.Notify.After})
	}
	if alerts.Subscriptions(tx, x.Scope).After != orrery.NotifyEndsNone {
		alerts.Enqueue(tx, x, &orrerypb.Notification{Kind: gate.NotificationAsked})
	}
}

// followsInBackfill reports whether an earlier run of the same job and backfill waits for an approval too.
func followsInBackfill(tx *txn.Tx, j *txn.Job, x *txn.Execution) (follows bool) {
	if x.Backfill == 0 {
		return false
	}
	previous := records.Queued.Key(j.Uid, index.LaneUnapproved, x.Id-1)
	tx.KV.ScanDown(records.Queued.Of(j.Uid, index.LaneUnapproved), previous, func(key, _ string) bool {
		id := records.LastNumber(key)
		follows = tx.Execution(id).Backfill == x.Backfill
		return !follows && id > x.Backfill
	})
	return follows
}
