//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/client"
)

func statusCommand() *cobra.Command {
	var s shape
	cmd := asks(&cobra.Command{
		Use:   "status",
		Short: "Show whether all is well, or what is wrong",
		Long: "Show on one screen whether all is well: who leads, which members do not answer or have fallen\n" +
			"behind, what is paused, which executions are waiting and why, which jobs failed last, and what is\n" +
			"due next.\n\n" +
			"Exit codes: 0 all is well, 1 something needs attention, 6 no leader is known or no member answers.",
		Args: args(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		var last api.Status
		err := show(cmd, s, func(ctx context.Context) (_ api.Status, err error) {
			last, err = c.Status(ctx)
			return last, err
		}, statusTable)
		switch {
		case err != nil:
			return err
		case last.Leader == "":
			return exits{code: exitUnavailable}
		case !last.Well:
			return exits{code: exitFailed}
		}
		return nil
	})
	s.flags(cmd, true)
	return cmd
}

func statusTable(s api.Status) table {
	now := time.Now()
	t := table{columns: []string{"STATUS", "all is well"}, whole: true}
	if len(s.Problems) > 0 {
		t.columns[1] = needAttention(len(s.Problems))
	}
	for _, problem := range s.Problems {
		t.add("", "- "+problem)
	}
	if len(s.FailedJobs) > 0 {
		t.add("", "why a job failed: orrery execution why "+s.FailedJobs[0].Job)
	}
	silent := slices.Contains(s.Failed, s.Leader)
	leader := s.Leader + " for " + api.Ago(s.Since, now)
	switch {
	case s.Leader == "":
		leader = s.Member + " has known none for " + api.Ago(s.Since, now)
	case silent:
		leader = s.Leader + ", which does not answer"
	}
	t.add("LEADER", leader)
	members := fmt.Sprintf("%d of %d answer; servers: %d", s.Members-len(s.Failed), s.Members, s.Servers)
	if s.NoSpare {
		members += "; if one more fails, nothing is scheduled"
	}
	t.add("MEMBERS", members)
	if s.JobsUnknown {
		return t
	}
	schedule := "active"
	switch {
	case s.SchedulePaused:
		schedule = "paused"
	case s.Leader == "":
		schedule = s.Member + " cannot tell without a leader"
	case silent:
		schedule = "waits for " + s.Leader + ", or another leader"
	}
	t.add("SCHEDULE", schedule)
	t.add("JOBS", fmt.Sprintf("%d; running or waiting executions: %d", s.Jobs, s.Open))
	var next []string
	for _, n := range s.Next {
		next = append(next, n.Job+" in "+api.Ago(now, n.At))
	}
	t.add("NEXT", or(strings.Join(next, ", ")))
	return t
}

func needAttention(things int) string {
	if things == 1 {
		return "1 thing needs attention"
	}
	return fmt.Sprintf("%d things need attention", things)
}

func healthCommand() *cobra.Command {
	var live, leader bool
	var s shape
	to := connection{open: true}
	cmd := to.asks(&cobra.Command{
		Use:   "health",
		Short: "Check whether a member can serve requests",
		Long: "Check whether a member can serve requests: it knows a leader and its state is up to date. With\n" +
			"--live, check only whether the agent answers at all, which is the right question for whatever\n" +
			"restarts it.\n\n" +
			"Exit codes: 0 healthy, 6 not.",
		Args: noArgs("did you mean --addr %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		ask := c.Ready
		if live {
			ask = c.Live
		}
		h, err := ask(cmd.Context())
		if err != nil {
			return err
		}
		if leader && !h.Leader {
			return orrery.Errorf(orrery.Unavailable, "it is not the leader")
		}
		return show(cmd, s, func(context.Context) (api.Health, error) { return h, nil }, func(h api.Health) table { return table{columns: []string{h.Status}} })
	})
	s.flags(cmd, false)
	cmd.Flags().BoolVar(&live, "live", false, "check only whether the agent answers")
	cmd.Flags().BoolVar(&leader, "leader", false, "also check that the member is the leader")
	to.preset(cmd, 0)
	cmd.Flags().Lookup("patience").Usage = "how long to wait until the check passes"
	return cmd
}

func pauseCommand() *cobra.Command {
	var writes, status bool
	var s shape
	cmd := asks(&cobra.Command{
		Use:   "pause",
		Short: "Pause the schedule of the whole cluster",
		Long: "Pause the schedule of the whole cluster until `orrery resume`. Running executions finish, and jobs\n" +
			"can be run by hand. What happens to runs that were due in the meantime is up to each job's misfire\n" +
			"policy.\n\n" +
			"With --writes, the schedule continues, but jobs cannot be created or changed. They can still be\n" +
			"deleted, enabled, disabled and run by hand.",
		Args: noArgs("this pauses the whole schedule: for a job, orrery job disable %s"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		switch {
		case status:
			return show(cmd, s, c.Pauses, pausesTable)
		case writes:
			return told(cmd, c.PauseWrites(cmd.Context(), true), "creating and changing jobs is paused: run orrery resume --writes to continue")
		}
		return told(cmd, c.PauseSchedule(cmd.Context(), true), "the schedule is paused: run orrery resume to continue")
	})
	cmd.Flags().BoolVar(&writes, "writes", false, "pause changes to jobs instead of the schedule")
	cmd.Flags().BoolVar(&status, "status", false, "show what is paused, and change nothing")
	s.flags(cmd, false)
	return cmd
}

func resumeCommand() *cobra.Command {
	var writes bool
	cmd := asks(&cobra.Command{
		Use:   "resume",
		Short: "Resume the schedule after a pause",
		Args:  noArgs("this resumes the whole schedule: for a job, orrery job enable %s"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if writes {
			return told(cmd, c.PauseWrites(cmd.Context(), false), "jobs can be created and changed again")
		}
		if err := told(cmd, c.PauseSchedule(cmd.Context(), false), "the schedule is active again"); err != nil {
			return err
		}
		if still, err := c.Pauses(cmd.Context()); err == nil && still.Writes { // an error here does not matter, since the schedule was resumed
			fmt.Fprintln(cmd.ErrOrStderr(), "writes of jobs are still paused: orrery resume --writes")
		}
		return nil
	})
	cmd.Flags().BoolVar(&writes, "writes", false, "allow changes to jobs again")
	return cmd
}

// told prints text if err is nil, and returns err.
func told(cmd *cobra.Command, err error, text string) error {
	if err == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
	}
	return err
}

func pausesTable(p client.Pauses) table {
	word := map[bool]string{true: "paused", false: "active"}
	t := table{columns: []string{"SCHEDULE", "WRITES OF JOBS"}}
	t.add(word[p.Schedule], word[p.Writes])
	return t
}

func auditCommand() *cobra.Command {
	var s shape
	var query client.AuditQuery
	var since time.Duration
	cmd := asks(&cobra.Command{
		Use:   "audit",
		Short: "Show who did what, latest first",
		Long: "Show who changed or ran jobs, and who changed the cluster: with which token, from which address,\n" +
			"through which member. Entries are kept for three months. The members' logs have them too, together\n" +
			"with the requests that were refused. This needs a token of scope admin; `job versions` shows everybody\n" +
			"who wrote a job.",
		Args: noArgs("did you mean --job %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return show(cmd, s, func(ctx context.Context) ([]api.AuditRow, error) {
			if since > 0 {
				query.From = time.Now().Add(-since)
			}
			return c.Audit(ctx, query)
		}, auditTable)
	})
	f := cmd.Flags()
	f.StringVar(&query.Job, "job", "", "show only changes to this job")
	f.StringVar(&query.Who, "who", "", "show only what was done with this token, by name")
	sinceFlag(f, &since, "show only entries written")
	f.IntVar(&query.Limit, "limit", 50, "maximum number to show; 0 shows all")
	_ = cmd.RegisterFlagCompletionFunc("job", completeNames(jobNames))
	s.flags(cmd, true)
	return cmd
}

func auditTable(rows []api.AuditRow) table {
	t := table{columns: []string{"AT", "WHO", "FROM", "MEMBER", "ACTION", "ON", "VERSION", "EXECUTION"}}
	for _, r := range rows {
		version := "-"
		if r.Version > 0 {
			version = strconv.FormatUint(r.Version, 10)
		}
		t.add(instant(r.At.Time), r.Who, or(r.From), r.Member, r.Action, or(cmp.Or(r.Job, r.About)), version, or(r.Execution))
	}
	return t
}
