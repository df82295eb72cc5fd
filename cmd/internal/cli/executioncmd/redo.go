package executioncmd

import (
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
)

func redoCommand() *cobra.Command {
	var wait, yes bool
	cmd := &cobra.Command{
		Use:   "redo [JOB] ID",
		Short: "Rerun a successful execution, and the later jobs of its chain",
		Long: "Rerun a successful execution with all its items, and print the new ID. Unlike `job run`, this keeps the\n" +
			"date, the parameters and the parent jobs' results. It uses the job's current definition. The later jobs\n" +
			"of the chain run again too. On a terminal, you are asked to confirm.",
		Example: "  orrery execution redo 41\n  orrery execution redo 41 -p rate=2 --wait",
	}
	values := command.AddValuesFlag(cmd, "new value of a parameter")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait for the execution to end, and show its output")
	prompt.AddYesFlag(cmd, &yes)
	return withExecution(cmd, byID, func(cmd *cobra.Command, c *client.Client, job, id string) error {
		x, err := c.Execution(cmd.Context(), job, id)
		if err != nil {
			return err
		}
		question := "Run " + printer.Plain(nameExecution(id, x)) + " again, and all jobs after it?"
		if err := prompt.Confirm(cmd, yes, question); err != nil {
			return err
		}
		parts, err := await.Checked(cmd, client.Wish{Confirmed: yes}, func(wish client.Wish) ([]api.Execution, error) {
			return c.Redo(cmd.Context(), id, values, wish)
		})
		if err != nil {
			return err
		}
		return await.ShowRepair(cmd, c, parts[0], wait)
	})
}
