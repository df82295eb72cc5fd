//go:build !wasip1

package main

import (
	"context"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
)

// bookingHeld is the state of a booking that may have run before a restore.
const bookingHeld = "held"

// countHeld returns how many bookings of a job a restore holds. This is only for hints, so it returns 0 on errors.
func countHeld(ctx context.Context, c *client.Client, job string) int {
	first, total, err := c.Bookings(ctx, job, client.BookingQuery{Held: true, Limit: 1})
	if err != nil || len(first) == 0 || first[0].State != bookingHeld { // an older release lists those that wait
		return 0
	}
	return total
}

// listHeld returns the command that lists the held bookings of a job.
func listHeld(job string) string { return shellquote.Join("orrery", "booking", "list", job, "--held") }

// doneHint says how to finish the chain of a run that a restore has interrupted. Discarding its booking does not.
func doneHint(id string) string {
	return "if that has succeeded, run orrery execution done " + id + ", so that the jobs after it run"
}
