package root

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// versionLine is the output of orrery version and orrery --version.
func versionLine(release string) string {
	return fmt.Sprintf("orrery %s (%s, %s/%s, time zones %s)\n",
		release, runtime.Version(), runtime.GOOS, runtime.GOARCH, schedule.ZoneRelease())
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version",
		Args:  command.CheckArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			fmt.Fprint(cmd.OutOrStdout(), versionLine(cmd.Root().Version))
			return nil
		},
	}
}
