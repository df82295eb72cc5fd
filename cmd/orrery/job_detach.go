//go:build !wasip1

package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
)

func jobDetachCommand() *cobra.Command {
	var from string
	var yes bool
	cmd := withClient(&cobra.Command{
		Use:   "detach NAME",
		Short: "End the dependencies of other scopes' jobs on a job",
		Long: "End the dependencies of other scopes' jobs on a job, so that they no longer get its results and it can\n" +
			"be deleted. Each loses it from needs and wait_for, and is disabled unless any of its other needs\n" +
			"suffices. Both scopes get a row in their audit logs. A scope that may still read the job can depend on\n" +
			"it again.",
		Example:           "  orrery job detach shop-export --from billing",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeFirst(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		whose := "other scopes"
		if from != "" {
			whose = "scope " + from
		}
		if err := confirm(cmd, yes, fmt.Sprintf("Detach %s, and disable the jobs of %s that rely on it?",
			names[0], whose)); err != nil {
			return err
		}
		_, err := c.Detach(cmd.Context(), names[0], from)
		return printOnSuccess(cmd, err, fmt.Sprintf("detached %s from the jobs of %s", names[0], whose))
	})
	cmd.Flags().StringVar(&from, "from", "", "detach only the jobs of this `scope`")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}
