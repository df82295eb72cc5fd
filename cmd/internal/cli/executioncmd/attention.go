package executioncmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// fetchRetryCure fetches the job's attention list, and returns the entry that [findRetryCure] finds in it.
func fetchRetryCure(ctx context.Context, c *client.Client, job string) api.Attention {
	all, _ := c.Attention(ctx, job) // without it, only advice is missing
	return findRetryCure(all, job)
}

// findRetryCure returns the most urgent entry of an attention list whose cure is to retry an execution of job, or the
// zero value. It sets the entry's More to the number of other runs that the job has left undone.
func findRetryCure(all []api.Attention, job string) (a api.Attention) {
	for _, a := range all {
		if a.Cure.Action == api.CureRetry && a.Cure.Job == job {
			a.More = max(0, describe.CountUndone(all, job)-1)
			return a
		}
	}
	return a
}

// problemsNamed is how many of a job's problems a warning spells out. Two are enough for a job that is both late and
// stranded behind a failed job.
const problemsNamed = 2

// warnOfProblems prints the most urgent problems of job in the attention list all, each with its cure. It reports
// whether the job has any problem.
func warnOfProblems(cmd *cobra.Command, all []api.Attention, job string) bool {
	own := slices.DeleteFunc(slices.Clone(all), func(a api.Attention) bool { return a.Job != job })
	for _, a := range own[:min(len(own), problemsNamed)] {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s needs attention (%s): %s; to fix it: %s\n",
			job, a.Kind, printer.Plain(a.Cause), printer.Plain(a.Cure.String()))
	}
	if more := len(own) - problemsNamed; more > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "and %d more: see orrery job attention %s\n", more, job)
	}
	return len(own) > 0
}

// warnOfUnexplained warns of the job's problems that do not concern the execution which why explains. Otherwise
// `execution why JOB` could report today's success and hide yesterday's failure.
func warnOfUnexplained(cmd *cobra.Command, c *client.Client, job string, why api.Why) {
	all, _ := c.Attention(cmd.Context(), job) // without it, only advice is missing
	explained, _, _ := strings.Cut(why.Execution, ".")
	others := slices.DeleteFunc(all, func(a api.Attention) bool { return explained != "" && a.Execution == explained })
	warnOfProblems(cmd, others, job)
}

// warnOfStoppedChains warns before a manual run that the run will not continue a chain which has stopped at the job or
// before it. A chain is a sequence of executions that start one another through `needs`. A manual run begins a new
// chain, whereas a retry continues the old one.
func warnOfStoppedChains(cmd *cobra.Command, c *client.Client, job string) {
	all, _ := c.Attention(cmd.Context(), job) // without it, only advice is missing
	before := slices.DeleteFunc(slices.Clone(all), func(a api.Attention) bool { return a.Cure.Job == job })
	if warnOfProblems(cmd, before, job) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: this execution begins a new chain, "+
			"and does not continue the chain that has stopped")
	}
	if a := findRetryCure(all, job); len(a.Joins) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: this execution begins a new chain, and does not start %s: "+
			"to continue the chain that has stopped, run %s\n",
			printer.Plain(strings.Join(a.Joins, ", ")), a.Cure.Command)
	}
}
