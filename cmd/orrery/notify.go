//go:build !wasip1

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
)

func notifyCommand() *cobra.Command {
	return group("notify", "Manage and test the receivers of notifications",
		notifySetCommand(), notifyListCommand(), notifyTestCommand(), notifyDeleteCommand())
}

func notifyTestCommand() *cobra.Command {
	var to string
	var when []string
	cmd := withClient(&cobra.Command{
		Use:   "test [NAME…]",
		Short: "Send test messages to receivers",
		Long: "Have the leader send test messages to receivers that orrery notify list names, and report the answers.\n" +
			"Without a name, send them from here to all in the local agent's configuration file and environment.\n\n" +
			"Receivers get a made-up message of each kind. The last is a recovery, which resolves the PagerDuty\n" +
			"incident that the others open. Job monitoring services get a start and a success.",
		Example: "  orrery notify test ops --when failure\n" +
			"  sudo -u orrery orrery notify test --to me@example.org",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: completeNames(receiverNames),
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
		orrery.News(orrery.NewsAll).Names(),
		"kinds of messages to send (default: all)",
	)
	throughLeader := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		news, err := orrery.ParseNews(when)
		if err != nil {
			return exitError{exitUsage, fmt.Errorf("--when %w", err)}
		}
		if len(names) > 0 && strings.Contains(names[0], "@") {
			return noArgs("did you mean --to %s?")(cmd, names)
		}
		if len(names) > 0 || cmd.Flags().Changed("addr") {
			return throughLeader(cmd, names)
		}
		cfg, _, err := config.Load(config.Source{Flags: cmd.Flags(), Environ: os.Environ()})
		if err := receiverErrors(err); err != nil {
			return exitError{exitUsage, err}
		}
		hooks, err := cfg.Hooks()
		if err != nil {
			return exitError{exitUsage, err}
		}
		host, _ := os.Hostname() // only used in the text
		tried := notify.Try(cmd.Context(), network.System(), hooks, host, to, news)
		switch {
		case len(tried) > 0:
			return printTestResults(cmd, tried)
		case cmd.Flags().Changed("config"):
			return exitError{exitUsage, errNoReceiver}
		}
		return exitError{exitUsage, throughLeader(cmd, nil)}
	}
	return cmd
}

var errNoReceiver = errors.New("no receiver is configured: set notify, mail-host or webhook-endpoint, " +
	"and check that you can read the configuration; or name one from orrery notify list")

// receiverLookup is how long an error message waits for the names of the receivers.
const receiverLookup = 2 * time.Second

// askForReceiver returns an error that names the cluster's receivers. To test them all unasked could page every team.
func askForReceiver(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, receiverLookup)
	defer cancel()
	names, err := receiverNames(ctx, c)
	switch {
	case err != nil:
		return usagef("%w (which failed: %v)", errNoReceiver, err)
	case len(names) == 0:
		return usagef("%w", errNoReceiver)
	}
	return usagef("name the receivers to test, as in orrery notify test %s; the cluster has %s",
		names[0], strings.Join(names, ", "))
}

// receiverErrors drops configuration errors that do not concern notifications. Other settings, such as
// the cluster's secret, may be readable only by the agent.
func receiverErrors(err error) error {
	var problems, ours config.Problems
	if !errors.As(err, &problems) {
		return err
	}
	for _, p := range problems {
		if p.Key == "" || p.Key == "config" || p.Key == "notify" ||
			p.Key == "external-url" || p.Key == "cronitor-endpoint" ||
			strings.HasPrefix(p.Key, "mail-") || strings.Contains(p.Key, "webhook-") {
			ours = append(ours, p)
		}
	}
	if len(ours) == 0 {
		return nil
	}
	return ours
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
		return exitError{exitFailed, fmt.Errorf("%d of %d notifications failed", failed, len(tried))}
	}
	return nil
}
