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
	var incidents bool
	services := strings.Join(notify.ServiceNames(), ", ")
	cmd := connect.WithClient(&cobra.Command{
		Use:   "set NAME",
		Short: "Add a receiver, or replace its URL",
		Long: "Store a receiver in the cluster, encrypted. Its URL is read from stdin, or prompted for on a terminal. A\n" +
			"token may follow the URL, after a space. For pagerduty, the routing key is enough. For mail, give an\n" +
			"address.\n\n" +
			"With --incidents, a chat or webhook is notified when a problem in orrery status begins and when it ends.\n" +
			"Otherwise the receiver is notified of every failed execution, but not of the cluster's own problems.",
		Example:           "  orrery notify set ops --service slack --incidents",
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
		address := receiverAddress(service, line)
		address.Incidents = incidents
		former := listedReceiver(cmd.Context(), c, name)
		if !cmd.Flags().Changed("incidents") { // a new URL does not change that
			address.Incidents = former.Incidents
		}
		err = c.SetReceiver(cmd.Context(), name, address)
		if err == nil {
			warnOfOpenIncidents(cmd, former)
		}
		return output.PrintOnSuccess(cmd, err, "receiver "+name+" is set; try it with orrery notify test "+name)
	})
	cmd.Flags().StringVar(&service, "service", "", "one of "+services)
	cmd.Flags().BoolVar(&incidents, "incidents", false, "send incidents instead of events (default: unchanged)")
	cmd.Flags().StringVarP(&file, "file", "f", "-", "file with the URL, or - for stdin")
	command.CompleteFlag(cmd, "service", notify.ServiceNames()...)
	return cmd
}

// listedReceiver returns the receiver that is about to be replaced or deleted, or the zero value.
func listedReceiver(ctx context.Context, c *client.Client, name string) api.Receiver {
	all, _ := c.Receivers(ctx) // the write will fail for the same reason
	if i := slices.IndexFunc(all, func(r api.Receiver) bool { return r.Name == name }); i >= 0 {
		return all[i]
	}
	return api.Receiver{}
}

// warnOfOpenIncidents warns if the leader will probably fail to close the incidents at a receiver's former address.
func warnOfOpenIncidents(cmd *cobra.Command, former api.Receiver) {
	if former.Incidents && former.Error != "" {
		output.PrintWarnings(cmd.ErrOrStderr(), "receiver", former.Name, []string{
			"close its open incidents by hand, because Orrery cannot notify this receiver: " + former.Error,
		})
	}
}

// receiverAddress parses the user's input for `notify set`, which has the form "URL", "URL KEY" or "KEY".
func receiverAddress(service, line string) api.ReceiverAddress {
	if service != "mail" && !strings.Contains(line, "://") {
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
	t := printer.Table{Columns: []string{"NAME", "SERVICE", "HOST", "DEFINED IN", "INCIDENTS", "ERROR"}}
	for _, r := range all {
		incidents := "-"
		if r.Incidents {
			incidents = "yes"
		}
		t.Add(r.Name, r.Service, output.OrDash(r.Host), r.Source, incidents, output.OrDash(r.Error))
	}
	return t.WithoutEmpty("INCIDENTS", "ERROR")
}

func deleteCommand() *cobra.Command {
	cmd := &cobra.Command{Short: "Delete receivers", ValidArgsFunction: complete.Names(receiverNames)}
	return verbs.Delete(cmd, "", func(c *client.Client, ctx context.Context, name string) (any, error) {
		return nil, c.DeleteReceiver(ctx, name)
	}, func(cmd *cobra.Command, c *client.Client, name string) {
		warnOfOpenIncidents(cmd, listedReceiver(cmd.Context(), c, name))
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
