// Command sim runs scenarios: it simulates a cluster in one goroutine on a virtual clock,
// injects the scenario's faults and checks the promises. The same seed gives the same run on
// every machine.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/usage"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Exit codes. Scripts can rely on them instead of the output.
const (
	exitKept             = 0
	exitBroken           = 1 // also if stopped early: promises that were not checked are not kept
	exitUsage            = 2
	exitNotDeterministic = 3
)

// These errors end a command without a further message, because its output already explains
// them. For errHelped that output is the list of commands.
var (
	errBroken           = errors.New("a promise was broken")
	errNotDeterministic = errors.New("the same seed gave two different runs")
	errHelped           = errors.New("no command")
)

// stopped ends a command that was interrupted. All is 0 if the total is unknown.
type stopped struct{ done, all int }

func (s stopped) Error() string {
	if s.all == 0 {
		return fmt.Sprintf("stopped: %s were done", plural(s.done, "run"))
	}
	return fmt.Sprintf("stopped: %d of %d runs were done", s.done, s.all)
}

// ending is how a command ends that has done some of all its runs.
func ending(done, all int, broken bool) error {
	switch {
	case done < all:
		return stopped{done, all}
	case broken:
		return errBroken
	}
	return nil
}

func main() {
	tune()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal kills the process
	os.Exit(execute(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// execute runs the command line args and returns the exit code. It returns soon after ctx
// ends, or after stdout can no longer be written.
func execute(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return exitCode(usage.Execute(ctx, rootCommand(), args, stdin, stdout, stderr), stderr)
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "sim",
		Short: "Run simulated clusters that a seed can replay",
		Long: "sim runs scenarios: simulated clusters of production actors, on a virtual clock, with\n" +
			"faults. The same seed gives the same run, byte for byte.\n\n" +
			"Exit codes: 0 all promises kept, 1 a promise broken or the run stopped, 2 usage error,\n3 not deterministic.",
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
	root.SetFlagErrorFunc(usage.FlagError)
	root.AddCommand(runCommand(), listCommand(), showCommand(), checkCommand(), traceCommand(), replayCommand(), exploreCommand(), randomCommand(), campaignCommand(), coverageCommand(), mutantsCommand())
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

// version is set by the linker if a build has another version than its sources.
var version string

// versionLine is the output of sim version and sim --version.
func versionLine() string {
	return fmt.Sprintf("sim %s (%s, %s/%s)\n", usage.Release(version), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show which release this is",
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

// tune configures the garbage collector. Settings from the environment take precedence.
func tune() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(heapGrowth)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(heapLimit)
	}
}

// called returns the command that runs this program again.
func called() string {
	info, _ := debug.ReadBuildInfo()
	return calledAs(os.Args[0], info)
}

// calledAs returns the path the program was started with. Binaries of go run are in Go's
// cache or already removed, so for those it returns the go run command: of a release,
// which has a checksum, or of this checkout.
func calledAs(file string, info *debug.BuildInfo) string {
	switch {
	case !strings.Contains(filepath.ToSlash(file), "/go-build"):
		return file
	case info != nil && info.Main.Sum != "":
		return "go run " + info.Path + "@" + info.Main.Version
	}
	return "go run ./cmd/sim"
}

// watchBuild has another build of this program do the run, and reads its trace until see returns true.
func (p replay) watchBuild(ctx context.Context, see func(sim.Record) (enough bool)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var errs bytes.Buffer
	cmd := exec.CommandContext(ctx, p.build, "trace", stdin, "--seed", fmt.Sprint(p.seed), "--format", "json")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(scenario.Print(p.scenario)), &errs
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("--build: %w", err)
	}
	for d := json.NewDecoder(out); ; {
		var r jsonRecord
		if err := d.Decode(&r); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			cancel()
			_ = cmd.Wait() // it was ended
			return fmt.Errorf("--build %s: it prints no trace: %w", p.build, err)
		}
		if see(r.record()) {
			cancel()
			_ = cmd.Wait()
			return nil
		}
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("--build %s: %w: %s", p.build, err, firstLine(errs.String()))
	}
	return nil
}

// record returns the record that prints the same.
func (r jsonRecord) record() sim.Record {
	is := sim.Record{Step: r.Step, Cause: r.Cause, At: time.Duration(r.AtNs), Member: r.Member, Actor: r.Actor, What: r.What}
	for k := sim.Delivered; k <= sim.Said; k++ {
		if k.String() == r.Kind {
			is.Kind = k
		}
	}
	if r.Text != "" {
		is.Data = r.Text
	}
	return is
}
