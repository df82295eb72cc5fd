package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func validateCommand() *cobra.Command {
	var out output.Flags
	var files, jobEnv []string
	var cfg job.ClusterConfig
	cmd := &cobra.Command{
		Use:   "validate -f FILE",
		Short: "Check definitions without a cluster, and show when the jobs would run",
		Long: "Check definitions without a cluster, and show when the jobs would run. `job plan` also checks that\n" +
			"referenced jobs exist, that a member offers each executor, and that the secrets for verifying calls\n" +
			"are usable.",
		Args: command.NoArgs("did you mean -f %s?"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			all, err := definitions.Read(cmd.InOrStdin(), files)
			if err != nil {
				return err
			}
			all.PrintSkipped(cmd.ErrOrStderr())
			jobs, err := definitions.Validate(all, cfg)
			if err != nil {
				return err
			}
			cfg, now := api.WithNamed(cfg, all.Named()), time.Now()
			checked, err := firstDue(all, jobs, cfg, now)
			if err != nil {
				return err
			}
			if cfg.Zone == "" && slices.ContainsFunc(jobs, usesClusterZone) {
				fmt.Fprintln(cmd.ErrOrStderr(), "assuming UTC for jobs without a timezone; override with --timezone")
			}
			for _, d := range all.Others {
				output.PrintWarnings(
					cmd.ErrOrStderr(), d.Kind(), d.Name(), append(d.Warnings(), d.Named.Warnings(cfg, now)...),
				)
			}
			for i, v := range checked {
				checked[i].Warnings = append(v.Warnings, notInherited(jobs[i], jobEnv)...)
				reword := func(warning string) string { return all.Jobs[i].Reword(warning).Message }
				output.PrintWarnings(cmd.ErrOrStderr(), "job", v.Name, output.FormatEach(checked[i].Warnings, reword))
			}
			return output.Show(cmd, out, func(context.Context) ([]validJob, error) { return checked, nil },
				func(all []validJob) printer.Table {
					return validatedTable(all, printer.Terminal(cmd.OutOrStdout()) != nil)
				})
		},
	}
	out.AddTo(cmd, false)
	definitions.AddFileFlag(cmd, &files)
	cmd.Flags().StringVar(&cfg.Zone, "timezone", "", "the cluster's time zone (default: UTC)")
	cmd.Flags().StringSliceVar(
		&jobEnv, "job-env", nil, "the agents' job-env: variables that jobs inherit besides the usual ones",
	)
	return cmd
}

// notInherited returns a warning about the environment variables that a job uses but would not inherit from the agent.
// jobEnv is the agent's job-env, its list of further variables to pass on. Names with lower-case letters are ignored:
// by convention, a script sets those itself.
func notInherited(j job.Job, jobEnv []string) []string {
	names := slices.DeleteFunc(j.OuterVariables(), func(name string) bool {
		return name != strings.ToUpper(name) || task.IsInherited(name, "", jobEnv)
	})
	if len(names) == 0 {
		return nil
	}
	return []string{"uses $" + strings.Join(names, ", $") + ", which jobs do not inherit from the agent: set it in the job's env, or list it in the agent's job-env and in --job-env"}
}

// usesClusterZone reports whether a valid job depends on the cluster's time zone.
func usesClusterZone(j job.Job) bool {
	zoneless := j.Timezone == "" && !strings.Contains(j.Schedule, "TZ=")
	return zoneless && api.EndsWithZone(j, job.ClusterConfig{Zone: "UTC"}, time.Now())
}

// validJob is a valid job with its first due times and warnings.
type validJob struct {
	Name         string      `json:"name"`
	ScheduleText string      `json:"schedule_text"`
	Next         []time.Time `json:"next"`
	Warnings     []string    `json:"warnings,omitempty"`

	zone *time.Location // the schedule's time zone; may be nil if Next is empty
}

// firstDueCount is how many due times `job validate` shows for each job. Three reveal the rhythm of a schedule.
const firstDueCount = 3

// firstDue returns the first due times and the warnings of valid jobs.
func firstDue(defined definitions.Set, jobs []job.Job, cfg job.ClusterConfig, now time.Time) ([]validJob, error) {
	all, byName := []validJob{}, map[string]job.Job{}
	for _, job := range jobs {
		byName[job.Name] = job
	}
	find := func(name string) (job.Job, bool) { job, ok := byName[name]; return job, ok }
	for i, job := range jobs {
		d := &defined.Jobs[i]
		v := validJob{
			Name: job.Name, ScheduleText: api.DescribeSchedule(job, cfg, now), Next: []time.Time{},
			Warnings: slices.Concat(
				d.Warnings(), d.RespellAll(d.Job.Warnings(job, cfg, now)), api.ChainWarnings(job, cfg, now, find),
			),
		}
		for _, other := range defined.Others {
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
		parsed, err := schedule.Parse(job.ScheduleSpec(cfg, now))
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

// nearestExecutor returns the known executor of which name is probably a misspelling, or "". An unknown name is not an
// error, since it may be a plugin's.
func nearestExecutor(name string) string {
	var known []string
	for _, set := range option.ExecutorSets() {
		known = append(known, set.Name)
	}
	if slices.Contains(known, name) {
		return ""
	}
	return check.Nearest(name, known)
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
