package root

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
)

// Execute runs a command line, given without the program's name, and returns the exit code. release is the version that
// the program reports. It returns soon after ctx is cancelled or a write to stdout fails.
func Execute(ctx context.Context, release string, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	stdout, flushOut := printer.Filter(stdout)
	stderr, flushErr := printer.Filter(stderr)
	defer flushErr()
	defer flushOut()
	return command.Execute(clientContext(ctx), Command(release), args, stdin, stdout, stderr)
}

// Command returns a new tree of all commands. The commands read release, the version of the program, from the Version
// field of the root. A tree keeps the values of its flags, so it serves one command line. Use [Execute] to run one.
func Command(release string) *cobra.Command {
	root := &cobra.Command{
		Use:   "orrery",
		Short: "Distributed job scheduler",
		Long: "orrery schedules jobs on a cluster. `orrery agent` runs a cluster member. Most other commands are\n" +
			"clients of the member at --addr.\n\n" +
			"Exit codes: 0 ok, 1 failed, 2 usage, 3 not found, 4 denied, 5 conflict, 6 unavailable,\n7 unknown (the change may or may not have been made).",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.ArbitraryArgs, // RunE rejects unknown commands, with the exit code for wrong usage
		RunE:          command.RequireSubcommand,
	}
	root.Version = release
	root.SetVersionTemplate(versionLine(release))
	usage.SetFlagList(root, 120)
	root.SetUsageTemplate(strings.NewReplacer(
		"gt (len .Aliases) 0", "false", // the help shows no aliases
		"not .AllChildCommandsHaveGroup", "false", // the help omits commands that are under no heading
	).Replace(root.UsageTemplate()))
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if given := cmd.Flags().Args(); cmd.HasSubCommands() && len(given) > 0 {
			// The flag is probably unknown only because the subcommand is misspelled, so report the subcommand.
			return command.RequireSubcommand(cmd, given)
		}
		return exit.With(exit.Usage, command.Vocabulary.FlagError(cmd, err))
	})
	root.SetGlobalNormalizationFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "format" { // other tools call --output that
			name = "output"
		}
		return pflag.NormalizedName(name)
	})
	addCommands(root)
	return root
}
