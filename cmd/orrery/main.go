// Command orrery runs a cluster member, and is the command-line client for a cluster.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/cronshell"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/proxy"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/zones"
)

// Exit codes. Scripts can rely on them instead of the output.
const (
	exitOK          = 0
	exitFailed      = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitDenied      = 4
	exitConflict    = 5
	exitUnavailable = 6
	exitUnknown     = 7 // the change may or may not have been made
)

// exitError is an error with an exit code. err is nil if the output already explains it.
type exitError struct {
	code int
	err  error
}

func (e exitError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

func (e exitError) Unwrap() error { return e.err }

func main() {
	if len(os.Args) > 2 && os.Args[1] == "-c" { // as the SHELL of a watched crontab
		os.Exit(cronshell.Run(os.Args[1:]))
	}
	if len(os.Args) > 1 && os.Args[1] == "agent" {
		hangups(context.Background()) // an early SIGHUP must not kill the agent
	} else { // an agent logs them
		for _, line := range proxy.Warnings(os.Getenv) {
			fmt.Fprintln(os.Stderr, "warning:", line)
		}
	}
	if _, err := zones.UseNewer(zones.Host); err != nil {
		fmt.Fprintf(os.Stderr, "orrery: %v; using the built-in ones, release %s\n", err, orrery.ZoneRelease())
	}
	os.Exit(execute(signalContext(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// execute runs a command line and returns the exit code. It returns soon after ctx is cancelled or a write to
// stdout fails.
func execute(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	stdout, flushOut := printer.Filter(stdout)
	stderr, flushErr := printer.Filter(stderr)
	defer flushErr()
	defer flushOut()
	return executeIn(ctx, rootCommand(), args, stdin, stdout, stderr)
}

// executeIn runs the command below root that args name, or that they can only mean.
func executeIn(ctx context.Context, root *cobra.Command, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	err := usage.Execute(ctx, root, vocabulary.Resolve(root, args), stdin, stdout, stderr)
	code := exitCode(err, stderr)
	if other := vocabulary.OtherReading(root, args); other != "" && (code == exitUsage || code == exitNotFound) {
		fmt.Fprintf(stderr, "did you mean %s?\n", other)
	}
	return code
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "orrery",
		Short: "Distributed job scheduler",
		Long: "orrery schedules jobs on a cluster. `orrery agent` runs a cluster member. Most other commands are\n" +
			"clients of the member at --addr.\n\n" +
			"Exit codes: 0 ok, 1 failed, 2 usage, 3 not found, 4 denied, 5 conflict, 6 unavailable,\n7 unknown (the change may or may not have been made).",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.ArbitraryArgs, // cobra's own error has no exit code
		RunE:          requireSubcommand,
	}
	root.Version = release()
	root.SetVersionTemplate(versionLine())
	root.SetUsageTemplate(strings.NewReplacer(
		".FlagUsages ", ".FlagUsagesWrapped 120 ",
		"gt (len .Aliases) 0", "false", // the help shows one spelling
		"not .AllChildCommandsHaveGroup", "false", // and no command without a heading
	).Replace(root.UsageTemplate()))
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if given := cmd.Flags().Args(); cmd.HasSubCommands() && len(given) > 0 { // a flag of a misspelled command
			return requireSubcommand(cmd, given)
		}
		return exitError{exitUsage, vocabulary.FlagError(cmd, err)}
	})
	root.SetGlobalNormalizationFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "format" { // the name that other tools use
			name = "output"
		}
		return pflag.NormalizedName(name)
	})
	addCommands(root)
	return root
}

// requireSubcommand handles a group without a valid subcommand. It prints the help or suggests a command.
func requireSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return exitError{exitUsage, vocabulary.UnknownCommand(cmd, args)}
	}
	cmd.SetOut(cmd.ErrOrStderr())
	return exitError{exitUsage, cmd.Help()}
}

// usagef returns an error with the exit code for wrong usage.
func usagef(format string, args ...any) error {
	return exitError{exitUsage, fmt.Errorf(format, args...)}
}

// checkArgs turns a wrong number of arguments into a usage error.
func checkArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return usagef("expected %q; see %s --help",
				strings.TrimSuffix(cmd.UseLine(), " [flags]"), cmd.CommandPath())
		}
		return nil
	}
}

// noArgs rejects arguments with a hint, in which %s stands for the first argument.
func noArgs(format string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			return usagef("unexpected argument %q: %s", args[0], strings.ReplaceAll(format, "%s", args[0]))
		}
		return nil
	}
}

func exitCode(err error, stderr io.Writer) int {
	if err == nil {
		return exitOK
	}
	if text := err.Error(); text != "" {
		fmt.Fprintln(stderr, "orrery:", text)
	}
	var own exitError
	if errors.As(err, &own) {
		return own.code
	}
	return cmp.Or(exitCodes[orrery.CodeOf(err)], exitFailed)
}

var exitCodes = map[orrery.Code]int{
	orrery.Invalid: exitUsage, orrery.NotFound: exitNotFound, client.Denied: exitDenied, orrery.Conflict: exitConflict,
	orrery.Unavailable: exitUnavailable, orrery.Unknown: exitUnknown,
}

// version is set by the linker in packages and the image.
var version string

func release() string { return usage.Release(version) }

// versionLine is the output of orrery version and orrery --version.
func versionLine() string {
	return fmt.Sprintf("orrery %s (%s, %s/%s, time zones %s)\n",
		release(), runtime.Version(), runtime.GOOS, runtime.GOARCH, orrery.ZoneRelease())
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version",
		Args:  checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			fmt.Fprint(cmd.OutOrStdout(), versionLine())
			return nil
		},
	}
}
