package executioncmd

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// executionFinder resolves a command's arguments to an execution.
type executionFinder func(ctx context.Context, c *client.Client, names []string) (job, id string, err error)

// withExecution sets up a command whose arguments name one execution. The command connects to the cluster, resolves its
// arguments with find, and calls run with the job and the ID.
func withExecution(
	cmd *cobra.Command, find executionFinder, run func(cmd *cobra.Command, c *client.Client, job, id string) error,
) *cobra.Command {
	cmd.Args = command.CheckArgs(cobra.RangeArgs(1, 2))
	cmd.ValidArgsFunction = complete.FirstName(lookup.JobNames)
	return connect.WithClient(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
		job, id, err := find(cmd.Context(), c, names)
		if err != nil {
			return err
		}
		return run(cmd, c, job, id)
	})
}

// byID resolves the arguments "ID" or "JOB ID". It does not check that the execution belongs to JOB: the request that
// follows names both, so the member checks that.
func byID(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if len(names) == 2 {
		return names[0], names[1], nil
	}
	return byCheckedID(ctx, c, names)
}

// byCheckedID is like [byID], but checks that the execution belongs to JOB. It is for commands whose request carries
// only the ID.
func byCheckedID(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	why, err := lookup.ExplainExecution(ctx, c, names)
	return why.JobName, names[len(names)-1], err
}

// findExecutions resolves the arguments "[JOB] ID…", and returns the IDs once it has found each execution. A job's name
// may be a number: in "7 41", 7 is taken for the job if execution 41 belongs to a job of that name, and otherwise for
// an ID.
func findExecutions(ctx context.Context, c *client.Client, names []string) (ids []string, err error) {
	var job []string
	if len(names) > 1 {
		_, _, notID := api.ParseExecutionID(names[0])
		if _, notOwn := lookup.ExplainExecution(ctx, c, names[:2]); notID != nil || notOwn == nil {
			job, names = names[:1:1], names[1:]
		}
	}
	for _, id := range names {
		if _, err := lookup.ExplainExecution(ctx, c, append(job, id)); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// namesOnlyJob reports whether a command's arguments are a job without an ID.
func namesOnlyJob(names []string) bool {
	_, _, notID := api.ParseExecutionID(names[0])
	return len(names) == 1 && notID != nil
}

func listIDs(all []api.Execution) string {
	return api.ListNames(output.FormatEach(all, func(x api.Execution) string { return x.ID }))
}

// byIDOrLatest is like [byID], but also accepts JOB alone, which means the job's latest execution.
func byIDOrLatest(ctx context.Context, c *client.Client, names []string) (job, id string, err error) {
	if !namesOnlyJob(names) {
		return byID(ctx, c, names)
	}
	id, err = latestID(ctx, c, names[0])
	return names[0], id, err
}

// latestID returns the ID of the job's latest execution, not counting skipped ones. The error has the code NotFound if
// there is none.
func latestID(ctx context.Context, c *client.Client, job string) (string, error) {
	latest, err := c.Executions(ctx, client.ExecutionQuery{Job: job, NoSkips: true, Limit: 1})
	if err == nil && len(latest) == 0 {
		err = check.Errorf(check.NotFound, "job %q has no executions", job)
	}
	if err != nil {
		return "", err
	}
	return strconv.FormatInt(latest[0].Group, 10), nil
}
