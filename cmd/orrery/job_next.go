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
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

// maxOccurrences limits a preview. It covers almost three hours of a job that is due every second.
const maxOccurrences = 10_000

func jobNextCommand() *cobra.Command {
	var s shape
	var to connection
	var count int
	var spec orrery.ScheduleSpec
	var after string
	cmd := &cobra.Command{
		Use:   "next [NAME]",
		Short: "Show the next due times of a job or a schedule",
		Example: "  orrery job next backup\n" +
			"  orrery job next --schedule '0 30 2 * * *' --timezone Europe/Berlin --count 3",
		Args:              args(cobra.MaximumNArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		switch {
		case count < 1 || count > maxOccurrences:
			return usagef("--count %d: expected 1 to %d", count, maxOccurrences)
		case len(names) == 1 && spec.Text == "":
			c, err := to.dial()
			if err != nil {
				return err
			}
			job, err := c.Job(cmd.Context(), names[0])
			if err != nil {
				return err
			}
			sayWhen(cmd, job.ScheduleText, stored(job))
			return show(cmd, s, func(ctx context.Context) ([]api.Occurrence, error) { return c.Next(ctx, names[0], count) }, dueTable(time.UTC))
		case spec.Text == "":
			return usagef("expected the NAME of a job, or --schedule")
		}
		if len(names) == 1 {
			spec.Name = names[0]
		}
		return preview(cmd, s, spec, after, count)
	}
	s.flags(cmd, false)
	to.flags(cmd)
	f := cmd.Flags()
	f.IntVarP(&count, "count", "n", 10, "number of due times")
	f.StringVar(&spec.Text, "schedule", "", "show the due times of this schedule; NAME, if given, decides what ~ stands for")
	f.StringVar(&spec.Zone, "timezone", "", "time zone of --schedule (default: the one it names, or UTC)")
	f.StringVar(&after, "after", "", "with --schedule: show due times after this instant (default: now)")
	return cmd
}

// stored returns the schedule of an existing job, or nil if this release cannot parse it.
func stored(job api.Job) *orrery.Schedule {
	spec := orrery.ScheduleSpec{Text: job.Schedule, Zone: job.Timezone, Name: job.Name, Stored: true}
	if !job.StartsAt.IsZero() {
		spec.StartsAt = job.StartsAt.UnixNano()
	}
	parsed, _ := orrery.ParseSchedule(spec)
	return parsed
}

// sayWhen prints a schedule in words, if the server has sent them, and its warnings.
func sayWhen(cmd *cobra.Command, words string, s *orrery.Schedule) {
	if words != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), words)
	}
	if s == nil {
		return
	}
	for _, warning := range s.WarningsAt(time.Now()) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
	}
}

// preview shows the due times of a schedule without an agent.
func preview(cmd *cobra.Command, s shape, spec orrery.ScheduleSpec, after string, count int) error {
	from := time.Now()
	if after != "" {
		var t api.Time
		if err := t.UnmarshalText([]byte(after)); err != nil {
			return usagef("--after %w", err)
		}
		zone, _ := orrery.Job{Schedule: spec.Text, Timezone: spec.Zone}.Location(orrery.ClusterConfig{}) // parsing the schedule reports a wrong one
		from = t.In(cmp.Or(zone, time.UTC))
	}
	spec.Anchor = from.Truncate(time.Second).UnixNano()
	parsed, err := orrery.ParseSchedule(spec)
	if err != nil {
		return err
	}
	sayWhen(cmd, parsed.Words(), parsed)
	return show(cmd, s, func(context.Context) ([]api.Occurrence, error) {
		return httpapi.Occurrences(parsed, from, count), nil
	}, dueTable(parsed.Zone()))
}

func dueTable(zone *time.Location) func([]api.Occurrence) table {
	return func(due []api.Occurrence) table {
		t := table{columns: []string{"DUE", "IN ITS ZONE", "CLOCK TURNED"}}
		if zone == time.UTC {
			t.columns = []string{"DUE", "CLOCK TURNED"}
		}
		for _, o := range due {
			row := []string{instant(o.Due), or(o.Touched)}
			if zone != time.UTC {
				row = []string{row[0], o.Due.In(zone).Format("Mon 2006-01-02 15:04:05 MST"), row[1]}
			}
			t.add(row...)
		}
		return t
	}
}

func jobValidateCommand() *cobra.Command {
	var s shape
	var files []string
	var cfg orrery.ClusterConfig
	cmd := &cobra.Command{
		Use:   "validate -f FILE",
		Short: "Check definitions without a cluster, and show when the jobs would run",
		Long: "Check definitions without a cluster and show when the jobs would run. Whether jobs that they refer\n" +
			"to exist, and whether a member offers their executor, only a cluster can tell: use `job plan` for\n" +
			"that.",
		Args: noArgs("did you mean -f %s?"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			all, err := readDefinitions(cmd.InOrStdin(), files)
			if err != nil {
				return err
			}
			all.tellPassed(cmd.ErrOrStderr())
			jobs, err := validate(all, cfg)
			if err != nil {
				return err
			}
			checked, err := firstDue(all, jobs, cfg, time.Now())
			if err != nil {
				return err
			}
			if cfg.Zone == "" && slices.ContainsFunc(jobs, readsZoneOfCluster) {
				fmt.Fprintln(cmd.ErrOrStderr(), "jobs without a timezone are shown for a cluster in UTC: --timezone changes that")
			}
			for _, v := range checked {
				for _, warning := range v.Warnings {
					fmt.Fprintf(cmd.ErrOrStderr(), "warning: job %s: %s\n", v.Name, warning)
				}
			}
			return show(cmd, s, func(context.Context) ([]validated, error) { return checked, nil }, validatedTable)
		},
	}
	s.flags(cmd, false)
	fileFlag(cmd, &files)
	cmd.Flags().StringVar(&cfg.Zone, "timezone", "", "time zone of the cluster (default UTC)")
	return cmd
}

// readsZoneOfCluster reports whether a valid job depends on the cluster's time zone.
func readsZoneOfCluster(job orrery.Job) bool {
	zoneless := job.Timezone == "" && !strings.Contains(job.Schedule, "TZ=")
	return zoneless && strings.HasSuffix(api.DescribeSchedule(job, orrery.ClusterConfig{Zone: "UTC"}, time.Now()), ", UTC")
}

// validated is a valid job with its first due times and warnings.
type validated struct {
	Name         string      `json:"name"`
	ScheduleText string      `json:"schedule_text"`
	Next         []time.Time `json:"next"`
	Warnings     []string    `json:"warnings,omitempty"`
}

// firstDueCount is enough to show the rhythm of a schedule.
const firstDueCount = 3

// firstDue returns the jobs that [validate] made of the definitions, with what is to be said about them.
func firstDue(defined definitions, jobs []orrery.Job, cfg orrery.ClusterConfig, now time.Time) ([]validated, error) {
	all := []validated{}
	for i, job := range jobs {
		d := &defined.jobs[i]
		parsed, err := orrery.ParseSchedule(job.ScheduleSpec(cfg, now))
		if err != nil {
			return nil, err
		}
		v := validated{
			Name: job.Name, ScheduleText: api.DescribeSchedule(job, cfg, now), Next: []time.Time{},
			Warnings: append(d.Warnings(), d.Job.Warnings(job, cfg, now)...),
		}
		if near := nearestExecutor(job.Executor); near != "" {
			v.Warnings = append(v.Warnings, fmt.Sprintf("executor %q: did you mean %s?", job.Executor, near))
		}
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

func validatedTable(all []validated) table {
	t := table{columns: []string{"JOB", "DUE", "NEXT", "THEN", "THEN"}}
	for _, v := range all {
		row := []string{v.Name, v.ScheduleText}
		for i := range firstDueCount {
			if i < len(v.Next) {
				row = append(row, instant(v.Next[i]))
			} else {
				row = append(row, "-")
			}
		}
		t.add(row...)
	}
	return t
}
