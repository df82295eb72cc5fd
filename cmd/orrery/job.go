//go:build !wasip1

package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/diff"
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func jobCommand() *cobra.Command {
	return group("job", "Manage jobs",
		jobListCommand(), jobGetCommand(), jobApplyCommand(), jobPlanCommand(), jobDeleteCommand(),
		jobRenameCommand(), jobDetachCommand(), jobRunCommand(), jobRetryCommand(),
		jobEnableCommand(), jobDisableCommand(), jobToggleCommand(), jobSkipCommand(),
		jobAttentionCommand(), jobAcknowledgeCommand(), jobDismissCommand(),
		jobBackfillCommand(), jobRerunEarlyCommand(), jobNextCommand(), jobHistoryCommand(), jobValidateCommand(),
		jobVersionsCommand(), jobDiffCommand(), jobRestoreCommand(),
		jobExportCommand(), jobImportCommand(), jobDroppedCommand())
}

func jobListCommand() *cobra.Command {
	var s outputFlags
	var q client.JobQuery
	cmd := withClient(&cobra.Command{
		Use:   "list",
		Short: "List jobs",
		Args:  noArgs("did you mean --search %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		warnOfUnknownScope(cmd, c, q.Scope)
		return show(
			cmd,
			s,
			func(ctx context.Context) ([]api.Job, error) { return c.Jobs(ctx, q) },
			func(jobs []api.Job) printer.Table {
				return jobListTable(cmd.Context(), c, q, jobs)
			},
		)
	})
	s.addFlags(cmd, true)
	f := cmd.Flags()
	f.StringVarP(&q.Text, "query", "q", "", "filter by text in the name or display name")
	_ = f.MarkHidden("query") // released; --search finds more
	f.StringVar(&q.Search, "search", "", "filter by text in the name, display name, owner or command; ignores case")
	f.StringVar(&q.Status, "status", "", "filter by attention (it needs that) or acknowledged, or by the last execution: succeeded, failed, cancelled, untriggered, unplaced (no member could run it), or early (a clock was ahead)")
	f.StringVar(&q.Disabled, "disabled", "", "filter by whether the job is disabled: true or false")
	f.StringToStringVar(&q.Metadata, "metadata", nil, "filter by metadata key=value; repeatable")
	_ = f.MarkHidden("metadata") // released; these are the labels of Dkron
	f.StringToStringVar(&q.Labels, "label", nil, "filter by the label `key=value`; repeatable")
	f.StringVar(&q.Scope, "scope", "", "filter by scope")
	f.StringVar(&q.Sort, "sort", "", "sort by name, displayname, schedule, owner, success_count, error_count, last_success, last_error, last_run or next")
	f.BoolVar(&q.Desc, "desc", false, "sort in descending order")
	completeFlag(
		cmd, "status", "attention", "acknowledged", "succeeded", "failed",
		"cancelled", "untriggered", "unplaced", "early",
	)
	completeFlag(cmd, "disabled", "true", "false")
	completeFlag(
		cmd, "sort", "name", "displayname", "schedule", "owner", "success_count",
		"error_count", "last_success", "last_error", "last_run", "next",
	)
	return cmd
}

func jobTable(jobs []api.Job) printer.Table {
	t := printer.Table{
		Columns: []string{"NAME", "SCHEDULE", "EXECUTOR", "STATUS", "NEXT", "SUCCEEDED", "FAILED", "PAUSE"},
	}
	for _, j := range jobs {
		t.Add(j.Name, scheduleCell(j), j.Executor, statusCell(j), j.Next, j.SuccessCount, j.ErrorCount, pauseCell(j))
	}
	return t.WithoutEmpty("PAUSE")
}

// pauseCell names the pause that holds a job now or at its next due time.
func pauseCell(j api.Job) string {
	switch {
	case j.PauseCause == api.PauseBySkip:
		return "skips the next run"
	case !j.PausedFrom.IsZero():
		return j.PausedBy + " from " + printer.Time(j.PausedFrom.Time)
	}
	return orDash(j.PausedBy)
}

// scheduleCell returns the schedule of a job, or what else starts it.
func scheduleCell(j api.Job) string {
	switch {
	case j.ParentJob != "":
		return "after " + j.ParentJob
	case len(j.Needs) == 1:
		return "after " + j.Needs[0].Job
	case len(j.Needs) > 1:
		return fmt.Sprintf("after %d jobs", len(j.Needs))
	case j.Schedule == "" && len(j.Triggers) > 0:
		return j.ScheduleText
	}
	return orDash(j.Schedule)
}

func statusCell(j api.Job) string {
	switch {
	case j.Disabled:
		return "disabled"
	case j.PausedNow():
		return "paused"
	}
	return orDash(outcomeOf(j))
}

// outcomeOf returns how the last execution of a job has ended, in the word for the state of that execution.
func outcomeOf(j api.Job) string { return strings.Replace(j.Status, "success", "succeeded", 1) }

func jobGetCommand() *cobra.Command {
	s := outputFlags{}
	cmd := withClient(&cobra.Command{
		Use:   "get NAME",
		Short: "Show a job",
		Long: "Show a job. A terminal gets its state and its definition, without the keys that are not set. Files, pipes\n" +
			"and --output get every field of the API; for only the definition there, use `job export NAME`.",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if printer.Terminal(cmd.OutOrStdout()) != nil && !cmd.Flags().Changed("output") {
			return show(cmd, s, func(ctx context.Context) (api.Fields, error) {
				j, err := c.Job(ctx, names[0])
				if err == nil {
					fmt.Fprintln(cmd.OutOrStdout(), "#", printer.Plain(describeJob(j)))
				}
				return j.AsWritten(), err
			}, nil)
		}
		return show(cmd,
			s,
			func(ctx context.Context) (api.Job, error) { return c.Job(ctx, names[0]) },
			func(j api.Job) printer.Table { return jobTable([]api.Job{j}) },
		)
	})
	s.addFlags(cmd, true)
	s.setDefault(cmd, "yaml")
	return cmd
}

// describeJob returns the state of a job in a line.
func describeJob(j api.Job) string {
	facts := []string{"no execution has ended yet"}
	if j.Status != "" {
		facts[0] = "last execution: " + outcomeOf(j)
	}
	switch {
	case j.Disabled:
		facts = append(facts, "disabled")
	case j.PausedNow():
		facts = append(facts, "held by the pause "+j.PausedBy)
	case j.PausedBy != "":
		facts = append(facts, "its next due time is in the pause "+j.PausedBy)
	case !j.Next.IsZero():
		facts = append(facts, "next: "+printer.Time(j.Next))
	}
	return strings.Join(
		append(facts, fmt.Sprintf("%d succeeded, %d failed; version %d", j.SuccessCount, j.ErrorCount, j.Version)),
		"; ",
	)
}

func jobDeleteCommand() *cobra.Command {
	return deleteCommand(&cobra.Command{
		Short: "Delete jobs and their versions",
		Long: "Delete jobs. Running executions finish; waiting ones and bookings are cancelled. The versions are\n" +
			"deleted too, so `job restore` cannot bring a job back. Use `job export` first to keep the definition,\n" +
			"or `job disable` to keep the job.",
		ValidArgsFunction: completeNames(jobNames),
	}, allVersions, (*client.Client).DeleteJob, printCancelled)
}

const allVersions = " with all versions"

// deleteCommand makes cmd call remove for each of its arguments, after the warnings about each and a confirmation,
// whose question ends with also.
func deleteCommand[T any](
	cmd *cobra.Command,
	also string,
	remove func(*client.Client, context.Context, string) (T, error),
	warn ...func(*cobra.Command, *client.Client, string),
) *cobra.Command {
	var yes bool
	cmd.Use, cmd.Args = "delete NAME…", checkArgs(cobra.MinimumNArgs(1))
	withClient(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
		for _, warn := range warn {
			for _, name := range names {
				warn(cmd, c, name)
			}
		}
		if err := confirm(cmd, yes, "Delete "+strings.Join(names, ", ")+also+"?"); err != nil {
			return err
		}
		for _, name := range names {
			if _, err := remove(c, cmd.Context(), name); err != nil {
				return argumentError{fmt.Errorf("delete %s: %w", name, err), name}
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "deleted", name)
		}
		return nil
	})
	yesFlag(cmd, &yes)
	return cmd
}

func jobToggleCommand() *cobra.Command {
	return withClient(&cobra.Command{
		Use:               "toggle NAME",
		Short:             "Enable a disabled job, or disable an enabled one",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		job, err := c.Toggle(cmd.Context(), names[0])
		if err != nil {
			return err
		}
		now := "enabled"
		if job.Disabled {
			now = "disabled"
		}
		fmt.Fprintln(cmd.OutOrStdout(), names[0], "is", now)
		return nil
	})
}

func jobEnableCommand() *cobra.Command {
	return eachJobCommand(&cobra.Command{
		Use:   "enable NAME…",
		Short: "Enable jobs",
		Long: "Enable jobs, so that they are scheduled again. This also ends the pause of `job disable --until`.\n" +
			"NAME can be a quoted pattern, such as 'web-*'.",
	}, func(cmd *cobra.Command, c *client.Client, name string) error {
		if _, err := c.SetEnabled(cmd.Context(), name, true); err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), name, "is enabled")
		printOutlook(cmd, c, name)
		return nil
	})
}

func jobDisableCommand() *cobra.Command {
	var until string
	cmd := eachJobCommand(&cobra.Command{
		Use:   "disable NAME…",
		Short: "Disable jobs",
		Long: "Disable jobs, so that they are no longer scheduled. Running executions finish, and the jobs can\n" +
			"still be run manually. Disabled jobs are left unchanged. NAME can be a quoted pattern, such as\n" +
			"'web-*'.\n\n" +
			"`job apply` enables a job again unless its definition says `disabled: true`.\n\n" +
			"--until creates a pause instead, which skips the job's due times and ends by itself. `job apply`\n" +
			"leaves it alone, and `orrery resume` ends it early.",
		Example: "  orrery job disable backup\n  orrery job disable 'web-*' --until 2027-01-31T08:00\n  orrery job disable backup --until 3d",
	}, func(cmd *cobra.Command, c *client.Client, name string) error {
		if cmd.Flags().Changed("until") {
			until, err := timesOfJob(cmd, c, name).read("until", until)
			if err != nil {
				return err
			}
			pause, err := c.PauseJob(cmd.Context(), name, until)
			printPause(cmd.OutOrStdout(), pause.Window)
			return err
		}
		if _, err := c.SetEnabled(cmd.Context(), name, false); err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), name, "is disabled")
		return nil
	})
	cmd.Flags().StringVar(&until, "until", "",
		"skip due times only until this time, or for this duration"+zoneHelp("the job's zone"))
	return cmd
}

func jobHistoryCommand() *cobra.Command {
	var l executionList
	cmd := withClient(&cobra.Command{
		Use:               "history NAME",
		Short:             "List the executions of a job, latest first",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		l.query.Job = names[0]
		return l.show(cmd, c)
	})
	l.addFlags(cmd, 20)
	return cmd
}

func jobNames(ctx context.Context, c *client.Client) ([]string, error) {
	jobs, err := c.Jobs(ctx, client.JobQuery{})
	return namesOf(jobs, func(j api.Job) string { return j.Name }), err
}

func namesOf[T any](all []T, name func(T) string) []string {
	names := make([]string, len(all))
	for i, one := range all {
		names[i] = name(one)
	}
	return names
}

func jobVersionsCommand() *cobra.Command {
	var s outputFlags
	cmd := withClient(&cobra.Command{
		Use:               "versions NAME",
		Short:             "List the last 20 versions of a job and their authors",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return show(
			cmd,
			s,
			func(ctx context.Context) ([]api.Version, error) { return c.Versions(ctx, names[0]) },
			func(all []api.Version) printer.Table {
				t := printer.Table{Columns: []string{"VERSION", "WRITTEN", "BY", "CHANGED"}}
				for _, v := range all {
					if shownKeys(cmd) == api.KeysOrrery && v.ChangedKeys != nil {
						v.Changed = v.ChangedKeys
					}
					t.Add(v.Version, v.Written, orDash(v.By), orDash(strings.Join(v.Changed, ",")))
				}
				return t
			},
		)
	})
	s.addFlags(cmd, true)
	return cmd
}

func jobDiffCommand() *cobra.Command {
	cmd := withClient(&cobra.Command{
		Use:   "diff NAME [FROM [TO]]",
		Short: "Show what changed between two versions of a job",
		Long: "Show what changed between two versions of a job: the latest two, or FROM and TO. `job versions`\n" +
			"lists them.",
		Args:              checkArgs(cobra.RangeArgs(1, 3)),
		ValidArgsFunction: completeFirst(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		all, err := c.Versions(cmd.Context(), given[0])
		if err != nil {
			return err
		}
		from, to := all[min(1, len(all)-1)], all[0]
		if len(given) > 1 {
			from, err = versionOf(all, given[1])
		}
		if len(given) > 2 && err == nil {
			to, err = versionOf(all, given[2])
		}
		if err != nil {
			return err
		}
		hintAtKeys(cmd)
		keys := shownKeys(cmd)
		changes, err := diffYAML(versionLabel(from), keys.Job(from.Job), versionLabel(to), keys.Job(to.Job))
		if err != nil {
			return err
		}
		_, err = cmd.OutOrStdout().Write(changes)
		return err
	})
	addKeysFlag(cmd)
	return cmd
}

// diffYAML returns the difference between two definitions, or nothing if they are equal.
func diffYAML(from string, before any, to string, after any) ([]byte, error) {
	var old, new bytes.Buffer
	if err := cmp.Or(writeYAML(&old, before), writeYAML(&new, after)); err != nil {
		return nil, err
	}
	_, changes, _ := bytes.Cut(diff.Diff(from, old.Bytes(), to, new.Bytes()), []byte("\n")) // drop the "diff" line
	return changes, nil
}

func versionLabel(v api.Version) string {
	text := fmt.Sprintf("version %d, %s", v.Version, printer.Time(v.Written))
	if v.By != "" {
		text += ", by " + v.By
	}
	return text
}

func jobRestoreCommand() *cobra.Command {
	var s outputFlags
	cmd := withClient(&cobra.Command{
		Use:   "restore NAME VERSION",
		Short: "Restore an earlier version of a job",
		Long: "Restore an earlier version of a job. `job versions` lists them. This creates a new version, so it\n" +
			"can be undone in the same way.",
		Args:              checkArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: completeFirst(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		all, err := c.Versions(cmd.Context(), given[0])
		if err != nil {
			return err
		}
		v, err := versionOf(all, given[1])
		if err != nil {
			return err
		}
		return applyJobs(cmd, c, s, api.Declaration{Jobs: []api.Job{v.Job}})
	})
	s.addFlags(cmd, false)
	return cmd
}

// versionOf returns the version with the given number.
func versionOf(all []api.Version, number string) (api.Version, error) {
	i := slices.IndexFunc(all, func(v api.Version) bool { return strconv.FormatUint(v.Version, 10) == number })
	if i < 0 {
		return api.Version{}, orrery.Errorf(orrery.NotFound, "job %q has no version %q: expected %s",
			all[0].Job.Name, number, describeVersions(all, func(v api.Version) uint64 { return v.Version }))
	}
	return all[i], nil
}
