package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func listCommand() *cobra.Command {
	var out output.Flags
	var q client.JobQuery
	cmd := connect.WithClient(&cobra.Command{
		Use:   "list",
		Short: "List jobs",
		Args:  command.NoArgs("did you mean --search %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		lookup.WarnOfUnknownScope(cmd, c, q.Scope)
		return output.Show(
			cmd,
			out,
			func(ctx context.Context) ([]api.Job, error) { return c.Jobs(ctx, q) },
			func(jobs []api.Job) printer.Table {
				t := jobListTable(cmd.Context(), c, q, jobs)
				if printer.Terminal(cmd.OutOrStdout()) != nil { // scripts rely on the columns
					t = withMembers(t, jobs)
				}
				return t
			},
		)
	})
	out.AddTo(cmd, true)
	f := cmd.Flags()
	f.StringVarP(&q.Text, "query", "q", "", "filter by text in the name or display name")
	_ = f.MarkHidden("query") // kept for existing scripts; --search covers more fields
	f.StringVar(&q.Search, "search", "", "filter by text in the name, display name, owner or command; ignores case")
	f.StringVar(&q.Status, "status", "", "filter by status: attention (needs attention), acknowledged, or, for the last execution, succeeded, failed, cancelled, untriggered, unplaced (no member could run it), or early (a clock was ahead)")
	f.StringVar(&q.Disabled, "disabled", "", "filter by whether the job is disabled: true or false")
	f.StringToStringVar(&q.Metadata, "metadata", nil, "filter by metadata key=value; repeatable")
	_ = f.MarkHidden("metadata") // kept for existing scripts; metadata is Dkron's name for labels
	f.StringToStringVar(&q.Labels, "label", nil, "filter by the label `key=value`; repeatable")
	f.StringVar(&q.Scope, "scope", "", "filter by scope")
	f.StringVar(&q.Sort, "sort", "", "sort by name, displayname, schedule, owner, success_count, error_count, last_success, last_error, last_run or next")
	f.BoolVar(&q.Desc, "desc", false, "sort in descending order")
	command.CompleteFlag(
		cmd, "status", "attention", "acknowledged", "succeeded", "failed",
		"cancelled", "untriggered", "unplaced", "early",
	)
	command.CompleteFlag(cmd, "disabled", "true", "false")
	command.CompleteFlag(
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

// withMembers adds the column WHERE, with the tags that choose each job's members, unless no job has any.
func withMembers(t printer.Table, jobs []api.Job) printer.Table {
	at := slices.Index(t.Columns, "SCHEDULE") + 1
	t.Columns = slices.Insert(t.Columns, at, "WHERE")
	for i, j := range jobs {
		t.Rows[i] = slices.Insert(t.Rows[i], at, output.OrDash(api.JoinTags(j.Tags)))
	}
	return t.WithoutEmpty("WHERE")
}

// pauseCell names the pause that holds a job now or at its next due time.
func pauseCell(j api.Job) string {
	switch {
	case j.PauseCause == api.PauseBySkip:
		return "skips the next run"
	case !j.PausedFrom.IsZero():
		return j.PausedBy + " from " + printer.Time(j.PausedFrom.Time)
	}
	return output.OrDash(j.PausedBy)
}

// scheduleCell returns the schedule of a job for a table. For a job that other jobs or triggers start, it describes
// those instead.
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
	return output.OrDash(j.Schedule)
}

func statusCell(j api.Job) string {
	switch {
	case j.Disabled:
		return "disabled"
	case j.PausedNow():
		return "paused"
	}
	return output.OrDash(describe.LastOutcome(j))
}

func getCommand() *cobra.Command {
	out := output.Flags{}
	cmd := connect.WithClient(&cobra.Command{
		Use:   "get NAME",
		Short: "Show a job",
		Long: "Show a job: its state, and the keys that its definition sets. With --output, print every field\n" +
			"of the API. For only the definition, use `job export NAME`.",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if !cmd.Flags().Changed("output") {
			return output.Show(cmd, out, func(ctx context.Context) (api.Fields, error) {
				j, err := c.Job(ctx, names[0])
				if err == nil {
					fmt.Fprintln(cmd.OutOrStdout(), "#", printer.Plain(describeJob(j)))
				}
				return j.AsWritten(), err
			}, nil)
		}
		return output.Show(cmd,
			out,
			func(ctx context.Context) (api.Job, error) { return c.Job(ctx, names[0]) },
			func(j api.Job) printer.Table { return jobTable([]api.Job{j}) },
		)
	})
	out.AddTo(cmd, true)
	out.SetDefaultFormat(cmd, "yaml")
	return cmd
}

// describeJob returns the state of a job in a line.
func describeJob(j api.Job) string {
	facts := []string{"no execution has ended yet"}
	if j.Status != "" {
		facts[0] = "last execution: " + describe.LastOutcome(j)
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

// jobListTable returns the table of `job list`, with the jobs' problems. A running job has the status "running" instead
// of its last outcome. If the running execution is itself the problem, as when it is stuck, the column CAUSE says so.
func jobListTable(ctx context.Context, c *client.Client, q client.JobQuery, all []api.Job) printer.Table {
	byJob := attentionByJob(ctx, c)
	running, _ := c.RunningJobs(ctx, q) // if this fails, the table shows the last outcomes
	t := withAttention(jobTable(all), byJob)
	status, cause := slices.Index(t.Columns, "STATUS"), slices.Index(t.Columns, "CAUSE")
	for i, j := range all {
		switch a, listed := byJob[j.Name]; {
		case a.Running:
			t.Rows[i][status] = "running"
			t.Rows[i][cause] = a.Kind + ": " + a.Cause
		case running[j.Name] && !listed && !j.Disabled && !j.PausedNow():
			t.Rows[i][status] = "running"
		}
	}
	return t
}

// attentionByJob returns the most urgent problem of each job, by job name. An acknowledged problem is chosen only if
// the job has no unacknowledged one. The map is empty if the attention list cannot be read.
func attentionByJob(ctx context.Context, c *client.Client) map[string]api.Attention {
	all, _ := c.Attention(ctx, "")
	byJob := map[string]api.Attention{}
	for _, a := range all {
		switch first, has := byJob[a.Job]; {
		case !has, first.Acknowledged != nil && a.Acknowledged == nil:
			byJob[a.Job] = a
		case a.Kind == first.Kind:
			first.More += 1 + a.More
			byJob[a.Job] = first
		}
	}
	return byJob
}

// withAttention adds the jobs' problems to a table of jobs. The kind of a problem replaces the job's STATUS, and the
// columns CAUSE and CURE are appended.
func withAttention(t printer.Table, byJob map[string]api.Attention) printer.Table {
	status := slices.Index(t.Columns, "STATUS")
	t.Columns = append(t.Columns, "CAUSE", "CURE")
	t.Optional = append(t.Optional, "EXECUTOR", "SUCCEEDED", "FAILED")
	for i, row := range t.Rows {
		cause, cure := "-", "-"
		if a, has := byJob[row[0]]; has {
			cure = a.Cure.String()
			row[status] = a.Kind
			cause = causeWithMore(a)
			if a.Acknowledged != nil {
				cure = describe.Acknowledgement(a.Acknowledged)
			}
		}
		t.Rows[i] = append(row, cause, cure)
	}
	return t.WithoutEmpty("CAUSE", "CURE")
}
