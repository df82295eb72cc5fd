package jobcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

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

func planCommand() *cobra.Command {
	var out output.Flags
	var flags definitions.Flags
	var diffs bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "plan -f FILE",
		Short: "Show what apply would change",
		Long: "Show what apply would change, without changing anything.\n\n" +
			"Exit codes: 0 no changes, 1 changes, 2 error.",
		Args: command.NoArgs("did you mean -f %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if diffs && out.Format != "table" {
			return exit.Usagef("--diff needs --output table; %s already includes the values", out.Format)
		}
		changes, err := showPlan(cmd, c, out, flags, diffs)
		switch {
		case err != nil:
			return exit.With(exit.Usage, err)
		case changes:
			return exit.Silently(exit.Failed)
		}
		return nil
	})
	out.AddTo(cmd, false)
	flags.AddTo(cmd, "include the jobs that apply --prune would delete")
	cmd.Flags().BoolVar(&diffs, "diff", false, "show how the definitions change")
	return cmd
}

func showPlan(
	cmd *cobra.Command, c *client.Client, out output.Flags, flags definitions.Flags, diffs bool,
) (changes bool, err error) {
	wanted, err := flags.Read(cmd)
	if err != nil {
		return false, err
	}
	fetch := func(ctx context.Context) (api.Plan, error) { return c.Plan(ctx, wanted) }
	plan, err := definitions.ShowChanges(cmd, out, flags.Set.Jobs, fetch)
	for _, change := range plan.Changes {
		changes = changes || change.Action != api.ActionNone
		if change.Error != "" && err == nil {
			err = errors.New("some changes cannot be applied")
		}
	}
	if diffs {
		err = cmp.Or(diffPlan(cmd, c, plan, wanted.Jobs), err)
	}
	return changes, flags.Set.WithPositions(err)
}

// diffPlan prints a diff for each definition that the plan p updates. jobs are the definitions from the user's files.
func diffPlan(cmd *cobra.Command, c *client.Client, p api.Plan, jobs []api.Job) error {
	keys := definitions.ShownKeys(cmd)
	wanted := map[string]api.Job{}
	for _, job := range jobs {
		wanted[job.Name] = job
	}
	for _, change := range p.Changes {
		if len(change.Changes) == 0 {
			continue
		}
		before, after, err := beforeAndAfter(cmd, c, change, wanted[change.Name])
		if err != nil {
			return err
		}
		name := printer.Plain(strings.TrimSpace(change.Kind + " " + change.Name))
		text, err := diffYAML(name+" now", before, name+" as planned", after)
		if err != nil {
			return err
		}
		if len(text) == 0 {
			text = fmt.Appendf(nil, "%s: only a secret changes, in %s\n", name,
				strings.Join(definitions.ChangedKeys(change, keys), " or "))
		}
		fmt.Fprintf(cmd.OutOrStdout(), "\n%s", text)
	}
	return nil
}

// beforeAndAfter returns the two sides of the diff for a change: the whole definition for a job, and only the changed
// fields for any other kind.
//
// A redacted value looks the same on both sides even if it changes. With Orrery's keys, such a value is marked
// "(changed)". Output with Dkron's keys is read by programs, so there the value is named on stderr instead.
func beforeAndAfter(
	cmd *cobra.Command, c *client.Client, change api.Change, wanted api.Job,
) (before, after any, err error) {
	keys := definitions.ShownKeys(cmd)
	if keys == api.KeysOrrery && change.Kind != "" && change.KeyChanges != nil {
		change.Changes = change.KeyChanges
	}
	now, then := map[string]any{}, map[string]any{} // the values come from the plan, which redacts secrets
	for _, f := range change.Changes {
		now[f.Field] = f.Before
		then[f.Field] = f.After
	}
	if change.Kind != "" {
		return now, then, nil
	}
	job, err := c.Job(cmd.Context(), change.Name)
	old, oldErr := withFields(job, now)
	new, newErr := withFields(job, then)
	if err := cmp.Or(err, oldErr, newErr); err != nil {
		return nil, nil, err
	}
	was, is := keys.Job(old), keys.Job(new)
	paths, marked := hiddenChanges(change, job, wanted)
	if keys == api.KeysOrrery {
		for _, key := range marked {
			setKey(was, key.Field, key.Before)
			setKey(is, key.Field, key.After)
		}
	} else if paths != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: job %s: hidden values change: %s\n",
			printer.Plain(change.Name), printer.Plain(strings.Join(paths, ", ")))
	}
	return was, is, nil
}

// withFields returns a copy of job with some fields replaced. values maps the JSON names of those fields to their new
// values.
func withFields(job api.Job, values map[string]any) (changed api.Job, err error) {
	fields := map[string]any{}
	text, err := json.Marshal(job)
	if err == nil {
		err = json.Unmarshal(text, &fields)
	}
	if err != nil {
		return changed, err
	}
	maps.Copy(fields, values)
	if text, err = json.Marshal(fields); err == nil {
		err = json.Unmarshal(text, &changed)
	}
	return changed, err
}
