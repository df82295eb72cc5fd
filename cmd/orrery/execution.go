//go:build !wasip1

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

func executionCommand() *cobra.Command {
	return group("execution", "What ran, is running or is waiting",
		executionListCommand(), executionGetCommand(), executionWhyCommand(), executionLogsCommand(), executionCancelCommand(), executionWaitCommand())
}

func executionListCommand() *cobra.Command {
	var l executionList
	cmd := asks(&cobra.Command{
		Use:               "list [JOB]",
		Short:             "List executions of one job or of all, latest first",
		Args:              args(cobra.MaximumNArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if len(names) == 1 {
			l.query.Job = names[0]
		}
		return l.show(cmd, c)
	})
	l.flags(cmd, 50)
	f := cmd.Flags()
	f.StringVar(&l.query.State, "state", "", "filter by state, comma-separated: queued, running, backoff, cancelling, succeeded, failed, lost, cancelled, skipped")
	f.StringVar(&l.query.Member, "member", "", "filter by the member that ran them")
	f.StringVar(&l.query.Reason, "reason", "", "filter by the reason of the end or the skip, comma-separated, such as exit,deadline")
	f.StringVar(&l.query.Cause, "cause", "", "filter by cause, comma-separated: scheduled, catch_up, manual, chain, backfill, boot")
	sinceFlag(f, &l.since, "show only executions created")
	return cmd
}

// executionList lists executions. It omits skipped ones unless they are requested, because a job
// that takes longer than its period has more skips than runs.
type executionList struct {
	shape   shape
	query   client.ExecutionQuery
	since   time.Duration // 0: no limit
	skipped bool
}

func (l *executionList) flags(cmd *cobra.Command, limit int) {
	l.shape.flags(cmd, true)
	cmd.Flags().IntVar(&l.query.Limit, "limit", limit, "maximum number to show; 0 shows all")
	cmd.Flags().BoolVar(&l.skipped, "skipped", false, "include skipped runs; consecutive ones share a record")
}

// now returns the query with its start relative to the current time.
func (l *executionList) now() client.ExecutionQuery {
	q := l.query
	if l.since > 0 {
		q.From = time.Now().Add(-l.since)
	}
	return q
}

func (l *executionList) show(cmd *cobra.Command, c *client.Client) error {
	l.query.NoSkips = !l.skipped && l.query.State == "" && l.query.Reason == ""
	err := show(cmd, l.shape, func(ctx context.Context) ([]api.Execution, error) { return c.Executions(ctx, l.now()) }, executionTable)
	if err != nil || !l.query.NoSkips || l.shape.format != "table" || l.shape.watch {
		return err
	}
	records := ""
	switch n := l.leftOut(cmd.Context(), c); n {
	case 0:
		return nil
	case 1:
		records = "1 record"
	case mostCounted:
		records = fmt.Sprintf("%d records or more", n)
	default:
		records = fmt.Sprintf("%d records", n)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "not shown: %s of skips (see --skipped)\n", records)
	return nil
}

// mostCounted is the maximum for leftOut.
const mostCounted = 1000

// leftOut returns how many records of skips the list omits, up to mostCounted.
func (l *executionList) leftOut(ctx context.Context, c *client.Client) int {
	if l.query.Member != "" {
		return 0 // skipped executions have no member
	}
	skips := l.now()
	skips.NoSkips, skips.State, skips.Limit = false, "skipped", mostCounted
	records, _ := c.Executions(ctx, skips) // the count is only a hint, so errors do not matter
	return len(records)
}

func executionTable(all []api.Execution) table {
	t := table{
		columns: []string{"ID", "JOB", "STATE", "REASON", "CAUSE", "DUE", "STARTED", "TOOK", "MEMBER", "ATTEMPT", "EXIT"},
		spare:   []string{"ATTEMPT", "CAUSE", "DUE"},
	}
	for _, x := range all {
		took, exit := "-", "-"
		if !x.StartedAt.IsZero() && !x.FinishedAt.IsZero() {
			took = x.FinishedAt.Sub(x.StartedAt).Round(time.Millisecond).String()
		}
		if x.Success || x.ExitCode != 0 { // otherwise there may be no exit code
			exit = strconv.Itoa(x.ExitCode)
		}
		t.add(x.ID, x.JobName, x.State, or(x.Reason), x.Cause, instant(x.Due), instant(x.StartedAt), took, or(x.NodeName), strconv.Itoa(x.Attempt), exit)
	}
	return t
}

func executionGetCommand() *cobra.Command {
	var s shape
	cmd := asksOfExecution(&cobra.Command{
		Use:   "get JOB | [JOB] ID",
		Short: "Show an execution",
		Long:  "Show an execution. JOB alone is its latest one.",
	}, byJob, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		return show(cmd, s, func(ctx context.Context) (api.Execution, error) { return c.Execution(ctx, job, id) },
			func(x api.Execution) table { return executionTable([]api.Execution{x}) })
	})
	s.flags(cmd, true)
	s.preset(cmd, "yaml")
	return cmd
}

func executionWhyCommand() *cobra.Command {
	var s shape
	var due string
	cmd := asks(&cobra.Command{
		Use:   "why ID | JOB [ID | --due TIME]",
		Short: "Explain why a job did not run, is waiting, ran late or failed",
		Long: "Explain why an execution is waiting, was skipped, ran late or failed, or what became of a due time,\n" +
			"even if nothing ran. JOB alone asks about its latest due time, or about its latest execution if it was\n" +
			"never due. A number alone is an execution.",
		Example: "  orrery execution why 17\n" +
			"  orrery execution why backup\n" +
			"  orrery execution why backup --due 02:30\n" +
			"  orrery execution why backup --due '2027-01-31 02:30'",
		Args:              args(cobra.RangeArgs(1, 2)),
		ValidArgsFunction: completeFirst(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if len(names) == 2 && cmd.Flags().Changed("due") {
			return usagef("expected an ID or --due TIME, not both")
		}
		return show(cmd, s, func(ctx context.Context) (api.Why, error) {
			_, _, notID := api.ParseExecutionID(names[0])
			if len(names) == 1 && (due != "" || notID != nil) {
				return c.WhyDue(ctx, names[0], due)
			}
			return whyOf(ctx, c, names)
		}, whyTable)
	})
	s.flags(cmd, false)
	cmd.Flags().StringVar(&due, "due", "", "explain this due time: 02:30 is the latest one in the job's time zone, 02:30Z in UTC")
	return cmd
}

func whyTable(why api.Why) table {
	t := table{columns: []string{"WHY"}, whole: true}
	for _, line := range explain.Lines(why) {
		t.add(line)
	}
	return t
}

func executionLogsCommand() *cobra.Command {
	var follow bool
	cmd := asksOfExecution(&cobra.Command{
		Use:   "logs JOB | [JOB] ID",
		Short: "Show the output of an execution",
		Long: "Show what an execution has written; JOB alone is its latest one. A file or a pipe receives every byte\n" +
			"as it was written. A terminal shows colours; other control characters are escaped, such as \\u001b.",
	}, byJob, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		showColours(cmd.OutOrStdout(), cmd.ErrOrStderr())
		if !follow {
			return c.Output(cmd.Context(), job, id, cmd.OutOrStdout())
		}
		return followOutput(cmd, c, job, id)
	})
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "follow the output until the execution ends")
	return cmd
}

func executionCancelCommand() *cobra.Command {
	return asksOfExecution(&cobra.Command{
		Use:   "cancel [JOB] ID",
		Short: "Cancel an execution",
	}, byID, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		return told(cmd, c.Cancel(cmd.Context(), job, id), "execution "+id+" is being cancelled")
	})
}

func executionWaitCommand() *cobra.Command {
	return asksOfExecution(&cobra.Command{
		Use:   "wait JOB | [JOB] ID",
		Short: "Wait until an execution ends",
		Long:  "Wait until an execution ends, and exit with 1 if it failed. JOB alone is its latest one.",
	}, byJob, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		x, err := await(cmd, c, job, id, (*api.Execution).Closed)
		if err != nil {
			return forgotten(cmd, c, job, id, err)
		}
		return outcome(cmd, x)
	})
}

func jobRunCommand() *cobra.Command {
	var wait bool
	cmd := asks(&cobra.Command{
		Use:   "run NAME",
		Short: "Run a job now",
		Long: "Start an execution of a job and print its id. With --wait, show its output, and exit with 1\n" +
			"if it fails.",
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		id, err := c.Run(cmd.Context(), names[0])
		if err != nil {
			return err
		}
		if !wait {
			fmt.Fprintln(cmd.OutOrStdout(), id)
			return nil
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "execution %s of %s\n", id, names[0])
		showColours(cmd.OutOrStdout(), cmd.ErrOrStderr())
		return attend(cmd, c, names[0], id)
	})
	cmd.Flags().BoolVar(&wait, "wait", false, "show the output and wait until it ends")
	return cmd
}

// finding returns the execution that arguments name.
type finding func(ctx context.Context, c *client.Client, names []string) (job, id string, err error)

// asksOfExecution returns a command about one execution.
func asksOfExecution(cmd *cobra.Command, find finding, run func(cmd *cobra.Command, c *client.Client, job, id string) error) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = args(cobra.RangeArgs(1, 2)), completeFirst(jobNames)
	return asks(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
		job, id, err := find(cmd.Context(), c, names)
		if err != nil {
			return err
		}
		return run(cmd, c, job, id)
	})
}

// byID finds an execution by ID, or by JOB and ID.
func byID(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if len(names) == 2 {
		return names[0], names[1], nil
	}
	why, err := whyOf(ctx, c, names)
	return why.JobName, names[0], err
}

// byJob is like byID, but also accepts JOB alone, which means its latest execution.
func byJob(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if _, _, notID := api.ParseExecutionID(names[0]); len(names) == 2 || notID == nil {
		return byID(ctx, c, names)
	}
	latest, err := c.Executions(ctx, client.ExecutionQuery{Job: names[0], NoSkips: true, Limit: 1})
	if err == nil && len(latest) == 0 {
		err = orrery.Errorf(orrery.NotFound, "no execution of job %q is known", names[0])
	}
	if err != nil {
		return "", "", err
	}
	return names[0], strconv.FormatInt(latest[0].Group, 10), nil
}

// whyOf explains the execution named by ID, or by JOB and ID.
func whyOf(ctx context.Context, c *client.Client, names []string) (api.Why, error) {
	id := names[len(names)-1]
	if _, _, err := api.ParseExecutionID(id); err != nil {
		return api.Why{}, err
	}
	why, err := c.Why(ctx, id)
	if err == nil && len(names) == 2 && why.JobName != names[0] {
		return api.Why{}, orrery.Errorf(orrery.NotFound, "job %q has no execution %s: it belongs to %s", names[0], id, why.JobName)
	}
	return why, err
}

// pollEvery is the interval for checking an execution.
const pollEvery = 250 * time.Millisecond

// silentFor is how long an execution may wait before the user is told why.
const silentFor = 2 * time.Second

// await polls an execution until it is as wanted, and prints to stderr what it is waiting for. It
// retries for as long as the client's patience allows.
func await(cmd *cobra.Command, c *client.Client, job, id string, wanted func(*api.Execution) bool) (api.Execution, error) {
	ctx, hint := cmd.Context(), waitHint{out: cmd.ErrOrStderr(), after: time.Now().Add(silentFor)}
	for {
		x, err := c.Execution(ctx, job, id)
		if err != nil || wanted(&x) {
			return x, err
		}
		hint.tell(&x, time.Now())
		select {
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return x, exits{exitFailed, fmt.Errorf("stopped waiting: execution %s is %s", id, x.State)}
		}
	}
}

// waitHint prints why an execution has not started, each reason once.
type waitHint struct {
	out   io.Writer
	after time.Time // print nothing earlier
	said  map[string]bool
}

func (h *waitHint) tell(x *api.Execution, now time.Time) {
	if now.Before(h.after) {
		return
	}
	why := x.WaitsFor
	if why == "" || h.said[why] {
		return
	}
	if h.said == nil {
		h.said = map[string]bool{}
	}
	h.said[why] = true
	fmt.Fprintf(h.out, "execution %s waits: %s\n", x.ID, why)
}

// outcome prints how an execution ended, or returns that as an error if it failed.
func outcome(cmd *cobra.Command, x api.Execution) error {
	text := fmt.Sprintf("execution %s: %s", x.ID, x.State)
	if x.Reason != "" {
		text += ", " + x.Ending()
	}
	if x.Success {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
		return nil
	}
	return exits{exitFailed, errors.New(text)}
}

// attend shows the output of all parts of an execution, one after the other. It returns an error if
// one failed. Since output is kept, nothing is lost while another part is shown.
func attend(cmd *cobra.Command, c *client.Client, job, id string) error {
	x, err := await(cmd, c, job, id, begun)
	if err != nil {
		return forgotten(cmd, c, job, id, err)
	}
	var failed error
	for slot := range max(1, len(x.Members)) {
		part := id
		if len(x.Members) > 1 {
			part = fmt.Sprintf("%s.%d", id, slot)
			fmt.Fprintf(cmd.ErrOrStderr(), "on %s:\n", x.Members[slot])
		}
		failed = errors.Join(failed, followOutput(cmd, c, job, part))
	}
	return failed
}

// begun reports whether an execution has an attempt or has ended without one.
func begun(x *api.Execution) bool { return x.Attempt > 0 || x.Closed() }

// followOutput shows the output of each attempt of a part until the part ends. It returns an error
// if the part failed.
func followOutput(cmd *cobra.Command, c *client.Client, job, id string) error {
	for shown := 0; ; {
		x, err := await(cmd, c, job, id, func(x *api.Execution) bool { return x.Attempt > shown || x.Closed() })
		switch {
		case err != nil:
			return forgotten(cmd, c, job, id, err)
		case x.Attempt <= shown:
			return outcome(cmd, x)
		}
		if shown = max(shown+1, x.FirstAttempt()); shown > 1 {
			fmt.Fprintf(cmd.ErrOrStderr(), "attempt %d:\n", shown)
		}
		err = followAttempt(cmd, c, job, id, shown, "", func(o httpapi.OutputEvent) error {
			to := cmd.OutOrStdout()
			if o.Stream == "stderr" {
				to = cmd.ErrOrStderr()
			}
			_, err := to.Write(o.Bytes())
			return err
		})
		if err != nil && cmd.Context().Err() != nil {
			return exits{exitFailed, errors.New("stopped following: the execution continues")}
		}
		if err != nil {
			return forgotten(cmd, c, job, id, err)
		}
	}
}

// forgotten tells how an execution ended that a job without history has forgotten since. As it keeps its latest
// failure, that is how its latest run ended. Other errors are returned as they are.
func forgotten(cmd *cobra.Command, c *client.Client, job, id string, err error) error {
	if orrery.CodeOf(err) != orrery.NotFound {
		return err
	}
	j, gone := c.Job(cmd.Context(), job)
	if gone != nil || !j.History.IsNone() {
		return err
	}
	text := fmt.Sprintf("execution %s has ended; the job keeps no history, and its latest run ended with status %s", id, j.Status)
	if j.Status != "success" {
		return exits{exitFailed, errors.New(text)}
	}
	fmt.Fprintln(cmd.ErrOrStderr(), text)
	return nil
}

// followAttempt calls each for the output of an attempt, from a position until its end. It prints a
// warning if the output is incomplete.
func followAttempt(cmd *cobra.Command, c *client.Client, job, id string, attempt int, after string, each func(httpapi.OutputEvent) error) error {
	end, err := c.Follow(cmd.Context(), job, id, attempt, after, each)
	switch {
	case err != nil:
		return err
	case end.Missing != "":
		fmt.Fprintf(cmd.ErrOrStderr(), "the output of execution %s is incomplete: %s\n", id, end.Missing)
	case end.Truncated:
		fmt.Fprintf(cmd.ErrOrStderr(), "execution %s wrote more than was kept\n", id)
	}
	return nil
}
