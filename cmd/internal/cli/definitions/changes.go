package definitions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// Apply sends the wanted definitions to the cluster, and shows what has changed. It fails if any change fails. written
// is optional, and is used as in [ShowChanges].
func Apply(
	cmd *cobra.Command, c *client.Client, out output.Flags, wanted api.Declaration, written ...definition.Definition,
) error {
	apply := func(ctx context.Context) (api.Plan, error) { return c.Apply(ctx, wanted) }
	plan, err := ShowChanges(cmd, out, written, apply)
	if err == nil && !plan.Applied {
		err = exit.With(exit.Failed, errors.New("some changes failed"))
	}
	return err
}

// ShowChanges prints the plan that fetch returns, with its effects on due times and its warnings, and returns the plan.
// written holds the jobs as they were read from files, and may be nil. It lets a warning name a key as the user's file
// spells it, instead of as the API does.
func ShowChanges(
	cmd *cobra.Command, out output.Flags, written []definition.Definition,
	fetch func(context.Context) (api.Plan, error),
) (plan api.Plan, err error) {
	err = output.Show(cmd, out, func(ctx context.Context) (_ api.Plan, err error) {
		plan, err = fetch(ctx)
		return plan, err
	}, func(p api.Plan) printer.Table { return planTable(p, ShownKeys(cmd)) })
	if same := countUnchanged(plan); err == nil && out.Format == "table" && same > 0 {
		// Unchanged definitions are only counted on stderr, because scripts take every row on stdout for a change.
		fmt.Fprintln(cmd.ErrOrStderr(), "unchanged:", printer.Plural(same, "definition"))
	}
	sources := map[string]definition.Source{}
	for i := range written {
		sources[written[i].Name()] = written[i].Source
	}
	for _, change := range plan.Changes {
		if err == nil && out.Format == "table" {
			printEffects(cmd.OutOrStdout(), change)
		}
		reword := func(warning string) string { return sources[change.Name].Reword(warning).Message }
		output.PrintWarnings(cmd.ErrOrStderr(), cmp.Or(change.Kind, "job"), change.Name,
			output.FormatEach(change.Warnings, reword))
	}
	return plan, err
}

// printEffects prints the due times that a calendar moves, or that a pause holds back.
func printEffects(w io.Writer, c api.Change) {
	if c.Kind == "" || c.Action == api.ActionNone || c.Error != "" {
		return
	}
	fmt.Fprintf(w, "\n%s\n", printer.Plain(c.Kind+" "+c.Name+": "+c.ScheduleText))
	if c.AllMoves > 0 {
		t := printer.Table{Columns: []string{"JOB", "DUE BEFORE", "DUE AFTER", "PASSED, WILL NOT RUN"}}
		for _, m := range c.Moves {
			t.Add(m.Job, m.Before, m.After, m.Past)
		}
		_ = t.WithoutEmpty("PASSED, WILL NOT RUN").Print(w) // a failed write to stdout ends the command
		fmt.Fprintln(w,
			"this changes the due times of",
			printer.Plural(c.AllMoves, "job")+"; the table has the first change of each",
		)
	}
	if c.Held != nil {
		_ = describe.HeldTable(*c.Held).Print(w)
		describe.PrintHeldSummary(w, *c.Held)
	}
}

func isUnchanged(c api.Change) bool { return c.Action == api.ActionNone && c.Error == "" }

func countUnchanged(p api.Plan) int {
	return len(p.Changes) - len(slices.DeleteFunc(slices.Clone(p.Changes), isUnchanged))
}

// planTable returns a row for each definition that changes or is refused. If all definitions are unchanged, the table
// does not even have a header.
func planTable(p api.Plan, keys api.Keys) (t printer.Table) {
	if len(p.Changes) == 0 || countUnchanged(p) < len(p.Changes) {
		t.Columns = []string{"ACTION", "JOB", "FIELDS", "ERROR"}
	}
	for _, c := range p.Changes {
		if isUnchanged(c) {
			continue
		}
		if c.Kind != "" {
			t.Columns[1] = "NAME"
			c.Name = c.Kind + " " + c.Name
		}
		t.Add(c.Action, c.Name, output.OrDash(strings.Join(ChangedKeys(c, keys), ",")), output.OrDash(c.Error))
	}
	return t
}
