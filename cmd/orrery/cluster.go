//go:build !wasip1

package main

import (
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
)

func statusCommand() *cobra.Command {
	var s outputFlags
	cmd := withClient(&cobra.Command{
		Use:   "status",
		Short: "Show the cluster's health",
		Long: "Show the cluster's health on one screen: the leader, unreachable or lagging members, pauses, the jobs\n" +
			"that need attention, each with its cause and its cure, and the next due times.\n\n" +
			"Exit codes: 0 healthy, 1 needs attention, 6 no leader or no member is reachable.",
		Args: noArgs("for a job, run orrery job get %s"),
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
			return exitError{code: exitUnavailable}
		case !last.Well:
			return exitError{code: exitFailed}
		}
		return nil
	})
	s.addFlags(cmd, true)
	scopeFlag(cmd, "of jobs, show only those of this scope")
	return cmd
}

func statusTable(s api.Status) printer.Table {
	now := time.Now()
	t := printer.Table{Columns: []string{"STATUS", "all is well"}, NoTruncate: true}
	if len(s.Problems) > 0 {
		t.Columns[1] = needAttention(s.CountProblems())
	}
	for _, problem := range s.Problems {
		t.Add("", "- "+problem)
	}
	if len(s.FailedJobs) > 0 {
		t.Add("", "for details: orrery execution why "+s.FailedJobs[0].Job)
	}
	addFindings(&t, s)
	for _, a := range s.Acknowledged {
		t.Add("KNOWN", describeAcknowledged(a))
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
		t.Add("AWAY", "as expected: "+api.ListNames(namesOf(s.Away, describeAway)))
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
		t.Add("PAUSE", describeWindow(w))
	}
	t.Add("JOBS", fmt.Sprintf("%d; running or waiting executions: %d", s.Jobs, s.Open))
	var next []string
	for _, n := range s.Next {
		next = append(next, n.Job+" in "+api.Ago(now, n.At))
	}
	t.Add("NEXT", orDash(strings.Join(next, ", ")))
	return t
}

func needAttention(problems int) string {
	if problems == 1 {
		return "1 thing needs attention"
	}
	return fmt.Sprintf("%d things need attention", problems)
}

func healthCommand() *cobra.Command {
	var live, leader bool
	var s outputFlags
	to := connection{public: true}
	cmd := to.withClient(&cobra.Command{
		Use:   "health",
		Short: "Check whether a member can serve requests",
		Long: "Check whether a member can serve requests: it knows the leader and its state is up to date. With\n" +
			"--live, check only that the agent responds; use that for liveness probes.\n\n" +
			"Exit codes: 0 healthy, 6 unhealthy.",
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
		if h.Warning != "" {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", h.Warning)
		}
		if leader && !h.Leader {
			return orrery.Errorf(orrery.Unavailable, "this member is not the leader")
		}
		return show(cmd,
			s,
			func(context.Context) (api.Health, error) { return h, nil },
			func(h api.Health) printer.Table { return printer.Table{Columns: []string{h.Status}} },
		)
	})
	s.addFlags(cmd, false)
	cmd.Flags().BoolVar(&live, "live", false, "check only that the agent responds")
	cmd.Flags().BoolVar(&leader, "leader", false, "also check that the member is the leader")
	to.setDefaultPatience(cmd, 0)
	cmd.Flags().Lookup("patience").Usage = "how long to wait until the check passes"
	return cmd
}

// printOnSuccess prints text if err is nil, and returns err.
func printOnSuccess(cmd *cobra.Command, err error, text string) error {
	if err == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
	}
	return err
}

func auditCommand() *cobra.Command {
	var s outputFlags
	var query client.AuditQuery
	var written period
	var follow bool
	cmd := withClient(&cobra.Command{
		Use:   "audit",
		Short: "Show the audit log, latest first",
		Long: "Show the audit log: who changed or ran a job or changed the cluster, with which token, from which\n" +
			"address and through which member. Entries are kept for three months, and longer in an archive. The\n" +
			"members' logs have them too, along with rejected requests. Needs the role admin; any reader can use\n" +
			"`orrery job versions` to see who wrote a job.",
		Args: noArgs("did you mean --job %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if err := written.resolve(cmd, c); err != nil {
			return err
		}
		query.From, query.To = written.bounds(time.Now())
		if follow {
			return followAudit(cmd, c, query, s)
		}
		return show(cmd, s, func(ctx context.Context) ([]api.AuditRow, error) {
			query.From, query.To = written.bounds(time.Now())
			return c.Audit(ctx, query)
		}, auditTable)
	})
	f := cmd.Flags()
	f.StringVar(&query.Job, "job", "", "show only changes to this job")
	f.StringVar(&query.Who, "who", "", "show only actions of this person or token")
	written.addFlags(cmd, "show only entries written")
	f.BoolVarP(
		&follow,
		"follow",
		"f",
		false,
		"show the oldest first, then new entries as they are written; with -o json, one per line",
	)
	f.IntVar(&query.Limit, "limit", 50, "maximum number to show; 0 shows all")
	scopeFlag(cmd, "show only entries of this scope")
	s.addFlags(cmd, true)
	return cmd
}

func auditTable(rows []api.AuditRow) printer.Table {
	t := printer.Table{
		Columns: []string{
			"AT", "WHO", "FROM", "MEMBER", "ACTION", "TARGET", "SCOPE", "VERSION", "EXECUTION",
			"ACTOR", "RUN", "COMMIT",
		},
	}
	for _, r := range rows {
		t.Add(
			r.At.Time,
			r.Who,
			orDash(r.From),
			r.Member,
			r.Action,
			orDash(strings.Trim(r.Job+": "+r.About, ": ")),
			orDash(r.Scope),
			orDash(r.Version),
			orDash(r.Execution),
			orDash(r.Run.Actor),
			orDash(r.Run.ID),
			orDash(fmt.Sprintf("%.12s", r.Run.Commit)),
		)
	}
	return t.WithoutEmpty("SCOPE", "ACTOR", "RUN", "COMMIT")
}

func describeAway(w api.AwayWorker) string {
	if w.Since.IsZero() {
		return w.Name
	}
	return w.Name + " since " + printer.Time(w.Since)
}
