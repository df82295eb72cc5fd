package timeflag

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// zonePatience limits the wait for the cluster's time zone where a command can do without it. `orrery status` must stay
// quick even if the cluster has no leader.
const zonePatience = 2 * time.Second

// ShowClusterTimes makes package printer show times in the cluster's zone until reset is called, if stdout is a
// terminal. Times stay in UTC for pipes and files, and if the cluster's zone cannot be fetched.
func ShowClusterTimes(cmd *cobra.Command, c *client.Client) (reset func()) {
	if printer.Terminal(cmd.OutOrStdout()) == nil {
		return func() {}
	}
	return printer.ShowTimesIn(func() *time.Location { return cmp.Or(peekClusterZone(cmd.Context(), c), time.UTC) })
}

func clusterZone(ctx context.Context, c *client.Client) (*time.Location, error) {
	settings, err := c.ClusterConfig(ctx)
	if err != nil {
		return nil, err
	}
	return schedule.LoadZone(cmp.Or(settings.Zone, "UTC"))
}

// peekClusterZone returns the cluster's time zone. It returns nil if c is nil, or if the zone cannot be fetched within
// [zonePatience].
func peekClusterZone(ctx context.Context, c *client.Client) *time.Location {
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, zonePatience)
	defer cancel()
	zone, _ := clusterZone(ctx, c)
	return zone
}
