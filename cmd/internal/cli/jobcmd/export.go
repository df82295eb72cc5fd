package jobcmd

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func exportCommand() *cobra.Command {
	var format, scope string
	cmd := connect.WithClient(&cobra.Command{
		Use:               "export [NAME…]",
		Short:             "Print job definitions that apply accepts",
		Long:              "Print job definitions that apply accepts. Without NAME, this includes scopes, calendars and\nresources, and the pauses that have not ended.",
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if scope != "" && len(names) > 0 {
			return exit.Usagef("--scope cannot be combined with job names")
		}
		lookup.WarnOfUnknownScope(cmd, c, scope)
		jobs, err := jobsOf(cmd.Context(), c, scope, names)
		if err != nil {
			return err
		}
		warnIfRedacted(cmd.ErrOrStderr(), jobs)
		var named []api.Named
		if len(names) == 0 {
			if named, err = definitions.CurrentNamed(cmd.Context(), c, scope); err != nil {
				return err
			}
		}
		return definitions.Export(cmd.OutOrStdout(), format, definitions.ShownKeys(cmd), jobs, named...)
	})
	definitions.AddKeysFlag(cmd)
	cmd.Flags().StringVarP(&format, "output", "o", "yaml", "output format: yaml or json")
	cmd.Flags().StringVar(&scope, "scope", "", "export only what belongs to this scope")
	return cmd
}

// warnIfRedacted warns if exported jobs have placeholders instead of secrets, because the token may not see the values.
// The warning has the form of a YAML comment, since `orrery mcp` merges stderr with the definitions on stdout.
func warnIfRedacted(w io.Writer, jobs []api.Job) {
	hidden := 0
	for _, j := range jobs {
		if domain, _ := j.ToDomain(job.ClusterConfig{}); domain.CheckShown() != nil {
			hidden++
		}
	}
	if hidden > 0 {
		fmt.Fprintf(w, "# warning: %d of %d jobs have %s in place of secrets, so apply will reject them: export with a token that has the role write\n", hidden, len(jobs), option.Redacted)
	}
}

// jobsOf fetches the named jobs. Without names it fetches all jobs of scope, or of the whole cluster if scope is empty.
func jobsOf(ctx context.Context, c *client.Client, scope string, names []string) ([]api.Job, error) {
	if len(names) == 0 {
		return c.Jobs(ctx, client.JobQuery{Scope: scope})
	}
	var jobs []api.Job
	for _, name := range names {
		job, err := c.Job(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("export %s: %w", name, err)
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}
