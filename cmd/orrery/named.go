//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/holidays"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// namedKind is a kind of definition beside jobs: calendars, pauses, resources or scopes. All kinds have
// the same commands.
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
	all := listCommand("list", "List "+k.name+"s", true, list, k.table)
	if k.name != api.KindScope {
		scopeFlag(all, "list only those that apply to this scope")
	}
	return []*cobra.Command{all, k.getCommand(), k.versionsCommand(), k.deleteCommand()}
}

func (k namedKind) names(ctx context.Context, c *client.Client) ([]string, error) {
	all, err := c.ListNamed(ctx, k.name)
	return namesOf(all, func(v api.NamedView) string { return v.Name }), err
}

func (k namedKind) getCommand() *cobra.Command {
	var format string
	cmd := withClient(&cobra.Command{
		Use:   "get NAME [VERSION]",
		Short: "Print the definition of a " + k.name,
		Long: "Print the definition of a " + k.name +
			", or an earlier version of it, in the form that `job apply` accepts.",
		Args:              checkArgs(cobra.RangeArgs(1, 2)),
		ValidArgsFunction: completeFirst(k.names),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		all, err := c.NamedVersions(cmd.Context(), k.name, given[0])
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(v api.NamedView) bool {
			return len(given) == 1 || strconv.FormatUint(v.Version, 10) == given[1]
		})
		if i < 0 {
			return orrery.Errorf(orrery.NotFound, "%s %q has no version %q: expected %s",
				k.name, given[0], given[1], describeVersions(all, func(v api.NamedView) uint64 { return v.Version }))
		}
		if format == "json" {
			return writeJSON(cmd.OutOrStdout(), all[i].Definition)
		}
		return export(cmd.OutOrStdout(), format, shownKeys(cmd), nil, all[i].Definition)
	})
	cmd.Flags().StringVarP(&format, "output", "o", "yaml", "output format: yaml or json")
	return cmd
}

func (k namedKind) versionsCommand() *cobra.Command {
	var s outputFlags
	cmd := withClient(&cobra.Command{
		Use:               "versions NAME",
		Short:             "List the last 20 versions of a " + k.name + " and their authors",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeFirst(k.names),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return show(
			cmd,
			s,
			func(ctx context.Context) ([]api.NamedView, error) { return c.NamedVersions(ctx, k.name, names[0]) },
			func(all []api.NamedView) printer.Table {
				t := printer.Table{Columns: []string{"VERSION", "WRITTEN", "BY", "SUMMARY"}}
				for _, v := range all {
					t.Add(v.Version, v.Written, orDash(v.By), v.Text)
				}
				return t
			},
		)
	})
	s.addFlags(cmd, true)
	return cmd
}

func (k namedKind) deleteCommand() *cobra.Command {
	return deleteCommand(&cobra.Command{
		Short:             "Delete " + k.name + "s and their versions",
		ValidArgsFunction: completeNames(k.names),
	}, allVersions,
		func(c *client.Client, ctx context.Context, name string) (api.NamedView, error) {
			return c.DeleteNamed(ctx, k.name, name)
		})
}

// putNamed writes a definition, and shows what that changes.
func putNamed(cmd *cobra.Command, c *client.Client, s outputFlags, n api.Named, dryRun bool) error {
	_, err := showChanges(cmd, s, nil, func(ctx context.Context) (api.Plan, error) {
		change, err := c.PutNamed(ctx, n, dryRun)
		return api.Plan{Changes: []api.Change{change}, Applied: !dryRun}, err
	})
	if dryRun {
		return printOnSuccess(cmd, err, "dry run: nothing was changed")
	}
	return err
}

func calendarCommand() *cobra.Command {
	cmd := group(
		"calendar",
		"Manage calendars of holidays and other dates",
		append(calendarKind.commands(), calendarImportCommand())...,
	)
	cmd.Long = "Manage calendars: named sets of dates, which jobs refer to under `days`. `job apply` creates and updates\n" +
		"them. A calendar that is in use cannot be deleted."
	return cmd
}

// usedTable lists definitions that jobs refer to. summary is the header of their descriptions.
func usedTable(summary string) func([]api.NamedView) printer.Table {
	return func(all []api.NamedView) printer.Table {
		t := printer.Table{Columns: []string{"NAME", summary, "USED BY", "WARNINGS"}}
		for _, v := range all {
			t.Add(v.Name, v.Text, usersCell(v.Users, v.AllUsers), orDash(strings.Join(v.Warnings, "; ")))
		}
		return t.WithoutEmpty("WARNINGS")
	}
}

func calendarImportCommand() *cobra.Command {
	var name string
	var o holidays.Options
	cmd := importer(&cobra.Command{
		Use:   "import FILE…",
		Short: "Convert holiday files to a calendar",
		Long: "Convert holiday files to one calendar. FILE is iCalendar (.ics), as Google and Outlook export it, a list\n" +
			"in JSON or CSV, or - for stdin. The definition goes to stdout. What was left out, and the number of days in\n" +
			"each year, go to stderr.",
		Example: "  orrery calendar import holidays.ics --name holidays > holidays.yml\n" +
			"  orrery calendar import 2027.json 2028.json --name bavaria --region DE-BY --apply",
		Args: checkArgs(cobra.MinimumNArgs(1)),
	}, func(cmd *cobra.Command, paths []string) (*imported, error) {
		var files []holidays.File
		for _, path := range paths {
			data, err := readHolidays(cmd.InOrStdin(), path)
			if err != nil {
				return nil, err
			}
			files = append(files, holidays.File{Name: displayName(path), Data: data})
		}
		o.Today = orrery.DateOf(time.Now(), time.UTC)
		calendar, notes, err := holidays.Read(files, o)
		if err != nil {
			return &imported{notes: notes}, err
		}
		calendar.Name = cmp.Or(name, calendar.Name)
		if calendar.Name == "" {
			return nil, usagef("--name is required, because the files do not name the calendar")
		}
		if err := calendar.Validate(); err != nil {
			return nil, err
		}
		notes = append(notes, holidays.Summary(calendar, o.Today))
		named := []api.Named{{Calendar: calendar.Name, Description: calendar.Description, Dates: calendar.Dates}}
		return &imported{
			named: named,
			notes: notes,
			apply: func(cmd *cobra.Command, c *client.Client, _ []api.Job) error {
				stored, err := c.Named(cmd.Context(), api.KindCalendar, calendar.Name)
				if err != nil && orrery.CodeOf(err) != orrery.NotFound {
					return err
				}
				named[0].Scope, named[0].Description = stored.Definition.Scope, cmp.Or(
					stored.Definition.Description, calendar.Description,
				)
				return applyJobs(cmd, c, outputFlags{format: "table"}, api.Declaration{Jobs: []api.Job{}, Named: named})
			},
		}, nil
	})
	cmd.Flags().StringVar(&name, "name", "", "name of the calendar (default: taken from the files)")
	cmd.Flags().StringVar(
		&o.Region, "region", "", "include the holidays of this region, such as DE-BY or scotland; for JSON and CSV",
	)
	cmd.Flags().StringArrayVar(&o.Only, "only", nil, "keep only holidays whose title or category contains this text, even if they look like working days; repeatable")
	cmd.Flags().StringArrayVar(
		&o.Except, "except", nil, "leave out holidays whose title or category contains this text; repeatable",
	)
	return cmd
}

// readHolidays is readAll without the decoding, as package holidays knows more encodings.
func readHolidays(stdin io.Reader, path string) ([]byte, error) {
	if path == "-" {
		return text.ReadRaw(stdin, displayName(path), maxDefinitions)
	}
	return text.ReadFileRaw(path, maxDefinitions)
}
