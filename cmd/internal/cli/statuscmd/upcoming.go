package statuscmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
)

// UpcomingCommand returns `orrery upcoming`, which counts the due executions per interval.
func UpcomingCommand() *cobra.Command {
	var out output.Flags
	var from string
	length, step := 24*time.Hour, time.Duration(0)
	var job string
	cmd := connect.WithClient(&cobra.Command{
		Use:   "upcoming",
		Short: "Show how many executions are due over time",
		Long: "Count the due executions of enabled jobs in each interval, and name the most frequent jobs. Jobs that run\n" +
			"after other jobs are not counted.",
		Example: "  orrery upcoming --for 7d\n" +
			"  orrery upcoming --from 2027-01-31T22:00 --for 8h --step 10m --job 'backup-*'",
		Args: command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		q := client.UpcomingQuery{Step: step, Job: job}
		if length < time.Minute || length > output.MaxAhead {
			return exit.Usagef("--for %s: expected 1m to 35d", api.FormatDays(length))
		}
		if step == 0 {
			q.Step = output.RowInterval(length)
		}
		if q.Step < time.Minute || q.Step%time.Minute != 0 {
			return exit.Usagef("--step %s: expected whole minutes, such as 10m or 1h", step)
		}
		if length/q.Step > maxRows {
			return exit.Usagef("--step %s: gives %d rows for %s: expected at most %d",
				api.FormatDays(q.Step), length/q.Step, api.FormatDays(length), maxRows)
		}
		q.From = time.Now().Truncate(q.Step)
		if from != "" {
			t, err := timeflag.InUTC(cmd, c).Parse("from", from)
			if err != nil {
				return err
			}
			q.From = t.Time
		}
		q.To = q.From.Add(length)
		return output.Show(cmd, out, func(ctx context.Context) (api.Upcoming, error) {
			found, err := c.Upcoming(ctx, q)
			if err == nil {
				printUpcomingNotes(cmd, found)
			}
			return found, err
		}, upcomingTable)
	})
	out.AddTo(cmd, false)
	f := cmd.Flags()
	f.StringVar(&from, "from", "", "start time"+timeflag.ZoneHelp("the zone UTC")+" (default: now)")
	f.Var((*timeflag.Duration)(&length), "for", "length of the period, such as 8h or 7d")
	f.DurationVar(&step, "step", 0, "interval per row (default: chosen to fit a screen)")
	f.StringVar(&job, "job", "", "count only jobs whose name matches this pattern")
	connect.AddScopeFlag(cmd, "count only the jobs of this scope")
	return cmd
}

// maxRows limits the table of `orrery upcoming`. It is more than anybody would read.
const maxRows = 2000

// printUpcomingNotes prints the busiest minute, and warnings about the whole period.
func printUpcomingNotes(cmd *cobra.Command, u api.Upcoming) {
	w := cmd.ErrOrStderr()
	if u.Paused {
		fmt.Fprintln(w, "warning: the schedule is paused: none of these executions start until you run orrery resume")
	}
	if u.Cut {
		fmt.Fprintln(w, "warning: too many executions to count: choose a shorter period or fewer jobs")
	}
	if len(u.Busiest) > 0 {
		top := u.Busiest[0]
		fmt.Fprintf(w, "the busiest minute is %s, with %d due: %s\n",
			printer.Time(top.At), top.Count, printer.Plain(strings.Join(top.Jobs, ", ")))
	}
}

// upcomingTable has a row for each step, even if nothing is due, because users also look for gaps.
func upcomingTable(u api.Upcoming) printer.Table {
	t := printer.Table{Columns: []string{"FROM", "DUE", "", "JOBS"}, Optional: []string{""}}
	most := 0
	for _, b := range u.Buckets {
		most = max(most, b.Count)
	}
	step := time.Duration(u.Step) * time.Second
	rest := u.Buckets
	for at := u.From; step > 0 && at.Before(u.To); at = at.Add(step) {
		if len(rest) == 0 || rest[0].At.After(at) {
			t.Add(at, "-", "", "-")
			continue
		}
		t.Add(at, rest[0].Count, printer.Bar(rest[0].Count, most), strings.Join(rest[0].Jobs, ", "))
		rest = rest[1:]
	}
	return t
}
