//go:build !wasip1

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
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
		jobListCommand(), jobGetCommand(), jobApplyCommand(), jobPlanCommand(), jobDeleteCommand(), jobRunCommand(),
		jobEnableCommand(), jobDisableCommand(), jobToggleCommand(), jobSkipCommand(), jobBackfillCommand(), jobRerunEarlyCommand(), jobNextCommand(), jobHistoryCommand(), jobValidateCommand(),
		jobVersionsCommand(), jobDiffCommand(), jobRestoreCommand(), jobExportCommand(), jobImportCommand(), jobDroppedCommand())
}

func jobListCommand() *cobra.Command {
	var s outputFlags
	var q client.JobQuery
	cmd := withClient(&cobra.Command{
		Use:   "list",
		Short: "List jobs",
		Args:  noArgs("did you mean -q %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return show(cmd, s, func(ctx context.Context) ([]api.Job, error) { return c.Jobs(ctx, q) }, jobTable)
	})
	s.addFlags(cmd, true)
	f := cmd.Flags()
	f.StringVarP(&q.Text, "query", "q", "", "filter by text in the name or display name")
	f.StringVar(&q.Search, "search", "", "filter by text in the name, display name, owner or command; ignores case")
	f.StringVar(&q.Status, "status", "", "filter by the last execution: success, failed, cancelled, untriggered, unplaced (no member could run it), or early (a clock was ahead)")
	f.StringVar(&q.Disabled, "disabled", "", "filter by whether the job is disabled: true or false")
	f.StringToStringVar(&q.Metadata, "metadata", nil, "filter by metadata key=value; repeatable")
	f.StringVar(&q.Scope, "scope", "", "filter by scope")
	f.StringVar(&q.Sort, "sort", "", "sort by name, displayname, schedule, owner, success_count, error_count, last_success, last_error, last_run or next")
	f.BoolVar(&q.Desc, "desc", false, "sort in descending order")
	return cmd
}

func jobTable(jobs []api.Job) printer.Table {
	t := printer.Table{Columns: []string{"NAME", "SCHEDULE", "EXECUTOR", "STATUS", "NEXT", "SUCCEEDED", "FAILED"}}
	for _, j := range jobs {
		t.Add(j.Name, scheduleCell(j), j.Executor, statusCell(j), j.Next, j.SuccessCount, j.ErrorCount)
	}
	return t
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
	case j.PausedBy != "":
		return "paused"
	}
	return orDash(j.Status)
}

func jobGetCommand() *cobra.Command {
	s := outputFlags{}
	cmd := withClient(&cobra.Command{
		Use:               "get NAME",
		Short:             "Show a job",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return show(cmd, s, func(ctx context.Context) (api.Job, error) { return c.Job(ctx, names[0]) }, func(j api.Job) printer.Table { return jobTable([]api.Job{j}) })
	})
	s.addFlags(cmd, true)
	s.setDefault(cmd, "yaml")
	return cmd
}

func jobDeleteCommand() *cobra.Command {
	return deleteCommand(&cobra.Command{
		Short: "Delete jobs and their versions",
		Long: "Delete jobs. Running executions finish; waiting ones and bookings are cancelled. The versions are\n" +
			"deleted too, so `job restore` cannot bring a job back. Use `job export` first to keep the definition,\n" +
			"or `job disable` to keep the job.",
		ValidArgsFunction: completeNames(jobNames),
	}, (*client.Client).DeleteJob, printCancelled)
}

// deleteCommand makes cmd call remove for each of its arguments, after the warnings about each and a confirmation.
func deleteCommand[T any](cmd *cobra.Command, remove func(*client.Client, context.Context, string) (T, error), warn ...func(*cobra.Command, *client.Client, string)) *cobra.Command {
	var yes bool
	cmd.Use, cmd.Args = "delete NAME…", checkArgs(cobra.MinimumNArgs(1))
	withClient(cmd, func(cmd *cobra.Command, c *client.Client, names []string) error {
		for _, warn := range warn {
			for _, name := range names {
				warn(cmd, c, name)
			}
		}
		if err := confirm(cmd, yes, "Delete "+strings.Join(names, ", ")+" with all versions?"); err != nil {
			return err
		}
		for _, name := range names {
			if _, err := remove(c, cmd.Context(), name); err != nil {
				return fmt.Errorf("delete %s: %w", name, err)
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
	cmd.Flags().StringVar(&until, "until", "", "skip due times only until this time in the job's time zone, or for this duration")
	return cmd
}

// eachJobCommand makes cmd call do for each job that its arguments match. It continues after errors and returns
// all of them.
func eachJobCommand(cmd *cobra.Command, do func(cmd *cobra.Command, c *client.Client, name string) error) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = checkArgs(cobra.MinimumNArgs(1)), completeNames(jobNames)
	return withClient(cmd, func(cmd *cobra.Command, c *client.Client, patterns []string) error {
		names, err := matchJobs(cmd.Context(), c, patterns)
		for _, name := range names {
			if failed := do(cmd, c, name); failed != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", name, failed))
			}
		}
		return err
	})
}

// matchJobs returns the names of the jobs that the patterns match. Names without wildcards are
// returned as they are, even if there is no such job.
func matchJobs(ctx context.Context, c *client.Client, patterns []string) (names []string, err error) {
	for _, pattern := range patterns {
		if !isPattern(pattern) {
			names = append(names, pattern)
			continue
		}
		if _, err := path.Match(pattern, ""); err != nil {
			return nil, usagef("%q: expected a pattern such as 'web-*'", pattern)
		}
		found, err := c.Jobs(ctx, client.JobQuery{Text: longestLiteral(pattern)})
		if err != nil {
			return nil, err
		}
		before := len(names)
		for _, job := range found {
			if matches, _ := path.Match(pattern, job.Name); matches {
				names = append(names, job.Name)
			}
		}
		if len(names) == before {
			return nil, orrery.Errorf(orrery.NotFound, "no job matches %s", pattern)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func isPattern(name string) bool { return strings.ContainsAny(name, `*?[\`) }

// longestLiteral returns the longest text that every name matching the pattern contains.
func longestLiteral(pattern string) (longest string) {
	if strings.ContainsAny(pattern, `[\`) {
		return ""
	}
	for part := range strings.FieldsFuncSeq(pattern, func(r rune) bool { return r == '*' || r == '?' }) {
		if len(part) > len(longest) {
			longest = part
		}
	}
	return longest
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

// completable matches names without a special meaning in any shell. Completion scripts expand what
// they receive, and there is no quoting that all shells understand, so other names are not offered.
var completable = regexp.MustCompile(`^[\pL\pN_][\pL\pM\pN_.:@/+-]*$`)

// completeNames completes arguments with names from the agent.
func completeNames(list func(context.Context, *client.Client) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		c, err := dialFlags(cmd)
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		names, err := list(ctx, c)
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		return slices.DeleteFunc(names, func(name string) bool { return !completable.MatchString(name) }), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeFirst is completeNames for the first argument only.
func completeFirst(list func(context.Context, *client.Client) ([]string, error)) cobra.CompletionFunc {
	complete := completeNames(list)
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, typed)
	}
}

func jobVersionsCommand() *cobra.Command {
	var s outputFlags
	cmd := withClient(&cobra.Command{
		Use:               "versions NAME",
		Short:             "List the last 20 versions of a job and their authors",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return show(cmd, s, func(ctx context.Context) ([]api.Version, error) { return c.Versions(ctx, names[0]) }, func(all []api.Version) printer.Table {
			t := printer.Table{Columns: []string{"VERSION", "WRITTEN", "BY", "CHANGED"}}
			for _, v := range all {
				t.Add(v.Version, v.Written, orDash(v.By), orDash(strings.Join(v.Changed, ",")))
			}
			return t
		})
	})
	s.addFlags(cmd, true)
	return cmd
}

func jobDiffCommand() *cobra.Command {
	return withClient(&cobra.Command{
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
		changes, err := diffYAML(versionLabel(from), from.Job.Definition(), versionLabel(to), to.Job.Definition())
		if err != nil {
			return err
		}
		_, err = cmd.OutOrStdout().Write(changes)
		return err
	})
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
		return api.Version{}, orrery.Errorf(orrery.NotFound, "job %q has no version %q: expected %d to %d", all[0].Job.Name, number, all[len(all)-1].Version, all[0].Version)
	}
	return all[i], nil
}
