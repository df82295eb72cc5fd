package benchcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/bench"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// chaosFlags has the flags of chaos that are not in bench.Options.
type chaosFlags struct {
	bench.Chaos
	broken     map[string]*string // for each kind of fault, the command that causes it
	heal       string
	containers string
	to         connect.Flags
	settings   []string
	compare    string
	yes        bool
	dryRun     bool
	output     output.Flags
}

func chaosCommand() *cobra.Command {
	var o bench.Options
	c := chaosFlags{broken: map[string]*string{}}
	cmd := &cobra.Command{
		Use:   "chaos",
		Short: "Inject faults into a cluster, and count lost, duplicated and late executions",
		Long: "Break one member at a time while jobs run, and report which due times were lost or duplicated and how late\n" +
			"the others were. With --addr, break a running Orrery or Dkron cluster, using your commands or Docker.\n" +
			"Otherwise, start a cluster on loopback.\n\n" +
			"The command prints its plan first. With --addr, it asks for confirmation on a terminal. It refuses a\n" +
			"cluster without a quorum and never breaks a member that the quorum needs. On exit, including Ctrl-C, it\n" +
			"heals the member and deletes the test jobs. If the command is killed, the test jobs expire, and the last\n" +
			"line of output says how to heal the member.",
		Example: "  orrery bench chaos\n" +
			"  orrery bench chaos --addr http://s1:8080 --kill 'ssh {{.Member}} sudo systemctl kill -s KILL orrery' \\\n" +
			"      --heal 'ssh {{.Member}} sudo systemctl start orrery'\n" +
			"  orrery bench chaos --addr http://127.0.0.1:8080 --sink 172.17.0.1:0 --containers 'orrery-{{.Member}}-1' -o json > before.json\n" +
			"  orrery bench chaos --addr http://dkron:8080 --sink 172.17.0.1:0 --containers 'dkron-{{.Member}}-1' --compare before.json",
		Args: command.CheckArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runChaos(cmd, o, c) },
	}
	c.to.AddTo(cmd)
	f := cmd.Flags()
	_ = f.MarkHidden("patience")
	f.Lookup("addr").Usage = "API URL of the running cluster to break (default: start one)"
	for fault, effect := range map[string]string{
		bench.Kill:  "kills a member's agent",
		bench.Pause: "freezes a member",
		bench.Cut:   "isolates a member from the others",
		bench.Slow:  "slows down a member or its links",
	} {
		c.broken[fault] = f.String(fault, "", "command that "+effect+"; {{.Member}} is the member's name")
	}
	f.StringVar(&c.heal, "heal", "", "command that undoes the fault {{.Fault}}")
	f.StringVar(
		&c.containers,
		"containers",
		"",
		"use docker instead of commands: the name of a member's container, with {{.Member}}",
	)
	f.StringSliceVar(
		&c.Members, "members", nil, "break only these members (default: every member that the quorum can spare)",
	)
	f.DurationVar(&c.For, "duration", 5*time.Minute, "total duration")
	f.DurationVar(&c.Down, "for", 10*time.Second, "how long each member stays broken")
	f.DurationVar(&c.Every, "every", 15*time.Second, "pause between a recovery and the next fault")
	f.IntVar(&c.Rate, "rate", 10, "executions due per second")
	f.Uint64Var(&c.Seed, "seed", 1, "seed for choosing members and faults")
	f.StringVar(&o.Sink, "sink", "", "host:port to listen on for the jobs' calls; members must reach it (default: the local address that routes to --addr)")
	f.StringVar(
		&c.compare, "compare", "", "show the results next to those of an earlier measurement, a file written with -o json",
	)
	f.BoolVar(&c.dryRun, "dry-run", false, "only show what would be done")
	f.BoolVarP(&c.yes, "yes", "y", false, "do not ask for confirmation")
	f.IntVar(&o.Servers, "servers", 3, "number of servers to start")
	f.StringVar(&o.Dir, "dir", "", "folder for the cluster's data (default: the system's temporary folder)")
	f.StringArrayVar(&c.settings, "set", nil, "key=value for the members' configuration; repeatable")
	c.output.AddTo(cmd, false)
	return cmd
}

// breaker returns the means to inject faults into a running cluster: the user's commands, or Docker. It returns nil if
// remote is false, because the benchmark then starts the members and breaks them itself.
func (c chaosFlags) breaker(remote bool) (bench.Breaker, error) {
	commands := map[string]string{}
	for fault, command := range c.broken {
		if *command != "" {
			commands[fault] = *command
		}
	}
	own := len(commands) > 0 || c.heal != ""
	switch {
	case !remote && (own || c.containers != ""):
		return nil, exit.Usagef(
			"--kill, --pause, --cut, --slow, --heal and --containers need --addr, the API of the cluster to break",
		)
	case !remote:
		return nil, nil
	case own && c.containers != "":
		return nil, exit.Usagef("--containers cannot be combined with --kill, --pause, --cut, --slow or --heal")
	case c.containers != "":
		return bench.Containers(c.containers)
	case len(commands) == 0:
		return nil, exit.Usagef(
			"--addr needs a way to break members: --kill 'COMMAND {{.Member}}' and --heal, or --containers",
		)
	}
	return bench.Commands(commands, c.heal)
}

func runChaos(cmd *cobra.Command, o bench.Options, c chaosFlags) (err error) {
	switch {
	case c.output.Format != "table" && c.output.Format != "json":
		return exit.Usagef("--output %q: expected table or json", c.output.Format)
	case c.Rate < 1 || c.Rate > 1000:
		return exit.Usagef("--rate %d: expected 1 to 1000", c.Rate)
	case c.Down < time.Second || c.Every < time.Second || c.For < c.Down+c.Every:
		return exit.Usagef("--for and --every: expected at least 1s each, and together no more than --duration")
	}
	earlier, err := readEarlierResult(c.compare)
	if err != nil {
		return err
	}
	c.Breaker, err = c.breaker(c.to.Config.Address != "")
	if err != nil {
		return err
	}
	if c.to.Config.Address != "" {
		c.to.Config.CAFile = cmp.Or(c.to.Config.CAFile, text.Unquoted(os.Getenv("ORRERY_CA_FILE")))
		o.TLS, err = client.TLS(c.to.Config)
		if err != nil {
			return err
		}
	}
	o.Settings, err = parseMemberSettings(c.settings)
	if err != nil {
		return err
	}
	o.Token = tokenOrEnv(c.to.Config.Token)
	o.Addr = withScheme(c.to.Config.Address)
	o.Clients = 8
	o.Links = true
	o.Program, err = os.Executable()
	if err != nil {
		return err
	}
	if o.Addr == "" && o.Sink == "" {
		o.Sink = "127.0.0.1:0"
	}
	o.Say = func(format string, args ...any) {
		fmt.Fprintf(cmd.ErrOrStderr(), time.Now().Format(time.TimeOnly)+" "+format+"\n", args...)
	}
	ctx, done := untilHealed(cmd.Context(), o.Say)
	defer done()
	c.Agree = func(plan string) error { return c.confirm(cmd, plan) }
	result, failed := bench.New(o).Chaos(ctx, c.Chaos)
	if errors.Is(failed, errDryRun) {
		return nil
	}
	if len(result.Rows) == 0 {
		return failed
	}
	result.Former = earlier
	return errors.Join(failed, writeResult(cmd, c.output.Format, result))
}

var errDryRun = errors.New("nothing was done")

// confirm shows the plan and asks for confirmation.
func (c chaosFlags) confirm(cmd *cobra.Command, plan string) error {
	fmt.Fprintln(cmd.ErrOrStderr(), plan)
	if c.dryRun {
		return errDryRun
	}
	return prompt.Confirm(cmd, c.yes || c.to.Config.Address == "", "Inject these faults into the cluster?")
}

// untilHealed returns a context that ends with the first signal that would end the process. Until done is
// called, neither signals nor a closed pipe end the process, because that would leave the cluster broken.
func untilHealed(ctx context.Context, say func(format string, args ...any)) (_ context.Context, done func()) {
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGPIPE)
	go func() {
		for s := range signals {
			if s != syscall.SIGPIPE {
				cancel()
				say("%v: stopping once everything is healed and the jobs are deleted", s)
			}
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		close(signals)
		cancel()
	}
}

func readEarlierResult(path string) (*bench.Result, error) {
	if path == "" {
		return nil, nil
	}
	saved, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var earlier bench.Result
	if err := json.Unmarshal(saved, &earlier); err != nil || earlier.Measurement != "chaos" {
		return nil, exit.Usagef("--compare %s: expected the output of an earlier orrery bench chaos -o json", path)
	}
	earlier.Former = nil
	return &earlier, nil
}
