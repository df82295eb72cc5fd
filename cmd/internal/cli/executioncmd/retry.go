package executioncmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// retryFlags has the flags that job retry and execution retry share.
type retryFlags struct {
	values    command.Values
	items     []string // the values of --item
	wait, yes bool
}

func (r *retryFlags) addFlags(cmd *cobra.Command) {
	r.values = command.AddValuesFlag(cmd, "new value of a parameter")
	cmd.Flags().BoolVar(
		&r.wait,
		"wait",
		false,
		"wait for the execution to end, and show its output; if a successful ID retries several later jobs, wait only for the first",
	)
	addItemFlag(cmd, &r.items, "retry")
	prompt.AddYesFlag(cmd, &r.yes)
}

// request returns a function that retries the execution id, or only the items that --item selects, and returns the
// parts of the new execution.
func (r *retryFlags) request(ctx context.Context, c *client.Client, id string) func(client.Wish) ([]api.Execution, error) {
	return func(wish client.Wish) ([]api.Execution, error) {
		if len(r.items) > 0 {
			return c.RetryItems(ctx, id, api.ItemRepair{Items: r.items, Values: api.GivenValues(r.values)}, wish)
		}
		return c.Retry(ctx, id, r.values, wish)
	}
}

// finish retries the execution id, unless that would repeat work.
func (r *retryFlags) finish(cmd *cobra.Command, c *client.Client, id string) ([]api.Execution, error) {
	return await.Finish(cmd, r.yes, r.request(cmd.Context(), c, id))
}

// JobRetryCommand returns `orrery job retry`, which chooses a failed execution of each job and retries it.
func JobRetryCommand() *cobra.Command {
	var r retryFlags
	cmd := &cobra.Command{
		Use:   "retry NAME…",
		Short: "Retry the latest failure of jobs, and let their chains continue",
		Long: "Retry each job's latest failed or lost execution, and print the new ID. Unlike `job run`, this keeps the\n" +
			"date and the parameters, and the chain continues. A failure that has stopped a chain has priority. Work\n" +
			"that is done, dismissed or in progress is not retried. If the work may already have run, as after a lost\n" +
			"attempt, you must confirm on a terminal or pass --yes. To choose the execution, use `execution retry`.\n\n" +
			"NAME can be a quoted pattern, such as 'web-*'. Without --all, patterns and --scope select only jobs\n" +
			"whose last execution failed.",
		Example: "  orrery job retry enrich --wait\n  orrery job retry 'import-*'\n  orrery job retry --scope shop",
	}
	verbs.AcceptJobPatterns(cmd)
	r.addFlags(cmd)
	all := cmd.Flags().Bool("all", false, "retry every execution whose work is unfinished, oldest first")
	cmd.MarkFlagsMutuallyExclusive("all", "param")
	return connect.WithClient(cmd, func(cmd *cobra.Command, c *client.Client, patterns []string) error {
		if *all {
			jobs, err := lookup.MatchJobs(cmd.Context(), c, patterns)
			return errors.Join(err, r.retryUndone(cmd, c, jobs))
		}
		jobs, err := lookup.MatchJobsWithStatus(cmd.Context(), c, "failed", patterns)
		return errors.Join(err, r.retryJobs(cmd, c, withoutFollowers(cmd, c, jobs)))
	})
}

func retryCommand() *cobra.Command {
	var r retryFlags
	cmd := &cobra.Command{
		Use:   "retry JOB | [JOB] ID…",
		Short: "Retry a failed execution, and let the chain continue",
		Long: "Retry an execution, and print the new ID. Only the items or members that failed or never started run\n" +
			"again. If ID succeeded, the later jobs of its chain that did not succeed are retried instead. The retry\n" +
			"keeps the date and, unless you use -p, the parameters. It uses the job's current definition. JOB alone\n" +
			"selects the job's latest failure, as in `job retry`.\n\n" +
			"If another execution has already done the work, you are asked on a terminal; a script repeats the work.\n\n" +
			"With --item, or an item's ID such as 41.3, only those items run and decide the exit code of --wait. JOB\n" +
			"alone then selects the execution in which the first --item is unfinished.",
		Example: "  orrery execution retry 41\n  orrery execution retry 41 -p rows=12\n" +
			"  orrery execution retry invoice --item acme --wait",
		Args:              command.CheckArgs(cobra.MinimumNArgs(1)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}
	r.addFlags(cmd)
	return connect.WithClient(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if namesOnlyJob(names) {
			return r.retryJobs(cmd, c, names)
		}
		ids, err := findExecutions(cmd.Context(), c, names)
		return errors.Join(err, await.RetryEach(cmd, c, ids, r.wait, func(id string) ([]api.Execution, error) {
			return await.Again(cmd, r.yes, r.request(cmd.Context(), c, id))
		}))
	})
}

// retryJobs retries one execution of each job, and says which. It prefers the execution that the attention list
// recommends, and otherwise takes the latest failure. If that failure is already repaired, the cluster refuses, so
// repeating the command does not work backwards through the history.
func (r *retryFlags) retryJobs(cmd *cobra.Command, c *client.Client, jobs []string) error {
	return await.RetryEach(cmd, c, jobs, r.wait, func(job string) ([]api.Execution, error) {
		ctx := cmd.Context()
		if len(r.items) > 0 {
			id, err := findUndoneItem(ctx, c, job, r.items[0])
			if err != nil {
				return nil, err
			}
			return r.finish(cmd, c, id)
		}
		problems, _ := c.Attention(ctx, job) // without it, only advice is missing
		if a := findRetryCure(problems, job); a.Cure.Execution != "" {
			// This includes a failure for which dependent jobs still wait, even if the job has run on its own since.
			if len(r.values) == 0 { // values may select another execution
				fmt.Fprintf(cmd.ErrOrStderr(), "retrying execution %s of %s\n", a.Cure.Execution, job)
			}
			if a.More > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "also in need of repair: %s; to retry them too, "+
					"run orrery job retry %s --all\n",
					printer.Plural(a.More, "other execution"), job)
			}
			return r.finish(cmd, c, a.Cure.Execution)
		}
		hasOtherCure := warnOfProblems(cmd, problems, job)
		failure, err := latestFailure(ctx, c, job)
		if hasOtherCure && check.CodeOf(err) == check.NotFound && describe.CountHeldBookings(ctx, c, job) == 0 {
			return nil, check.Errorf(check.NotFound, "job %q has no failed execution to retry: "+
				"follow the advice in the warning above", job)
		}
		if err != nil {
			return nil, err
		}
		if err := r.confirmUnlisted(cmd, c, failure); err != nil {
			return nil, err
		}
		return r.finish(cmd, c, fmt.Sprint(failure.Group))
	})
}

// confirmUnlisted says which failure was chosen although it needs no attention. If the job has run since, and the work
// is not owed, a terminal asks whether that failure is meant. Whether its work is done, the cluster decides.
func (r *retryFlags) confirmUnlisted(cmd *cobra.Command, c *client.Client, failure api.Execution) error {
	fmt.Fprintf(cmd.ErrOrStderr(), "the latest failure of %s is execution %d, created at %s\n",
		failure.JobName, failure.Group, printer.Time(failure.CreatedAt))
	if failure.RepairedBy != "" || failure.Dismissed || (failure.Owed && failure.Booking == "") {
		return nil
	}
	query := client.ExecutionQuery{Job: failure.JobName, State: "running,backoff,succeeded", Limit: 1, NoArchive: true}
	latest, err := c.Executions(cmd.Context(), query)
	if len(latest) == 0 || latest[0].Group < failure.Group {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "warning: the job has run again since, as execution %d\n", latest[0].Group)
	return prompt.Confirm(cmd, r.yes, fmt.Sprintf("Retry execution %d anyway?", failure.Group))
}

// latestFailure returns the latest execution of a job that has failed or was lost.
func latestFailure(ctx context.Context, c *client.Client, job string) (api.Execution, error) {
	found, err := c.Executions(ctx, client.ExecutionQuery{Job: job, State: "failed,lost", Limit: 1, NoArchive: true})
	if err != nil {
		return api.Execution{}, err
	}
	if len(found) > 0 {
		return found[0], nil
	}
	if err := checkNoRetryWaits(ctx, c, job); err != nil {
		return api.Execution{}, err
	}
	if held := describe.CountHeldBookings(ctx, c, job); held > 0 {
		return api.Execution{}, check.Errorf(check.NotFound,
			"job %q has no failed execution, but has %s on hold after a restore: see %s",
			job, printer.Plural(held, "booking"), describe.ListHeldCommand(job))
	}
	return api.Execution{}, check.Errorf(check.NotFound, "job %q has no failed execution; to retry one that was skipped or cancelled, use orrery execution retry ID, or start a new one with orrery job run %[1]s",
		job)
}

// retryUndone implements `job retry --all`. For each job, it retries every execution for which the attention list
// recommends a retry, oldest first. It skips an execution whose recommendation comes with a caution, because that
// execution may have done its work.
func (r *retryFlags) retryUndone(cmd *cobra.Command, c *client.Client, jobs []string) error {
	if len(r.items) > 0 {
		return r.retryUndoneItems(cmd, c, jobs)
	}
	var ids []string
	for _, job := range jobs {
		all, err := c.Attention(cmd.Context(), job)
		if err != nil {
			return err
		}
		slices.SortStableFunc(all, func(a, b api.Attention) int { return a.Since.Compare(b.Since) })
		for _, a := range all {
			switch {
			case a.Job != job, !a.Dismissible, slices.Contains(ids, a.Cure.Execution):
			case a.Cure.Action == api.CureRetry && a.Cure.Job == job && a.Cure.Advice == "":
				ids = append(ids, a.Cure.Execution)
			case a.Cure.Action == api.CureRetry && a.Cure.Job != job && slices.Contains(jobs, a.Cure.Job):
				fmt.Fprintf(cmd.ErrOrStderr(), "%s continues after the retry of execution %s of %s\n",
					job, a.Cure.Execution, a.Cure.Job)
			default:
				fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain("not retried: "+job+", "+a.Cause+"; "+a.Cure.String()))
			}
		}
	}
	if len(ids) == 0 && len(jobs) > 0 {
		return check.Errorf(check.Conflict, "nothing was retried; see orrery job attention")
	}
	return await.RetryEach(cmd, c, ids, r.wait, func(id string) ([]api.Execution, error) {
		parts, err := r.finish(cmd, c, id)
		if client.OverrideOf(err) == api.OverrideAgain { // for example, an earlier one of these retries does its work
			fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain("execution "+id+" is not retried: "+err.Error()))
			return nil, nil
		}
		return parts, err
	})
}
