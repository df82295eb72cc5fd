package script

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Lookup returns the read that finds the backfill, execution or token that a step is about, or nil if it needs none.
// [Found] continues with its response. A client that cancels a whole execution finds it by itself.
func Lookup(s scenario.Step) *orrerypb.Request {
	const latest = 20 // executions, among which is a closed one unless the job is stuck
	list := &orrerypb.ListExecutionsRequest{Job: s.Job, Limit: latest, Consistent: true}
	switch s.Verb {
	case scenario.StepCancelBackfill:
		backfills := &orrerypb.ListBackfillsRequest{Job: s.Job, Consistent: true}
		return &orrerypb.Request{Body: &orrerypb.Request_ListBackfills{ListBackfills: backfills}}
	case scenario.StepDeleteToken:
		tokens := &orrerypb.ListTokensRequest{Consistent: true}
		return &orrerypb.Request{Body: &orrerypb.Request_ListTokens{ListTokens: tokens}}
	case scenario.StepRepair:
	case scenario.StepRelease, scenario.StepApprove, scenario.StepReject:
		list.Open = true
		list.Ascending = true
	case scenario.StepCancel:
		if len(s.Items) == 0 {
			return nil
		}
		list.Open = true
	default:
		return nil
	}
	return &orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: list}}
}

// Found returns the request of a step for the response to its [Lookup], or nil if that found nothing.
func Found(s scenario.Step, r *orrerypb.Response) *orrerypb.Request {
	if all := r.GetBackfills(); len(all) > 0 && all[0].GetOpen() > 0 {
		cancel := &orrerypb.CancelBackfill{Id: all[0].GetId(), Running: s.Running}
		return &orrerypb.Request{Body: &orrerypb.Request_CancelBackfill{CancelBackfill: cancel}}
	}
	for _, token := range r.GetTokens() {
		if token.GetName() == s.Name && !token.GetWorker() {
			return revokeToken(token.GetId())
		}
	}
	for _, x := range r.GetExecutions() {
		if request := requestAbout(x, s); request != nil {
			return signed(request, s)
		}
	}
	return nil
}

// requestAbout returns the request of a step for an execution, or nil if the step does not apply to it.
func requestAbout(x *orrerypb.ExecutionRecord, s scenario.Step) *orrerypb.Request {
	switch s.Verb {
	case scenario.StepRelease:
		if x.GetHeld() != "" || len(x.GetWaitsFor()) > 0 {
			return &orrerypb.Request{Body: &orrerypb.Request_Release{Release: &orrerypb.Release{Execution: x.GetId()}}}
		}
	case scenario.StepApprove, scenario.StepReject:
		if asked := x.GetApproval(); asked != nil && asked.GetDecidedNs() == 0 {
			answer := &orrerypb.Approve{
				Execution: x.GetId(), Reject: s.Verb == scenario.StepReject, Digest: asked.GetDigest(),
			}
			return &orrerypb.Request{Body: &orrerypb.Request_Approve{Approve: answer}}
		}
	case scenario.StepCancel:
		cancel := &orrerypb.CancelRequest{Execution: x.GetId(), Items: s.Items}
		return &orrerypb.Request{Body: &orrerypb.Request_CancelItems{CancelItems: cancel}}
	case scenario.StepRepair:
		if execution.State(x.GetState()) == execution.StateClosed &&
			execution.Outcome(x.GetOutcome()) != execution.OutcomeSkipped {
			return repairOf(x, s)
		}
	}
	return nil
}

func repairOf(old *orrerypb.ExecutionRecord, s scenario.Step) *orrerypb.Request {
	repair := &orrerypb.Repair{Execution: old.GetId(), Done: s.Done, Redo: s.Redo, Items: s.Items, Skip: s.Skip}
	if s.Done {
		repair.Results = Values(s.Values)
	} else if len(s.Values) > 0 {
		repair.Values = wire.FromGiven(wire.ToGiven(old.GetGiven()).With(job.Given{Values: Values(s.Values)}))
	}
	if len(s.Items) > 0 {
		return &orrerypb.Request{Body: &orrerypb.Request_RepairItems{RepairItems: repair}}
	}
	return &orrerypb.Request{Body: &orrerypb.Request_Repair{Repair: repair}}
}
