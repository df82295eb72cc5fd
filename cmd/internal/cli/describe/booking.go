package describe

import (
	"context"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
)

// BookingHeld is the state of a booking that the cluster has put on hold after restoring a snapshot, because the
// booking may have run since the snapshot was taken.
const BookingHeld = "held"

// CountHeldBookings asks the cluster how many bookings of a job are in the state [BookingHeld]. The count serves only
// hints, so it is 0 if the request fails.
func CountHeldBookings(ctx context.Context, c *client.Client, job string) int {
	_, total, err := c.Bookings(ctx, job, client.BookingQuery{Held: true, Limit: 1})
	if err != nil {
		return 0
	}
	return total
}

// ListHeldCommand returns the command line that lists the held bookings of a job, quoted for a shell.
func ListHeldCommand(job string) string {
	return shellquote.Join("orrery", "booking", "list", job, "--held")
}
