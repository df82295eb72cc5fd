package life

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution of a job with approval waits for a person's consent, in a lane that the overlap policy ignores. Each
// approval request has a subject: a hash of what would run. An approval is valid for that subject only. If the subject
// changes before the execution has slots, for example because the job's command is edited, the execution asks again.
//
//	wait_for ──▶ unanswered ──approve──▶ hold, overlap, ready ──▶ slots
//	              │  ▲   ▲                        │
//	              │  └───┴──── another subject ───┘
//	              └──▶ rejected, expired

// ApprovalRule returns a copy of the job's current approval rule, with the default time limit filled in. It returns nil
// if the execution needs no approval.
func ApprovalRule(tx *txn.Tx, j *txn.Job, x *txn.Execution) *orrerypb.ApprovalRule {
	if j.Deleted || !j.Def.Job.Approval.Required || x.Elsewhere {
		return nil
	}
	if x.Repairs != 0 && tx.Knob("start-unapproved") {
		return nil
	}
	rule := proto.CloneOf(j.Def.Record.Job.Approval)
	rule.WithinNs = int64(j.Def.Job.Approval.Limit())
	return rule
}

// IsApproved reports whether a person has approved the latest approval request of an execution.
func IsApproved(x *txn.Execution) bool {
	return gate.ApprovalStateOf(x.ExecutionRecord) == gate.Approved
}

// MayRequestApproval reports whether an execution is at a stage where it can ask for an approval: it is open, has
// passed wait_for, and has no slots yet.
func MayRequestApproval(x *txn.Execution) bool {
	return !x.Closed() && !facts.HasSlots(x.ExecutionRecord) && !facts.AwaitsJobs(x.ExecutionRecord)
}

// admitToApproval applies the approval rule to an execution that has just passed wait_for. It reports whether the
// execution stops here: it waits for an approval, or was skipped because too many executions of the job wait for one
// already.
func admitToApproval(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	rule := ApprovalRule(tx, j, x)
	if rule == nil || x.Approval != nil || !tooManyUnapproved(tx, j, x) {
		return awaitApproval(tx, j, x)
	}
	// Several limits skip with the same reason. The expired request shows readers that the limit on approvals did.
	x.Approval = &orrerypb.Approval{Rule: rule, AskedNs: tx.At, UntilNs: tx.At}
	alerts.ReportMissed(tx, j, x, execution.ReasonPiledUp)
	Skip(tx, x, execution.ReasonPiledUp, 0)
	return true
}

// tooManyUnapproved reports whether x may not ask for an approval, because [gate.MaxUnapproved] executions of its job
// wait for one. Executions of backfills and bookings have their own limits, so they are neither counted nor refused.
func tooManyUnapproved(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	hasOwnLimit := func(id uint64) bool {
		run := tx.Execution(id)
		return run.Backfill != 0 || run.Booking != ""
	}
	if j.Unapproved < gate.MaxUnapproved || hasOwnLimit(x.Id) {
		return false
	}
	return len(slices.DeleteFunc(unapprovedIDs(tx.KV, j.Uid), hasOwnLimit)) >= gate.MaxUnapproved
}

// unapprovedIDs returns the ids of a job's executions that wait for an approval, oldest first.
func unapprovedIDs(t *kv.Tx, uid uint64) []uint64 {
	return records.AllIDs(t, records.Queued.Of(uid, index.LaneUnapproved))
}

// awaitApproval makes an execution without slots wait for an approval, and reports whether it waits. It does not wait
// if its job needs no approval, or if exactly what it would run now has been approved.
func awaitApproval(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	rule := ApprovalRule(tx, j, x)
	if rule == nil {
		return false
	}
	former, request := x.Approval, newApprovalRequest(tx, x, rule)
	isSame := former != nil && (bytes.Equal(former.Subject, request.Subject) || tx.Knob("keep-approval"))
	switch {
	case !isSame:
		requestApproval(tx, j, x, request)
	case former.DecidedNs != 0:
		return false
	default: // the request stays open, but an edit may have changed its time limit or who may approve
		if former.Rule.WithinNs != rule.WithinNs {
			x.Revision++
		}
		former.Rule = rule
		setApprovalTerms(tx, j, x)
		tx.SaveExecution(x)
	}
	return true
}

// recheckApproval sends an execution back to wait if it lacks a valid approval, and then passes its turn to the next
// execution of the job. It reports whether the execution waits.
func recheckApproval(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	waits := awaitApproval(tx, j, x)
	if waits {
		StartQueued(tx, j)
	}
	return waits
}

// requestApproval makes an execution wait for the answer to a new request, which replaces any earlier request, and
// notifies the approvers.
func requestApproval(tx *txn.Tx, j *txn.Job, x *txn.Execution, request *orrerypb.Approval) {
	if former := x.Approval; former != nil {
		request.AskedAgain = former.AskedAgain + 1
		request.Barred = former.Barred
	}
	request.AskedNs = tx.At
	request.AskedTerm = tx.State.Term
	// Clients name the request by this digest. They never get the subject, a hash against which they could test
	// guesses of masked options.
	request.Digest = fmt.Sprintf("%016x", owed.DigestOf(fmt.Append(nil, x.Id, tx.At, request.AskedAgain)))
	x.Approval = request
	x.Held = ""
	x.HeldBy = ""
	x.WasHeld = true
	setApprovalTerms(tx, j, x)
	revokeTurn(tx, x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Held, Reason: string(gate.ForApproval)})
	tx.EmitExecution(x, &orrerypb.Event{Kind: gate.EventAsked})
	notifyApprovers(tx, j, x)
}

// setApprovalTerms updates who may not approve the open request of an execution, and when the request expires.
func setApprovalTerms(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	barred := BarredApprovers(tx, j, x)
	x.Approval.Barred = pick.If(x.Approval.Rule.SecondPerson, barred, nil)
	SetAnswerDeadline(x)
}

// SetAnswerDeadline computes when the approval request of an execution expires: after the rule's time limit, or at the
// job's start_deadline if that is earlier. A backfill ignores start_deadline. x.Approval must not be nil, and the
// caller must save the execution.
func SetAnswerDeadline(x *txn.Execution) {
	a := x.Approval
	a.UntilNs = facts.AddCapped(a.AskedNs, a.Rule.WithinNs)
	if limit := int64(x.Def.Job.StartDeadline); limit > 0 && x.Backfill == 0 {
		a.UntilNs = min(a.UntilNs, facts.AddCapped(x.CreatedNs, index.StartWithin(x.ExecutionRecord, limit)))
	}
}

// BarredApprovers returns who may not approve an execution if its rule demands a second person: the people who started
// the execution or its chain, and those who last changed what its job runs. The list only grows, so an editor stays
// barred after someone else's edit.
func BarredApprovers(tx *txn.Tx, j *txn.Job, x *txn.Execution) []*orrerypb.Author {
	barred := gate.AddPeople(slices.Clone(x.Approval.GetBarred()), load.BriefTree(tx.KV, x.Root).GetStarters()...)
	asked := cmp.Or(x.Def, j.Def) // the version of a closed execution may be gone
	return gate.AddPeople(barred, chains.IdentityOf(x.Author), EditorOf(asked.Record), EditorOf(j.Def.Record))
}

// EditorOf returns who had last changed what a job with approval runs, as of the given version, or nil if that is
// unknown. The editor is the version's author, unless the record names an earlier editor.
func EditorOf(record *orrerypb.JobRecord) *orrerypb.Author {
	return chains.IdentityOf(cmp.Or(record.Editor, record.Author))
}

// EndApprovalWait lets an execution continue that has been approved, or no longer needs an approval. Its wait_for is
// checked again first, and its deadline counts from now.
func EndApprovalWait(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	x.Revision++
	x.ReleasedNs = tx.At
	x.ReleasedTerm = tx.State.Term
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.HoldEnded})
	if !recheckWaitFor(tx, j, x) {
		admitAfterWaitFor(tx, j, x, nil)
	}
}

// dropApprovalRequests lets a job's unapproved executions continue if an edit has removed the need for an approval.
func dropApprovalRequests(tx *txn.Tx, j *txn.Job) {
	if j.Unapproved == 0 || j.Def.Job.Approval.Required {
		return
	}
	for _, id := range unapprovedIDs(tx.KV, j.Uid) {
		// Letting one execution continue may close later executions in the list.
		if x := tx.Execution(id); x != nil && !x.Closed() {
			x.Approval = nil
			EndApprovalWait(tx, j, x)
		}
	}
}

// reviewApprovalsAfterRepair rechecks the approvals in the chain of x, if x is a repair or was reopened. The end of x
// then replaces an earlier end, so executions further down may receive other values than a person has approved. The
// chain's tree must have been saved.
func reviewApprovalsAfterRepair(tx *txn.Tx, x *txn.Execution) {
	if x.Repairs == 0 && !facts.IsReopened(x.ExecutionRecord) {
		return
	}
	for _, uid := range load.BriefTree(tx.KV, x.Root).GetDecided() {
		child := tx.Job(uid)
		if child == nil || child.Deleted || !child.Def.Job.Approval.Required {
			continue
		}
		for _, id := range load.OpenIDs(tx.KV, uid) {
			if other := tx.Execution(id); other != nil && other.Root == x.Root && MayRequestApproval(other) {
				recheckApproval(tx, child, other)
			}
		}
	}
}

// notifyApprovers queues the notifications of a new approval request: to the job's own webhook, and to the receivers
// configured for its scope or the cluster. The job's notify.when does not apply, because it only selects among alerts.
// A backfill does not notify again while an earlier request for the same job is open.
func notifyApprovers(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	notify := x.Def.Job.Notify
	if notify.On == job.NotifyNever || backfillHasAsked(tx, j, x) {
		return
	}
	if notify.After.URL != "" {
		alerts.Enqueue(tx, x, &orrerypb.Notification{
			Kind:    gate.NotificationAsked,
			Webhook: x.Def.Record.Job.Notify.After,
		})
	}
	if alerts.Subscriptions(tx, x.Scope).After != job.NotifyEndsNone {
		alerts.Enqueue(tx, x, &orrerypb.Notification{Kind: gate.NotificationAsked})
	}
}

// backfillHasAsked reports whether an earlier execution of the same job and backfill as x waits for an approval too.
func backfillHasAsked(tx *txn.Tx, j *txn.Job, x *txn.Execution) (asked bool) {
	if x.Backfill == 0 {
		return false
	}
	previous := records.Queued.Key(j.Uid, index.LaneUnapproved, x.Id-1)
	tx.KV.ScanDown(records.Queued.Of(j.Uid, index.LaneUnapproved), previous, func(key, _ string) bool {
		id := records.LastNumber(key)
		asked = tx.Execution(id).Backfill == x.Backfill
		return !asked && id > x.Backfill // no execution of a backfill has a lower id than the backfill
	})
	return asked
}
