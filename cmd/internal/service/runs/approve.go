package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Decide approves or rejects an execution that waits for that, and returns its parts.
func Decide(c *gateway.Client, id string, d api.Decision, reject bool) ([]api.Execution, error) {
	execution, _, err := api.ParseExecutionID(id)
	if err != nil {
		return nil, err
	}
	if NamesPart(id) {
		return nil, orrery.Invalidf("execution %q: an approval is for all its parts: expected %d", id, execution)
	}
	answer := &orrerypb.Approve{Execution: uint64(execution), Reject: reject, Note: d.Note, Digest: d.Digest}
	if err := c.Approve(answer); err != nil {
		return nil, err
	}
	return readAfter(c, answer.Execution, "answered")
}

// addRefusals says why the caller could not answer an execution that waits. The state has the last word: only it knows
// who has created a token.
func addRefusals(c *gateway.Client, record *orrerypb.ExecutionRecord, a *api.Approval) {
	if err := c.Caller().Rights.Check(gate.ApproverRole(record.Approval.GetRule()), record.Scope); err != nil {
		a.CannotApprove = err.Error()
		a.CannotReject = err.Error()
		return
	}
	who := c.Author()
	if who.Who == "" || who.Who == api.Anonymous {
		who = nil
	}
	if err := gate.CheckSecondPerson(record.Approval, who); err != nil {
		a.CannotApprove = err.Error()
	}
}
