package executioncmd

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
)

func listCommand() *cobra.Command {
	var l executionList
	cmd := connect.WithClient(&cobra.Command{
		Use:               "list [JOB]",
		Short:             "List executions, latest first",
		Args:              command.CheckArgs(cobra.MaximumNArgs(1)),
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if len(names) == 1 {
			l.query.Job = names[0]
		}
		return l.show(cmd, c)
	})
	l.addFlags(cmd, 50)
	connect.AddScopeFlag(cmd, "filter by the scope of their job")
	return cmd
}

// executionList implements `execution list` and `job history`. It omits skipped executions unless the user asks for
// them, because a job that takes longer than its period has more skips than runs.
type executionList struct {
	output  output.Flags
	query   client.ExecutionQuery
	created timeflag.Period
	state   stateFlags
	skipped bool
}

func (l *executionList) addFlags(cmd *cobra.Command, limit int) {
	l.output.WithCSV = true
	l.output.AddTo(cmd, true)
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
		"filter by cause, comma-separated: "+strings.Join(command.EnumOf[api.Execution]("Cause"), ", "),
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
	f.StringVar(&l.query.Item, "item", "", "list the item of this `name` in each execution, for jobs with items (each)")
	l.query.Params = command.AddValuesFlag(cmd, "filter by the value of a parameter that is not secret")
	l.created.AddTo(cmd, "show only executions created")
}

// currentQuery returns the query with its time bounds computed anew, so that a relative flag such as --since 1h moves
// along under --watch.
func (l *executionList) currentQuery() client.ExecutionQuery {
	q := l.query
	q.From, q.To = l.created.Bounds(time.Now())
	return q
}

func (l *executionList) show(cmd *cobra.Command, c *client.Client) error {
	states, err := l.state.states()
	if err != nil {
		return err
	}
	l.query.State = states
	if err := l.created.Resolve(cmd, c); err != nil {
		return err
	}
	l.query.NoSkips = !l.skipped && l.query.State == "" && l.query.Reason == ""
	if l.output.IsCSV() {
		return l.export(cmd, c)
	}
	var list api.ExecutionList
	l.output.AfterEach = func() { printOmissions(cmd.ErrOrStderr(), list) }
	err = output.Show(cmd, l.output, func(ctx context.Context) (_ []api.Execution, err error) {
		list, err = c.ListExecutions(ctx, l.currentQuery())
		return list.Executions, err
	}, func(all []api.Execution) printer.Table {
		return executionTable(all)
	})
	if err == nil && l.output.Format == "table" && !l.output.Watch {
		l.printHiddenSkips(cmd, c)
		if l.created.During != "" && l.query.Date == "" && len(list.Executions) == 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "note: --during selects by when executions were created; "+
				"to select by the date that they run for, as in a backfill, use --date")
		}
		if states == api.StateUnrepaired && len(list.Executions) > 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "to retry one execution, run orrery execution retry ID; "+
				"to retry all failures of a job, run orrery job retry JOB --all")
		}
	}
	return err
}

var errWatchedCSV = exit.Usagef("--watch: expected --output table, json or yaml, not csv")

// export writes the list as CSV.
func (l *executionList) export(cmd *cobra.Command, c *client.Client) error {
	if l.output.Watch {
		return errWatchedCSV
	}
	if !cmd.Flags().Changed("limit") {
		l.query.Limit = 0
	}
	list, err := c.ListExecutions(cmd.Context(), l.currentQuery())
	if err != nil {
		return err
	}
	if err := l.output.WriteCSV(cmd.OutOrStdout(), list.Executions); err != nil {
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

// printOmissions warns that more executions may match than the list has: because of --limit, because old history was
// deleted, or because records were lost.
func printOmissions(w io.Writer, list api.ExecutionList) {
	if list.More != 0 {
		fmt.Fprintln(w, "not shown: older executions, if any match (see --limit)")
	}
	if list.CutShort() {
		fmt.Fprintln(w, describe.HistoryCut(list.CompleteSince))
	}
	if slices.ContainsFunc(list.Gaps, func(g api.Gap) bool { return g.Cause == api.GapLost }) {
		fmt.Fprintln(w, "the archive may have the output of executions whose records were lost; "+
			"with the role read in the whole cluster, you can list it with orrery execution unrecorded")
	}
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
		if x.Success || x.ExitCode != 0 { // for any other execution, 0 means that there is no exit code
			exit = strconv.Itoa(x.ExitCode)
		}
		t.Add(
			x.ID,
			x.JobName,
			output.OrDash(api.ShortItem(x.Item)),
			x.State,
			itemsCell(x),
			output.OrDash(x.Reason),
			x.Cause,
			x.Due,
			x.StartedAt,
			tookCell(x),
			output.OrDash(x.NodeName),
			x.Attempt,
			exit,
			output.OrDash(x.Date),
			output.OrDash(x.RepairedBy),
			output.OrDash(x.StartedBy()),
			output.OrDash(api.DescribeValues(x.Values)),
			output.OrDash(api.ListLeftOut(x.LeftOut, x.LeftOutCount)),
			cpuCell(x.Cost),
			memoryCell(x.Cost),
		)
	}
	return t.WithoutEmpty("ITEM", "ITEMS", "DATE", "REPAIRED BY", "STARTED BY", "VALUES", "LEFT OUT", "CPU", "MEMORY")
}

func tookCell(x api.Execution) string {
	if x.StartedAt.IsZero() || x.FinishedAt.IsZero() {
		return "-"
	}
	return x.FinishedAt.Sub(x.StartedAt).Round(time.Millisecond).String()
}

// JobHistoryCommand returns `orrery job history`, which is `execution list` for one job.
func JobHistoryCommand() *cobra.Command {
	var l executionList
	cmd := connect.WithClient(&cobra.Command{
		Use:               "history NAME",
		Short:             "List the executions of a job, latest first",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		l.query.Job = names[0]
		return l.show(cmd, c)
	})
	l.addFlags(cmd, 20)
	return cmd
}

func cpuCell(cost *api.Cost) string {
	if cost == nil {
		return "-"
	}
	return time.Duration(cost.CPUSeconds * float64(time.Second)).Round(time.Millisecond).String()
}

// memoryCell formats the memory that an execution used. It rounds up, so that an upper bound such as "≤3MiB" stays
// true. People see no such bound, because it is the size of the supervisor and says nothing about the command.
func memoryCell(cost *api.Cost) string {
	if cost == nil {
		return "-"
	}
	if cost.MemoryAtMost {
		return "little"
	}
	mib := math.Ceil(float64(cost.MemoryBytes) / (1 << 20))
	size := fmt.Sprintf("%.0fMiB", mib)
	if mib >= 1024 {
		size = fmt.Sprintf("%.1fGiB", math.Ceil(10*mib/1024)/10)
	}
	if cost.MemoryAtMost {
		return "≤" + size
	}
	return size
}
