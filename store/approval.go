package store

import (
	"bytes"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A run of a job with approval asks a question, and waits in a lane of its own, where the overlap policy does not see
// it. An answer holds for the subject of that question. Until the run has slots, another subject takes it back.
//
//	wait_for ──▶ unanswered ──approve──▶ pause, overlap, member ──▶ slots
//	              │  ▲   ▲                        │
//	              │  └───┴──── another subject ───┘
//	              └──▶ rejected, expired

// approvalRule returns the current rule of a job with its defaults, or nil if an execution needs no approval.
func (c *transaction) approvalRule(j *job, x *execution) *orrerypb.ApprovalRule {
	if j.Deleted || !j.def.Job.Approval.Required || x.Elsewhere || !c.Has(feature.Approvals) {
		return nil
	}
	if x.Repairs != 0 && c.Knob("start-unapproved") {
		return nil
	}
	rule := proto.CloneOf(j.def.Record.Job.Approval)
	rule.WithinNs = int64(j.def.Job.Approval.Limit())
	return rule
}

// awaitApproval is [transaction.ask] for an execution that has just passed wait_for. If too many wait already, it skips
// the execution, and reports that as a wait too.
func (c *transaction) awaitApproval(j *job, x *execution) bool {
	rule := c.approvalRule(j, x)
	if rule == nil || x.Approval != nil || !c.asksTooMany(j, x) {
		return c.ask(j, x)
	}
	x.Approval = &orrerypb.Approval{Rule: rule, AskedNs: c.At, UntilNs: c.At} // tells this limit from the others
	c.reportMissed(j, x, orrery.ReasonPiledUp)
	c.skip(x, orrery.ReasonPiledUp, 0)
	return true
}

// asksTooMany reports whether an execution would exceed [gate.MaxUnapproved].
func (c *transaction) asksTooMany(j *job, x *execution) bool {
	hasOwnLimit := func(id uint64) bool {
		run := c.execution(id)
		return run.Backfill != 0 || run.Booking != ""
	}
	if j.Unapproved < gate.MaxUnapproved || hasOwnLimit(x.Id) {
		return false
	}
	return len(slices.DeleteFunc(unapprovedIDs(c.Tx, j.Uid), hasOwnLimit)) >= gate.MaxUnapproved
}

// unapprovedIDs returns the executions of a job that wait for an approval, oldest first.
func unapprovedIDs(t *tx, uid uint64) []uint64 {
	return records.AllIDs(t, records.Queued.Of(uid, laneUnapproved))
}

// ask makes an execution without slots wait, unless it needs no approval or has one for what it would run now. It
// reports whether the execution waits.
func (c *transaction) ask(j *job, x *execution) bool {
	rule := c.approvalRule(j, x)
	if rule == nil {
		return false
	}
	former, question := x.Approval, c.questionOf(x, rule)
	isSame := former != nil && (bytes.Equal(former.Subject, question.Subject) || c.Knob("keep-approval"))
	switch {
	case !isSame:
		c.pose(j, x, question)
	case former.DecidedNs != 0:
		return false
	default:
		if former.Rule.WithinNs != rule.WithinNs {
			x.Revision++
		}
		former.Rule = rule
		c.setTerms(j, x)
		c.save(x)
	}
	return true
}

// askAgain is [transaction.ask] for an execution that has its turn, and gives that up if it has to wait.
func (c *transaction) askAgain(j *job, x *execution) bool {
	waits := c.ask(j, x)
	if waits {
		c.release(j)
	}
	return waits
}

// pose makes an execution wait for the answer to a new question.
func (c *transaction) pose(j *job, x *execution, question *orrerypb.Approval) {
	if former := x.Approval; former != nil {
		question.AskedAgain = former.AskedAgain + 1
		question.Barred = former.Barred
	}
	question.AskedNs = c.At
	question.AskedTerm = c.s.term
	// Clients never get the subject: they could guess masked options from it.
	question.Digest = fmt.Sprintf("%016x", digestOf(fmt.Append(nil, x.Id, c.At, question.AskedAgain)))
	x.Approval = question
	x.Held = ""
	x.HeldBy = ""
	x.WasHeld = true
	c.setTerms(j, x)
	c.takeBack(x)
	c.emitExecution(x, &orrerypb.Event{Kind: EventHeld, Reason: string(gate.ForApproval)})
	c.emitExecution(x, &orrerypb.Event{Kind: gate.EventAsked})
	c.notifyApprovers(j, x)
}

// setTerms updates who may answer the open question of an execution, and until when.
func (c *transaction) setTerms(j *job, x *execution) {
	x.Approval.Barred = c.barredFrom(j, x)
	setAnswerDeadline(x)
}

func setAnswerDeadline(x *execution) {
	a := x.Approval
	a.UntilNs = after(a.AskedNs, a.Rule.WithinNs)
	if limit := int64(x.def.Job.StartDeadline); limit > 0 && x.Backfill == 0 {
		a.UntilNs = min(a.UntilNs, after(x.CreatedNs, startWithin(x.ExecutionRecord, limit)))
	}
}

// expiresByWithin reports whether an execution waits for an approval, and no start deadline ends that wait earlier.
func expiresByWithin(x *orrerypb.ExecutionRecord) bool {
	a := x.Approval
	return gate.AwaitsApproval(x) && a.UntilNs == after(a.AskedNs, a.Rule.WithinNs)
}

// endQuestion passes an execution that no longer waits for an approval on to the next condition. Its deadline counts
// from now.
func (c *transaction) endQuestion(j *job, x *execution) {
	x.Revision++
	x.ReleasedNs = c.At
	x.ReleasedTerm = c.s.term
	c.emitExecution(x, &orrerypb.Event{Kind: EventHoldEnded})
	if !c.awaitAgain(j, x) {
		c.proceed(j, x, nil)
	}
}

// mayAsk reports whether an execution has passed wait_for, and has no slots yet.
func mayAsk(x *execution) bool {
	return !x.closed() && !hasSlots(x.ExecutionRecord) && !awaitsJobs(x.ExecutionRecord)
}

// dropQuestions lets the executions continue that wait for an approval which their job no longer demands.
func (c *transaction) dropQuestions(j *job) {
	if j.Unapproved == 0 || j.def.Job.Approval.Required {
		return
	}
	for _, id := range unapprovedIDs(c.Tx, j.Uid) {
		if x := c.execution(id); x != nil && !x.closed() { // an earlier one may have ended it
			x.Approval = nil
			c.endQuestion(j, x)
		}
	}
}

// reviewAfterRepair asks again for the executions in the tree of x that its end has changed, if that end has replaced
// another. The tree must be saved.
func (c *transaction) reviewAfterRepair(x *execution) {
	if !c.Has(feature.Approvals) || (x.Repairs == 0 && !isReopened(x.ExecutionRecord)) {
		return
	}
	for _, uid := range loadBriefTree(c.Tx, x.Root).GetDecided() {
		child := c.job(uid)
		if child == nil || child.Deleted || !child.def.Job.Approval.Required {
			continue
		}
		for _, id := range openIDs(c.Tx, uid) {
			if other := c.execution(id); other != nil && other.Root == x.Root && mayAsk(other) {
				c.askAgain(child, other)
			}
		}
	}
}

// notifyApprovers adds a row to the outbox for each receiver of a question. The job's list of events does not apply: it
// chooses among alerts.
func (c *transaction) notifyApprovers(j *job, x *execution) {
	notify := x.def.Job.Notify
	if notify.On == orrery.NotifyNever || c.followsInBackfill(j, x) {
		return
	}
	if notify.After.URL != "" {
		c.queueNotice(x, &orrerypb.Notification{Kind: gate.NotificationAsked, Webhook: x.def.Record.Job.Notify.After})
	}
	if c.notifies(x.Scope).After != orrery.NotifyEndsNone {
		c.queueNotice(x, &orrerypb.Notification{Kind: gate.NotificationAsked})
	}
}

// followsInBackfill reports whether an earlier run of the same job and backfill waits for an approval too.
func (c *transaction) followsInBackfill(j *job, x *execution) (follows bool) {
	if x.Backfill == 0 {
		return false
	}
	previous := records.Queued.Key(j.Uid, laneUnapproved, x.Id-1)
	c.Tx.ScanDown(records.Queued.Of(j.Uid, laneUnapproved), previous, func(key, _ string) bool {
		id := records.LastNumber(key)
		follows = c.execution(id).Backfill == x.Backfill
		return !follows && id > x.Backfill
	})
	return follows
}
