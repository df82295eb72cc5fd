package jobcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
)

func applyCommand() *cobra.Command {
	var out output.Flags
	var flags definitions.Flags
	var yes bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "apply -f FILE",
		Short: "Create and update jobs, calendars, pauses and resources from files",
		Long: "Create and update jobs so that they match the definitions. A file is YAML or JSON and holds one job,\n" +
			"several separated by ---, a list of jobs, or a map with the list under `jobs`. Top-level keys that\n" +
			"start with x- are ignored, so that they can hold YAML anchors:\n\n" +
			"    x-defaults: &defaults {overlap: skip, retries: 3}\n" +
			"    jobs:\n" +
			"    - <<: *defaults\n" +
			"      name: backup\n" +
			"      schedule: \"@daily\"\n" +
			"      command: ./backup.sh\n\n" +
			"A file can also hold definitions with the key `calendar`, `pause` or `resource`. They are written\n" +
			"before the jobs, and never pruned. apply lists the due times that they move or hold back.\n\n" +
			"--scope puts the jobs into a scope. --prune deletes the jobs of that scope\n" +
			"that the files do not define; without --scope, it deletes only jobs that have no scope. apply lists\n" +
			"what it will delete, including job history, and asks for confirmation on a terminal.",
		Example: "  orrery job apply -f backup.yml\n  orrery job apply -f jobs/ --scope shop --prune",
		Args:    command.NoArgs("did you mean -f %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		wanted, err := flags.Read(cmd)
		if err != nil {
			return err
		}
		if err := confirmPlan(cmd, c, wanted, yes); err != nil {
			return flags.Set.WithPositions(err)
		}
		return flags.Set.WithPositions(definitions.Apply(cmd, c, out, wanted, flags.Set.Jobs...))
	})
	out.AddTo(cmd, false)
	flags.AddTo(cmd, "delete jobs of the scope that the files do not define")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

// confirmPlan asks for confirmation if applying wanted would delete jobs, or make a change that the cluster marks with
// a caution, such as one that deletes history. It saves the request for a plan if neither can happen.
func confirmPlan(cmd *cobra.Command, c *client.Client, wanted api.Declaration, yes bool) error {
	if !wanted.Prune && !wanted.PruneScope &&
		!slices.ContainsFunc(wanted.Jobs, func(j api.Job) bool { return j.History != 0 }) {
		return nil
	}
	plan, err := c.Plan(cmd.Context(), wanted)
	if err != nil {
		return err
	}
	var deleted []string
	question := ""
	for _, change := range plan.Changes {
		if change.Action == api.ActionDelete {
			name := printer.Plain(change.Name)
			work := api.Unstarted{Runs: change.Waiting, Bookings: change.Bookings, Items: change.Items}
			if !work.IsZero() {
				name += " (with " + work.String() + ")"
			}
			deleted = append(deleted, name)
		}
		for _, caution := range change.Cautions {
			fmt.Fprintf(cmd.ErrOrStderr(), "about to change %s %s: %s\n",
				cmp.Or(change.Kind, api.KindJob), printer.Plain(change.Name), printer.Plain(caution))
			question = "Apply these changes?"
		}
	}
	if deleted != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "jobs to delete (%d): %s\n", len(deleted), strings.Join(deleted, ", "))
		question = cmp.Or(question, "Delete them?")
	}
	if question == "" {
		return nil
	}
	return prompt.Confirm(cmd, yes, question)
}
