package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/bench"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/store"
)

// benchFlags has the flags of bench that are not in bench.Options.
type benchFlags struct {
	outputFlags
	beside string
	rounds int
}

func benchCommand() *cobra.Command {
	var o bench.Options
	var s benchFlags
	var settings []string
	cmd := &cobra.Command{
		Use:   "bench [measurement …]",
		Short: "Measure the performance of a cluster",
		Long: "Start clusters on loopback, put load on them through the API, and report the results. With --addr,\n" +
			"measure a running cluster instead: bench creates jobs named bench-… there and deletes them afterwards.\n" +
			"Ctrl-C stops it and shows the results so far.\n\n" +
			"A long load of executions is also shown in windows of 10 s: the start delay, the CPU time of agents and\n" +
			"supervisors for each call, the leader's memory, and new connections. The table has up to 15 windows, and\n" +
			"JSON has all. The worst window has the worst value of each figure.\n\n" +
			benchHelp(),
		Example: "  orrery bench lateness\n  orrery bench executions --rate 500 --duration 30s\n" +
			"  orrery bench burst --call https-post --beside ./orrery-before --rounds 3\n" +
			"  orrery bench scale --jobs 1000000 --program ./orrery-before\n  orrery bench writes --addr http://10.0.0.5:8080",
		ValidArgs: append(benchNames(), "all"),
		RunE: func(cmd *cobra.Command, args []string) error {
			chosen, err := chooseMeasurements(args, o.Addr != "")
			if err != nil {
				return err
			}
			o.Settings, err = settingsOf(settings)
			if err != nil {
				return err
			}
			return runBench(cmd, o, s, chosen)
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.Servers, "servers", 3, "number of servers to start")
	f.StringVar(&o.Dir, "dir", "", "folder for the clusters' data (default: the system's temporary folder)")
	f.StringArrayVar(&settings, "set", nil, "key=value for the members' configuration; repeatable")
	f.StringVar(
		&o.Program,
		"program",
		"",
		"path of the orrery program that the members run, to compare releases (default: this one)",
	)
	f.StringVar(&s.beside, "beside", "", "path of another orrery program to measure in turns; shows both, and their ratios")
	f.IntVar(&s.rounds, "rounds", 1, "how often to run each measurement; shows the medians")
	f.StringVar(
		(*string)(&o.Call),
		"call",
		string(bench.HTTPGet),
		"what the jobs send: http-get, https-post (JSON over HTTP/1.1, with a verified certificate), "+
			"keep-alive-post (the same with keepAlive) or h2-post (JSON over HTTP/2)",
	)
	f.BoolVar(&o.Keep, "keep", false, "keep the clusters' data")
	f.StringVar(
		&o.Addr, "addr", "", "API URL of a running cluster to measure instead: writes, executions and lateness only",
	)
	f.StringVar(&o.Token, "token", "", "API token (default: ORRERY_TOKEN)")
	f.StringVar(&o.Sink, "sink", "127.0.0.1:0", "host:port to listen on for the jobs' calls; members must reach it")
	f.IntVar(&o.Clients, "clients", 32, "number of concurrent clients")
	f.DurationVar(&o.Duration, "duration", time.Minute, "duration of each load")
	f.IntSliceVar(&o.Rates, "rate", nil, "executions due per second, one load after another (default: 100,1000,2000; for shell 100,200,400,800; for burst 400,800,1200; for calendar and lock 1000; for bookings 200; for remote, 500 workers)")
	f.BoolVar(
		&o.Archive,
		"archive",
		false,
		"for executions: repeat each load with an archive on a stand-in for S3, and with one that hangs",
	)
	f.IntVar(&o.Kills, "kills", 20, "number of leaders to kill or stop")
	f.IntVar(&o.Idle, "idle", 0, "number of idle jobs in the cluster during failovers")
	f.IntSliceVar(&o.Jobs, "jobs", []int{1_000, 10_000, 100_000}, "job counts for scale")
	f.IntVar(
		&o.Bookings,
		"bookings",
		100_000,
		"number of bookings that wait, for bookings; with those of the load, a cluster holds a million",
	)
	s.addFlags(cmd, false)
	cmd.AddCommand(chaosCommand())
	return cmd
}

// tokenOr returns the given token, or the one from the environment.
func tokenOr(given string) string {
	return cmp.Or(text.Unquoted(given), text.Unquoted(os.Getenv("ORRERY_TOKEN")))
}

// addressOf adds a missing scheme to the URL of an API.
func addressOf(given string) string {
	given = strings.TrimSuffix(given, "/")
	if given != "" && !strings.Contains(given, "://") {
		return "http://" + given
	}
	return given
}

func benchNames() (names []string) {
	for _, m := range bench.Measurements {
		names = append(names, m.Name)
	}
	return names
}

func benchHelp() string {
	text := "Measurements (default: all):\n"
	for _, m := range bench.Measurements {
		text += fmt.Sprintf("  %-12s%s\n", m.Name, m.About)
	}
	return strings.TrimSuffix(text, "\n")
}

// chooseMeasurements returns the named measurements, or all that are possible. remote means a running cluster.
func chooseMeasurements(names []string, remote bool) (chosen []bench.Measurement, err error) {
	all := len(names) == 0 || slices.Contains(names, "all")
	for _, name := range names {
		if name != "all" && !slices.Contains(benchNames(), name) {
			return nil, usagef("measurement %q: expected one of %s, or all", name, strings.Join(benchNames(), ", "))
		}
	}
	for _, m := range bench.Measurements {
		switch named := slices.Contains(names, m.Name); {
		case named && remote && !m.Remote:
			return nil, usagef("measurement %s starts and stops members: it cannot be combined with --addr", m.Name)
		case named, all && m.Name != "lateness" && (m.Remote || !remote): // lateness is the first part of executions
			chosen = append(chosen, m)
		}
	}
	return chosen, nil
}

func settingsOf(lines []string) (map[string]any, error) {
	all := map[string]any{}
	for _, line := range lines {
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, usagef("--set %q: expected key=value", line)
		}
		all[key] = value
	}
	return all, nil
}

// runBench runs the measurements and prints each result as soon as it is known.
func runBench(cmd *cobra.Command, o bench.Options, s benchFlags, chosen []bench.Measurement) (err error) {
	if s.format != "table" && s.format != "json" {
		return usagef("--output %q: expected table or json", s.format)
	}
	if o.Servers < 1 || o.Clients < 1 || o.Kills < 1 || o.Idle < 0 || o.Duration < time.Second {
		return usagef("--servers, --clients, --kills, --idle and --duration: expected at least 1, 1, 1, 0 and 1s")
	}
	if slices.ContainsFunc(slices.Concat(o.Rates, o.Jobs, []int{o.Bookings}), func(n int) bool { return n < 1 }) {
		return usagef("--rate, --jobs and --bookings: expected numbers from 1")
	}
	if o.Archive &&
		(o.Addr != "" ||
			!slices.ContainsFunc(chosen, func(m bench.Measurement) bool { return m.Name == "executions" })) {
		return usagef("--archive: expected the measurement executions, without --addr")
	}
	if slices.ContainsFunc(o.Jobs, func(n int) bool { return n > store.MaxJobs }) {
		return usagef("--jobs: expected at most %d, the limit of a cluster", store.MaxJobs)
	}
	if s.rounds < 1 {
		return usagef("--rounds %d: expected at least 1", s.rounds)
	}
	if err := checkBenchCall(o, chosen); err != nil {
		return err
	}
	if s.beside != "" {
		s.beside, err = programOr("--beside", s.beside, o.Addr != "")
		if err != nil {
			return err
		}
	}
	o.Program, err = programOr("--program", o.Program, o.Addr != "")
	if err != nil {
		return err
	}
	o.Token, o.Addr = tokenOr(o.Token), addressOf(o.Addr)
	o.Say = func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), format+"\n", args...) }
	b := bench.New(o)
	for _, m := range chosen {
		result, failed := b.Rounds(cmd.Context(), m, s.rounds, s.beside)
		if err = errors.Join(failed, writeResult(cmd, s.format, result)); err != nil || cmd.Context().Err() != nil {
			return err
		}
	}
	return nil
}

// checkBenchCall refuses a kind of call that one of the measurements cannot make.
func checkBenchCall(o bench.Options, chosen []bench.Measurement) error {
	switch {
	case o.Call == bench.HTTPGet:
		return nil
	case !o.Call.Secure():
		return usagef("--call %q: expected %s, %s, %s or %s",
			o.Call, bench.HTTPGet, bench.HTTPSPost, bench.KeepAlivePost, bench.H2Post)
	case o.Addr != "":
		return usagef("--call %s cannot be combined with --addr: only members that bench starts trust its certificate",
			o.Call)
	}
	for _, m := range chosen {
		if !m.Calls {
			return usagef("--call %s: %s makes no calls: expected measurements such as executions or burst",
				o.Call, m.Name)
		}
	}
	return nil
}

// programOr returns the absolute path of the given program, or of this one. remote means a running cluster.
func programOr(flag, given string, remote bool) (string, error) {
	if given == "" {
		return os.Executable()
	}
	if remote {
		return "", usagef("%s is for the members that bench starts: it cannot be combined with --addr", flag)
	}
	path, err := exec.LookPath(given)
	if err != nil {
		return "", usagef("%s: expected the path of an orrery program: %v", flag, err)
	}
	return filepath.Abs(path)
}

func writeResult(cmd *cobra.Command, format string, result bench.Result) error {
	if format == "json" {
		return writeJSON(cmd.OutOrStdout(), result)
	}
	return result.WriteText(cmd.OutOrStdout())
}

// chaosFlags has the flags of chaos that are not in bench.Options.
type chaosFlags struct {
	bench.Chaos
	broken     map[string]*string // commands, by fault
	heal       string
	containers string
	to         connection
	settings   []string
	compare    string
	yes        bool
	dryRun     bool
	output     outputFlags
}

func chaosCommand() *cobra.Command {
	var o bench.Options
	c := chaosFlags{broken: map[string]*string{}}
	cmd := &cobra.Command{
		Use:   "chaos",
		Short: "Inject faults into a cluster, and count lost, duplicated and late runs",
		Long: "Break one member at a time while jobs run, and report which due times were lost or duplicated and how\n" +
			"late the others were. It can break a running Orrery or Dkron cluster, using your commands or Docker;\n" +
			"without --addr it starts a cluster on loopback.\n\n" +
			"It prints its plan first, and asks for confirmation on a terminal. It refuses a cluster without a\n" +
			"quorum and never breaks a member that the quorum needs. On exit, including Ctrl-C, it heals the member\n" +
			"and deletes its jobs. If it is killed, its jobs expire, and its last line says how to heal the member.",
		Example: "  orrery bench chaos\n" +
			"  orrery bench chaos --addr http://s1:8080 --kill 'ssh {{.Member}} sudo systemctl kill -s KILL orrery' \\\n" +
			"      --heal 'ssh {{.Member}} sudo systemctl start orrery'\n" +
			"  orrery bench chaos --addr http://127.0.0.1:8080 --sink 172.17.0.1:0 --containers 'orrery-{{.Member}}-1' -o json > before.json\n" +
			"  orrery bench chaos --addr http://dkron:8080 --sink 172.17.0.1:0 --containers 'dkron-{{.Member}}-1' --compare before.json",
		Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runChaos(cmd, o, c) },
	}
	c.to.addFlags(cmd)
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
	c.output.addFlags(cmd, false)
	return cmd
}

// breaker returns what breaks the members of a running cluster, or nil for a cluster that chaos starts.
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
		return nil, usagef(
			"--kill, --pause, --cut, --slow, --heal and --containers need --addr, the API of the cluster to break",
		)
	case !remote:
		return nil, nil
	case own && c.containers != "":
		return nil, usagef("--containers cannot be combined with commands")
	case c.containers != "":
		return bench.Containers(c.containers)
	case len(commands) == 0:
		return nil, usagef(
			"--addr needs a way to break members: --kill 'COMMAND {{.Member}}' and --heal, or --containers",
		)
	}
	return bench.Commands(commands, c.heal)
}

func runChaos(cmd *cobra.Command, o bench.Options, c chaosFlags) (err error) {
	switch {
	case c.output.format != "table" && c.output.format != "json":
		return usagef("--output %q: expected table or json", c.output.format)
	case c.Rate < 1 || c.Rate > 1000:
		return usagef("--rate %d: expected 1 to 1000", c.Rate)
	case c.Down < time.Second || c.Every < time.Second || c.For < c.Down+c.Every:
		return usagef("--for and --every: expected at least 1s each, and together no more than --duration")
	}
	earlier, err := readEarlierResult(c.compare)
	if err != nil {
		return err
	}
	c.Breaker, err = c.breaker(c.to.cfg.Address != "")
	if err != nil {
		return err
	}
	if c.to.cfg.Address != "" {
		c.to.cfg.CAFile = cmp.Or(c.to.cfg.CAFile, text.Unquoted(os.Getenv("ORRERY_CA_FILE")))
		o.TLS, err = client.TLS(c.to.cfg)
		if err != nil {
			return err
		}
	}
	o.Settings, err = settingsOf(c.settings)
	if err != nil {
		return err
	}
	o.Token = tokenOr(c.to.cfg.Token)
	o.Addr = addressOf(c.to.cfg.Address)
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
	return errors.Join(failed, writeResult(cmd, c.output.format, result))
}

var errDryRun = errors.New("nothing was done")

// confirm shows the plan and asks for confirmation.
func (c chaosFlags) confirm(cmd *cobra.Command, plan string) error {
	fmt.Fprintln(cmd.ErrOrStderr(), plan)
	if c.dryRun {
		return errDryRun
	}
	return confirm(cmd, c.yes || c.to.cfg.Address == "", "Break it?")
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
		return nil, usagef("--compare %s: expected the output of an earlier run with -o json", path)
	}
	earlier.Former = nil
	return &earlier, nil
}
