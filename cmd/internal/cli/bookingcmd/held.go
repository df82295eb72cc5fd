package bookingcmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/attention"
)

const heldHelp = "After a restore, a booking, file or message is put on hold if it may already have run. Name a job and\n" +
	"keys, or use --all. `booking list JOB --held` lists the held bookings."

// heldAction is one of the two decisions about bookings that a restore has put on hold: to release them so that they
// run, or to discard them.
type heldAction struct {
	verb, done, short string
	run               bool
}

var (
	releaseHeld = heldAction{"release", "released", "Run bookings that are on hold after a restore", true}
	discardHeld = heldAction{"discard", "discarded", "Discard bookings that are on hold after a restore", false}
)

func (a heldAction) command() *cobra.Command {
	var all bool
	cmd := connect.WithClient(&cobra.Command{
		Use:               a.verb + " [JOB [KEY…]]",
		Short:             a.short,
		Long:              a.short + ".\n\n" + heldHelp,
		Example:           fmt.Sprintf("  orrery booking %[1]s charge inv-42\n  orrery booking %[1]s --all", a.verb),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		ctx, report := cmd.Context(), cmd.ErrOrStderr()
		switch {
		case all == (len(given) > 1):
			return exit.Usagef("expected either a job and the keys of bookings, or --all")
		case len(given) == 0:
			return a.applyToAllJobs(ctx, c, report)
		case all:
			return a.applyToJob(ctx, c, given[0], report)
		}
		for _, key := range given[1:] {
			if _, err := c.SettleHeld(ctx, given[0], key, a.run); err != nil {
				return err
			}
			fmt.Fprintf(report, "%s: %s\n", printer.Plain(key), a.done)
			if a.run {
				continue
			}
			if b, err := c.Booking(ctx, given[0], key); err == nil && b.Interrupted != "" {
				fmt.Fprintf(report, "if the booking's execution succeeded before the restore, "+
					"run orrery execution done %s, so that the later jobs of its chain are listed as needing "+
					"attention\n",
					b.Interrupted)
			}
		}
		return nil
	})
	cmd.Flags().BoolVar(&all, "all", false, "all held bookings of JOB or, without JOB, of all jobs")
	return cmd
}

// applyToJob releases or discards all held bookings of a job. Each request handles one batch, so it repeats the request
// until no booking is held.
func (a heldAction) applyToJob(ctx context.Context, c *client.Client, job string, report io.Writer) error {
	for total := 0; ; {
		batch, err := c.SettleHeld(ctx, job, "", a.run)
		if err != nil {
			return err
		}
		total += batch.Settled
		if batch.Held == 0 {
			fmt.Fprintf(report, "held bookings of %s that were %s: %d\n", job, a.done, total)
			return nil
		}
		fmt.Fprintf(report, "%s: %d %s, %d to go\n", job, total, a.done, batch.Held)
	}
}

// applyToAllJobs releases or discards the held bookings of every job. An error for one job, such as a job of another
// team, does not stop the others.
func (a heldAction) applyToAllJobs(ctx context.Context, c *client.Client, report io.Writer) error {
	entries, err := c.Attention(ctx, "")
	if err != nil {
		return err
	}
	var failures []error
	found := false
	for _, entry := range entries {
		if entry.Kind == attention.Held && ctx.Err() == nil {
			found = true
			failures = append(failures, a.applyToJob(ctx, c, entry.Job, report))
		}
	}
	if !found {
		fmt.Fprintln(report, "no booking is held")
	}
	return errors.Join(append(failures, ctx.Err())...)
}
