//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func memberCommand() *cobra.Command {
	return group(
		"member", "List, drain and delete members", memberListCommand(), memberDrainCommand(),
		memberAwayCommand(), memberLeaveCommand(), memberJoinCommand(), memberDeleteCommand(),
	)
}

func memberListCommand() *cobra.Command {
	var s outputFlags
	cmd := withClient(&cobra.Command{
		Use:   "list",
		Short: "List the members of the cluster",
		Args:  checkArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return show(cmd, s, c.MembersWithResources, func(all []api.Member) printer.Table {
			return memberTable(all, printer.Terminal(cmd.OutOrStdout()) != nil)
		})
	})
	s.addFlags(cmd, true)
	return cmd
}

// memberTable calls an expected absence "away" for people. Pipes get the API's status, as in earlier releases.
func memberTable(members []api.Member, forPeople bool) printer.Table {
	t := printer.Table{
		Columns: []string{
			"NAME", "ADDRESS", "STATUS", "SERVER", "SLOTS", "EXECUTORS", "VERSION", "SCOPE", "TAGS",
			"FROM", "AWAY SINCE", "AWAY UP TO", "FORGET AFTER", "CERTIFICATE EXPIRES",
		},
	}
	for _, m := range members {
		remote := cmp.Or(m.Remote, &api.RemoteWorker{})
		status := m.StatusText
		if remote.Expected && forPeople {
			status = "away"
		}
		if m.Draining {
			status += ", draining"
		}
		address := net.JoinHostPort(m.Addr, strconv.Itoa(int(m.Port)))
		if m.Remote != nil {
			address = "remote"
		}
		t.Add(m.Name, address, status, map[bool]string{true: "yes", false: "no"}[m.Server],
			orDash(m.Slots), orDash(strings.Join(m.Executors, ",")), orDash(m.Version),
			orDash(m.Remote.ToDomain().Scope), orDash(joinTags(m.Tags)),
			orDash(remote.Address), remote.AwaySince, spanCell(remote.AwayUpTo), spanCell(remote.ForgetAfter),
			remote.CertificateExpires)
	}
	return t.WithoutEmpty("SCOPE", "FROM", "AWAY SINCE", "AWAY UP TO", "FORGET AFTER", "CERTIFICATE EXPIRES")
}

func spanCell(d api.Duration) string {
	if d == 0 {
		return "-"
	}
	return api.FormatDays(time.Duration(d))
}

func joinTags(m map[string]string) string {
	var all []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		all = append(all, key+"="+m[key])
	}
	return strings.Join(all, ",")
}

func memberLeaveCommand() *cobra.Command {
	var now, yes bool
	cmd := withClient(&cobra.Command{
		Use:   "leave",
		Short: "Make a member leave the cluster and stop",
		Long: "Make the member at --addr leave the cluster and stop. It takes no new work, and leaves once its\n" +
			"running executions have finished. With `stop: wait` in its configuration it waits at most\n" +
			"stop-timeout; with `stop: end` it stops them immediately.\n\n" +
			"A member that has left stays out, even after a restart, until `orrery member join`. While the member\n" +
			"is still waiting, `member join` cancels the leave.\n\n" +
			"A remote worker has no address: use `member drain`, and then `member delete`.",
		Args: noArgs(
			"select the member with --addr: set it to the address of %s; for a remote worker, use member delete",
		),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if !yes && printer.Terminal(cmd.InOrStdin()) != nil {
			question, err := leavePrompt(cmd.Context(), c)
			if err != nil {
				return err
			}
			if err := confirm(cmd, yes, question); err != nil {
				return err
			}
		}
		name, err := c.Leave(cmd.Context(), now)
		return printOnSuccess(cmd, err, name+" is leaving")
	})
	cmd.Flags().BoolVar(&now, "now", false, "stop its running executions instead of waiting for them")
	yesFlag(cmd, &yes)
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
	return withClient(&cobra.Command{
		Use:   "join",
		Short: "Make a member rejoin the cluster after it left",
		Args:  noArgs("select the member with --addr: set it to the address of %s"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		name, err := c.Join(cmd.Context())
		return printOnSuccess(cmd, err, name+" is joining")
	})
}

func memberDrainCommand() *cobra.Command {
	var undo bool
	cmd := withClient(&cobra.Command{
		Use:   "drain NAME",
		Short: "Stop placing new work on a member",
		Long: "Stop placing new work on a member. Its running executions continue. The member stays drained across\n" +
			"restarts until you use --undo; `member list` shows the state.\n\n" +
			"A remote worker can be drained while it is away. Its absence is then no problem.",
		Example:           "  orrery member drain web1\n  orrery member drain web1 --undo",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(memberNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		text := " is drained: it gets no new work"
		if undo {
			text = " is no longer drained"
		}
		return printOnSuccess(cmd, c.Drain(cmd.Context(), names[0], !undo), names[0]+text)
	})
	cmd.Flags().BoolVar(&undo, "undo", false, "place work on the member again")
	return cmd
}

func memberAwayCommand() *cobra.Command {
	var upTo api.Duration
	var undo bool
	cmd := withClient(&cobra.Command{
		Use:   "away NAME",
		Short: "Expect a remote worker to be away at times",
		Long: "Expect a remote worker to be away at times, such as each night. `orrery status` then reports only an\n" +
			"absence that lasts longer. It still reports the jobs that cannot run meanwhile.",
		Example:           "  orrery member away till --up-to 14h\n  orrery member away till --undo",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(memberNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if undo == (upTo != 0) {
			return usagef("expected either --up-to, such as --up-to 14h, or --undo")
		}
		text := " may be away for up to " + spanCell(upTo) + " at a time"
		if undo {
			text = " is no longer expected to be away"
		}
		return printOnSuccess(cmd, c.ExpectAbsence(cmd.Context(), names[0], upTo), names[0]+text)
	})
	cmd.Flags().Var((*daysFlag)(&upTo), "up-to", "the longest absence that is no problem")
	cmd.Flags().BoolVar(&undo, "undo", false, "report each absence again")
	return cmd
}

func memberDeleteCommand() *cobra.Command {
	return withClient(&cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a failed member that will not come back, or a remote worker",
		Long: "Delete a failed member that will not come back. Its attempts are lost. One with on_lost: wait may still run,\n" +
			"so it is not retried: check the machine, and then use `execution retry` or `execution done`.\n" +
			"If the member has pods, look at `orrery pod list` first, because other members delete them.\n\n" +
			"A remote worker can be deleted at any time. Its key becomes void, and the attempts that run on it are lost,\n" +
			"so drain it first if you can. To return, it needs an empty data-dir and a valid token.",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeNames(memberNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return printOnSuccess(cmd, c.RemoveMember(cmd.Context(), names[0]), "deleted "+names[0])
	})
}

func memberNames(ctx context.Context, c *client.Client) ([]string, error) {
	members, err := c.Members(ctx)
	return namesOf(members, func(m api.Member) string { return m.Name }), err
}

func raftCommand() *cobra.Command {
	return group(
		"raft", "Manage the raft servers", raftListCommand(),
		raftDeleteCommand(), raftTransferCommand(), raftChooseCommand(),
	)
}

func raftListCommand() *cobra.Command {
	return listCommand("list-peers", "List the raft servers", true, (*client.Client).Peers, peerTable)
}

// peerTable has the same columns as Dkron's.
func peerTable(peers []api.Peer) printer.Table {
	t := printer.Table{Columns: []string{"Node", "ID", "Address", "State", "Voter"}}
	for _, p := range peers {
		state := "follower"
		if p.Leader {
			state = "leader"
		}
		t.Add(p.Node, p.ID, p.Address, state, strconv.FormatBool(p.Voter))
	}
	return t
}

func raftDeleteCommand() *cobra.Command {
	var id string
	cmd := withClient(&cobra.Command{
		Use:   "delete-peer",
		Short: "Delete a permanently lost server from the raft configuration",
		Args:  noArgs("did you mean --peer-id %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if id == "" {
			return usagef("--peer-id is required: expected an ID from raft list-peers")
		}
		return printOnSuccess(cmd, c.RemovePeer(cmd.Context(), id), "deleted "+id)
	})
	cmd.Flags().StringVar(&id, "peer-id", "", "the server's ID, from raft list-peers")
	return cmd
}

func raftChooseCommand() *cobra.Command {
	return withClient(&cobra.Command{
		Use:   "choose-state SERVER",
		Short: "Rebuild the other servers from one, if their states differ",
		Long: "If the states of the servers differ and none has a majority, orrery status asks you to choose one.\n" +
			"The other servers are then rebuilt from it, and keep their old states in their data-dir.",
		Args: checkArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, servers []string) error {
		return printOnSuccess(cmd,
			c.ChooseState(cmd.Context(), servers[0]),
			"servers with another state are being rebuilt from "+servers[0],
		)
	})
}

func raftTransferCommand() *cobra.Command {
	return withClient(&cobra.Command{
		Use:   "transfer-leader",
		Short: "Transfer leadership to another server",
		Args:  noArgs("the leader chooses its successor"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return printOnSuccess(cmd, c.TransferLeader(cmd.Context()), "leadership is being transferred")
	})
}
