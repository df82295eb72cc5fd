//go:build !wasip1

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

func secretCommand() *cobra.Command {
	return group(
		"secret", "Manage the secrets that jobs use", secretSetCommand(), secretListCommand(), secretDeleteCommand(),
	)
}

func secretSetCommand() *cobra.Command {
	var file, role string
	var value api.SecretValue
	cmd := withClient(&cobra.Command{
		Use:   "set NAME",
		Short: "Set or replace a secret",
		Long: "Store a secret in the cluster, encrypted. The value is read from stdin, or prompted for on a terminal;\n" +
			"a single line loses its trailing newline. The value cannot be read back. A job receives it wherever\n" +
			"its definition has {{secret \"NAME\"}}, or secret://NAME as a whole value.",
		Args:              checkArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: completeFirst(secretNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) (err error) {
		if err := orrery.CheckSecretName(names[0]); err != nil {
			return usagef("%w", err)
		}
		if role != "write" && role != "admin" {
			return usagef("--role %q: expected write or admin", role)
		}
		value.Admin = value.Admin || role == "admin"
		value.Value, err = secretValue(cmd, names[0], file)
		if err != nil {
			return err
		}
		if len(value.Value) < task.MinMasked {
			fmt.Fprintf(
				cmd.ErrOrStderr(),
				"warning: jobs that print %s reveal it: only values of %d bytes or more are masked in their output\n",
				names[0],
				task.MinMasked,
			)
		}
		known, _ := secretNames(cmd.Context(), c) // only for a hint
		err = printOnSuccess(cmd, c.SetSecret(cmd.Context(), names[0], value), "secret "+names[0]+" is set")
		if near := didYouMean(names[0], known); err == nil && near != "" && !slices.Contains(known, names[0]) {
			printWarnings(cmd.ErrOrStderr(), "secret", names[0], []string{"it is new, and replaces none" + near})
		}
		return err
	})
	cmd.Flags().StringVarP(&file, "file", "f", "-", "file with the value, or - for stdin")
	cmd.Flags().StringVar(
		&value.Scope, "scope", "", "allow only the jobs of this scope to use it; '*' is none (default: as for a job)",
	)
	cmd.Flags().StringVar(&role, "role", "write", "the role with which a job must be written to use it: write or admin")
	completeFlag(cmd, "role", "write", "admin")
	cmd.Flags().BoolVar(&value.Admin, "admin", false, "the released spelling of --role admin")
	_ = cmd.Flags().MarkHidden("admin")
	return cmd
}

// secretValue reads the value from a file, from stdin, or from a terminal without echo.
func secretValue(cmd *cobra.Command, name, file string) (string, error) {
	from := cmd.InOrStdin()
	terminal := printer.Terminal(from)
	switch {
	case file != "-":
		f, err := os.Open(file)
		if err != nil {
			return "", err
		}
		defer f.Close()
		from = f
	case terminal != nil:
		fmt.Fprintf(cmd.ErrOrStderr(), "value of %s: ", name)
		typed, err := term.ReadPassword(int(terminal.Fd()))
		fmt.Fprintln(cmd.ErrOrStderr())
		from = strings.NewReader(string(typed))
		if err != nil {
			return "", err
		}
	}
	data, err := io.ReadAll(io.LimitReader(from, 2*actors.MaxSecret+8))
	if err != nil {
		return "", err
	}
	value, err := stripBOM(data)
	if err != nil {
		return "", usagef("the value of %s: %w", name, err)
	}
	if line := strings.TrimSuffix(value, "\n"); !strings.Contains(line, "\n") {
		value = strings.TrimSuffix(line, "\r") // $(cat FILE) leaves the \r of a Windows line ending
	}
	switch {
	case value == "":
		return "", usagef("the value of %s is empty", name)
	case len(value) > actors.MaxSecret:
		return "", usagef("the value of %s is longer than %d bytes, the maximum for a secret", name, actors.MaxSecret)
	case !utf8.ValidString(value):
		return "", usagef(
			"the value of %s is not UTF-8 text: encode it, for example with base64, and let the job decode it",
			name,
		)
	}
	return value, nil
}

// stripBOM strips the byte-order mark that Windows editors and shells add, and converts UTF-16. It changes
// nothing else.
func stripBOM(data []byte) (string, error) {
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) {
		data, err := text.Decode(data)
		return string(data), err
	}
	return strings.TrimPrefix(string(data), "\ufeff"), nil
}

func secretListCommand() *cobra.Command {
	cmd := listCommand(
		"list",
		"List secrets and the jobs that use them, without their values",
		false,
		(*client.Client).Secrets,
		secretTable,
	)
	scopeFlag(cmd, "list only the secrets of this scope")
	return cmd
}

// jobsInCell limits how many jobs a table cell lists.
const jobsInCell = 5

// usersCell lists the first of total jobs.
func usersCell(first []string, total int) string {
	first = first[:min(len(first), jobsInCell)]
	if total > len(first) {
		return fmt.Sprintf("%s and %d more", strings.Join(first, ","), total-len(first))
	}
	return orDash(strings.Join(first, ","))
}

func secretTable(secrets []api.Secret) printer.Table {
	t := printer.Table{Columns: []string{"NAME", "SET", "BY", "SCOPE", "ROLE", "USED BY"}}
	for _, s := range secrets {
		t.Add(
			s.Name,
			s.SetAt.Time,
			s.SetBy,
			orDash(s.Scope),
			map[bool]string{true: "admin", false: "write"}[s.Admin],
			secretUsers(s),
		)
	}
	return t.WithoutEmpty("SCOPE")
}

func secretDeleteCommand() *cobra.Command {
	var force bool
	cmd := deleteCommand(&cobra.Command{Short: "Delete secrets", ValidArgsFunction: completeNames(secretNames)}, "",
		func(c *client.Client, ctx context.Context, name string) (any, error) {
			return nil, c.RemoveSecret(ctx, name, force)
		})
	cmd.Flags().BoolVar(&force, "force", false, "delete them even if jobs use them; their next executions will fail")
	return cmd
}

func secretNames(ctx context.Context, c *client.Client) ([]string, error) {
	secrets, err := c.Secrets(ctx)
	return namesOf(secrets, func(s api.Secret) string { return s.Name }), err
}

// secretUsers names the jobs that use a secret, and the scopes whose notify does.
func secretUsers(s api.Secret) string {
	if s.Receiver != "" && s.JobCount == 0 {
		return "the receiver " + s.Receiver
	}
	jobs := usersCell(s.Jobs, int(s.JobCount))
	if len(s.Notifies) == 0 {
		return jobs
	}
	return strings.TrimPrefix(jobs+"; the notify of "+strings.Join(s.Notifies, ", "), "-; ")
}
