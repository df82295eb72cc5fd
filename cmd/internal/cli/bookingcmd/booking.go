package bookingcmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Command returns `orrery booking` with its subcommands.
func Command() *cobra.Command {
	cmd := command.Group("booking", "Inspect, cancel and retry booked executions", listCommand(), retryCommand(),
		oneBookingCommand("get", "Show a booking, up to a week after its execution", (*client.Client).Booking),
		oneBookingCommand("cancel", "Cancel a booking that is waiting", (*client.Client).CancelBooking),
		releaseHeld.command(), discardHeld.command())
	cmd.Long = "Inspect, cancel and retry bookings. A booking is a request for one execution, made by `job run` with\n" +
		"--at or --key, or by a trigger (a call, file or message)."
	return cmd
}

func listCommand() *cobra.Command {
	var out output.Flags
	var q client.BookingQuery
	cmd := connect.WithClient(&cobra.Command{
		Use:               "list JOB",
		Short:             "List the waiting, failed or held bookings of a job, earliest first",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if q.Limit < 1 {
			return exit.Usagef("--limit %d: expected at least 1", q.Limit)
		}
		if q.Failed && q.Held {
			return exit.Usagef("expected either --failed or --held")
		}
		return output.Show(cmd, out, func(ctx context.Context) ([]api.Booking, error) {
			all, total, err := c.Bookings(ctx, names[0], q)
			if total > len(all) {
				fmt.Fprintf(cmd.ErrOrStderr(), "showing %d of %d bookings\n", len(all), total)
			}
			if q.Held && total > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "each of these bookings may have run before the restore. "+
					"If one has succeeded, run orrery execution done ID. "+
					"Otherwise, run it with orrery booking release %[1]s KEY, "+
					"or drop it with orrery booking discard %[1]s KEY. Both accept --all instead of KEY\n", names[0])
			}
			if !q.Held && describe.CountHeldBookings(ctx, c, names[0]) > 0 {
				fmt.Fprintln(cmd.ErrOrStderr(), "other bookings are on hold after a restore: see",
					describe.ListHeldCommand(names[0]))
			}
			return all, err
		}, bookingTable)
	})
	out.AddTo(cmd, true)
	cmd.Flags().IntVar(&q.Limit, "limit", 50, "maximum number to show")
	cmd.Flags().BoolVar(&q.Failed, "failed", false, "list the bookings whose last execution failed or was lost")
	cmd.Flags().BoolVar(&q.Held, "held", false, "list the bookings that are on hold after a restore")
	return cmd
}

func retryCommand() *cobra.Command {
	var failed, wait, yes bool
	cmd := &cobra.Command{
		Use:   "retry JOB [KEY…]",
		Short: "Retry bookings that did not succeed",
		Long: "Retry bookings, and print the IDs of the new executions. This works for a week after a booking's\n" +
			"execution, even if the history no longer has it. Parameters that were missing are read again from the\n" +
			"body of the call or message, using the job's current definition.",
		Example:           "  orrery booking retry order --failed\n  orrery booking retry order order-7 -p id=7",
		Args:              command.CheckArgs(cobra.MinimumNArgs(1)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}
	values := command.AddValuesFlag(cmd, "new value of a parameter")
	cmd.Flags().BoolVar(&failed, "failed", false, "retry all bookings whose last execution failed or was lost")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait for each execution to end, and show its output")
	prompt.AddYesFlag(cmd, &yes)
	return connect.WithClient(cmd, func(cmd *cobra.Command, c *client.Client, given []string) (err error) {
		job, keys := given[0], given[1:]
		if failed == (len(keys) > 0) {
			return exit.Usagef("expected either the keys of bookings or --failed")
		}
		if failed {
			if keys, err = keysToRetry(cmd, c, job, values, yes); err != nil {
				return err
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "failed bookings of %s: %d\n", job, len(keys))
		}
		return await.RetryEach(cmd, c, keys, wait, func(key string) ([]api.Execution, error) {
			parts, err := await.Finish(cmd, yes, func(wish client.Wish) ([]api.Execution, error) {
				return c.RetryBooking(cmd.Context(), job, key, values, wish)
			})
			if err != nil && len(keys) > 1 {
				err = fmt.Errorf("%s: %w", printer.Plain(key), err)
			}
			return parts, err
		})
	})
}

// keysToRetry returns the keys of all failed bookings of a job. If the bookings differ in a value that changed would
// replace, all of them would do one booking's work, so that needs a confirmation.
func keysToRetry(cmd *cobra.Command, c *client.Client, job string, changed command.Values, yes bool) (keys []string, err error) {
	all, err := failedBookings(cmd.Context(), c, job)
	if err != nil {
		return nil, err
	}
	var differing string
	seen := map[string]string{}
	for _, b := range all {
		keys = append(keys, b.Key)
		for _, v := range b.Values {
			_, isChanged := changed[v.Name]
			if first, isSeen := seen[v.Name]; isChanged && isSeen && first != v.Text {
				differing = v.Name
			}
			seen[v.Name] = v.Text
		}
	}
	if differing == "" || yes {
		return keys, nil
	}
	return keys, await.Confirm(cmd, check.Errorf(check.Conflict,
		"the failed bookings have different values for %s, and -p would give all of them the same value", differing))
}

// failedBookings returns all failed bookings of a job. All pages must be read before the first retry: a booking that
// fails again joins the end of the list, and would be retried over and over.
func failedBookings(ctx context.Context, c *client.Client, job string) (all []api.Booking, err error) {
	for q := (client.BookingQuery{Failed: true, Limit: 500}); ; q.After = all[len(all)-1] {
		page, _, err := c.Bookings(ctx, job, q)
		all = append(all, page...)
		if err != nil || len(page) < q.Limit {
			return all, err
		}
	}
}

// oneBookingCommand builds a subcommand that takes JOB and KEY, calls do with them, and shows the resulting booking.
func oneBookingCommand(
	verb, short string, do func(c *client.Client, ctx context.Context, job, key string) (api.Booking, error),
) *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:               verb + " JOB KEY",
		Short:             short,
		Args:              command.CheckArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		return output.Show(cmd, out,
			func(ctx context.Context) (api.Booking, error) { return do(c, ctx, given[0], given[1]) },
			func(b api.Booking) printer.Table { return bookingTable([]api.Booking{b}) })
	})
	out.AddTo(cmd, false)
	return cmd
}

func bookingTable(all []api.Booking) printer.Table {
	t := printer.Table{Columns: []string{"KEY", "AT", "STATE", "EXECUTION", "FROM", "VALUES", "REASON"}}
	for _, b := range all {
		t.Add(
			b.Key,
			b.At,
			b.State,
			output.OrDash(cmp.Or(b.Execution, b.Interrupted)),
			output.OrDash(b.BookedBy()),
			output.OrDash(api.DescribeValues(b.Values)),
			output.OrDash(cmp.Or(b.Error, b.Reason)),
		)
	}
	return t.WithoutEmpty("EXECUTION", "VALUES", "REASON")
}
