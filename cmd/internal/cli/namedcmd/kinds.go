package namedcmd

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/importcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// namedKind is a kind of definition other than jobs: calendar, pause, resource or scope. It builds the subcommands that
// all kinds share: list, get, versions and delete.
type namedKind struct {
	name  string
	table func([]api.NamedView) printer.Table
}

var (
	calendarKind = namedKind{api.KindCalendar, usedTable("DATES")}
	resourceKind = namedKind{api.KindResource, usedTable("USE")}
	pauseKind    = namedKind{api.KindPause, pauseTable}
	scopeKind    = namedKind{api.KindScope, scopeTable}
)

func (k namedKind) commands() []*cobra.Command {
	list := func(c *client.Client, ctx context.Context) ([]api.NamedView, error) { return c.ListNamed(ctx, k.name) }
	all := verbs.List("list", "List "+k.name+"s", true, list, k.table)
	if k.name != api.KindScope {
		connect.AddScopeFlag(all, "list only the "+k.name+"s that apply to this scope")
	}
	return []*cobra.Command{all, k.getCommand(), k.versionsCommand(), k.deleteCommand()}
}

func (k namedKind) names(ctx context.Context, c *client.Client) ([]string, error) {
	return lookup.DefinitionNames(ctx, c, k.name)
}

func (k namedKind) getCommand() *cobra.Command {
	var format string
	cmd := connect.WithClient(&cobra.Command{
		Use:   "get NAME [VERSION]",
		Short: "Print the definition of a " + k.name,
		Long: "Print the definition of a " + k.name +
			", or an earlier version of it, in the form that `job apply` accepts.",
		Args:              command.CheckArgs(cobra.RangeArgs(1, 2)),
		ValidArgsFunction: complete.FirstName(k.names),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		all, err := c.NamedVersions(cmd.Context(), k.name, given[0])
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(v api.NamedView) bool {
			return len(given) == 1 || strconv.FormatUint(v.Version, 10) == given[1]
		})
		if i < 0 {
			return check.Errorf(check.NotFound, "%s %q has no version %q: expected %s",
				k.name, given[0], given[1],
				describe.VersionRanges(all, func(v api.NamedView) uint64 { return v.Version }))
		}
		if format == "json" {
			return output.WriteJSON(cmd.OutOrStdout(), all[i].Definition)
		}
		return definitions.Export(cmd.OutOrStdout(), format, definitions.ShownKeys(cmd), nil, all[i].Definition)
	})
	cmd.Flags().StringVarP(&format, "output", "o", "yaml", "output format: yaml or json")
	return cmd
}

func (k namedKind) versionsCommand() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:               "versions NAME",
		Short:             "List the last 20 versions of a " + k.name + " and their authors",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.FirstName(k.names),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return output.Show(
			cmd,
			out,
			func(ctx context.Context) ([]api.NamedView, error) { return c.NamedVersions(ctx, k.name, names[0]) },
			func(all []api.NamedView) printer.Table {
				t := printer.Table{Columns: []string{"VERSION", "WRITTEN", "BY", "SUMMARY"}}
				for _, v := range all {
					t.Add(v.Version, v.Written, output.OrDash(v.By), v.Text)
				}
				return t
			},
		)
	})
	out.AddTo(cmd, true)
	return cmd
}

func (k namedKind) deleteCommand() *cobra.Command {
	return verbs.Delete(&cobra.Command{
		Short:             "Delete " + k.name + "s and their versions",
		ValidArgsFunction: complete.Names(k.names),
	}, verbs.WithAllVersions,
		func(c *client.Client, ctx context.Context, name string) (api.NamedView, error) {
			return c.DeleteNamed(ctx, k.name, name)
		})
}

// putNamed writes one pause or resource to the cluster, and shows the resulting change. With dryRun it only shows the
// change.
func putNamed(cmd *cobra.Command, c *client.Client, out output.Flags, n api.Named, dryRun bool) error {
	_, err := definitions.ShowChanges(cmd, out, nil, func(ctx context.Context) (api.Plan, error) {
		change, err := c.PutNamed(ctx, n, dryRun)
		return api.Plan{Changes: []api.Change{change}, Applied: !dryRun}, err
	})
	if dryRun {
		return output.PrintOnSuccess(cmd, err, "dry run: nothing was changed")
	}
	return err
}

// CalendarCommand returns `orrery calendar` with its subcommands.
func CalendarCommand() *cobra.Command {
	cmd := command.Group(
		"calendar",
		"Manage calendars of holidays and other dates",
		append(calendarKind.commands(), importcmd.CalendarCommand())...,
	)
	cmd.Long = "Manage calendars: named sets of dates, which jobs refer to under `days`. `job apply` creates and updates\n" +
		"them. A calendar that is in use cannot be deleted."
	return cmd
}

// usedTable returns a function that lists calendars or resources, with the jobs that use them. summary is the header of
// the column that describes each definition.
func usedTable(summary string) func([]api.NamedView) printer.Table {
	return func(all []api.NamedView) printer.Table {
		t := printer.Table{Columns: []string{"NAME", summary, "USED BY", "WARNINGS"}}
		for _, v := range all {
			t.Add(v.Name, v.Text, output.NamesCell(v.Users, v.AllUsers), output.OrDash(strings.Join(v.Warnings, "; ")))
		}
		return t.WithoutEmpty("WARNINGS")
	}
}

func scopeTable(all []api.NamedView) printer.Table {
	t := printer.Table{Columns: []string{"NAME", "SUMMARY", "ADMIN", "WRITE", "RUN", "READ", "QUOTAS"}}
	cell := func(groups []string) string { return output.NamesCell(groups, len(groups)) }
	for _, v := range all {
		quotas := output.OrDash(strings.Join(output.FormatEach(v.Quotas, api.QuotaUse.String), ", "))
		t.Add(
			v.Name, v.Text, cell(v.Definition.Admin), cell(v.Definition.Write),
			cell(v.Definition.Run), cell(v.Definition.Read), quotas,
		)
	}
	return t.WithoutEmpty("QUOTAS")
}

// ScopeCommand returns `orrery scope` with its subcommands.
func ScopeCommand() *cobra.Command {
	cmd := command.Group("scope", "Manage scopes, which keep teams apart", scopeKind.commands()...)
	cmd.Long = "Manage scopes. A scope is a group of jobs, and sets where and as which user they run, and who may see,\n" +
		"run and change them. `job apply` creates and updates scopes. Only an empty scope can be deleted."
	return cmd
}
