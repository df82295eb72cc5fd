package statuscmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Command returns `orrery status`, whose exit code says whether the cluster is healthy.
func Command() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:   "status",
		Short: "Show the cluster's health",
		Long: "Show the cluster's health on one screen: the leader, unreachable or lagging members, pauses, the jobs\n" +
			"that need attention, each with its cause and a suggested fix, and the next due times.\n\n" +
			"Exit codes: 0 healthy, 1 needs attention, 6 there is no leader, or no member is reachable.",
		Args: command.NoArgs("for a job, run orrery job get %s"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		var last api.Status
		err := output.Show(cmd, out, func(ctx context.Context) (_ api.Status, err error) {
			last, err = c.Status(ctx)
			return last, err
		}, statusTable)
		switch {
		case err != nil:
			return err
		case last.Leader == "":
			return exit.Silently(exit.Unavailable)
		case !last.Well:
			return exit.Silently(exit.Failed)
		}
		return nil
	})
	out.AddTo(cmd, true)
	connect.AddScopeFlag(cmd, "hide the jobs outside this scope")
	return cmd
}

// below indents a line that belongs to the entry above it.
const below = "  "

func statusTable(s api.Status) printer.Table {
	now := time.Now()
	t := printer.Table{Columns: []string{"STATUS", "all is well"}, NoTruncate: true}
	if len(s.Problems) > 0 {
		t.Columns[1] = needAttention(s.CountEntries())
	}
	for i, problem := range s.Problems {
		if i < len(s.ProblemsUnder) && s.ProblemsUnder[i] != "" {
			t.Add("", below+"- "+problem)
		} else {
			t.Add("", "- "+problem)
		}
	}
	if len(s.FailedJobs) > 0 {
		t.Add("", "for details: orrery execution why "+s.FailedJobs[0].Job)
	}
	addFindings(&t, s)
	for _, a := range s.Acknowledged {
		isCovered := func(f api.Finding) bool { return f.ID == a.Under && f.Acknowledged != nil }
		if !slices.ContainsFunc(s.Findings, isCovered) {
			t.Add("KNOWN", describe.AcknowledgedProblem(a))
		}
	}
	for _, warning := range s.Warnings {
		t.Add("WARNING", warning)
	}
	unreachable := slices.Contains(s.Failed, s.Leader)
	leader := s.Leader + " for " + api.Ago(s.Since, now)
	switch {
	case s.Leader == "":
		leader = "none known to " + s.Member + " for " + api.Ago(s.Since, now)
	case unreachable:
		leader = s.Leader + ", unreachable"
	}
	t.Add("LEADER", leader)
	members := fmt.Sprintf("%d of %d reachable; servers: %d", s.Members-len(s.Failed), s.Members, s.Servers)
	if s.NoSpare {
		members += "; one more failure stops scheduling"
	}
	t.Add("MEMBERS", members)
	if len(s.Away) > 0 {
		t.Add("AWAY", "as expected: "+api.ListNames(output.FormatEach(s.Away, describeAway)))
	}
	if s.JobsUnknown {
		return t
	}
	schedule := "active"
	switch {
	case s.SchedulePaused:
		schedule = "paused"
	case s.Leader == "":
		schedule = "unknown without a leader"
	case unreachable:
		schedule = "waiting for " + s.Leader + " or a new leader"
	}
	t.Add("SCHEDULE", schedule)
	for _, w := range s.Pauses {
		t.Add("PAUSE", describe.PauseWindow(w))
	}
	t.Add("JOBS", fmt.Sprintf("%d; running or waiting executions: %d", s.Jobs, s.Open))
	var next []string
	for _, n := range s.Next {
		next = append(next, n.Job+" in "+api.Ago(now, n.At))
	}
	t.Add("NEXT", output.OrDash(strings.Join(next, ", ")))
	return t
}

func needAttention(problems int) string {
	if problems == 1 {
		return "1 thing needs attention"
	}
	return fmt.Sprintf("%d things need attention", problems)
}

// HealthCommand returns `orrery health`, which checks one member and needs no token.
func HealthCommand() *cobra.Command {
	var live, leader bool
	var out output.Flags
	to := connect.Flags{Public: true}
	cmd := to.WithClient(&cobra.Command{
		Use:   "health",
		Short: "Check whether a member can serve requests",
		Long: "Check whether a member can serve requests: it knows the leader and its state is up to date. With\n" +
			"--live, check only that the agent responds; use that for liveness probes.\n\n" +
			"Exit codes: 0 healthy, 6 unhealthy.",
		Args: command.NoArgs("did you mean --addr %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		ask := c.Ready
		if live {
			ask = c.Live
		}
		h, err := ask(cmd.Context())
		if err != nil {
			return err
		}
		if h.Warning != "" {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", h.Warning)
		}
		if leader && !h.Leader {
			return check.Errorf(check.Unavailable, "this member is not the leader")
		}
		return output.Show(cmd,
			out,
			func(context.Context) (api.Health, error) { return h, nil },
			func(h api.Health) printer.Table { return printer.Table{Columns: []string{h.Status}} },
		)
	})
	out.AddTo(cmd, false)
	cmd.Flags().BoolVar(&live, "live", false, "check only that the agent responds")
	cmd.Flags().BoolVar(&leader, "leader", false, "also check that the member is the leader")
	to.SetDefaultPatience(cmd, 0)
	cmd.Flags().Lookup("patience").Usage = "how long to wait until the check passes"
	return cmd
}

func describeAway(w api.AwayWorker) string {
	if w.Since.IsZero() {
		return w.Name
	}
	return w.Name + " since " + printer.Time(w.Since)
}
