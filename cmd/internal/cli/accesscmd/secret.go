package accesscmd

import (
	"context"
	"slices"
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
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// SecretCommand returns `orrery secret` with its subcommands.
func SecretCommand() *cobra.Command {
	return command.Group(
		"secret", "Manage the secrets that jobs use", secretSetCommand(), secretListCommand(), secretDeleteCommand(),
	)
}

func secretSetCommand() *cobra.Command {
	var file, role string
	var value api.SecretValue
	cmd := connect.WithClient(&cobra.Command{
		Use:   "set NAME",
		Short: "Set or replace a secret",
		Long: "Store a secret in the cluster, encrypted. The value is read from stdin, or prompted for on a terminal;\n" +
			"a single line loses its trailing newline. The value cannot be read back. A job receives it wherever\n" +
			"its definition has {{secret \"NAME\"}}, or secret://NAME as a whole value.",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.FirstName(lookup.SecretNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) (err error) {
		if err := option.CheckSecretName(names[0]); err != nil {
			return exit.Usagef("%w", err)
		}
		if role != "write" && role != "admin" {
			return exit.Usagef("--role %q: expected write or admin", role)
		}
		value.Admin = value.Admin || role == "admin"
		value.Value, err = prompt.ReadSecret(cmd, names[0], file)
		if err != nil {
			return err
		}
		known, _ := lookup.SecretNames(cmd.Context(), c) // the names serve only to warn of a typo
		err = output.PrintOnSuccess(cmd, c.SetSecret(cmd.Context(), names[0], value), "secret "+names[0]+" is set")
		if near := lookup.DidYouMean(names[0], known); err == nil && near != "" && !slices.Contains(known, names[0]) {
			output.PrintWarnings(cmd.ErrOrStderr(), "secret", names[0], []string{"no secret had this name, " +
				"so a new one was created" + near})
		}
		return err
	})
	cmd.Flags().StringVarP(&file, "file", "f", "-", "file with the value, or - for stdin")
	cmd.Flags().StringVar(
		&value.Scope, "scope", "", "restrict the secret to this scope's jobs; '*' for no scope (default: your scope, if you may write in only one)",
	)
	cmd.Flags().StringVar(&role, "role", "write", "role that a job's author needs to use the secret: write or admin")
	command.CompleteFlag(cmd, "role", "write", "admin")
	cmd.Flags().BoolVar(&value.Short, "short", false, "accept a value that is too short to be masked in output")
	cmd.Flags().BoolVar(&value.Admin, "admin", false, "the released spelling of --role admin")
	_ = cmd.Flags().MarkHidden("admin")
	return cmd
}

func secretListCommand() *cobra.Command {
	cmd := verbs.List(
		"list",
		"List secrets and the jobs that use them, without their values",
		false,
		(*client.Client).Secrets,
		secretTable,
	)
	connect.AddScopeFlag(cmd, "list only the secrets of this scope")
	return cmd
}

func secretTable(secrets []api.Secret) printer.Table {
	t := printer.Table{Columns: []string{"NAME", "SET", "BY", "SCOPE", "ROLE", "USED BY"}}
	for _, s := range secrets {
		t.Add(
			s.Name,
			s.SetAt.Time,
			s.SetBy,
			output.OrDash(s.Scope),
			map[bool]string{true: "admin", false: "write"}[s.Admin],
			secretUsers(s),
		)
	}
	return t.WithoutEmpty("SCOPE")
}

func secretDeleteCommand() *cobra.Command {
	var force bool
	cmd := verbs.Delete(&cobra.Command{Short: "Delete secrets", ValidArgsFunction: complete.Names(lookup.SecretNames)},
		"",
		func(c *client.Client, ctx context.Context, name string) (any, error) {
			return nil, c.RemoveSecret(ctx, name, force)
		})
	cmd.Flags().BoolVar(&force, "force", false, "delete secrets even if jobs use them; those jobs' next executions will fail")
	return cmd
}

// secretUsers returns the cell USED BY of a secret: the jobs that use the secret and the scopes whose notifications use
// it, or the receiver that it belongs to.
func secretUsers(s api.Secret) string {
	if s.Receiver != "" && s.JobCount == 0 {
		return "the receiver " + s.Receiver
	}
	jobs := output.NamesCell(s.Jobs, int(s.JobCount))
	if len(s.Notifies) == 0 {
		return jobs
	}
	return strings.TrimPrefix(jobs+"; the notify of "+strings.Join(s.Notifies, ", "), "-; ")
}
