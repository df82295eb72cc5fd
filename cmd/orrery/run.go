//go:build !wasip1

package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// valuesFlag collects name=value pairs. A name alone takes its value from the environment, which keeps secrets
// out of the command line. Unlike in pflag's maps, commas and quotes are part of the value.
type valuesFlag map[string]string

func addValuesFlag(cmd *cobra.Command, what string) valuesFlag {
	values := valuesFlag{}
	cmd.Flags().VarP(
		values, "param", "p", what+"; a name alone takes the environment variable of that name; repeatable",
	)
	return values
}

func (v valuesFlag) String() string { return "" }
func (v valuesFlag) Type() string   { return "name=value" }
func (v valuesFlag) Set(text string) error {
	name, value, given := strings.Cut(text, "=")
	if !given {
		value, given = os.LookupEnv(name)
	}
	if before, twice := v[name]; twice && before != value { // completion parses the flags twice
		return fmt.Errorf("%s is given twice", name)
	}
	if !given || name == "" {
		return errors.New("expected name=value, or the name of an environment variable")
	}
	v[name] = value
	return nil
}

func jobRunCommand() *cobra.Command {
	var wait bool
	var date, at, key string
	var chosen []string
	cmd := &cobra.Command{
		Use:   "run NAME",
		Short: "Run a job now, or book it for later",
		Long: "Start an execution of a job and print its ID. With --wait, show its output, and exit with 1\n" +
			"if it fails.\n\n" +
			"With --at or --key, book the execution instead, and print the booking's key. Each key runs only once, so\n" +
			"the command is safe to repeat. Before its time, the same key replaces the booking.\n\n" +
			"With --item, the execution has only those items or members, and so have the jobs after it. If the job's\n" +
			"list comes from a result or a parameter, they are the list. To repair an earlier execution, use\n" +
			"`execution retry`.",
		Example: "  orrery job run report -p customer=42 --wait\n" +
			"  orrery job run remind -p customer=42 --at 2027-03-03T09:00 --key customer-42",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}
	values, f := addValuesFlag(cmd, "value of a parameter"), cmd.Flags()
	f.BoolVar(&wait, "wait", false, "show the output and wait until it ends")
	f.StringVar(
		&date,
		"date",
		"",
		"the date that the execution is for, such as 2027-01-31 (default: today, moved by the job's for_date)",
	)
	itemsFlag(cmd, &chosen, "run")
	f.StringVar(&at, "at", "", "book it for this time, or after this duration"+zoneHelp("the job's zone"))
	f.StringVar(&key, "key", "", "book the execution under this key (default: with --at, a new one)")
	return withClient(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
		switch {
		case f.Changed("at") && at == "", f.Changed("key") && key == "":
			// An unset variable must not start a run now, or twice.
			return usagef("--at and --key cannot be empty")
		case at+key != "" && date != "":
			return usagef("--date cannot be combined with --at or --key: a booking has the date of its time")
		case at+key != "" && len(chosen) > 0:
			return usagef("--item cannot be combined with --at or --key: a booking runs all items")
		case len(chosen) > 0:
			request := api.ItemRun{Items: chosen, Values: api.GivenValues(values), Date: date}
			id, err := c.RunItems(cmd.Context(), names[0], request)
			if err != nil {
				return err
			}
			return showStarted(cmd, c, names[0], id, wait)
		case at+key != "":
			at, err := bookingTime(timesOfJob(cmd, c, names[0]), at, time.Now())
			if err != nil {
				return err
			}
			b, err := c.Book(cmd.Context(), names[0], at, key, values)
			if err != nil {
				return err
			}
			return showBooked(cmd, c, b, wait)
		}
		warnOfStoppedChains(cmd, c, names[0])
		id, err := c.RunWith(cmd.Context(), names[0], date, values)
		if err != nil {
			return err
		}
		printWaiters(cmd, c, names[0], id)
		return showStarted(cmd, c, names[0], id, wait)
	})
}

// showStarted prints the ID of a new execution or, with wait, follows it to its end.
func showStarted(cmd *cobra.Command, c *client.Client, job, id string, wait bool) error {
	if !wait {
		fmt.Fprintln(cmd.OutOrStdout(), id)
		return nil
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "execution %s of %s\n", id, job)
	printer.AllowColours(cmd.OutOrStdout(), cmd.ErrOrStderr())
	return followExecution(cmd, c, job, id, true)
}

// bookingWaiting is the state of a booking that has not become an execution yet.
const bookingWaiting = "waiting"

// showBooked prints the key of a booking or, with wait, follows its execution to the end.
func showBooked(cmd *cobra.Command, c *client.Client, b api.Booking, wait bool) (err error) {
	state := "is waiting; it is due at " + printer.Time(b.At)
	switch {
	case b.State == bookingWaiting:
	case b.State == bookingHeld:
		state = "is held, as it may have run before a restore: see " + listHeld(b.Job)
	case b.Execution == "":
		state = "was " + b.State + ", and its key runs nothing; use another key"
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
		case <-time.After(max(pollInterval, min(time.Until(b.At), time.Minute))): // it may be moved or cancelled
		case <-cmd.Context().Done():
			return exitError{exitFailed, errors.New("stopped waiting: the booking stays")}
		}
		if b, err = c.Booking(cmd.Context(), b.Job, b.Key); err != nil {
			return err
		}
	}
	if b.Execution == "" {
		return exitError{exitFailed, fmt.Errorf("booking %s: %s", b.Key, b.State)}
	}
	return showStarted(cmd, c, b.Job, b.Execution, true)
}
