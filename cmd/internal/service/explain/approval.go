package explain

import (
	"cmp"
	"fmt"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Approvers names who may approve, such as "somebody with the role write, other than ci".
func Approvers(a *orrerypb.Approval) string {
	who := "somebody with the role " + gate.ApproverRole(a.GetRule()).String()
	switch barred := gate.Barred(a); {
	case len(barred) > 0:
		return who + ", other than " + api.ListNames(barred)
	case a.GetRule().GetSecondPerson():
		return who + " and a login or a token"
	}
	return who
}

// lacksApproval reports whether an execution waits for an approval, or has ended for the lack of one.
func lacksApproval(r *orrerypb.ExecutionRecord) bool {
	state := gate.ApprovalStateOf(r)
	if state == "" {
		return r.GetApproval() != nil && execution.Reason(r.GetReason()) == execution.ReasonPiledUp
	}
	return state != gate.Approved
}

// whyUnapproved explains an execution that lacks an approval.
func whyUnapproved(r *orrerypb.ExecutionRecord, j job.Job) (sentence string, decided rule) {
	a, askAgain := r.GetApproval(), ""
	if r.GetRepairedBy() == 0 {
		askAgain = fmt.Sprintf(" To ask again, run orrery execution retry %d.", r.GetId())
	}
	switch gate.ApprovalStateOf(r) {
	case gate.Unanswered:
		return describeQuestion(r), rule{}
	case gate.Rejected:
		return describeAnswer(r) + askAgain, rule{}
	case gate.Expired:
		decided = ruleOf("approval.within", j.Approval.Limit(), j.Approval.Within == 0)
		if a.UntilNs-a.AskedNs < a.Rule.GetWithinNs() {
			decided = ruleOf("start_deadline", j.StartDeadline, false)
		}
		return "It was skipped: nobody had approved it by " + formatNanos(a.UntilNs) + "." + askAgain, decided
	}
	sentence = fmt.Sprintf("It was skipped: %d executions of the job were already waiting for an approval.",
		gate.MaxUnapproved)
	return sentence + askAgain, rule{}
}

func describeQuestion(r *orrerypb.ExecutionRecord) string {
	a := r.GetApproval()
	text := "It is waiting for an approval by " + Approvers(a) + "."
	if a.AskedAgain > 0 {
		text += " What it would run has changed, so approval was requested again at " + formatNanos(a.AskedNs) + "."
	}
	return text + fmt.Sprintf(" To answer, run orrery execution approve %d or reject %[1]d before %s.",
		r.GetId(), formatNanos(a.UntilNs))
}

func describeAnswer(r *orrerypb.ExecutionRecord) string {
	a := r.GetApproval()
	text := fmt.Sprintf("It was %s by %s at %s",
		gate.ApprovalStateOf(r), cmp.Or(a.By.GetWho(), "a user"), formatNanos(a.DecidedNs))
	if a.Note != "" {
		text += fmt.Sprintf(", with the note %q", a.Note)
	}
	return text + "."
}
