package executioncmd

import (
	"errors"
	"fmt"
	"slices"
	"time"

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
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
)

// JobRunCommand returns `orrery job run`, which starts an execution or books one for later.
func JobRunCommand() *cobra.Command {
	var wait, yes bool
	var date, at, key string
	var chosen []string
	cmd := &cobra.Command{
		Use:   "run NAME",
		Short: "Run a job now, or book it for later",
		Long: "Start an execution of a job and print its ID. With --wait, show its output, and exit with 1 if it fails.\n" +
			"On a terminal, you are asked before the work of a failed execution or its retry is repeated.\n\n" +
			"With --at or --key, book the execution instead, and print the booking's key. Each key runs only once, so\n" +
			"the command is safe to repeat. Until the booking is due, reusing its key replaces it.\n\n" +
			"With --item, the job and the later jobs of its chain run only those items or members. If the item list\n" +
			"normally comes from a result or a parameter, --item replaces the list. To repair an earlier execution,\n" +
			"use `execution retry`.",
		Example: "  orrery job run report -p customer=42 --wait\n" +
			"  orrery job run remind -p customer=42 --at 2027-03-03T09:00 --key customer-42",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}
	values, f := command.AddValuesFlag(cmd, "value of a parameter"), cmd.Flags()
	f.BoolVar(&wait, "wait", false, "wait for the execution to end, and show its output")
	f.StringVar(
		&date,
		"date",
		"",
		"the date that the execution is for, such as 2027-01-31 (default: today, moved by the job's for_date)",
	)
	addItemFlag(cmd, &chosen, "run")
	prompt.AddYesFlag(cmd, &yes)
	f.StringVar(&at, "at", "", "book the execution for this time, or after this duration"+timeflag.ZoneHelp("the job's zone"))
	f.StringVar(&key, "key", "", "book the execution under this key (default: with --at, a new key)")
	return connect.WithClient(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
		switch {
		case f.Changed("at") && at == "", f.Changed("key") && key == "":
			// In a script, --at "$UNSET" must not start the job at once, and --key "$UNSET" must not drop the
			// protection against running twice.
			return exit.Usagef("--at and --key cannot be empty")
		case at+key != "" && date != "":
			return exit.Usagef("--date cannot be combined with --at or --key: " +
				"a booking's date follows from the time for which it is booked")
		case at+key != "" && len(chosen) > 0:
			return exit.Usagef("--item cannot be combined with --at or --key: a booking runs all items")
		case len(chosen) > 0:
			request := api.ItemRun{Items: chosen, Values: api.GivenValues(values), Date: date}
			id, err := await.Again(cmd, yes, func(wish client.Wish) (string, error) {
				return c.RunItems(cmd.Context(), names[0], request, wish)
			})
			if err != nil {
				return err
			}
			return await.ShowStarted(cmd, c, names[0], id, wait)
		case at+key != "":
			at, err := timeflag.BookingTime(timeflag.InJobZone(cmd, c, names[0]), at, time.Now())
			if err != nil {
				return err
			}
			b, err := await.Again(cmd, yes, func(wish client.Wish) (api.Booking, error) {
				return c.Book(cmd.Context(), names[0], at, key, values, wish)
			})
			if err != nil {
				return err
			}
			return showBooked(cmd, c, b, wait)
		}
		warnOfStoppedChains(cmd, c, names[0])
		id, err := await.Again(cmd, yes, func(wish client.Wish) (string, error) {
			return c.RunWith(cmd.Context(), names[0], date, values, wish)
		})
		if err != nil {
			return err
		}
		warnOfWaitingRuns(cmd, c, names[0], id)
		return await.ShowStarted(cmd, c, names[0], id, wait)
	})
}

// bookingWaiting is the state of a booking that has not become an execution yet.
const bookingWaiting = "waiting"

// showBooked prints the key of a booking or, with wait, follows its execution to the end.
func showBooked(cmd *cobra.Command, c *client.Client, b api.Booking, wait bool) (err error) {
	state := "is waiting; it is due at " + printer.Time(b.At)
	switch {
	case b.State == bookingWaiting:
	case b.State == describe.BookingHeld:
		state = "is held, as it may have run before a restore: see " + describe.ListHeldCommand(b.Job)
	case b.Execution == "":
		state = "was " + b.State + ", so this key starts no execution; use another key"
	default:
		state = fmt.Sprintf("has execution %s: %s", b.Execution, b.State)
	}
	fmt.Fprintln(cmd.ErrOrStderr(), "booking", printer.Plain(b.Key), state)
	if !wait {
		fmt.Fprintln(cmd.OutOrStdout(), b.Key)
		return nil
	}
	for b.State == bookingWaiting {
		select {
		case <-time.After(max(await.PollInterval, min(time.Until(b.At), time.Minute))):
			// Check at least once a minute, because somebody may move or cancel the booking.
		case <-cmd.Context().Done():
			return exit.With(exit.Failed, errors.New("stopped waiting: the booking is not cancelled"))
		}
		if b, err = c.Booking(cmd.Context(), b.Job, b.Key); err != nil {
			return err
		}
	}
	if b.Execution == "" {
		return exit.With(exit.Failed, fmt.Errorf("booking %s: %s", b.Key, b.State))
	}
	return await.ShowStarted(cmd, c, b.Job, b.Execution, true)
}

// waitersSearched is how many of the latest queued executions [warnOfWaitingRuns] examines.
const waitersSearched = 1000

// warnOfWaitingRuns warns after the manual run id of job if a waiting execution suggests that the user meant something
// else. Either another job waits for this job's run of a different date, and will keep waiting; or the job's own
// execution for the same date still waits, so the date would run twice. These are only hints, so it ignores errors.
func warnOfWaitingRuns(cmd *cobra.Command, c *client.Client, job, id string) {
	waiting, _ := c.Executions(cmd.Context(), client.ExecutionQuery{State: "queued", Limit: waitersSearched})
	waiting = slices.DeleteFunc(waiting, func(x api.Execution) bool {
		return x.Backfill != "" || len(x.Awaits) == 0 || (x.JobName != job && !slices.Contains(x.Awaits, job))
	})
	if len(waiting) == 0 {
		return
	}
	run, err := c.Execution(cmd.Context(), job, id)
	for _, x := range waiting {
		switch {
		case err != nil:
		case x.JobName != job && x.Date != run.Date:
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: this execution is for %s, "+
				"but execution %s of %s is waiting for this job's execution for %s: to start that one, "+
				"run orrery job run %s --date %[4]s\n",
				run.Date, x.ID, printer.Plain(x.JobName), x.Date, job)
		case x.JobName == job && x.Date == run.Date:
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: execution %s is still waiting to run for %s, "+
				"so that date would run twice: run orrery execution cancel %[1]s. Next time, "+
				"start the waiting execution with orrery execution release\n", x.ID, x.Date)
		}
	}
}
