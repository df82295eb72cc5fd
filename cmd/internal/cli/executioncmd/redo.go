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
		Short: "Run a wrong success again, and then the jobs after it",
		Long: "Run an execution again although it has succeeded, and print the new execution's ID. Unlike `job run`, this\n" +
			"keeps the date, the values and the results of its parents. It uses today's definition, and runs all items.\n" +
			"The jobs after it then run again too, and those before it do not. A terminal asks first.",
		Example: "  orrery execution redo 41\n  orrery execution redo 41 -p rate=2 --wait",
	}
	values := command.AddValuesFlag(cmd, "value to change")
	cmd.Flags().BoolVar(&wait, "wait", false, "show the output and wait until it ends")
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
