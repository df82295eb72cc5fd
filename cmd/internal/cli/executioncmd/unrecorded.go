package executioncmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func unrecordedCommand() *cobra.Command {
	var out output.Flags
	var from, to uint64
	cmd := connect.WithClient(&cobra.Command{
		Use:   "unrecorded",
		Short: "List output in the archive whose execution has no record",
		Long: "List the attempts that have output in the archive but no execution record, for example because they ran\n" +
			"just before the cluster was lost. `orrery execution logs ID` shows the output. The job is unknown, so\n" +
			"both commands need the role read in the whole cluster.",
		Example: "  orrery execution unrecorded --from-id 4700",
		Args:    command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		fetch := func(ctx context.Context) ([]api.UnrecordedAttempt, error) { return c.Unrecorded(ctx, from, to) }
		return output.Show(cmd, out, fetch, unrecordedTable)
	})
	out.AddTo(cmd, false)
	cmd.Flags().Uint64Var(&from, "from-id", 0, "show only executions with this `ID` or a higher one")
	cmd.Flags().Uint64Var(&to, "to-id", 0, "show only executions with this `ID` or a lower one")
	return cmd
}

func unrecordedTable(all []api.UnrecordedAttempt) printer.Table {
	t := printer.Table{Columns: []string{"ID", "ATTEMPT", "MEMBER"}}
	for _, a := range all {
		t.Add(a.ID, a.Attempt, a.Member)
	}
	return t
}
