package notify

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// noticeOf returns the template data for a notification. If record is nil, as it is no longer
// kept, it uses the data in the notification.
func noticeOf(n *orrerypb.Notification, record *orrerypb.ExecutionRecord, self string) job.Notice {
	if record == nil {
		record = n.GetRecord()
	}
	outcome := execution.Outcome(n.GetOutcome())
	e := job.Notice{
		JobName:       n.GetJob(),
		ReportingNode: self,
		Success:       outcome == execution.OutcomeSucceeded,
		Kind:          kindOf(n),
		News:          eventOf(n).String(),
		Execution:     n.GetExecution(),
		Outcome:       outcome.String(),
		Reason:        n.GetReason(),
		Cause:         execution.CauseKind(record.GetCause()).String(),
		Due:           wire.Time(record.GetDueNs()),
		StartTime:     wire.Time(record.GetStartedNs()),
	}
	e.Date = schedule.Date(record.GetDate()).String()
	booked := record
	if n.GetRecord().GetBooking() != "" { // also that of the run that it repairs or follows
		booked = n.GetRecord()
	}
	e.Key = booked.GetBooking()
	if job.IsFileKey(e.Key) {
		e.File = booked.GetSource()
	}
	if f := n.GetForecast(); f != nil {
		e.Date = schedule.Date(f.GetDate()).String()
		e.Due = wire.Time(f.GetDueNs())
		e.FinishBy = wire.Time(f.GetByNs())
		e.ExpectedEnd = wire.Time(f.GetExpectedNs())
		e.Path = strings.Join(f.GetPath(), " → ")
		e.Culprit, _, _ = strings.Cut(e.Path, " ")
	}
	if outcome != execution.OutcomeNone {
		e.FinishedAt = wire.Time(n.GetAtNs())
	}
	if slot := reportedSlot(record, n.GetOutcome()); slot != nil {
		e.NodeName = slot.GetMember()
		e.Attempt = int(slot.GetN())
		if last := lastAttempt(slot); last != nil && outcome != execution.OutcomeNone {
			e.Output = string(last.GetResult().GetOutput())
			e.ExitCode = int(last.GetResult().GetExitCode())
		}
	}
	switch {
	case outcome == execution.OutcomeNone:
	case api.HasItems(record):
		e.Members, e.Output = outcomesOfItems(record), outputOf(record, outcome)
	case len(record.GetSlots()) > 1, record.GetAbsentCount() > 0:
		e.Members, e.Output = outcomesByMember(record), outputOf(record, outcome)
	case record.GetProblem() != "":
		e.Output = record.GetProblem()
	}
	if e.ExitCode == 0 && !e.Success && e.Kind != store.NotificationBefore {
		e.ExitCode = unknownExit
	}
	e.Report = dkronReport(e, record)
	return e
}

// valuesOf returns the values of a notification's run, or nil. Without those that the state shows, as
// the execution is no longer kept, it returns the given ones.
func valuesOf(n *orrerypb.Notification, shown []*orrerypb.Value) *job.Values {
	var all job.Values
	for _, v := range shown {
		all = append(all, job.Value{Name: v.GetName(), Text: v.GetValue(), Secret: v.GetSecret()})
	}
	if all == nil {
		all = wire.ToGiven(n.GetRecord().GetGiven()).List()
	}
	if all == nil {
		return nil
	}
	return &all
}

// unknownExit is the exit code reported for a failure without one: the attempt was lost, or
// exited with 0 after its timeout. Many receivers check nothing else.
const unknownExit = 255

// kindOf returns before, after, missed, slow, late, stuck or approval. Version 1 of Apply had another name for after.
func kindOf(n *orrerypb.Notification) string {
	if n.GetKind() == store.NotificationClosed {
		return store.NotificationAfter
	}
	return n.GetKind()
}

// eventOf returns the event that a notification is about, or 0.
func eventOf(n *orrerypb.Notification) job.News {
	switch outcome := execution.Outcome(n.GetOutcome()); {
	case n.GetKind() == store.NotificationMissed:
		return job.NewsMissed
	case n.GetKind() == store.NotificationSlow:
		return job.NewsSlow
	case n.GetKind() == attention.EventStuck:
		return job.NewsStuck
	case n.GetKind() == store.NotificationLate:
		return job.NewsLate
	case outcome == execution.OutcomeFailed || outcome == execution.OutcomeLost:
		return job.NewsFailure
	case n.GetRecovers() != 0:
		return job.NewsRecovery
	}
	return 0
}

const problems = job.NewsFailure | job.NewsMissed | job.NewsSlow | job.NewsLate | job.NewsStuck

// reportedSlot returns the slot to report: the first with the outcome of the execution.
func reportedSlot(record *orrerypb.ExecutionRecord, outcome uint32) *orrerypb.SlotRecord {
	slots := record.GetSlots()
	for _, slot := range slots {
		if slot.GetOutcome() == outcome {
			return slot
		}
	}
	if len(slots) > 0 {
		return slots[0]
	}
	return nil
}

// dkronReport formats the same fields as Dkron, in the same order.
func dkronReport(e job.Notice, record *orrerypb.ExecutionRecord) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Executed: %s\nReporting node: %s\nStart time: %s\nEnd time: %s\nSuccess: %t\nNode: %s\nOutput: %s\nExecution group: %d\n",
		e.JobName, e.ReportingNode, e.StartTime, e.FinishedAt, e.Success, e.NodeName, e.Output, e.Execution)
	if api.HasItems(record) { // a line for each would be too many
		return b.String() + "\t" + e.Members + "\n"
	}
	for _, slot := range record.GetSlots() {
		last := lastAttempt(slot)
		if last == nil {
			continue
		}
		fmt.Fprintf(&b, "\t[Node]: %s [Start]: %s [End]: %s [Success]: %t\n",
			slot.GetMember(), wire.Time(last.GetAssignedNs()), wire.Time(last.GetEndedNs()),
			slot.GetOutcome() == uint32(execution.OutcomeSucceeded))
	}
	return b.String()
}

// maxMembersNamed is how many members a report names per outcome.
const maxMembersNamed = 50

// outcomePhrases are the outcomes of a member's part, the worst first.
var outcomePhrases = []struct {
	outcome execution.Outcome
	words   string
}{
	{execution.OutcomeFailed, "failed on "},
	{execution.OutcomeLost, "was lost on "},
	{execution.OutcomeCancelled, "was cancelled on "},
	{execution.OutcomeSkipped, "did not start on "},
	{execution.OutcomeSucceeded, "succeeded on "},
}

// outcomesByMember says how an execution ended on each of its members, such as "failed on m2 (exit
// code 3); succeeded on m1, m3". It returns "" if it was meant for only one.
func outcomesByMember(record *orrerypb.ExecutionRecord) string {
	if len(record.GetSlots()) < 2 && record.GetAbsentCount() == 0 {
		return ""
	}
	var ends []string
	for _, end := range outcomePhrases {
		var members []string
		for _, slot := range withOutcome(record, end.outcome) {
			members = append(members, slot.GetMember()+failureSuffix(slot))
		}
		if left := len(members) - maxMembersNamed; left > 0 {
			members = append(members[:maxMembersNamed], fmt.Sprintf("and %d more", left))
		}
		if members != nil {
			ends = append(ends, end.words+strings.Join(members, ", "))
		}
	}
	if leftOut := api.DescribeLeftOut(record); leftOut != "" {
		ends = append(ends, leftOut)
	}
	return strings.Join(ends, "; ")
}

// outcomesOfItems is outcomesByMember for an execution with items. It names only the first that have failed.
func outcomesOfItems(record *orrerypb.ExecutionRecord) string {
	p := api.ProgressOf(record)
	if names := p.NameFailures(len(p.Failures)); names != "" {
		return p.Text + "; failed: " + names
	}
	return p.Text
}

func withOutcome(record *orrerypb.ExecutionRecord, outcome execution.Outcome) (slots []*orrerypb.SlotRecord) {
	for _, slot := range record.GetSlots() {
		if slot.GetOutcome() == uint32(outcome) {
			slots = append(slots, slot)
		}
	}
	return slots
}

// maxPartsExplained is how many parts [explain.FromRecord] explains one by one.
const maxPartsExplained = 4

// countMembers says how many members or items share the execution's outcome, or "" if only one member does.
func countMembers(record *orrerypb.ExecutionRecord, outcome execution.Outcome) string {
	if api.HasItems(record) {
		p := api.ProgressOf(record)
		if p.Failed > 0 && outcome != execution.OutcomeCancelled {
			return fmt.Sprintf("%d of %s", p.Failed, check.Plural(p.Total, p.Of))
		}
		return check.Plural(p.Total, p.Of)
	}
	alike, all := len(withOutcome(record, outcome)), len(record.GetSlots())+int(record.GetAbsentCount())
	if alike < 2 {
		return ""
	}
	if alike == all {
		return fmt.Sprintf("all %d members", all)
	}
	return fmt.Sprintf("%d of %d members", alike, all)
}

// failureSuffix returns the reason for the failure of a part, in parentheses.
func failureSuffix(slot *orrerypb.SlotRecord) string {
	last := lastAttempt(slot)
	switch reason := execution.Reason(last.GetReason()); {
	case execution.Outcome(slot.GetOutcome()) != execution.OutcomeFailed || last == nil:
		return ""
	case api.CallEnding(last) != "":
		return " (" + api.CallEnding(last) + ")"
	case api.WrongResponse(last) != "":
		return " (" + cmp.Or(api.HTTPStatus(last), "unexpected response") + ")"
	case reason == execution.ReasonExit || reason == "":
		return fmt.Sprintf(" (exit code %d)", last.GetResult().GetExitCode())
	default:
		return " (" + strings.ReplaceAll(string(reason), "_", " ") + ")"
	}
}

// lastAttempt returns the last attempt of a part, or nil.
func lastAttempt(slot *orrerypb.SlotRecord) *orrerypb.AttemptRecord {
	if all := slot.GetAttempts(); len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// maxOutputs is how many outputs a report quotes. Each is as long as a record's.
const maxOutputs = 16

// outputOf returns the output of the parts that share the execution's outcome. If there are several,
// each is headed by the name of its item or member.
func outputOf(record *orrerypb.ExecutionRecord, outcome execution.Outcome) string {
	return quoteParts(record, outcome, func(slot *orrerypb.SlotRecord) string {
		return string(lastAttempt(slot).GetResult().GetOutput())
	})
}

// excerptOf is outputOf with the excerpts of the parts, as in [explain.LastLines].
func excerptOf(record *orrerypb.ExecutionRecord, outcome execution.Outcome, j job.Job) string {
	return quoteParts(record, outcome, func(slot *orrerypb.SlotRecord) string { return explain.SlotLines(slot, j) })
}

func quoteParts(
	record *orrerypb.ExecutionRecord, outcome execution.Outcome, textOf func(*orrerypb.SlotRecord) string,
) string {
	var names, outputs []string
	for i, slot := range record.GetSlots() {
		if slot.GetOutcome() != uint32(outcome) {
			continue
		}
		if output := textOf(slot); output != "" {
			names = append(names, cmp.Or(api.ShortItem(api.ItemName(record, i)), slot.GetMember()))
			outputs = append(outputs, output)
		}
	}
	if len(outputs) < 2 {
		return strings.Join(outputs, "")
	}
	var all strings.Builder
	for i, output := range outputs[:min(len(outputs), maxOutputs)] {
		fmt.Fprintf(&all, "%s:\n%s\n\n", names[i], strings.TrimRight(output, "\n"))
	}
	if left := len(outputs) - maxOutputs; left > 0 {
		fmt.Fprintf(&all, "and the output of %d more %ss", left, api.ProgressOf(record).Of)
	}
	return strings.TrimRight(all.String(), "\n")
}
