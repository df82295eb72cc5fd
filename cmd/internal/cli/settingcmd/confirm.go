package settingcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
)

// confirmSettings prints the history that the changes would delete and the jobs that they would move. If there are any
// such effects, the user must agree on a terminal, or pass --yes.
func confirmSettings(cmd *cobra.Command, c *client.Client, changes client.Settings, yes bool) error {
	effects, err := effectsOf(cmd.Context(), c, changes)
	if err != nil || len(effects) == 0 {
		return err
	}
	for _, line := range effects {
		fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain(line))
	}
	if !yes && printer.Terminal(cmd.InOrStdin()) == nil {
		return exit.Usagef("nothing was changed: add --yes to accept these effects")
	}
	return prompt.Confirm(cmd, yes, "Change the settings?")
}

// effectsOf returns lines that say what the changes would delete or move.
func effectsOf(ctx context.Context, c *client.Client, changes client.Settings) ([]string, error) {
	current, err := c.Settings(ctx)
	if err != nil {
		return nil, err
	}
	wanted := current.With(changes)
	plan, err := c.PlanSettings(ctx, wanted)
	return plan.Effects, err
}
