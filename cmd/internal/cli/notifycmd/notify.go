package notifycmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Command returns `orrery notify` with its subcommands. If `notify test` is given neither a receiver nor --addr, it
// calls readLocal with its flags to get the receivers in the local agent's configuration.
func Command(readLocal func(*pflag.FlagSet) (notify.Hooks, error)) *cobra.Command {
	return command.Group("notify", "Manage and test the receivers of notifications",
		setCommand(), listCommand(), testCommand(readLocal), deleteCommand())
}

func testCommand(readLocal func(*pflag.FlagSet) (notify.Hooks, error)) *cobra.Command {
	var to string
	var when []string
	cmd := connect.WithClient(&cobra.Command{
		Use:   "test [NAME…]",
		Short: "Send test messages to receivers",
		Long: "Have the leader send test messages to receivers from orrery notify list, and report the responses. Without\n" +
			"NAME, this machine sends them to all receivers in the local agent's configuration and environment.\n\n" +
			"Receivers of incidents get a test incident and its resolution. Receivers of events get a test message of\n" +
			"each kind. Services that monitor jobs get a start and a success.",
		Example: "  orrery notify test ops --when failure\n" +
			"  sudo -u orrery orrery notify test --to me@example.org",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: complete.Names(receiverNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if len(names) == 0 {
			return askForReceiver(cmd.Context(), c)
		}
		return testReceivers(cmd, c, names, to, when)
	})
	cmd.Flags().String("config", "", "configuration file (default: the agent's)")
	cmd.Flags().StringVar(&to, "to", "", "address to send the test mail to (default: mail-from)")
	cmd.Flags().StringSliceVar(
		&when,
		"when",
		job.News(job.NewsAll).Names(),
		"kinds of messages to send (default: all)",
	)
	throughLeader := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		news, err := job.ParseNews(when)
		if err != nil {
			return exit.With(exit.Usage, fmt.Errorf("--when %w", err))
		}
		if len(names) > 0 && strings.Contains(names[0], "@") {
			return command.NoArgs("did you mean --to %s?")(cmd, names)
		}
		if len(names) > 0 || cmd.Flags().Changed("addr") {
			return throughLeader(cmd, names)
		}
		hooks, err := readLocal(cmd.Flags())
		if err != nil {
			return exit.With(exit.Usage, err)
		}
		host, _ := os.Hostname() // the name only appears in the test messages
		tried := notify.Try(cmd.Context(), network.System(), hooks, host, to, news)
		switch {
		case len(tried) > 0:
			return printTestResults(cmd, tried)
		case cmd.Flags().Changed("config"):
			return exit.With(exit.Usage, errNoReceiver)
		}
		return exit.With(exit.Usage, throughLeader(cmd, nil))
	}
	return cmd
}

var errNoReceiver = errors.New("no receiver is configured: set notify, mail-host or webhook-endpoint, " +
	"and check that you can read the configuration; or name a receiver from orrery notify list")

// receiverLookupTimeout limits the request for the names of the receivers, which only improve an error message.
const receiverLookupTimeout = 2 * time.Second

// askForReceiver returns the usage error for `notify test` without a name, which lists the cluster's receivers. Testing
// all of them by default could page every team.
func askForReceiver(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, receiverLookupTimeout)
	defer cancel()
	names, err := receiverNames(ctx, c)
	switch {
	case err != nil:
		return exit.Usagef("%w (listing the cluster's receivers failed: %v)", errNoReceiver, err)
	case len(names) == 0:
		return exit.Usagef("%w", errNoReceiver)
	}
	return exit.Usagef("name the receivers to test, as in orrery notify test %s; the cluster has %s",
		names[0], strings.Join(names, ", "))
}

func printTestResults(cmd *cobra.Command, tried []notify.Tried) error {
	failed := 0
	for _, t := range tried {
		how := "sent " + t.Of
		if t.Err != nil {
			how = "failed: " + t.Err.Error()
			failed++
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", t.Receiver, how)
	}
	if failed > 0 {
		return exit.With(exit.Failed, fmt.Errorf("%d of %d notifications failed", failed, len(tried)))
	}
	return nil
}
