package root

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/agentcmd"
)

// addCommands adds only the agent. Nothing else runs in the simulator's sandbox, so its WebAssembly build links none of
// the client commands.
func addCommands(root *cobra.Command) { root.AddCommand(agentcmd.Command()) }

// clientContext returns ctx unchanged, because the sandbox has no client commands.
func clientContext(ctx context.Context) context.Context { return ctx }
