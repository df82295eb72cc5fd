package clustercmd

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
)

// MemberCommand returns `orrery member` with its subcommands.
func MemberCommand() *cobra.Command {
	return command.Group(
		"member", "List, drain and delete members", memberListCommand(), memberDrainCommand(),
		memberAwayCommand(), memberLeaveCommand(), memberJoinCommand(), memberDeleteCommand(),
	)
}

func memberListCommand() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:   "list",
		Short: "List the members of the cluster",
		Args:  command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return output.Show(cmd, out, c.MembersWithResources, func(all []api.Member) printer.Table {
			return memberTable(all)
		})
	})
	out.AddTo(cmd, true)
	return cmd
}

// memberTable returns the table of `member list`. A remote worker whose absence is expected has the
// status "away", and a sick or paused member is marked. Otherwise the status is the API's, which scripts rely on.
func memberTable(members []api.Member) printer.Table {
	t := printer.Table{
		Columns: []string{
			"NAME", "ADDRESS", "STATUS", "SERVER", "SLOTS", "EXECUTORS", "VERSION", "SCOPE", "TAGS",
			"FROM", "AWAY SINCE", "AWAY UP TO", "FORGET AFTER", "CERTIFICATE EXPIRES",
		},
	}
	for _, m := range members {
		remote := cmp.Or(m.Remote, &api.RemoteWorker{})
		status := m.StatusText
		if remote.Expected {
			status = "away"
		}
		if m.Sick {
			status += ", sick"
		}
		if m.PausedBy != "" {
			status += ", paused by " + m.PausedBy
		}
		if m.Draining {
			status += ", draining"
		}
		address := net.JoinHostPort(m.Addr, strconv.Itoa(int(m.Port)))
		if m.Remote != nil {
			address = "remote"
		}
		t.Add(
			m.Name,
			address,
			status,
			map[bool]string{true: "yes", false: "no"}[m.Server],
			output.OrDash(m.Slots),
			output.OrDash(strings.Join(m.Executors, ",")),
			output.OrDash(m.Version),
			output.OrDash(m.Remote.ToDomain().Scope),
			output.OrDash(api.JoinTags(m.Tags)),
			output.OrDash(remote.Address),
			remote.AwaySince,
			output.DurationCell(remote.AwayUpTo),
			output.DurationCell(remote.ForgetAfter),
			remote.CertificateExpires,
		)
	}
	return t.WithoutEmpty("SCOPE", "FROM", "AWAY SINCE", "AWAY UP TO", "FORGET AFTER", "CERTIFICATE EXPIRES")
}

func memberLeaveCommand() *cobra.Command {
	var now, yes bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "leave",
		Short: "Make a member leave the cluster and stop",
		Long: "Make the member at --addr leave the cluster and stop. It takes no new work, and leaves once its\n" +
			"running executions have finished. With `stop: wait` in its configuration it waits at most\n" +
			"stop-timeout; with `stop: end` it stops them immediately.\n\n" +
			"A member that has left stays out, even after a restart, until `orrery member join`. While the member\n" +
			"is still waiting, `member join` cancels the leave.\n\n" +
			"A remote worker has no address: use `member drain`, and then `member delete`.",
		Args: command.NoArgs(
			"select the member with --addr: set it to the address of %s; for a remote worker, use member delete",
		),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if !yes && printer.Terminal(cmd.InOrStdin()) != nil {
			question, err := leavePrompt(cmd.Context(), c)
			if err != nil {
				return err
			}
			if err := prompt.Confirm(cmd, yes, question); err != nil {
				return err
			}
		}
		name, err := c.Leave(cmd.Context(), now)
		return output.PrintOnSuccess(cmd, err, name+" is leaving")
	})
	cmd.Flags().BoolVar(&now, "now", false, "stop its running executions instead of waiting for them")
	prompt.AddYesFlag(cmd, &yes)
	return cmd
}

// leavePrompt returns a prompt that names the member, in case the default address is not the one the user meant.
func leavePrompt(ctx context.Context, c *client.Client) (question string, err error) {
	self, err := c.Agent(ctx)
	if err != nil {
		return "", err
	}
	name := self.Agent["name"]
	if health, err := c.Live(ctx); err == nil && health.Leader {
		name += ", the leader,"
	}
	return "Make " + name + " leave the cluster and stop?", nil
}

func memberJoinCommand() *cobra.Command {
	return connect.WithClient(&cobra.Command{
		Use:   "join",
		Short: "Make a member rejoin the cluster after it left",
		Args:  command.NoArgs("select the member with --addr: set it to the address of %s"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		name, err := c.Join(cmd.Context())
		return output.PrintOnSuccess(cmd, err, name+" is joining")
	})
}

func memberDrainCommand() *cobra.Command {
	var undo bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "drain NAME",
		Short: "Stop placing new work on a member",
		Long: "Stop placing new work on a member. Its running executions continue. The member stays drained across\n" +
			"restarts until you use --undo; `member list` shows the state.\n\n" +
			"A remote worker can be drained while it is away. Its absence is then not reported as a problem.",
		Example:           "  orrery member drain web1\n  orrery member drain web1 --undo",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.Names(lookup.MemberNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		text := " is drained: it gets no new work"
		if undo {
			text = " is no longer drained"
		}
		return output.PrintOnSuccess(cmd, c.Drain(cmd.Context(), names[0], !undo), names[0]+text)
	})
	cmd.Flags().BoolVar(&undo, "undo", false, "place work on the member again")
	return cmd
}

func memberAwayCommand() *cobra.Command {
	var upTo api.Duration
	var undo bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "away NAME",
		Short: "Expect a remote worker to be away at times",
		Long: "Expect a remote worker to be away at times, such as each night. `orrery status` then reports only an\n" +
			"absence longer than --up-to, but still reports the jobs that cannot run meanwhile.",
		Example:           "  orrery member away till --up-to 14h\n  orrery member away till --undo",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.Names(lookup.MemberNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if undo == (upTo != 0) {
			return exit.Usagef("expected either --up-to, such as --up-to 14h, or --undo")
		}
		text := " may be away for up to " + output.DurationCell(upTo) + " at a time"
		if undo {
			text = " is no longer expected to be away"
		}
		return output.PrintOnSuccess(cmd, c.ExpectAbsence(cmd.Context(), names[0], upTo), names[0]+text)
	})
	cmd.Flags().Var((*timeflag.Duration)(&upTo), "up-to", "longest absence that is not reported as a problem")
	cmd.Flags().BoolVar(&undo, "undo", false, "report each absence again")
	return cmd
}

func memberDeleteCommand() *cobra.Command {
	return connect.WithClient(&cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a failed member that will not come back, or a remote worker",
		Long: "Delete a failed member that will not come back. Its attempts count as lost. An attempt of a job with\n" +
			"on_lost: wait may still be running, so it is not retried: check the machine, and then use\n" +
			"`execution retry` or `execution done`. A lost attempt no longer counts for its job's overlap, limits or\n" +
			"locks, so the job can start again. If the machine may still be running, pause its jobs first.\n" +
			"If the member has pods, check `orrery pod list` first, because other members will delete the pods.\n\n" +
			"A remote worker can be deleted at any time. Its key is revoked and its running attempts are lost, so drain\n" +
			"it first if you can. To rejoin, the worker needs an empty data-dir and a valid token.",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.Names(lookup.MemberNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return output.PrintOnSuccess(cmd, c.RemoveMember(cmd.Context(), names[0]), "deleted "+names[0])
	})
}
