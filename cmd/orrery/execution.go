//go:build !wasip1

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
)

func executionCommand() *cobra.Command {
	return group("execution", "Inspect, approve, cancel, release and repair executions",
		executionListCommand(), executionGetCommand(), executionItemsCommand(), executionWhyCommand(),
		executionLogsCommand(), executionCancelCommand(), executionWaitCommand(),
		executionReleaseCommand(), executionRetryCommand(), executionDoneCommand(),
		executionApproveCommand(), executionRejectCommand(), executionUnrecordedCommand())
}

func executionListCommand() *cobra.Command {
	var l executionList
	cmd := withClient(&cobra.Command{
		Use:               "list [JOB]",
		Short:             "List executions, latest first",
		Args:              checkArgs(cobra.MaximumNArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if len(names) == 1 {
			l.query.Job = names[0]
		}
		return l.show(cmd, c)
	})
	l.addFlags(cmd, 50)
	scopeFlag(cmd, "filter by the scope of their job")
	return cmd
}

// executionList lists executions. It omits skipped ones unless they are requested, because a job
// that takes longer than its period has more skips than runs.
type executionList struct {
	output  outputFlags
	query   client.ExecutionQuery
	created period
	state   stateFlags
	skipped bool
}

func (l *executionList) addFlags(cmd *cobra.Command, limit int) {
	l.output.withCSV = true
	l.output.addFlags(cmd, true)
	f := cmd.Flags()
	f.IntVar(&l.query.Limit, "limit", limit, "maximum number to show; 0 shows all, which is the default with -o csv")
	f.BoolVar(&l.skipped, "skipped", false, "include skipped executions; consecutive ones share a record")
	l.state.addFlags(cmd)
	f.StringVar(&l.query.Member, "member", "", "filter by the member that ran them")
	f.StringVar(
		&l.query.Reason,
		"reason",
		"",
		"filter by the reason they ended or were skipped, comma-separated, such as exit,deadline",
	)
	f.StringVar(
		&l.query.Cause,
		"cause",
		"",
		"filter by cause, comma-separated: "+strings.Join(enumOf[api.Execution]("Cause"), ", "),
	)
	f.StringVar(
		&l.query.Search,
		"search",
		"",
		"filter by text in a parameter (as name=value), an item, the key of the booking, or who started them; ignores case",
	)
	f.StringVar(&l.query.Date, "date", "", "filter by the date that they run for, such as 2027-01-31")
	f.StringVar(&l.query.Key, "key", "", "filter by the key of their booking")
	f.StringVar(&l.query.By, "by", "", "filter by the person or token that started, booked, retried or marked them")
	f.StringVar(&l.query.Item, "item", "", "list the item of this `name` in each execution, of jobs with each")
	l.query.Params = addValuesFlag(cmd, "filter by the value of a parameter that is not secret")
	l.created.addFlags(cmd, "show only executions created")
}

// currentQuery returns the query with its period relative to the current time.
func (l *executionList) currentQuery() client.ExecutionQuery {
	q := l.query
	q.From, q.To = l.created.bounds(time.Now())
	return q
}

func (l *executionList) show(cmd *cobra.Command, c *client.Client) error {
	states, err := l.state.states()
	if err != nil {
		return err
	}
	l.query.State = states
	if err := l.created.resolve(cmd, c); err != nil {
		return err
	}
	l.query.NoSkips = !l.skipped && l.query.State == "" && l.query.Reason == ""
	if l.output.isCSV() {
		return l.export(cmd, c)
	}
	var list api.ExecutionList
	l.output.after = func() { printOmissions(cmd.ErrOrStderr(), list) }
	err = show(cmd, l.output, func(ctx context.Context) (_ []api.Execution, err error) {
		list, err = c.ListExecutions(ctx, l.currentQuery())
		return list.Executions, err
	}, executionTable)
	if err == nil && l.output.format == "table" && !l.output.watch {
		l.printHiddenSkips(cmd, c)
		if l.created.during != "" && l.query.Date == "" && len(list.Executions) == 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "note: --during selects by when executions were created; "+
				"for the date that they run for, as in a backfill, use --date")
		}
		if states == api.StateUnrepaired && len(list.Executions) > 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "to repair one, run orrery execution retry ID; all of a job, orrery job retry JOB --all")
		}
	}
	return err
}

var errWatchedCSV = usagef("--watch: expected --output table, json or yaml, not csv")

// export writes the list as CSV.
func (l *executionList) export(cmd *cobra.Command, c *client.Client) error {
	if l.output.watch {
		return errWatchedCSV
	}
	if !cmd.Flags().Changed("limit") {
		l.query.Limit = 0
	}
	list, err := c.ListExecutions(cmd.Context(), l.currentQuery())
	if err != nil {
		return err
	}
	if err := l.output.writeCSV(cmd.OutOrStdout(), list.Executions); err != nil {
		return err
	}
	printOmissions(cmd.ErrOrStderr(), list)
	l.printHiddenSkips(cmd, c)
	return nil
}

func (l *executionList) printHiddenSkips(cmd *cobra.Command, c *client.Client) {
	if !l.query.NoSkips {
		return
	}
	switch n := l.hiddenSkips(cmd.Context(), c); n {
	case 0:
	case maxSkipsCounted:
		fmt.Fprintf(cmd.ErrOrStderr(), "not shown: %d or more skip records (see --skipped)\n", n)
	default:
		fmt.Fprintf(cmd.ErrOrStderr(), "not shown: %s (see --skipped)\n", printer.Plural(n, "skip record"))
	}
}

// printOmissions says why a list may lack executions that match.
func printOmissions(w io.Writer, list api.ExecutionList) {
	if list.More != 0 {
		fmt.Fprintln(w, "not shown: older executions, if any match (see --limit)")
	}
	if list.CutShort() {
		fmt.Fprintln(w, describeCut(list.CompleteSince))
	}
	if slices.ContainsFunc(list.Gaps, func(g api.Gap) bool { return g.Cause == api.GapLost }) {
		fmt.Fprintln(w, "the archive may have the output of lost runs; "+
			"a reader of the whole cluster can list it with orrery execution unrecorded")
	}
}

// describeCut warns that the history is only complete since a time.
func describeCut(since time.Time) string {
	return "warning: the history is complete only since " +
		printer.Time(since.Add(time.Second-1)) + "; some earlier executions are no longer kept"
}

// maxSkipsCounted limits how many hidden skip records are counted.
const maxSkipsCounted = 1000

// hiddenSkips returns how many skip records the list omits.
func (l *executionList) hiddenSkips(ctx context.Context, c *client.Client) int {
	if l.query.Member != "" {
		return 0 // skipped executions have no member
	}
	skips := l.currentQuery()
	skips.NoSkips = false
	skips.State = "skipped"
	skips.Limit = maxSkipsCounted
	skips.NoArchive = true
	records, _ := c.Executions(ctx, skips) // the count is only a hint, so errors do not matter
	return len(records)
}

func executionTable(all []api.Execution) printer.Table {
	t := printer.Table{
		Columns: []string{
			"ID", "JOB", "ITEM", "STATE", "ITEMS", "REASON", "CAUSE", "DUE", "STARTED", "TOOK", "MEMBER",
			"ATTEMPT", "EXIT", "DATE", "REPAIRED BY", "STARTED BY", "VALUES", "LEFT OUT", "CPU", "MEMORY",
		},
		Optional: []string{"ATTEMPT", "CAUSE", "DUE", "MEMORY", "CPU", "DATE"},
	}
	for _, x := range all {
		exit := "-"
		if x.Success || x.ExitCode != 0 { // otherwise there may be no exit code
			exit = strconv.Itoa(x.ExitCode)
		}
		t.Add(x.ID, x.JobName, orDash(api.ShortItem(x.Item)), x.State, itemsCell(x), orDash(x.Reason), x.Cause, x.Due,
			x.StartedAt, tookCell(x), orDash(x.NodeName), x.Attempt, exit, orDash(x.Date), orDash(x.RepairedBy),
			orDash(x.StartedBy()), orDash(api.DescribeValues(x.Values)),
			orDash(api.ListLeftOut(x.LeftOut, x.LeftOutCount)), cpuCell(x.Cost), memoryCell(x.Cost))
	}
	return t.WithoutEmpty("ITEM", "ITEMS", "DATE", "REPAIRED BY", "STARTED BY", "VALUES", "LEFT OUT", "CPU", "MEMORY")
}

func tookCell(x api.Execution) string {
	if x.StartedAt.IsZero() || x.FinishedAt.IsZero() {
		return "-"
	}
	return x.FinishedAt.Sub(x.StartedAt).Round(time.Millisecond).String()
}

func executionGetCommand() *cobra.Command {
	var s outputFlags
	cmd := withItem(&cobra.Command{
		Use:   "get JOB | [JOB] ID",
		Short: "Show an execution",
		Long: "Show an execution. JOB alone selects the job's latest execution. Of several items or members, it shows the\n" +
			"progress and the first that have failed; `execution items` lists them all.",
	}, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		return show(cmd, s, func(ctx context.Context) (api.Execution, error) { return c.Execution(ctx, job, id) },
			func(x api.Execution) printer.Table { return executionTable([]api.Execution{x}) })
	})
	s.addFlags(cmd, true)
	s.setDefault(cmd, "yaml")
	return cmd
}

func executionWhyCommand() *cobra.Command {
	var s outputFlags
	var due string
	cmd := withClient(&cobra.Command{
		Use:   "why ID | JOB [ID | --due TIME]",
		Short: "Explain why a job did not run, is waiting, ran late or failed",
		Long: "Explain why an execution is waiting, was skipped, ran late or failed, or what happened to a due time,\n" +
			"even if nothing ran. JOB alone selects the job's latest due time, or its latest execution if it was\n" +
			"never due. A number alone is an execution ID.",
		Example: "  orrery execution why 17\n" +
			"  orrery execution why backup\n" +
			"  orrery execution why backup --due 02:30\n" +
			"  orrery execution why backup --due '2027-01-31 02:30'",
		Args:              checkArgs(cobra.RangeArgs(1, 2)),
		ValidArgsFunction: completeFirst(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if len(names) == 2 && cmd.Flags().Changed("due") {
			return usagef("expected an ID or --due TIME, not both")
		}
		times := timesOfJob(cmd, c, names[0])
		times.isDue = true
		due, err := times.read("due", due)
		if err != nil {
			return err
		}
		return show(cmd, s, func(ctx context.Context) (api.Why, error) {
			if len(names) == 2 || (due == "" && !namesOnlyJob(names)) {
				return explainExecution(ctx, c, names)
			}
			why, err := c.WhyDue(ctx, names[0], due)
			if due == "" && s.format == "table" {
				warnOfUnexplained(cmd, c, names[0], why)
			}
			return why, err
		}, whyTable)
	})
	s.addFlags(cmd, false)
	cmd.Flags().StringVar(&due, "due", "",
		"explain this due time: 02:30 is the latest one, 02:30Z in UTC"+zoneHelp("the job's zone"))
	return cmd
}

func whyTable(why api.Why) printer.Table {
	t := printer.Table{Columns: []string{"WHY"}, NoTruncate: true}
	why.Text = withShownTimes(why)
	for _, line := range explain.Lines(why) {
		t.Add(line)
	}
	return t
}

func executionCancelCommand() *cobra.Command {
	var chosen []string
	cmd := withExecution(&cobra.Command{
		Use:   "cancel JOB | [JOB] ID",
		Short: "Cancel an execution, or some of its items",
		Long: "Cancel an execution. With --item, or the ID of an item such as 17.3, the other items continue, and a retry\n" +
			"can run the cancelled ones later.\n\n" +
			"JOB alone selects its only execution that waits or runs. If it has several, they are listed, and none is cancelled.",
		Example: "  orrery execution cancel 41\n  orrery execution cancel invoice --item acme",
	}, byOpenItem(&chosen), func(cmd *cobra.Command, c *client.Client, job, id string) error {
		if len(chosen) > 0 {
			return printOnSuccess(cmd, c.CancelItems(cmd.Context(), id, chosen),
				"cancelling "+printer.Plain(api.ListNames(chosen))+" in execution "+id)
		}
		return printOnSuccess(cmd, c.Cancel(cmd.Context(), job, id), "execution "+id+" is being cancelled")
	})
	itemsFlag(cmd, &chosen, "cancel")
	return cmd
}

func executionWaitCommand() *cobra.Command {
	return withExecution(&cobra.Command{
		Use:   "wait JOB | [JOB] ID",
		Short: "Wait until an execution ends",
		Long:  "Wait until an execution ends, and exit with 1 if it failed. JOB alone selects the job's latest execution.",
	}, byJob, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		if hasItems(cmd.Context(), c, job, id) {
			return waitForItems(cmd, c, job, id)
		}
		x, err := c.Wait(cmd.Context(), job, id)
		if err != nil {
			return explainWaitError(cmd, c, job, id, err)
		}
		printRunWarnings(cmd.ErrOrStderr(), x, map[string]bool{})
		return reportOutcome(cmd, x)
	})
}

// executionFinder resolves a command's arguments to an execution.
type executionFinder func(ctx context.Context, c *client.Client, names []string) (job, id string, err error)

// withExecution is withClient for a command that takes one execution.
func withExecution(
	cmd *cobra.Command, find executionFinder, run func(cmd *cobra.Command, c *client.Client, job, id string) error,
) *cobra.Command {
	cmd.Args = checkArgs(cobra.RangeArgs(1, 2))
	cmd.ValidArgsFunction = completeFirst(jobNames)
	return withClient(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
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
	return byOwnID(ctx, c, names)
}

// byOwnID is byID for routes that have no job, and so cannot check it.
func byOwnID(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	why, err := explainExecution(ctx, c, names)
	return why.JobName, names[len(names)-1], err
}

// findExecutions checks some IDs, which may follow the name of their job, and returns them. A number is a job if the
// next execution is one of it.
func findExecutions(ctx context.Context, c *client.Client, names []string) (ids []string, err error) {
	var job []string
	if len(names) > 1 {
		_, _, notID := api.ParseExecutionID(names[0])
		if _, notOwn := explainExecution(ctx, c, names[:2]); notID != nil || notOwn == nil {
			job, names = names[:1:1], names[1:]
		}
	}
	for _, id := range names {
		if _, err := explainExecution(ctx, c, append(job, id)); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// namesOnlyJob reports whether a command's arguments are a job without an ID.
func namesOnlyJob(names []string) bool {
	_, _, notID := api.ParseExecutionID(names[0])
	return len(names) == 1 && notID != nil
}

func listIDs(all []api.Execution) string {
	return api.ListNames(namesOf(all, func(x api.Execution) string { return x.ID }))
}

// byJob is like byID, but also accepts JOB alone, which means its latest execution.
func byJob(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if !namesOnlyJob(names) {
		return byID(ctx, c, names)
	}
	id, err = latestID(ctx, c, names[0])
	return names[0], id, err
}

// latestID returns the latest execution of a job that was not skipped.
func latestID(ctx context.Context, c *client.Client, job string) (string, error) {
	latest, err := c.Executions(ctx, client.ExecutionQuery{Job: job, NoSkips: true, Limit: 1})
	if err == nil && len(latest) == 0 {
		err = orrery.Errorf(orrery.NotFound, "job %q has no executions", job)
	}
	if err != nil {
		return "", err
	}
	return strconv.FormatInt(latest[0].Group, 10), nil
}

// explainExecution explains the execution named by ID, or by JOB and ID.
func explainExecution(ctx context.Context, c *client.Client, names []string) (api.Why, error) {
	id := names[len(names)-1]
	if _, _, err := api.ParseExecutionID(id); err != nil {
		return api.Why{}, err
	}
	why, err := c.Why(ctx, id)
	if err == nil && len(names) == 2 && why.JobName != names[0] {
		return api.Why{}, orrery.Errorf(orrery.NotFound, "job %q has no execution %s: it belongs to %s",
			names[0], id, why.JobName)
	}
	return why, err
}

// pollInterval is the interval for checking an execution.
const pollInterval = 250 * time.Millisecond

// reportOutcome prints how an execution ended, or returns that as an error if it failed.
func reportOutcome(cmd *cobra.Command, x public.Execution) error {
	text := fmt.Sprintf("execution %s: %s", x.ID, x.State)
	if x.Reason != "" && (x.Progress == nil || x.Progress.Failed == 0) {
		ended := api.Execution{Reason: x.Reason, ExitCode: x.ExitCode, NodeName: x.NodeName, Problem: x.Problem}
		if x.State == "lost" { // the reason alone would blame the member of an evicted pod
			ended.Failure = x.Failure
		}
		text += ", " + ended.Ending()
	}
	if x.Progress != nil {
		text += ": " + x.Progress.Text
	}
	if x.Success {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
		return nil
	}
	return exitError{exitFailed, errors.New(text)}
}

// printRunWarnings prints the warnings of a part, except those in printed, to which it adds them: all parts repeat
// those about their run.
func printRunWarnings(w io.Writer, x public.Execution, printed map[string]bool) {
	for _, warning := range x.Warnings {
		if !printed[warning] {
			fmt.Fprintf(w, "warning: %s; see orrery execution why %d\n", printer.Plain(warning), x.Group)
		}
		printed[warning] = true
	}
}

// followExecution shows the output of an execution until it ends: of its first part, or of all, one after the other.
// Of items it shows the output of all or, with allParts, the progress. It returns an error if one failed.
// Since output is kept, nothing is lost while another part is shown.
func followExecution(cmd *cobra.Command, c *client.Client, job, id string, allParts bool) (failed error) {
	stderr, shown := cmd.ErrOrStderr(), ""
	warned := map[string]bool{}
	for u, err := range c.Watch(cmd.Context(), job, id) {
		if err != nil {
			return errors.Join(failed, explainWaitError(cmd, c, job, id, err))
		}
		if u.Part.Item != "" && u.Part.ID != id { // one of all items; the whole ends last
			if allParts {
				return waitForItems(cmd, c, job, id)
			} else if u.Kind == public.PartEnded {
				continue
			} else if u.Part.ID != shown {
				shown = u.Part.ID
				printItemHeading(stderr, u.Part.Item)
			}
		} else if allParts && len(u.Part.Members) > 1 && u.Part.ID != shown {
			shown = u.Part.ID
			fmt.Fprintf(stderr, "on %s:\n", u.Part.NodeName)
		}
		switch {
		case u.Kind == public.AttemptStarted && u.Attempt > 1:
			fmt.Fprintf(stderr, "attempt %d:\n", u.Attempt)
		case u.Kind == public.Output && u.Stream == "stderr":
			_, err = stderr.Write(u.Data)
		case u.Kind == public.Output:
			_, err = cmd.OutOrStdout().Write(u.Data)
		case u.Kind == public.OutputLost:
			fmt.Fprintf(stderr, "%s\n", u.Data)
		case u.Kind == public.PartEnded:
			failed = errors.Join(failed, reportOutcome(cmd, u.Part))
			printRunWarnings(stderr, u.Part, warned)
			if !allParts {
				return failed
			}
		}
		if err != nil {
			return err
		}
	}
	return failed
}

// explainWaitError handles an interruption, and NotFound for a job that keeps no history: it reports the status of
// the job's latest run instead. Other errors are returned unchanged.
func explainWaitError(cmd *cobra.Command, c *client.Client, job, id string, err error) error {
	if cmd.Context().Err() != nil {
		return exitError{exitFailed, fmt.Errorf("stopped waiting: execution %s continues", id)}
	}
	if orrery.CodeOf(err) != orrery.NotFound {
		return err
	}
	j, gone := c.Job(cmd.Context(), job)
	if gone != nil || !j.History.IsNone() {
		return err
	}
	text := fmt.Sprintf("execution %s has ended; the job keeps no history, and its latest run ended with status %s",
		id, outcomeOf(j))
	if j.Status != "success" {
		return exitError{exitFailed, errors.New(text)}
	}
	fmt.Fprintln(cmd.ErrOrStderr(), text)
	return nil
}

// followAttempt calls each for the output of an attempt, from a position until its end. It prints a
// warning if the output is incomplete.
func followAttempt(
	cmd *cobra.Command, c *client.Client, job, id string, attempt int, after string, each func(api.OutputEvent) error,
) error {
	end, err := c.Follow(cmd.Context(), job, id, attempt, after, each)
	switch {
	case err != nil:
		return err
	case end.Missing != "":
		fmt.Fprintf(cmd.ErrOrStderr(), "the output of execution %s is incomplete: %s\n", id, end.Missing)
	case end.Truncated:
		fmt.Fprintf(cmd.ErrOrStderr(), "execution %s wrote more output than the limit; it is truncated\n", id)
	}
	return nil
}
