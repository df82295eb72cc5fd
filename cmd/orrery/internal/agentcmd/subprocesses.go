//go:build !wasip1

package agentcmd

import (
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse/worker"
)

// SuperviseCommand returns the hidden command with which an agent starts its supervisor, the process that runs the jobs
// and outlives the agent.
func SuperviseCommand() *cobra.Command {
	var o supervisor.Options
	cmd := &cobra.Command{
		Use:    "supervise",
		Short:  "Supervise a member's job processes; started by the agent",
		Hidden: true,
		Args:   command.CheckArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Release = cmd.Root().Version
			tuneRuntime()
			return supervisor.Run(cmd.Context(), o)
		},
	}
	cmd.Flags().StringVar(&o.Dir, "dir", "", "the member's data directory")
	cmd.Flags().IntVar(&o.Number, "number", 1, "sequence number of this supervisor")
	_ = cmd.MarkFlagRequired("dir")
	return cmd
}

// PluginCommand returns the hidden command that a supervisor starts for each call of a plugin.
func PluginCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "plugin executor|processor PATH",
		Short:  "Call a plugin once with the request on stdin; started by a supervisor",
		Hidden: true,
		Args:   command.CheckArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return plugin.Run(plugin.Kind(args[0]), args[1], cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
}

// RehearsalCommand returns the hidden command that an agent starts for each rehearsal requested through the API.
func RehearsalCommand() *cobra.Command {
	return &cobra.Command{
		Use:    worker.Command,
		Short:  "Run the rehearsal requested on stdin; started by an agent",
		Hidden: true,
		Args:   command.CheckArgs(cobra.NoArgs),
		RunE:   func(cmd *cobra.Command, _ []string) error { return worker.Serve(cmd.InOrStdin(), cmd.OutOrStdout()) },
	}
}
