package settingcmd

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/internal/job"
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
	plan, isKnown, err := c.PlanSettings(ctx, wanted)
	if err != nil || isKnown {
		return plan.Effects, err
	}
	return possibleEffects(configOf(current), configOf(wanted)), nil
}

// possibleEffects stands in for the plan of a member that is too old to make one.
func possibleEffects(before, after job.ClusterConfig) (lines []string) {
	const unknown = "; the member runs an older release, which cannot list them"
	if after.HistoryMaxAge < before.HistoryMaxAge || after.HistoryMaxBytes < before.HistoryMaxBytes {
		lines = append(lines, "this can delete executions"+unknown)
	}
	if after.RequestsMaxAge < before.RequestsMaxAge || after.RequestsKept < before.RequestsKept {
		lines = append(lines, "the cluster will remember fewer write requests: "+
			"if a client resends a request that is no longer remembered, it takes effect twice")
	}
	if after.Zone != before.Zone || after.Compat != before.Compat || after.DkronPlacement != before.DkronPlacement {
		lines = append(lines, "this can change when or where jobs run"+unknown)
	}
	return lines
}

func configOf(all client.Settings) job.ClusterConfig {
	data, _ := json.Marshal(all)                              // the values are JSON already
	cfg, _ := valueOrZero[api.ClusterConfig](data).ToDomain() // the member refuses invalid values
	return cfg.WithDefaults()
}
