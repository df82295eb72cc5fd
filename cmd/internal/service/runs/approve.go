package runs

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Decide approves or rejects an execution that waits for that, and returns its parts.
func Decide(c *gateway.Client, id string, d api.Decision, reject bool) ([]api.Execution, error) {
	execution, _, err := api.ParseExecutionID(id)
	if err != nil {
		return nil, err
	}
	if NamesPart(id) {
		return nil, check.Invalidf("execution %q: an approval applies to the whole execution, "+
			"not to one item or member: expected %d", id, execution)
	}
	answer := &orrerypb.Approve{Execution: uint64(execution), Reject: reject, Note: d.Note, Digest: d.Digest}
	if err := c.Approve(answer); err != nil {
		return nil, err
	}
	return readAfter(c, answer.Execution, "answered")
}

// maxCompared is how many of a job's latest executions are compared with one that waits for an approval.
const maxCompared = 100

// completeQuestion adds what an approver must see beyond the record of an execution that waits. values are its values.
func completeQuestion(c *gateway.Client, record *orrerypb.ExecutionRecord, values []*orrerypb.Value, a *api.Approval) error {
	addRefusals(c, record, a)
	if err := addArguments(c, record, a); err != nil {
		return err
	}
	latest := &orrerypb.ListExecutionsRequest{Job: record.JobName}
	others, _, err := c.Executions(latest, gateway.Range{End: maxCompared})
	if check.CodeOf(err) == check.NotFound { // the job was renamed or deleted just now
		return nil
	}
	a.Cautions = cautionsAbout(c, record, values, others)
	return err
}

// addArguments shows the arguments of the command to a caller who may approve an execution, but from whom the job's
// definition hides them. Whatever looks like a secret stays hidden.
func addArguments(c *gateway.Client, record *orrerypb.ExecutionRecord, a *api.Approval) error {
	if a.CannotApprove != "" || c.SeesSecrets(record.Scope) {
		return nil
	}
	view, err := c.JobWithFormer(record.JobName)
	if check.CodeOf(err) == check.NotFound { // the job was renamed or deleted just now
		return nil
	}
	for _, version := range append([]*orrerypb.JobRecord{view.GetRecord()}, view.GetFormer()...) {
		if version.GetUid() == record.Uid && version.GetVersion() == record.JobVersion {
			a.ExecutorConfig = api.FromDomain(wire.ToJob(version.GetJob()).Redacted()).ExecutorConfig
		}
	}
	return err
}

// cautionsAbout names the latest of the others that runs the same as x, and the latest that was asked for after x. Only
// executions count that have succeeded or may still do so. values are those of x, and others are newest first.
func cautionsAbout(
	c *gateway.Client, x *orrerypb.ExecutionRecord, values []*orrerypb.Value, others []*orrerypb.ExecutionRecord,
) (all []string) {
	others = slices.DeleteFunc(others, func(other *orrerypb.ExecutionRecord) bool {
		outcome := execution.Outcome(other.Outcome)
		return other.Id == x.Id || (outcome != execution.OutcomeNone && outcome != execution.OutcomeSucceeded)
	})
	isEqual := func(other *orrerypb.ExecutionRecord) bool { return runsTheSame(c, x, values, other) }
	// A job that has only defaults and a fixed list runs the same every time, which is no reason for a caution
	// unless its date counts.
	hasInput := slices.ContainsFunc(values, work.IsWritten) || x.Origin != 0 || x.PartOfList
	isRepeated := func(other *orrerypb.ExecutionRecord) bool {
		isSameWork := (x.Owed || x.Repairs != 0) && !x.Redoes && other.Date == x.Date && other.Occurrence == x.Occurrence
		return (hasInput || isSameWork) && isEqual(other)
	}
	if i := slices.IndexFunc(others, isRepeated); i >= 0 {
		likeness := "has the same values"
		if len(x.Parents) > 0 && x.Approval.ItemCount > 0 {
			likeness = "is for the same date and items"
		}
		all = append(all, fmt.Sprintf("Execution %d %s, and %s.", others[i].Id, likeness, progressOf(others[i])))
	}
	isNewer := func(other *orrerypb.ExecutionRecord) bool {
		return other.Root > x.Root && other.StartedNs != 0 && other.Backfill == 0 && !isEqual(other)
	}
	if i := slices.IndexFunc(others, isNewer); i >= 0 {
		all = append(all, fmt.Sprintf("Execution %d is newer, and %s.", others[i].Id, progressOf(others[i])))
	}
	return all
}

// runsTheSame reports whether other has asked to run what x would run. values are those of x. In a chain, the values of
// single items are not compared, so the date must be the same instead.
func runsTheSame(c *gateway.Client, x *orrerypb.ExecutionRecord, values []*orrerypb.Value, other *orrerypb.ExecutionRecord) bool {
	asked, otherAsked := x.Approval, other.Approval
	switch {
	case len(x.Parents)+len(other.Parents) == 0: // the subject of a chained execution also names its parents
		return bytes.Equal(asked.Subject, otherAsked.GetSubject())
	case asked.ItemCount != otherAsked.GetItemCount(), !slices.Equal(asked.Items, otherAsked.GetItems()):
		return false
	case asked.ItemCount > 0 && x.Date != other.Date:
		return false
	case slices.ContainsFunc(values, (*orrerypb.Value).GetSecret): // secret values cannot be compared
		return false
	}
	others, err := c.Values(other.Id)
	return err == nil && slices.EqualFunc(values, others, func(a, b *orrerypb.Value) bool {
		return a.Name == b.Name && a.Value == b.Value
	})
}

// progressOf says whether an execution that has not failed has ended, as the end of a sentence.
func progressOf(x *orrerypb.ExecutionRecord) string {
	if execution.Outcome(x.Outcome) == execution.OutcomeSucceeded {
		return "has succeeded"
	}
	return "has not ended"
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
