package importcmd

import (
	"cmp"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/holidays"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// CalendarCommand returns `orrery calendar import`, which converts files of holidays to one calendar.
func CalendarCommand() *cobra.Command {
	var name string
	var o holidays.Options
	cmd := withImport(&cobra.Command{
		Use:   "import FILE…",
		Short: "Convert holiday files to a calendar",
		Long: "Convert holiday files to one calendar. FILE is iCalendar (.ics), as Google and Outlook export it, a list\n" +
			"in JSON or CSV, or - for stdin. The definition goes to stdout. Omitted entries, and the number of days in\n" +
			"each year, go to stderr.",
		Example: "  orrery calendar import holidays.ics --name holidays > holidays.yml\n" +
			"  orrery calendar import 2027.json 2028.json --name bavaria --region DE-BY --apply",
		Args: command.CheckArgs(cobra.MinimumNArgs(1)),
	}, func(cmd *cobra.Command, paths []string) (*conversion, error) {
		var files []holidays.File
		for _, path := range paths {
			data, err := readHolidays(cmd.InOrStdin(), path)
			if err != nil {
				return nil, err
			}
			files = append(files, holidays.File{Name: filearg.Name(path), Data: data})
		}
		o.Today = schedule.DateOf(time.Now(), time.UTC)
		calendar, notes, err := holidays.Read(files, o)
		if err != nil {
			return &conversion{notes: notes}, err
		}
		calendar.Name = cmp.Or(name, calendar.Name)
		if calendar.Name == "" {
			return nil, exit.Usagef("--name is required, because the files do not name the calendar")
		}
		if err := calendar.Validate(); err != nil {
			return nil, err
		}
		notes = append(notes, holidays.Summary(calendar, o.Today))
		named := []api.Named{{Calendar: calendar.Name, Description: calendar.Description, Dates: calendar.Dates}}
		return &conversion{
			named: named,
			notes: notes,
			apply: func(cmd *cobra.Command, c *client.Client, _ []api.Job) error {
				stored, err := c.Named(cmd.Context(), api.KindCalendar, calendar.Name)
				if err != nil && check.CodeOf(err) != check.NotFound {
					return err
				}
				named[0].Scope, named[0].Description = stored.Definition.Scope, cmp.Or(
					stored.Definition.Description, calendar.Description,
				)
				return definitions.Apply(cmd, c, output.Flags{Format: "table"},
					api.Declaration{Jobs: []api.Job{}, Named: named})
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

// readHolidays reads a file, or stdin for "-", as raw bytes. Package holidays decodes them, because it knows more
// encodings than [filearg.ReadText] does.
func readHolidays(stdin io.Reader, path string) ([]byte, error) {
	if path == "-" {
		return text.ReadRaw(stdin, filearg.Name(path), definitions.MaxFileSize)
	}
	return text.ReadFileRaw(path, definitions.MaxFileSize)
}
