//go:build !wasip1

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// retryFlags has the flags that job retry and execution retry share.
type retryFlags struct {
	values    valuesFlag
	chosen    []string // items
	wait, yes bool
}

func (r *retryFlags) addFlags(cmd *cobra.Command) {
	r.values = addValuesFlag(cmd, "value to change")
	cmd.Flags().BoolVar(
		&r.wait,
		"wait",
		false,
		"show the output and wait until it ends; of several jobs after a success, only the first",
	)
	itemsFlag(cmd, &r.chosen, "retry")
	yesFlag(cmd, &r.yes)
}

// retry retries an execution, or its chosen items.
func (r *retryFlags) retry(ctx context.Context, c *client.Client, id string) ([]api.Execution, error) {
	if len(r.chosen) > 0 {
		return c.RetryItems(ctx, id, api.ItemRepair{Items: r.chosen, Values: api.GivenValues(r.values)})
	}
	return c.Retry(ctx, id, r.values)
}

func jobRetryCommand() *cobra.Command {
	var r retryFlags
	cmd := &cobra.Command{
		Use:   "retry NAME…",
		Short: "Retry the latest failure of jobs, and let their chains continue",
		Long: "Retry the latest execution of each job that failed or was lost, and print the new execution's ID. Unlike\n" +
			"`job run`, this keeps the date and the parameters, and the jobs that wait for the failed one follow. A\n" +
			"failure that has stopped a chain comes first. Otherwise, if the job has run again since, a terminal asks\n" +
			"first. For another execution, use `execution retry`.\n\n" +
			"NAME can be a quoted pattern, such as 'web-*'. Without --all, patterns and --scope choose only jobs whose\n" +
			"last execution has failed.",
		Example: "  orrery job retry enrich --wait\n  orrery job retry 'import-*'\n  orrery job retry --scope shop",
	}
	chooseJobs(cmd)
	r.addFlags(cmd)
	all := cmd.Flags().Bool("all", false, "retry every execution that is not done, oldest first")
	cmd.MarkFlagsMutuallyExclusive("all", "param")
	cmd.MarkFlagsMutuallyExclusive("all", "item")
	return withClient(cmd, func(cmd *cobra.Command, c *client.Client, patterns []string) error {
		if *all {
			jobs, err := matchJobs(cmd.Context(), c, patterns)
			return errors.Join(err, r.retryUndone(cmd, c, jobs))
		}
		jobs, err := matchJobsWith(cmd.Context(), c, "failed", patterns)
		return errors.Join(err, r.retryJobs(cmd, c, withoutFollowers(cmd, c, jobs)))
	})
}

func executionRetryCommand() *cobra.Command {
	var r retryFlags
	cmd := &cobra.Command{
		Use:   "retry JOB | [JOB] ID…",
		Short: "Run again what failed, and let the chain continue",
		Long: "Run again what did not succeed, and print the new execution's ID. Of several items or members, only\n" +
			"those that failed or never started run again. If ID succeeded, the jobs after it that did not are retried. The date\n" +
			"stays the same, and so do the parameters that -p does not change. The definition is today's, and the jobs\n" +
			"that need a success follow. JOB alone selects the job's latest failure, as in `job retry`.\n\n" +
			"With --item, or the ID of an item such as 41.3, only those items run, and only they decide the exit code\n" +
			"of --wait. JOB alone then selects the execution that has left the first of them undone.",
		Example: "  orrery execution retry 41\n  orrery execution retry 41 -p rows=12\n" +
			"  orrery execution retry invoice --item acme --wait",
		Args:              checkArgs(cobra.MinimumNArgs(1)),
		ValidArgsFunction: completeFirst(jobNames),
	}
	r.addFlags(cmd)
	return withClient(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if namesOnlyJob(names) {
			return r.retryJobs(cmd, c, names)
		}
		ids, err := findExecutions(cmd.Context(), c, names)
		return errors.Join(err, retryEach(cmd, c, ids, r.wait, func(id string) ([]api.Execution, error) {
			return r.retry(cmd.Context(), c, id)
		}))
	})
}

// retryJobs retries the latest failure of each job, and says which that is. A failure that is repaired already is
// refused, so repeating the command never reaches further into the past.
func (r *retryFlags) retryJobs(cmd *cobra.Command, c *client.Client, jobs []string) error {
	return retryEach(cmd, c, jobs, r.wait, func(job string) ([]api.Execution, error) {
		ctx := cmd.Context()
		if len(r.chosen) > 0 {
			id, err := findUndoneItem(ctx, c, job, r.chosen[0])
			if err != nil {
				return nil, err
			}
			return r.retry(ctx, c, id)
		}
		problems, _ := c.Attention(ctx, job) // an older release cannot tell
		if a := retryAmong(problems, job); a.Cure.Execution != "" {
			// Also one that has stopped a chain, although the job has run alone since.
			fmt.Fprintf(cmd.ErrOrStderr(), "retrying execution %s of %s\n", a.Cure.Execution, job)
			if a.More > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "not done either: %s; to retry them too, run orrery job retry %s --all\n",
					printer.Plural(a.More, "other run"), job)
			}
			return c.Retry(ctx, a.Cure.Execution, r.values)
		}
		hasOtherCure := warnOfProblems(cmd, problems, job)
		failure, err := latestFailure(ctx, c, job)
		if hasOtherCure && orrery.CodeOf(err) == orrery.NotFound && countHeld(ctx, c, job) == 0 {
			return nil, orrery.Errorf(orrery.NotFound, "job %q has no failed execution: use the cure above", job)
		}
		if err != nil {
			return nil, err
		}
		if failure.RepairedBy != "" {
			return nil, orrery.Errorf(
				orrery.Conflict,
				"job %q has nothing to retry: execution %s has taken the place of its latest failure, %d",
				job,
				failure.RepairedBy,
				failure.Group,
			)
		}
		if err := checkStillWanted(failure); err != nil {
			return nil, err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "the latest failure of %s is execution %d, created at %s\n",
			job, failure.Group, printer.Time(failure.CreatedAt))
		latest, err := c.Executions(ctx, client.ExecutionQuery{
			Job:       job,
			State:     "running,backoff,succeeded",
			Limit:     1,
			NoArchive: true,
		})
		if len(latest) > 0 && latest[0].Group > failure.Group {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: the job has run again since, as execution %d\n", latest[0].Group)
			err = confirm(cmd, r.yes, fmt.Sprintf("Retry execution %d anyway?", failure.Group))
		}
		if err != nil {
			return nil, err
		}
		return c.Retry(ctx, fmt.Sprint(failure.Group), r.values)
	})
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
	if held := countHeld(ctx, c, job); held > 0 {
		return api.Execution{}, orrery.Errorf(orrery.NotFound,
			"job %q has no failed execution, but a restore holds %s: see %s",
			job, printer.Plural(held, "booking"), listHeld(job))
	}
	return api.Execution{}, orrery.Errorf(orrery.NotFound, "job %q has no failed execution; to retry one that was skipped or cancelled, use orrery execution retry ID, or start a new one with orrery job run %[1]s",
		job)
}

// retryEach retries jobs, executions or bookings and shows their repairs. An error does not keep the others
// from being retried.
func retryEach(
	cmd *cobra.Command, c *client.Client, names []string, wait bool, retry func(name string) ([]api.Execution, error),
) error {
	var failed []error
	for _, name := range names {
		parts, err := retry(name)
		if err == nil {
			err = showRepair(cmd, c, parts[0], wait)
		}
		failed = append(failed, err)
		if cmd.Context().Err() != nil {
			break
		}
	}
	return errors.Join(failed...)
}

// showRepair is showStarted for a repair.
func showRepair(cmd *cobra.Command, c *client.Client, x api.Execution, wait bool) error {
	id := fmt.Sprint(x.Group)
	if !wait || !x.Chosen {
		return showStarted(cmd, c, x.JobName, id, wait)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "execution %s of %s\n", id, x.JobName)
	return waitForChosen(cmd, c, x.JobName, id)
}

func executionDoneCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "done JOB | [JOB] ID",
		Short: "Mark a failed execution or item as done, and let the chain continue",
		Long: "Record a success in place of an execution that did not succeed, and print its ID. Nothing runs, but the\n" +
			"jobs that need a success follow. A warning names each of them that the results do not fit, and the items\n" +
			"that have never started. About those, a terminal asks first. JOB alone selects its only execution that is\n" +
			"left undone, and --date chooses among several.\n\n" +
			"With --item, or the ID of an item such as 41.3, only those items are marked, and `execution retry` runs\n" +
			"the rest. JOB alone then selects the execution that has left the first of them undone.",
		Example: "  orrery execution done 41 -p rows=0\n  orrery execution done invoice --item acme --skip",
	}
	var d doneFlags
	d.results = addValuesFlag(cmd, "result for the jobs that follow")
	itemsFlag(cmd, &d.chosen, "mark")
	cmd.Flags().BoolVar(&d.skip, "skip", false, "let the items go: the jobs that follow the items skip them too")
	cmd.Flags().BoolVar(&d.force, "force", false, "do not warn of results that do not fit a job that follows")
	yesFlag(cmd, &d.yes)
	cmd.Flags().StringVar(&d.date, "date", "", "with JOB alone: its execution for this date, such as 2027-03-01")
	cmd.MarkFlagsMutuallyExclusive("date", "item")
	return withExecution(cmd, d.find, func(cmd *cobra.Command, c *client.Client, _, id string) error {
		parts, err := d.mark(cmd, c, id)
		if err != nil {
			return err
		}
		fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain(d.describe(id, parts[0])))
		printOtherItems(cmd, c, parts[0])
		return showRepair(cmd, c, parts[0], false)
	})
}

// doneFlags has the flags of execution done.
type doneFlags struct {
	results          valuesFlag
	chosen           []string // items
	date             string
	skip, force, yes bool
}

// find is byOwnID, but JOB alone means its only execution that has left its work undone, or the first chosen item.
func (d *doneFlags) find(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	_, invalidDate := orrery.ParseDate(d.date)
	switch {
	case d.date != "" && invalidDate != nil:
		return "", "", usagef("--date: %v", invalidDate)
	case d.date != "" && !namesOnlyJob(names):
		return "", "", usagef("--date needs JOB alone, without an ID")
	case !namesOnlyJob(names):
		return byOwnID(ctx, c, names)
	case len(d.chosen) > 0:
		id, err = findUndoneItem(ctx, c, names[0], d.chosen[0])
	default:
		id, err = findUndone(ctx, c, names[0], d.date)
	}
	return names[0], id, err
}

// describe says what was marked, and which execution records that.
func (d *doneFlags) describe(id string, record api.Execution) string {
	what, as := nameExecution(id, record), "done"
	if len(d.chosen) > 0 {
		what = api.ListNames(d.chosen) + " in " + what
	}
	if d.skip {
		as = "skipped"
	}
	return fmt.Sprintf("marked %s as %s; execution %d records that", what, as, record.Group)
}

func (d *doneFlags) mark(cmd *cobra.Command, c *client.Client, id string) ([]api.Execution, error) {
	if len(d.chosen) > 0 || strings.Contains(id, ".") {
		request := api.ItemRepair{Items: d.chosen, Values: api.GivenValues(d.results), Skip: d.skip}
		return c.MarkItemsDone(cmd.Context(), id, request, d.force)
	}
	if d.skip {
		return nil, usagef("--skip needs --item; to let a whole run go, use orrery job dismiss")
	}
	if err := confirmUnstarted(cmd, c, id, d.yes); err != nil {
		return nil, err
	}
	return c.MarkDone(cmd.Context(), id, d.results, d.force)
}
