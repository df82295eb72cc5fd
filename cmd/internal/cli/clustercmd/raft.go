package clustercmd

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
)

// RaftCommand returns `orrery raft` with its subcommands.
func RaftCommand() *cobra.Command {
	return command.Group(
		"raft", "Manage the raft servers", raftListCommand(),
		raftDeleteCommand(), raftTransferCommand(), raftChooseCommand(),
	)
}

func raftListCommand() *cobra.Command {
	return verbs.List("list-peers", "List the raft servers", true, (*client.Client).Peers, peerTable)
}

// peerTable lists the raft servers, in the same columns as Dkron's `raft list-peers`.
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
	cmd := connect.WithClient(&cobra.Command{
		Use:   "delete-peer",
		Short: "Delete a permanently lost server from the raft configuration",
		Args:  command.NoArgs("did you mean --peer-id %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if id == "" {
			return exit.Usagef("--peer-id is required: expected an ID from raft list-peers")
		}
		return output.PrintOnSuccess(cmd, c.RemovePeer(cmd.Context(), id), "deleted "+id)
	})
	cmd.Flags().StringVar(&id, "peer-id", "", "the server's ID, from raft list-peers")
	return cmd
}

func raftChooseCommand() *cobra.Command {
	return connect.WithClient(&cobra.Command{
		Use:   "choose-state SERVER",
		Short: "Rebuild diverged servers from one server's state",
		Long: "If the servers' states differ and no state has a majority, orrery status asks you to choose a server. The\n" +
			"other servers are then rebuilt from that server, and keep their old states in their data-dir.",
		Args: command.CheckArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, servers []string) error {
		return output.PrintOnSuccess(cmd,
			c.ChooseState(cmd.Context(), servers[0]),
			"servers whose state differs are being rebuilt from "+servers[0],
		)
	})
}

func raftTransferCommand() *cobra.Command {
	return connect.WithClient(&cobra.Command{
		Use:   "transfer-leader",
		Short: "Transfer leadership to another server",
		Args:  command.NoArgs("the leader chooses its successor"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return output.PrintOnSuccess(cmd, c.TransferLeader(cmd.Context()), "leadership is being transferred")
	})
}
