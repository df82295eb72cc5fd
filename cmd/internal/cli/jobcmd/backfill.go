package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func backfillCommand() *cobra.Command {
	var out output.Flags
	var b api.Backfill
	var values command.Values
	var missing, dryRun, wait, cancel, running, yes bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "backfill NAME…",
		Short: "Run jobs for past dates",
		Long: "Run jobs for each due time between two dates, oldest first. Regular executions have priority, and\n" +
			"dependent jobs (`needs`) run as usual. NAME can be a quoted pattern. Without --from and --to, show the\n" +
			"progress of each job's latest backfill, including dependent jobs and the dates that did not succeed.",
		Example: "  orrery job backfill ledger --from 2027-03-01 --to 2027-03-14 --wait\n" +
			"  orrery job backfill 'import-*' report --from 2027-03-01 --to 2027-03-14 --dry-run\n" +
			"  orrery job backfill ledger --failed --wait\n" +
			"  orrery job backfill ledger --cancel",
	}, func(cmd *cobra.Command, c *client.Client, patterns []string) (err error) {
		start := b.From != "" || b.To != "" || b.Failed || missing || b.StopOnFailure ||
			b.LatestFirst || dryRun || len(values) > 0 || cmd.Flags().Changed("parallel")
		switch {
		case cancel && (start || wait):
			return exit.Usagef("--cancel can only be combined with --running")
		case running && !cancel:
			return exit.Usagef("--running needs --cancel")
		case b.Failed && b.From+b.To != "":
			return exit.Usagef("--failed cannot be combined with --from or --to")
		case start && !b.Failed && (b.From == "" || b.To == ""):
			return exit.Usagef("--from and --to are both required: expected dates such as 2027-03-01")
		case dryRun && wait:
			return exit.Usagef("--dry-run cannot be combined with --wait")
		}
		b.Jobs, err = lookup.MatchJobs(cmd.Context(), c, patterns)
		if err != nil {
			return err
		}
		b.Params = map[string]api.Scalar{}
		for name, value := range values {
			b.Params[name] = api.Scalar(value)
		}
		if missing {
			b.Missing = &api.DateRange{From: b.From, To: b.To}
			b.From, b.To = "", ""
		}
		if b.Failed && !dryRun && !yes {
			if err := confirmRepeats(cmd, c, b); err != nil {
				return err
			}
		}
		var all []api.BackfillJob
		err = output.Show(cmd, out, func(ctx context.Context) (_ []api.BackfillJob, err error) {
			switch {
			case start:
				all, err = c.Backfill(ctx, b, dryRun, yes)
			case cancel:
				all, err = eachBackfill(b.Jobs, func(job string) (api.BackfillJob, error) {
					return c.CancelBackfill(ctx, job, running)
				})
			case !wait:
				all, err = backfillsOf(ctx, c, b.Jobs)
			}
			if err == nil && wait {
				all, err = awaitBackfills(cmd, c, b.Jobs)
			}
			return all, err
		}, func(all []api.BackfillJob) printer.Table {
			return backfillTable(all)
		})
		if err == nil && out.Format == "table" {
			printFailedDates(cmd.ErrOrStderr(), all)
			if advice := howToRepeat(all, b.Jobs); advice != "" && !wait { // with --wait, the error has the advice
				fmt.Fprintln(cmd.ErrOrStderr(), advice)
			}
		}
		if sum := sumBackfills(all); err == nil && wait && sum.Succeeded < sum.Total {
			return exit.With(
				exit.Failed,
				fmt.Errorf("%d of %s did not succeed: %s",
					sum.Total-sum.Succeeded, printer.Plural(sum.Total, "execution"),
					cmp.Or(howToRepeat(all, b.Jobs), "see orrery job attention")),
			)
		}
		return err
	})
	verbs.AcceptJobPatterns(cmd)
	prompt.AddYesFlag(cmd, &yes)
	out.AddTo(cmd, false)
	values = command.AddValuesFlag(cmd, "value of a parameter, for the jobs that declare it")
	f := cmd.Flags()
	f.StringVar(&b.From, "from", "", "first date in the job's zone, such as 2027-03-01")
	f.StringVar(&b.To, "to", "", "last date, included")
	f.IntVar(&b.Parallel, "parallel", 1, "concurrent executions per job; more than 1 needs overlap: allow")
	f.BoolVar(&b.LatestFirst, "latest-first", false, "begin with the last date")
	f.BoolVar(
		&b.Failed,
		"failed",
		false,
		"retry the remaining failures of the latest backfill; -p corrects their parameters",
	)
	f.BoolVar(&missing, "missing", false, "run only the due times that have never run; for a single job")
	f.BoolVar(&b.StopOnFailure, "stop-on-failure", false, "cancel the executions that have not started as soon as one fails")
	f.BoolVar(&dryRun, "dry-run", false, "count the executions, and start nothing")
	f.BoolVar(
		&wait,
		"wait",
		false,
		"show the progress until all executions and their dependent jobs have ended, and exit with 1 unless all succeeded",
	)
	f.BoolVar(&cancel, "cancel", false, "cancel the executions that have not started, of all jobs in the same backfill")
	f.BoolVar(&running, "running", false, "with --cancel: also cancel the executions in progress")
	return cmd
}

// confirmRepeats asks for confirmation on a terminal if `backfill --failed` would also repeat work that needs no
// repetition.
func confirmRepeats(cmd *cobra.Command, c *client.Client, b api.Backfill) error {
	if printer.Terminal(cmd.InOrStdin()) == nil {
		return nil
	}
	plan, err := c.Backfill(cmd.Context(), b, true, false) // a dry run, whose warnings name the repeated work
	if len(plan) == 0 || len(plan[0].RepeatedDates) == 0 {
		return err
	}
	return prompt.Confirm(cmd, false, "Repeat that work too?")
}

// datesLeft returns the failed dates of a backfill that still need a run. It omits the settled dates: those whose work
// is now done, dismissed or under way.
func datesLeft(b api.BackfillJob) []string {
	isSettled := func(date string) bool { return slices.Contains(b.SettledDates, date) }
	return slices.DeleteFunc(slices.Clone(b.FailedDates), isSettled)
}

// printFailedDates lists for each job all dates that did not succeed. The table has room only for the first few.
func printFailedDates(w io.Writer, all []api.BackfillJob) {
	for _, b := range all {
		if left := datesLeft(b); len(left) > 0 {
			fmt.Fprintf(w, "%s did not succeed for %s\n", b.Job, strings.Join(left, ", "))
		}
		if len(b.SettledDates) > 0 {
			fmt.Fprintf(w, "%s needs no retry for %s: that work is now done, dismissed or in progress\n",
				b.Job, strings.Join(b.SettledDates, ", "))
		}
	}
}

// howToRepeat returns advice on how to repeat the failed dates of the backfills that have ended, or "" if there are
// none. named holds the jobs from the command line.
func howToRepeat(all []api.BackfillJob, named []string) string {
	var lines []string
	advised := map[string]bool{}
	for _, b := range all {
		if len(b.FailedDates) == 0 || b.Open || advised[b.ID] || len(b.Jobs) == 0 {
			continue
		}
		advised[b.ID] = true
		jobs := slices.DeleteFunc(slices.Clone(b.Jobs), func(job string) bool { return !slices.Contains(named, job) })
		if !slices.Contains(jobs, b.Jobs[0]) {
			// The named jobs may have run only because they depend on the backfill's first job, so advise to repeat
			// that job.
			jobs = b.Jobs[:1]
		}
		shares := slices.DeleteFunc(slices.Clone(all), func(other api.BackfillJob) bool { return other.ID != b.ID })
		if repeatsOnlyFailures(shares, jobs) {
			lines = append(lines, "to repeat those dates, run orrery job backfill "+strings.Join(jobs, " ")+" --failed")
		} else {
			lines = append(lines, howToRetry(shares)...)
		}
	}
	return strings.Join(lines, "\n")
}

// repeatsOnlyFailures reports whether `backfill --failed` for jobs would repeat only work that is still needed. shares
// has one entry for each job in the backfill. The command would run every date on which any job failed, so each of jobs
// must have failed on all those dates, and no date may have been settled since.
func repeatsOnlyFailures(shares []api.BackfillJob, jobs []string) bool {
	failed := map[string]bool{}
	for _, b := range shares {
		for _, date := range b.FailedDates {
			failed[date] = true
		}
	}
	return !slices.ContainsFunc(shares, func(b api.BackfillJob) bool {
		return len(b.SettledDates) > 0 || (slices.Contains(jobs, b.Job) && len(b.FailedDates) < len(failed))
	})
}

// howToRetry returns advice to retry the remaining executions of a backfill individually, for when `backfill --failed`
// would repeat too much. shares has one entry for each job in the backfill.
func howToRetry(shares []api.BackfillJob) (lines []string) {
	for _, b := range shares {
		if len(datesLeft(b)) == 0 {
			continue
		}
		if b.Failed > 0 {
			lines = append(lines, "to retry the remaining failures, run orrery job retry "+b.Job+" --all")
		}
		if b.Cancelled > 0 {
			lines = append(lines, "to retry a cancelled or skipped date, run orrery execution retry ID; "+
				"see orrery execution list "+b.Job+" --state cancelled,skipped")
		}
	}
	if lines == nil {
		return []string{"nothing is left to repeat in the backfill of " + shares[0].Job}
	}
	return lines
}

// eachBackfill returns the results of ask for each job. It stops at the first error.
func eachBackfill(jobs []string, ask func(job string) (api.BackfillJob, error)) (all []api.BackfillJob, err error) {
	for _, job := range jobs {
		one, err := ask(job)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", job, err)
		}
		all = append(all, one)
	}
	return all, nil
}

// backfillsOf fetches the progress of each job's latest backfill. It adds an entry for every other job that has runs in
// one of these backfills, such as a dependent job.
func backfillsOf(ctx context.Context, c *client.Client, jobs []string) ([]api.BackfillJob, error) {
	all, err := eachBackfill(jobs, func(job string) (api.BackfillJob, error) { return c.BackfillOf(ctx, job) })
	seen := slices.Clone(jobs)
	for _, named := range all {
		for _, job := range named.Jobs {
			if slices.Contains(seen, job) {
				continue
			}
			other, err := c.BackfillOf(ctx, job)
			if err != nil && check.CodeOf(err) != check.NotFound { // the job may have been deleted
				return nil, fmt.Errorf("%s: %w", job, err)
			}
			seen = append(seen, job)
			if other.ID == named.ID && other.Total > 0 {
				all = append(all, other)
			}
		}
	}
	return all, err
}

// backfillLogInterval is the time between two lines of progress if stderr is not a terminal. It is short enough that a
// CI system does not take the command for hung.
const backfillLogInterval = 30 * time.Second

// awaitBackfills shows the progress of the jobs' backfills until all their runs have ended.
func awaitBackfills(cmd *cobra.Command, c *client.Client, jobs []string) ([]api.BackfillJob, error) {
	ctx, progress := cmd.Context(), printer.NewProgress(cmd.ErrOrStderr(), backfillLogInterval)
	defer progress.Hide()
	for ctx.Err() == nil {
		all, err := backfillsOf(ctx, c, jobs)
		sum := sumBackfills(all)
		if ctx.Err() == nil && sum.Waiting+sum.Running == 0 && !sum.Open {
			return all, err
		}
		progress.Printf("%d of %d ended, %d failed, %d running",
			sum.Total-sum.Waiting-sum.Running, sum.Total, sum.Failed, sum.Running)
		time.Sleep(await.PollInterval)
	}
	return nil, exit.With(exit.Failed, errors.New("stopped waiting: the backfill continues; --cancel ends it"))
}

func sumBackfills(all []api.BackfillJob) (sum api.BackfillJob) {
	for _, b := range all {
		sum.Total = sum.Total + b.Total
		sum.Waiting = sum.Waiting + b.Waiting
		sum.Running = sum.Running + b.Running
		sum.Succeeded = sum.Succeeded + b.Succeeded
		sum.Failed = sum.Failed + b.Failed
		sum.Open = sum.Open || b.Open
	}
	return sum
}

// backfillTable returns a row for each job. DATES TO REPEAT has only the failed dates that still need a run.
func backfillTable(all []api.BackfillJob) printer.Table {
	t := printer.Table{
		Columns: []string{
			"JOB", "RUNS", "FROM", "TO", "FIRST DUE", "LAST DUE", "WAITING", "RUNNING",
			"SUCCEEDED", "FAILED", "CANCELLED", "DATES TO REPEAT", "REPAIRS", "SETTLED",
		},
		Optional: []string{"FIRST DUE", "LAST DUE"},
	}
	for _, b := range all {
		dates := datesLeft(b)
		t.Add(
			b.Job,
			b.Total,
			output.OrDash(b.From),
			output.OrDash(b.To),
			b.First,
			b.Last,
			output.OrDash(b.Waiting),
			output.OrDash(b.Running),
			output.OrDash(b.Succeeded),
			output.OrDash(b.Failed),
			output.OrDash(b.Cancelled),
			output.NamesCell(dates, len(dates)),
			output.OrDash(b.Repairs),
			output.NamesCell(b.SettledDates, len(b.SettledDates)),
		)
	}
	return t.WithoutEmpty(t.Columns[4:]...)
}
