package jobcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func droppedCommand() *cobra.Command {
	var out output.Flags
	var dismiss bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "dropped [NAME]",
		Short: "List saved changes to jobs that were lost in an upgrade",
		Long: "List the jobs whose saved changes were lost in an upgrade, as reported by `orrery status`. With NAME,\n" +
			"print the lost definition, for `orrery job apply -f -`. A job leaves the list when it is saved again or\n" +
			"deleted.",
		Args: command.CheckArgs(cobra.MaximumNArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		switch {
		case dismiss && len(names) > 0:
			return exit.Usagef("--dismiss takes no name: it empties the whole list")
		case dismiss:
			return output.PrintOnSuccess(cmd,
				c.DismissDroppedWrites(cmd.Context()),
				"emptied the list of lost changes; the jobs stay as they are",
			)
		case len(names) > 0:
			return printDropped(cmd, c, names[0])
		}
		return output.Show(cmd, out, func(ctx context.Context) ([]api.DroppedWrite, error) {
			return c.DroppedWrites(ctx)
		}, droppedTable)
	})
	out.AddTo(cmd, false)
	cmd.Flags().BoolVar(&dismiss, "dismiss", false, "empty the list and keep the jobs as they are")
	return cmd
}

// printDropped prints the definition of a job from a write that the cluster had confirmed and an upgrade then dropped,
// so that the user can apply it again.
func printDropped(cmd *cobra.Command, c *client.Client, name string) error {
	all, err := c.DroppedWrites(cmd.Context())
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(d api.DroppedWrite) bool { return d.Job == name })
	switch {
	case i < 0:
		return fmt.Errorf("no lost change to job %q is known: see orrery job dropped", name)
	case all[i].Deleted:
		return fmt.Errorf("the lost change was the deletion of job %q: to repeat it, run orrery job delete %s",
			name, name)
	case all[i].Definition == nil:
		return fmt.Errorf(
			"the definition of job %q was not kept, because too many changes were lost: "+
				"take it from your files or a backup",
			name,
		)
	}
	return output.WriteYAML(cmd.OutOrStdout(), definitions.ShownKeys(cmd).Job(*all[i].Definition))
}

func droppedTable(all []api.DroppedWrite) printer.Table {
	t := printer.Table{Columns: []string{"JOB", "WRITTEN", "PROBLEM"}}
	for _, d := range all {
		t.Add(d.Job, d.WrittenAt.Time, d.Effect())
	}
	return t
}
