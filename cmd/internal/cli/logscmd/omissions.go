package logscmd

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// printOmissions warns of the executions and attempts that the command has not shown. list is the result of
// [follower.latest].
func (f *follower) printOmissions(list client.History) {
	w := f.cmd.ErrOrStderr()
	if f.wantsAll() {
		f.printUnread(list)
	}
	if isCutShort(list) && (f.wantsAll() || !f.logsFlags.follow) {
		fmt.Fprintln(w, describe.HistoryCut(list.CompleteSince))
	}
	if f.lines.hasScrolled() && len(list.Warnings) > 0 {
		fmt.Fprintf(w, "some executions may be missing: see %s before the output\n",
			printer.Plural(len(list.Warnings), "warning"))
	}
}

// printUnread tells the user about output that exists but needs other flags: earlier attempts, and executions beyond
// --limit.
func (f *follower) printUnread(list client.History) {
	w := f.cmd.ErrOrStderr()
	if f.pattern == nil && slices.ContainsFunc(list.Executions, func(x api.Execution) bool { return x.Attempt > 1 }) {
		fmt.Fprintln(w, "not shown: the earlier attempts of executions that were retried (--grep searches them)")
	}
	if list.More == 0 {
		return
	}
	read := api.CountExecutions(list.Executions)
	advice := "name a job or a shorter period"
	if read == f.executionLimit() && read < maxLimit {
		// A higher --limit helps only in this case. A list that is shorter than the limit was cut because its
		// executions have too many items.
		advice = "raise --limit, or " + advice
	}
	fmt.Fprintf(w, "warning: read only the latest %s; %s\n", printer.Plural(read, "execution"), advice)
}

// isCutShort reports whether the list may lack executions because old history was deleted. It is
// [api.ExecutionList.CutShort] for a list that is sorted oldest first.
func isCutShort(list client.History) bool {
	since, all := list.CompleteSince, list.Executions
	return !since.IsZero() && (list.More == 0 || len(all) == 0 || all[0].CreatedAt.Before(since))
}
