package command

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
)

// Execute runs the command below root that args name, prints its error, and returns the exit code. It also accepts
// another wording that can mean only one command, such as `get jobs` for `job list`.
func Execute(ctx context.Context, root *cobra.Command, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	err := usage.Execute(ctx, root, Vocabulary.Resolve(root, args), stdin, stdout, stderr)
	code := exit.Report(err, stderr)
	if other := Vocabulary.OtherReading(root, args); other != "" && (code == exit.Usage || code == exit.NotFound) {
		fmt.Fprintf(stderr, "did you mean %s?\n", other)
	}
	return code
}

// RequireSubcommand is the RunE of a group, which runs only if no subcommand matches. Without arguments it prints the
// group's help to stderr, and otherwise it suggests a subcommand. It always returns a usage error.
func RequireSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return exit.With(exit.Usage, Vocabulary.UnknownCommand(cmd, args))
	}
	cmd.SetOut(cmd.ErrOrStderr())
	return exit.With(exit.Usage, cmd.Help())
}

// Walk calls visit for cmd and all commands below it.
func Walk(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, below := range cmd.Commands() {
		Walk(below, visit)
	}
}

// Group returns a command, such as `orrery job`, that only holds subcommands. use is its name, and short its line in
// the help.
func Group(use, short string, verbs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, RunE: RequireSubcommand}
	cmd.AddCommand(verbs...)
	return cmd
}

// RefuseOnWindows returns the usage error that a command gives on Windows if it would start members. Their supervisor,
// the process that runs the jobs, needs Unix.
func RefuseOnWindows(cmd *cobra.Command) error {
	return exit.Usagef("%s does not run on Windows: start it on Linux, macOS or WSL", cmd.Name())
}
