package await

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// ShowStarted prints the ID of a new execution on stdout. With wait, it instead follows all parts of the execution to
// their end, and returns an error if the execution did not succeed.
func ShowStarted(cmd *cobra.Command, c *client.Client, job, id string, wait bool) error {
	if !wait {
		fmt.Fprintln(cmd.OutOrStdout(), id)
		return nil
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "execution %s of %s\n", id, job)
	printer.AllowColours(cmd.OutOrStdout(), cmd.ErrOrStderr())
	return Execution(cmd, c, job, id, true)
}

// RetryEach calls retry for each name, which may be a job, an execution's ID or a booking's key, and shows each new
// execution as [ShowRepair] does. retry returns the parts of that execution, or none if it needs none. The loop
// continues after an error unless the command is interrupted, and all errors are returned together.
func RetryEach(
	cmd *cobra.Command, c *client.Client, names []string, wait bool, retry func(name string) ([]api.Execution, error),
) error {
	var failed []error
	for _, name := range names {
		parts, err := retry(name)
		if err == nil && len(parts) > 0 {
			err = ShowRepair(cmd, c, parts[0], wait)
		}
		failed = append(failed, err)
		if cmd.Context().Err() != nil {
			break
		}
	}
	return errors.Join(failed...)
}

// ShowRepair is like [ShowStarted] for a repair x: an execution that retries an earlier one, or marks it as done. If
// the repair covers only selected items, only those items decide the result of waiting.
func ShowRepair(cmd *cobra.Command, c *client.Client, x api.Execution, wait bool) error {
	id := fmt.Sprint(x.Group)
	if !wait || !x.Chosen {
		return ShowStarted(cmd, c, x.JobName, id, wait)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "execution %s of %s\n", id, x.JobName)
	return waitForChosen(cmd, c, x.JobName, id)
}
