package explain

import (
	"cmp"
	"fmt"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// This file is about the items of a run that an execution has no slot for, and about what to do next.

// aboutOthers names the items of a run that were marked, and those that an execution leaves undone, in a sentence each.
func (c Cluster) aboutOthers(r *orrerypb.ExecutionRecord, j job.Job) (sentences []string) {
	add := func(heading string, rows []*orrerypb.ItemRow, advice string) {
		if len(rows) > 0 {
			sentences = append(sentences, heading+": "+api.ListItems(rows)+"."+advice)
		}
	}
	others := r.GetOthers()
	hasRun := func(s items.State) bool { return s.Left() && s != items.NotStarted }
	add("Marked as done", items.Filter(others, items.Done.Is), "")
	add("Skipped", items.Filter(others, items.Skipped.Is), "")
	add("Did not succeed earlier", items.Filter(others, hasRun), "")
	add("Never started", items.Filter(others, items.NotStarted.Is), "")
	if awaited := items.Filter(others, items.Awaited.Is); len(awaited) > 0 {
		add("Awaited from "+followedName(j), awaited, c.toGetAwaited(r, j))
	}
	if away := items.Filter(others, items.Away.Is); len(away) > 0 {
		add("Away when the roll started", away, toRetryItem(r, away[0], "To run one that is back"))
	}
	return sentences
}

func followedName(j job.Job) string { return cmp.Or(job.Followed(&j), "the job before") }

// canRetry reports whether an execution has ended, and is the latest of its run.
func canRetry(r *orrerypb.ExecutionRecord) bool {
	return execution.State(r.GetState()) == execution.StateClosed && r.GetRepairedBy() == 0 &&
		execution.Reason(cmp.Or(r.GetCancelling(), r.GetReason())) != execution.ReasonDeleted
}

// toRetryItem returns a sentence, with a leading space, with the command that runs one item, or "" if it is too early
// or too late for that.
func toRetryItem(r *orrerypb.ExecutionRecord, row *orrerypb.ItemRow, purpose string) string {
	if !canRetry(r) {
		return ""
	}
	return fmt.Sprintf(" %s: orrery execution retry %d %s.", purpose, r.GetId(), api.ItemFlag(r, row))
}

// toGetAwaited returns a sentence, with a leading space, on the execution that has to succeed for the awaited items of
// another, or "" if that is unknown.
func (c Cluster) toGetAwaited(r *orrerypb.ExecutionRecord, j job.Job) string {
	if r.GetRepairedBy() != 0 {
		return ""
	}
	source := c.followedRun(r, j)
	for left := maxRepairs; left > 0 && canRetry(source) && items.OnlyAwaits(source.Progress); left-- {
		view, _ := c.State.Job(source.JobName) // without it, the source is unknown
		source = c.followedRun(source, JobThen(view, source))
	}
	switch {
	case source == nil:
		return ""
	case source.GetClosedNs() == 0:
		return fmt.Sprintf(" See %s of %s, which has not ended.", formatExecution(source.Id), source.JobName)
	case isBroken(source):
		return fmt.Sprintf(" To continue, repair %s: orrery execution retry %d.", source.JobName, source.Id)
	}
	return ""
}

// followedRun returns the latest execution of the run whose items an execution follows, or nil.
func (c Cluster) followedRun(r *orrerypb.ExecutionRecord, j job.Job) *orrerypb.ExecutionRecord {
	for _, parent := range r.GetParents() {
		if parent.GetJob() == job.Followed(&j) {
			return c.LastRepair(c.peek(parent.GetExecution()))
		}
	}
	return nil
}

// toRepairItems returns the commands for the items of an execution that did not succeed, in a sentence each.
func (c Cluster) toRepairItems(r *orrerypb.ExecutionRecord, p *api.Progress) (sentences []string) {
	if !canRetry(r) || (p.Succeeded == p.Total && p.Left == 0) {
		return nil
	}
	switch standing := c.standingOf(r); work.StateOf(standing) {
	case work.Done:
		return []string{"The remaining work has since been done or dismissed."}
	case work.UnderWay, work.Continued:
		return []string{fmt.Sprintf("Execution %d has taken over some or all of the remaining work.", standing.By)}
	}
	sentences = append(sentences,
		fmt.Sprintf("To run only the %ss that did not succeed: orrery execution retry %d.", p.Of, r.GetId()))
	if failed := items.Filter(items.Rows(r), items.Failed.Is); len(failed) > 0 && r.GetProgress().GetStopped() {
		sentences = append(sentences, fmt.Sprintf(
			"If one of them can never succeed, skip it first: orrery execution done %d %s --skip.",
			r.GetId(), api.ItemFlag(r, failed[0])))
	}
	return sentences
}

// whyRow explains an item without a slot. x is its element.
func (c Cluster) whyRow(r *orrerypb.ExecutionRecord, row *orrerypb.ItemRow, x api.Execution, j job.Job) string {
	switch state := items.StateOf(row); {
	case state == items.Awaited:
		return "It had not succeeded in " + followedName(j) + ", so it did not start." + c.toGetAwaited(r, j)
	case state == items.Away:
		return "It never started" + because(x.Reason, "") + "." + toRetryItem(r, row, "To run it once it is back")
	case state == items.Skipped:
		return "A user has marked it as skipped."
	case state == items.Done:
		return "It was marked as done."
	case state == items.Succeeded:
		return "It has succeeded in " + formatExecution(row.GetExecution()) + "."
	case x.Earlier != "":
		return fmt.Sprintf("It ended as %s in %s, and was not run again.", state, x.Earlier) +
			toRetryItem(r, row, "To run it")
	}
	return "It has never started." + toRetryItem(r, row, "To run it")
}
