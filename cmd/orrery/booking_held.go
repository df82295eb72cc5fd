//go:build !wasip1

package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/attention"
)

const heldHelp = "After a restore, a booking, file or message is held if nobody knows whether it has run. Name a job and\n" +
	"keys, or use --all for all held bookings of a job, or of all jobs. `booking list JOB --held` lists them."

// heldAction is what a person decides about held bookings.
type heldAction struct {
	verb, done, short string
	run               bool
}

var (
	releaseHeld = heldAction{"release", "released", "Let bookings run that a restore holds", true}
	discardHeld = heldAction{"discard", "discarded", "End bookings that a restore holds, without running them", false}
)

func (a heldAction) command() *cobra.Command {
	var all bool
	cmd := withClient(&cobra.Command{
		Use:               a.verb + " [JOB [KEY…]]",
		Short:             a.short,
		Long:              a.short + ".\n\n" + heldHelp,
		Example:           fmt.Sprintf("  orrery booking %[1]s charge inv-42\n  orrery booking %[1]s --all", a.verb),
		ValidArgsFunction: completeFirst(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		ctx, report := cmd.Context(), cmd.ErrOrStderr()
		switch {
		case all == (len(given) > 1):
			return usagef("expected either a job and the keys of bookings, or --all")
		case len(given) == 0:
			return a.settleCluster(ctx, c, report)
		case all:
			return a.settleJob(ctx, c, given[0], report)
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
				fmt.Fprintf(report, "its execution %s was interrupted: %s\n", b.Interrupted, doneHint(b.Interrupted))
			}
		}
		return nil
	})
	cmd.Flags().BoolVar(&all, "all", false, "all held bookings of the job or, without one, of all jobs")
	return cmd
}

// settleJob settles all held bookings of a job, in batches.
func (a heldAction) settleJob(ctx context.Context, c *client.Client, job string, report io.Writer) error {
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

// settleCluster settles the held bookings of all jobs. One that fails, such as another team's, does not stop the
// others.
func (a heldAction) settleCluster(ctx context.Context, c *client.Client, report io.Writer) error {
	entries, err := c.Attention(ctx, "")
	if err != nil {
		return err
	}
	var failures []error
	found := false
	for _, entry := range entries {
		if entry.Kind == attention.Held && ctx.Err() == nil {
			found = true
			failures = append(failures, a.settleJob(ctx, c, entry.Job, report))
		}
	}
	if !found {
		fmt.Fprintln(report, "no booking is held")
	}
	return errors.Join(append(failures, ctx.Err())...)
}
