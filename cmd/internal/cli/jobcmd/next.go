package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/agenda"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// maxOccurrences limits --count of `job next`. It covers almost three hours of a job that is due every second.
const maxOccurrences = 10_000

func nextCommand() *cobra.Command {
	var out output.Flags
	var to connect.Flags
	var count int
	var spec schedule.Spec
	var after string
	var files []string
	cmd := &cobra.Command{
		Use:   "next [NAME]",
		Short: "Show the next due times of a job or a schedule",
		Example: "  orrery job next backup\n" +
			"  orrery job next invoices -f jobs/\n" +
			"  orrery job next --schedule '0 30 2 * * *' --timezone Europe/Berlin --count 3",
		Args:              command.CheckArgs(cobra.MaximumNArgs(1)),
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		switch {
		case count < 1 || count > maxOccurrences:
			return exit.Usagef("--count %d: expected 1 to %d", count, maxOccurrences)
		case len(files) > 0 && (len(names) == 0 || spec.Text != ""):
			return exit.Usagef("--file needs the NAME of a job, and no --schedule")
		case len(files) > 0:
			spec, err := scheduleInFiles(cmd, files, names[0], job.ClusterConfig{Zone: spec.Zone})
			if err != nil {
				return err
			}
			return previewSchedule(cmd, out, spec, after, count)
		case len(names) == 1 && spec.Text == "":
			c, err := to.Dial(cmd)
			if err != nil {
				return err
			}
			defer timeflag.ShowClusterTimes(cmd, c)()
			job, err := c.Job(cmd.Context(), names[0])
			if err != nil {
				return lookup.SuggestName(cmd.Context(), cmd, c, names, err)
			}
			zone, stored := time.UTC, storedSchedule(job)
			if stored != nil {
				zone = stored.Zone()
			}
			printSchedule(cmd, job.ScheduleText, stored)
			printOutlook(cmd, c, names[0])
			return output.Show(cmd,
				out,
				func(ctx context.Context) ([]api.Occurrence, error) { return c.Next(ctx, names[0], count) },
				dueTable(zone, job.Days != nil || job.ForDate != ""),
			)
		case spec.Text == "":
			return exit.Usagef("expected the NAME of a job, or --schedule")
		}
		if len(names) == 1 {
			spec.Name = names[0]
		}
		return previewSchedule(cmd, out, spec, after, count)
	}
	out.AddTo(cmd, false)
	to.AddTo(cmd)
	definitions.AddFileFlag(cmd, &files)
	f := cmd.Flags()
	f.IntVarP(&count, "count", "n", 10, "number of due times")
	f.StringVar(
		&spec.Text, "schedule", "", "show the due times of this schedule; NAME, if given, determines the values of ~",
	)
	f.StringVar(
		&spec.Zone, "timezone", "", "with --schedule or --file: time zone of a schedule that names none (default: UTC)",
	)
	f.StringVar(&after, "after", "",
		"with --schedule or --file: show due times after this time"+
			timeflag.ZoneHelp("the schedule's zone")+" (default: now)")
	return cmd
}

// scheduleInFiles returns the schedule of the named job as the files define it, using the calendars in the same files.
func scheduleInFiles(
	cmd *cobra.Command, files []string, name string, cfg job.ClusterConfig,
) (schedule.Spec, error) {
	all, err := definitions.Read(cmd.InOrStdin(), files)
	if err != nil {
		return schedule.Spec{}, err
	}
	jobs, err := definitions.Validate(all, cfg)
	for _, job := range jobs {
		if job.Name == name {
			return job.ScheduleSpec(api.WithNamed(cfg, all.Named()), time.Now()), nil
		}
	}
	return schedule.Spec{}, cmp.Or[error](
		err, check.Errorf(check.NotFound, "no job %q is defined in %s", name, strings.Join(files, ", ")),
	)
}

// printOutlook prints the warnings, waiting bookings and active pauses of a job. These are only hints, so
// it ignores errors.
func printOutlook(cmd *cobra.Command, c *client.Client, job string) {
	outlook, _ := c.Outlook(cmd.Context(), job)
	output.PrintWarnings(cmd.ErrOrStderr(), "job", job, outlook.Warnings)
	if outlook.Bookings > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s waiting: see orrery booking list %s\n",
			printer.Plural(outlook.Bookings, "booking"), job)
	}
	for _, w := range outlook.Pauses {
		if w.Active {
			describe.PrintPause(cmd.ErrOrStderr(), &w)
		}
	}
}

// storedSchedule returns the schedule of an existing job, or nil if this release cannot parse it.
func storedSchedule(job api.Job) *schedule.Schedule {
	spec := schedule.Spec{Text: job.Schedule, Zone: job.Timezone, Name: job.Name, Stored: true}
	if !job.StartsAt.IsZero() {
		spec.StartsAt = job.StartsAt.UnixNano()
	}
	parsed, _ := schedule.Parse(spec)
	return parsed
}

// printSchedule prints the description of a schedule, if there is one, and its warnings.
func printSchedule(cmd *cobra.Command, description string, s *schedule.Schedule) {
	if description != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), description)
	}
	if s == nil {
		return
	}
	for _, warning := range s.WarningsAt(time.Now()) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
	}
}

// previewSchedule shows the due times of a schedule without an agent.
func previewSchedule(cmd *cobra.Command, out output.Flags, spec schedule.Spec, after string, count int) error {
	from := time.Now()
	if after != "" {
		times := timeflag.InScheduleZone(cmd, nil, spec.Text, spec.Zone)
		t, err := times.Parse("after", after)
		if err != nil {
			return err
		}
		from = t.In(cmp.Or(times.Zone(), time.UTC)) // if the zone is invalid, ParseSchedule reports that below
	}
	spec.Anchor = from.Truncate(time.Second).UnixNano()
	parsed, err := schedule.Parse(spec)
	if err != nil {
		return err
	}
	printSchedule(cmd, parsed.Describe(), parsed)
	return output.Show(cmd, out, func(context.Context) ([]api.Occurrence, error) {
		return agenda.Occurrences(parsed, from, count), nil
	}, dueTable(parsed.Zone(), spec.Only+spec.Except != "" || spec.ForDate != schedule.ForSame))
}

// dueTable returns a function that lists due times, with their local times in zone. If dated is set, the table also has
// the date that each run is for, which can differ from the day on which it is due.
func dueTable(zone *time.Location, dated bool) func([]api.Occurrence) printer.Table {
	return func(due []api.Occurrence) printer.Table {
		t := printer.Table{Columns: []string{"DUE", "LOCAL TIME", "DST", "DATE", "NOTES"}, NoTruncate: true}
		for _, o := range due {
			local, date := "-", "-"
			if zone != time.UTC {
				local = o.Due.In(zone).Format("Mon 2006-01-02 15:04:05 MST")
			}
			if day, err := time.Parse(time.DateOnly, o.Date); dated && err == nil {
				date = day.Format("Mon " + time.DateOnly)
			}
			t.Add(o.Due, local, output.OrDash(o.Touched), date, output.OrDash(strings.Join(o.Notes, "; ")))
		}
		return t.WithoutEmpty("LOCAL TIME", "DATE", "NOTES")
	}
}
