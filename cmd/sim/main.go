// Command sim runs scenarios: it simulates a cluster in one goroutine on a virtual clock,
// injects the scenario's faults and checks the promises. The same seed gives the same run on
// every machine.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
)

// Exit codes. Scripts can rely on them instead of the output.
const (
	exitKept             = 0
	exitBroken           = 1 // also if stopped early: promises that were not checked are not kept
	exitUsage            = 2
	exitNotDeterministic = 3
)

// These errors end a command without a message, because its output already explains them.
var (
	errBroken           = errors.New("a promise was broken")
	errNotDeterministic = errors.New("the same seed gave two different runs")
	errHelped           = errors.New("no command")
)

// stopped is the error of an interrupted command. all is 0 if the total is unknown.
type stopped struct{ done, all int }

func (s stopped) Error() string {
	if s.all == 0 {
		return fmt.Sprintf("stopped after %s", printer.Plural(s.done, "run"))
	}
	return fmt.Sprintf("stopped after %d of %d runs", s.done, s.all)
}

// exitError returns the error for a command that completed done of all runs.
func exitError(done, all int, broken bool) error {
	switch {
	case done < all:
		return stopped{done, all}
	case broken:
		return errBroken
	}
	return nil
}

func main() {
	tuneGC()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal kills the process
	os.Exit(execute(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// execute runs a command line and returns the exit code. It returns soon after ctx is cancelled or a write to
// stdout fails.
func execute(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return exitCode(usage.Execute(ctx, rootCommand(), args, stdin, stdout, stderr), stderr)
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "sim",
		Short: "Deterministic simulator for Orrery clusters",
		Long: "sim simulates an Orrery cluster: it runs the production scheduler on a virtual clock, injects faults\n" +
			"and checks the results. A scenario is a text file that describes the cluster, its jobs and the\n" +
			"faults. A promise is a property that must hold in every run. The same scenario and seed give the same\n" +
			"run, byte for byte.\n\n" +
			"Exit codes: 0 all promises were kept, 1 a promise was broken or the run was interrupted, 2 usage\n" +
			"error, 3 the same seed gave two different runs.",
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cmd.SetOut(cmd.ErrOrStderr())
			return errors.Join(errHelped, cmd.Help())
		},
	}
	root.CompletionOptions.HiddenDefaultCmd = true
	root.Version = usage.Release(version)
	root.SetVersionTemplate(versionLine())
	usage.SetFlagList(root, 0)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return usage.FlagError(cmd, err) })
	root.AddCommand(
		runCommand(), listCommand(), showCommand(), checkCommand(), traceCommand(), replayCommand(),
		exploreCommand(), randomCommand(), campaignCommand(), coverageCommand(), pairsCommand(), decisionsCommand(),
		mutantsCommand(),
	)
	root.AddCommand(shrinkCommand(), causeCommand(), diffCommand(), reportCommand(), compareCommand(), versionCommand())
	return root
}

func exitCode(err error, stderr io.Writer) int {
	switch {
	case err == nil:
		return exitKept
	case errors.Is(err, errBroken):
		return exitBroken
	case errors.Is(err, errNotDeterministic):
		return exitNotDeterministic
	case errors.Is(err, errHelped):
		return exitUsage
	}
	fmt.Fprintln(stderr, err)
	if errors.As(err, new(stopped)) {
		return exitBroken
	}
	return exitUsage
}

// version is set by the linker in packages and campaigns.
var version string

// versionLine is the output of sim version and sim --version.
func versionLine() string {
	return fmt.Sprintf("sim %s (%s, %s/%s)\n", usage.Release(version), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprint(cmd.OutOrStdout(), versionLine())
			return err
		},
	}
}

// A world keeps about ten megabytes and allocates hundreds per second. Letting the heap grow to nine
// times the live data saves most garbage collection. The limit is for the few worlds that keep a
// gigabyte.
const (
	heapGrowth = 800 // percent
	heapLimit  = 4 << 30
)

// tuneGC configures the garbage collector. Settings from the environment take precedence.
func tuneGC() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(heapGrowth)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(heapLimit)
	}
}

// programName returns the command that runs this program again.
func programName() string {
	info, _ := debug.ReadBuildInfo()
	return programNameOf(os.Args[0], info)
}

// programNameOf returns the path the program was started with. Binaries of go run are in Go's
// cache or already removed, so for those it returns the go run command: of a release,
// which has a checksum, or of this checkout.
func programNameOf(file string, info *debug.BuildInfo) string {
	switch {
	case !strings.Contains(filepath.ToSlash(file), "/go-build"):
		return file
	case info != nil && info.Main.Sum != "":
		return "go run " + info.Path + "@" + info.Main.Version
	}
	return runInCheckout
}

const runInCheckout = "go run ./cmd/sim"
