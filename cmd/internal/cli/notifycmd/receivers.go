package notifycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/internal/receiver"
)

func setCommand() *cobra.Command {
	var file, service string
	services := strings.Join(notify.ServiceNames(), ", ")
	cmd := connect.WithClient(&cobra.Command{
		Use:   "set NAME",
		Short: "Add a receiver, or replace its URL",
		Long: "Store a receiver in the cluster, encrypted. Its URL is read from stdin, or prompted for on a terminal.\n" +
			"A token may follow it, after a space. For pagerduty, the routing key alone is enough.",
		Example:           "  orrery notify set ops --service slack",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.FirstName(receiverNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		name := names[0]
		if err := receiver.CheckName(name); err != nil {
			return exit.Usagef("%w", err)
		}
		if !slices.Contains(notify.ServiceNames(), service) {
			return exit.Usagef("--service: expected one of %s", services)
		}
		line, err := prompt.ReadSecret(cmd, name+" (URL [KEY])", file)
		if err != nil {
			return err
		}
		err = c.SetReceiver(cmd.Context(), name, receiverAddress(service, line))
		return output.PrintOnSuccess(cmd, err, "receiver "+name+" is set; try it with orrery notify test "+name)
	})
	cmd.Flags().StringVar(&service, "service", "", "one of "+services)
	cmd.Flags().StringVarP(&file, "file", "f", "-", "file with the URL, or - for stdin")
	command.CompleteFlag(cmd, "service", notify.ServiceNames()...)
	return cmd
}

// receiverAddress parses the user's input for `notify set`, which has the form "URL", "URL KEY" or "KEY".
func receiverAddress(service, line string) api.ReceiverAddress {
	if !strings.Contains(line, "://") {
		return api.ReceiverAddress{Service: service, Key: line}
	}
	url, key, _ := strings.Cut(strings.TrimSpace(line), " ")
	return api.ReceiverAddress{Service: service, URL: url, Key: key}
}

func listCommand() *cobra.Command {
	return verbs.List("list", "List the receivers, without their URLs", false, (*client.Client).Receivers,
		receiverTable)
}

func receiverTable(all []api.Receiver) printer.Table {
	t := printer.Table{Columns: []string{"NAME", "SERVICE", "HOST", "DEFINED IN", "ERROR"}}
	for _, r := range all {
		t.Add(r.Name, r.Service, output.OrDash(r.Host), r.Source, output.OrDash(r.Error))
	}
	return t.WithoutEmpty("ERROR")
}

func deleteCommand() *cobra.Command {
	cmd := &cobra.Command{Short: "Delete receivers", ValidArgsFunction: complete.Names(receiverNames)}
	return verbs.Delete(cmd, "", func(c *client.Client, ctx context.Context, name string) (any, error) {
		return nil, c.DeleteReceiver(ctx, name)
	})
}

func receiverNames(ctx context.Context, c *client.Client) ([]string, error) {
	all, err := c.Receivers(ctx)
	return output.FormatEach(all, func(r api.Receiver) string { return r.Name }), err
}

// testReceivers asks the leader to send test messages to the named receivers, and prints the results.
func testReceivers(cmd *cobra.Command, c *client.Client, names []string, to string, events []string) error {
	var all []notify.Tried
	for _, name := range names {
		result, err := c.TestReceiver(cmd.Context(), name, to, events)
		if err != nil {
			return errors.Join(err, printTestResults(cmd, all))
		}
		details := " (from " + result.Member + ")"
		if result.Answer != "" {
			details = fmt.Sprintf(" (%s got the answer %q)", result.Member, result.Answer)
		}
		tried := notify.Tried{Receiver: name, Of: result.Messages + details}
		if result.Error != "" {
			tried.Err = errors.New(result.Error + details)
		}
		all = append(all, tried)
	}
	return printTestResults(cmd, all)
}
