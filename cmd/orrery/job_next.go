//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/agenda"
	domain "github.com/orrery-scheduler/orrery/internal/job"
)

// maxOccurrences limits a preview. It covers almost three hours of a job that is due every second.
const maxOccurrences = 10_000

func jobNextCommand() *cobra.Command {
	var s outputFlags
	var to connection
	var count int
	var spec orrery.ScheduleSpec
	var after string
	var files []string
	cmd := &cobra.Command{
		Use:   "next [NAME]",
		Short: "Show the next due times of a job or a schedule",
		Example: "  orrery job next backup\n" +
			"  orrery job next invoices -f jobs/\n" +
			"  orrery job next --schedule '0 30 2 * * *' --timezone Europe/Berlin --count 3",
		Args:              checkArgs(cobra.MaximumNArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		switch {
		case count < 1 || count > maxOccurrences:
			return usagef("--count %d: expected 1 to %d", count, maxOccurrences)
		case len(files) > 0 && (len(names) == 0 || spec.Text != ""):
			return usagef("--file needs the NAME of a job, and no --schedule")
		case len(files) > 0:
			spec, err := scheduleInFiles(cmd, files, names[0], orrery.ClusterConfig{Zone: spec.Zone})
			if err != nil {
				return err
			}
			return preview(cmd, s, spec, after, count)
		case len(names) == 1 && spec.Text == "":
			c, err := to.dial()
			if err != nil {
				return err
			}
			defer showClusterTimes(cmd, c)()
			job, err := c.Job(cmd.Context(), names[0])
			if err != nil {
				return withNearName(cmd.Context(), cmd, c, names, err)
			}
			zone, stored := time.UTC, storedSchedule(job)
			if stored != nil {
				zone = stored.Zone()
			}
			printSchedule(cmd, job.ScheduleText, stored)
			printOutlook(cmd, c, names[0])
			return show(cmd,
				s,
				func(ctx context.Context) ([]api.Occurrence, error) { return c.Next(ctx, names[0], count) },
				dueTable(zone, job.Days != nil || job.ForDate != ""),
			)
		case spec.Text == "":
			return usagef("expected the NAME of a job, or --schedule")
		}
		if len(names) == 1 {
			spec.Name = names[0]
		}
		return preview(cmd, s, spec, after, count)
	}
	s.addFlags(cmd, false)
	to.addFlags(cmd)
	fileFlag(cmd, &files)
	f := cmd.Flags()
	f.IntVarP(&count, "count", "n", 10, "number of due times")
	f.StringVar(
		&spec.Text, "schedule", "", "show the due times of this schedule; NAME, if given, determines the values of ~",
	)
	f.StringVar(
		&spec.Zone, "timezone", "", "with --schedule or --file: time zone of a schedule that names none (default: UTC)",
	)
	f.StringVar(&after, "after", "",
		"with --schedule or --file: show due times after this time"+zoneHelp("the schedule's zone")+" (default: now)")
	return cmd
}

// scheduleInFiles returns the schedule of a job that files define, with their calendars.
func scheduleInFiles(
	cmd *cobra.Command, files []string, name string, cfg orrery.ClusterConfig,
) (orrery.ScheduleSpec, error) {
	all, err := readDefinitions(cmd.InOrStdin(), files)
	if err != nil {
		return orrery.ScheduleSpec{}, err
	}
	jobs, err := validate(all, cfg)
	for _, job := range jobs {
		if job.Name == name {
			if job.Rules == 0 && domain.CountsWorkingDates(job) {
				fmt.Fprintf(cmd.ErrOrStderr(), "note: by the current rules; if an earlier release has stored the job, orrery job next %s shows its dates\n", name)
			}
			return job.ScheduleSpec(api.WithNamed(cfg, all.named()), time.Now()), nil
		}
	}
	return orrery.ScheduleSpec{}, cmp.Or[error](
		err, orrery.Errorf(orrery.NotFound, "no job %q is defined in %s", name, strings.Join(files, ", ")),
	)
}

// printOutlook prints the warnings, waiting bookings and active pauses of a job. These are only hints, so
// it ignores errors.
func printOutlook(cmd *cobra.Command, c *client.Client, job string) {
	outlook, _ := c.Outlook(cmd.Context(), job)
	printWarnings(cmd.ErrOrStderr(), "job", job, outlook.Warnings)
	if outlook.Bookings > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s waiting: see orrery booking list %s\n",
			printer.Plural(outlook.Bookings, "booking"), job)
	}
	for _, w := range outlook.Pauses {
		if w.Active {
			printPause(cmd.ErrOrStderr(), &w)
		}
	}
}

// storedSchedule returns the schedule of an existing job, or nil if this release cannot parse it.
func storedSchedule(job api.Job) *orrery.Schedule {
	spec := orrery.ScheduleSpec{Text: job.Schedule, Zone: job.Timezone, Name: job.Name, Stored: true}
	if !job.StartsAt.IsZero() {
		spec.StartsAt = job.StartsAt.UnixNano()
	}
	parsed, _ := orrery.ParseSchedule(spec)
	return parsed
}

// printSchedule prints the description of a schedule, if there is one, and its warnings.
func printSchedule(cmd *cobra.Command, description string, s *orrery.Schedule) {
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

// preview shows the due times of a schedule without an agent.
func preview(cmd *cobra.Command, s outputFlags, spec orrery.ScheduleSpec, after string, count int) error {
	from := time.Now()
	if after != "" {
		times := timesOfSchedule(cmd, nil, spec.Text, spec.Zone)
		t, err := times.parse("after", after)
		if err != nil {
			return err
		}
		from = t.In(cmp.Or(times.zone(), time.UTC)) // ParseSchedule reports an invalid zone
	}
	spec.Anchor = from.Truncate(time.Second).UnixNano()
	parsed, err := orrery.ParseSchedule(spec)
	if err != nil {
		return err
	}
	printSchedule(cmd, parsed.Describe(), parsed)
	return show(cmd, s, func(context.Context) ([]api.Occurrence, error) {
		return agenda.Occurrences(parsed, from, count), nil
	}, dueTable(parsed.Zone(), spec.Only+spec.Except != "" || spec.ForDate != orrery.ForSame))
}

// dueTable lists due times. If dated is set, it adds the date that each run is for.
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
			t.Add(o.Due, local, orDash(o.Touched), date, orDash(strings.Join(o.Notes, "; ")))
		}
		return t.WithoutEmpty("LOCAL TIME", "DATE", "NOTES")
	}
}

func jobValidateCommand() *cobra.Command {
	var s outputFlags
	var files, jobEnv []string
	var cfg orrery.ClusterConfig
	cmd := &cobra.Command{
		Use:   "validate -f FILE",
		Short: "Check definitions without a cluster, and show when the jobs would run",
		Long: "Check definitions without a cluster, and show when the jobs would run. To also check that the jobs\n" +
			"they refer to exist, that a member offers their executor and that the keys of their calls can verify,\n" +
			"use `job plan`.",
		Args: noArgs("did you mean -f %s?"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			all, err := readDefinitions(cmd.InOrStdin(), files)
			if err != nil {
				return err
			}
			all.printSkipped(cmd.ErrOrStderr())
			jobs, err := validate(all, cfg)
			if err != nil {
				return err
			}
			cfg, now := api.WithNamed(cfg, all.named()), time.Now()
			checked, err := firstDue(all, jobs, cfg, now)
			if err != nil {
				return err
			}
			if cfg.Zone == "" && slices.ContainsFunc(jobs, usesClusterZone) {
				fmt.Fprintln(cmd.ErrOrStderr(), "assuming UTC for jobs without a timezone; override with --timezone")
			}
			for _, d := range all.others {
				printWarnings(
					cmd.ErrOrStderr(), d.Kind(), d.Name(), append(d.Warnings(), d.Named.Warnings(cfg, now)...),
				)
			}
			for i, v := range checked {
				checked[i].Warnings = append(v.Warnings, notInherited(jobs[i], jobEnv)...)
				reword := func(warning string) string { return all.jobs[i].Reword(warning).Message }
				printWarnings(cmd.ErrOrStderr(), "job", v.Name, namesOf(checked[i].Warnings, reword))
			}
			return show(cmd, s, func(context.Context) ([]validJob, error) { return checked, nil },
				func(all []validJob) printer.Table {
					return validatedTable(all, printer.Terminal(cmd.OutOrStdout()) != nil)
				})
		},
	}
	s.addFlags(cmd, false)
	fileFlag(cmd, &files)
	cmd.Flags().StringVar(&cfg.Zone, "timezone", "", "the cluster's time zone (default: UTC)")
	cmd.Flags().StringSliceVar(
		&jobEnv, "job-env", nil, "the agents' job-env: variables that jobs inherit besides the usual ones",
	)
	return cmd
}

// notInherited warns of the variables that a job uses but would not inherit, if an agent had them. It leaves out names
// in lower case, which are a script's own by convention.
func notInherited(job orrery.Job, jobEnv []string) []string {
	names := slices.DeleteFunc(job.OuterVariables(), func(name string) bool {
		return name != strings.ToUpper(name) || task.IsInherited(name, "", jobEnv)
	})
	if len(names) == 0 {
		return nil
	}
	return []string{"uses $" + strings.Join(names, ", $") + ", which jobs do not inherit from the agent: set it in the job's env, or list it in the agent's job-env and in --job-env"}
}

// usesClusterZone reports whether a valid job depends on the cluster's time zone.
func usesClusterZone(job orrery.Job) bool {
	zoneless := job.Timezone == "" && !strings.Contains(job.Schedule, "TZ=")
	return zoneless && api.EndsWithZone(job, orrery.ClusterConfig{Zone: "UTC"}, time.Now())
}

// validJob is a valid job with its first due times and warnings.
type validJob struct {
	Name         string      `json:"name"`
	ScheduleText string      `json:"schedule_text"`
	Next         []time.Time `json:"next"`
	Warnings     []string    `json:"warnings,omitempty"`

	zone *time.Location // of the schedule; set if there is a due time
}

// firstDueCount is enough to show the rhythm of a schedule.
const firstDueCount = 3

// firstDue returns the first due times and the warnings of valid jobs.
func firstDue(defined definitions, jobs []orrery.Job, cfg orrery.ClusterConfig, now time.Time) ([]validJob, error) {
	all, byName := []validJob{}, map[string]orrery.Job{}
	for _, job := range jobs {
		byName[job.Name] = job
	}
	find := func(name string) (orrery.Job, bool) { job, ok := byName[name]; return job, ok }
	for i, job := range jobs {
		d := &defined.jobs[i]
		v := validJob{
			Name: job.Name, ScheduleText: api.DescribeSchedule(job, cfg, now), Next: []time.Time{},
			Warnings: slices.Concat(
				d.Warnings(), d.RespellAll(d.Job.Warnings(job, cfg, now)), api.ChainWarnings(job, cfg, now, find),
			),
		}
		for _, other := range defined.others {
			if name := other.Named.Resource; job.Uses[name] > 0 && api.StartsEverywhere(job, cfg) {
				v.Warnings = append(v.Warnings, api.SharedUseWarning(name))
			}
		}
		if near := nearestExecutor(job.Executor); near != "" {
			v.Warnings = append(v.Warnings, fmt.Sprintf("executor %q: did you mean %s?", job.Executor, near))
		}
		if err := cfg.Calendars.Check(job.Days); err != nil {
			v.Warnings = append(v.Warnings, fmt.Sprintf(
				"%v (if the cluster has it, check the job with orrery job plan)",
				err,
			))
			all = append(all, v)
			continue
		}
		parsed, err := orrery.ParseSchedule(job.ScheduleSpec(cfg, now))
		if err != nil {
			return nil, err
		}
		v.zone = parsed.Zone()
		for _, o := range parsed.Preview(now, firstDueCount) {
			v.Next = append(v.Next, o.Due)
		}
		all = append(all, v)
	}
	return all, nil
}

// nearestExecutor returns the executor whose name was probably misspelled, or "". Unknown names may
// be plugins.
func nearestExecutor(name string) string {
	var known []string
	for _, set := range orrery.ExecutorSets() {
		known = append(known, set.Name)
	}
	if slices.Contains(known, name) {
		return ""
	}
	return orrery.Nearest(name, known)
}

// validatedTable shows due times in UTC or, if local is set, in the zone of each job.
func validatedTable(all []validJob, local bool) printer.Table {
	t := printer.Table{Columns: []string{"JOB", "SCHEDULE", "NEXT", "THEN", "THEN"}}
	for _, v := range all {
		zone := time.UTC
		if local {
			zone = v.zone
		}
		next := slices.Repeat([]string{"-"}, firstDueCount)
		for i, due := range v.Next {
			next[i] = printer.TimeIn(due, zone)
		}
		t.Add(v.Name, v.ScheduleText, next[0], next[1], next[2])
	}
	return t
}
