package benchcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/bench"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/store"
)

// benchFlags has the flags of bench that are not in bench.Options.
type benchFlags struct {
	output.Flags
	beside string
	rounds int
}

// Command returns `orrery bench`, which measures a cluster. It fails on other systems than Linux.
func Command() *cobra.Command {
	var o bench.Options
	var flags benchFlags
	var settings []string
	cmd := &cobra.Command{
		Use:   "bench [measurement …]",
		Short: "Measure the performance of a cluster",
		Long: "Start clusters on loopback, put load on them through the API, and report the results. With --addr,\n" +
			"measure a running cluster instead: bench creates jobs named bench-… there and deletes them afterwards.\n" +
			"Ctrl-C stops it and shows the results so far.\n\n" +
			"A long load of executions is also reported in 10 s windows: the start delay, the CPU time of agents and\n" +
			"supervisors per call, the leader's memory, and new connections. The table shows up to 15 windows, and\n" +
			"JSON all of them. The \"worst\" window combines the worst value of each figure.\n\n" +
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
			o.Settings, err = parseMemberSettings(settings)
			if err != nil {
				return err
			}
			return runBench(cmd, o, flags, chosen)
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
	f.StringVar(&flags.beside, "beside", "",
		"path of another orrery program to measure alternately; shows both results and their ratios")
	f.IntVar(&flags.rounds, "rounds", 1, "how many times to run each measurement; shows the medians")
	f.StringVar(
		(*string)(&o.Call),
		"call",
		string(bench.HTTPGet),
		"what the jobs send: http-get, https-post (JSON over HTTP/1.1, with a verified certificate), "+
			"keep-alive-post (the same with keepAlive) or h2-post (JSON over HTTP/2)",
	)
	f.IntVar(&o.Response, "response-bytes", 0, "size of the response to each call, up to 1048576")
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
		"for executions: repeat each load with an archive on a fake S3 server, and again with an S3 server that hangs",
	)
	f.IntVar(&o.Kills, "kills", 20, "number of leaders to kill or stop")
	f.IntVar(&o.Idle, "idle", 0, "number of idle jobs in the cluster during failovers")
	f.IntSliceVar(&o.Jobs, "jobs", []int{1_000, 10_000, 100_000}, "for scale: numbers of jobs")
	f.IntVar(
		&o.Bookings,
		"bookings",
		100_000,
		"for bookings: number of waiting bookings; a cluster holds at most a million, including the load's bookings",
	)
	flags.AddTo(cmd, false)
	cmd.AddCommand(chaosCommand())
	return cmd
}

// tokenOrEnv returns the given token, or the one from the environment.
func tokenOrEnv(given string) string {
	return cmp.Or(text.Unquoted(given), text.Unquoted(os.Getenv("ORRERY_TOKEN")))
}

// withScheme adds a missing scheme to the URL of an API.
func withScheme(given string) string {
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

// chooseMeasurements returns the named measurements, or all possible ones if names is empty or has "all". remote says
// that the target is a running cluster, whose members the benchmark cannot start or stop.
func chooseMeasurements(names []string, remote bool) (chosen []bench.Measurement, err error) {
	all := len(names) == 0 || slices.Contains(names, "all")
	for _, name := range names {
		if name != "all" && !slices.Contains(benchNames(), name) {
			return nil, exit.Usagef(
				"measurement %q: expected one of %s, or all", name, strings.Join(benchNames(), ", "),
			)
		}
	}
	for _, m := range bench.Measurements {
		switch named := slices.Contains(names, m.Name); {
		case named && remote && !m.Remote:
			return nil, exit.Usagef(
				"measurement %s starts and stops members: it cannot be combined with --addr", m.Name,
			)
		case named, all && m.Name != "lateness" && (m.Remote || !remote):
			// "all" leaves out the measurement lateness, because the measurement executions begins with it.
			chosen = append(chosen, m)
		}
	}
	return chosen, nil
}

func parseMemberSettings(lines []string) (map[string]any, error) {
	all := map[string]any{}
	for _, line := range lines {
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, exit.Usagef("--set %q: expected key=value", line)
		}
		all[key] = value
	}
	return all, nil
}

// runBench runs the measurements and prints each result as soon as it is known.
func runBench(cmd *cobra.Command, o bench.Options, flags benchFlags, chosen []bench.Measurement) (err error) {
	if flags.Format != "table" && flags.Format != "json" {
		return exit.Usagef("--output %q: expected table or json", flags.Format)
	}
	if o.Servers < 1 || o.Clients < 1 || o.Kills < 1 || o.Idle < 0 || o.Duration < time.Second {
		return exit.Usagef("expected at least 1 for --servers, --clients and --kills, at least 0 for --idle, " +
			"and at least 1s for --duration")
	}
	if slices.ContainsFunc(slices.Concat(o.Rates, o.Jobs, []int{o.Bookings}), func(n int) bool { return n < 1 }) {
		return exit.Usagef("--rate, --jobs and --bookings: expected numbers from 1")
	}
	if o.Response < 0 || o.Response > 1<<20 {
		return exit.Usagef("--response-bytes %d: expected 0 to 1048576", o.Response)
	}
	if o.Archive &&
		(o.Addr != "" ||
			!slices.ContainsFunc(chosen, func(m bench.Measurement) bool { return m.Name == "executions" })) {
		return exit.Usagef("--archive needs the measurement executions, and cannot be combined with --addr")
	}
	if slices.ContainsFunc(o.Jobs, func(n int) bool { return n > store.MaxJobs }) {
		return exit.Usagef("--jobs: expected at most %d, the limit of a cluster", store.MaxJobs)
	}
	if flags.rounds < 1 {
		return exit.Usagef("--rounds %d: expected at least 1", flags.rounds)
	}
	if err := checkBenchCall(o, chosen); err != nil {
		return err
	}
	if flags.beside != "" {
		flags.beside, err = programPath("--beside", flags.beside, o.Addr != "")
		if err != nil {
			return err
		}
	}
	o.Program, err = programPath("--program", o.Program, o.Addr != "")
	if err != nil {
		return err
	}
	o.Token, o.Addr = tokenOrEnv(o.Token), withScheme(o.Addr)
	o.Say = func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), format+"\n", args...) }
	b := bench.New(o)
	for _, m := range chosen {
		result, failed := b.Rounds(cmd.Context(), m, flags.rounds, flags.beside)
		if err = errors.Join(failed, writeResult(cmd, flags.Format, result)); err != nil || cmd.Context().Err() != nil {
			return err
		}
	}
	return nil
}

// checkBenchCall validates --call, the kind of HTTP request that the benchmark's jobs send. The HTTPS kinds need
// members that the benchmark starts, and measurements that send requests.
func checkBenchCall(o bench.Options, chosen []bench.Measurement) error {
	switch {
	case o.Call == bench.HTTPGet:
		return nil
	case !o.Call.Secure():
		return exit.Usagef("--call %q: expected %s, %s, %s or %s",
			o.Call, bench.HTTPGet, bench.HTTPSPost, bench.KeepAlivePost, bench.H2Post)
	case o.Addr != "":
		return exit.Usagef("--call %s cannot be combined with --addr: "+
			"only members that bench starts trust its certificate",
			o.Call)
	}
	for _, m := range chosen {
		if !m.Calls {
			return exit.Usagef("--call %s: %s makes no calls: expected measurements such as executions or burst",
				o.Call, m.Name)
		}
	}
	return nil
}

// programPath returns the absolute path of the orrery program that a flag names, or of the running program if given is
// empty. The flag is refused if remote is set, since the members of a running cluster are not started here.
func programPath(flag, given string, remote bool) (string, error) {
	if given == "" {
		return os.Executable()
	}
	if remote {
		return "", exit.Usagef("%s is for the members that bench starts: it cannot be combined with --addr", flag)
	}
	path, err := exec.LookPath(given)
	if err != nil {
		return "", exit.Usagef("%s: expected the path of an orrery program: %v", flag, err)
	}
	return filepath.Abs(path)
}

func writeResult(cmd *cobra.Command, format string, result bench.Result) error {
	if format == "json" {
		return output.WriteJSON(cmd.OutOrStdout(), result)
	}
	return result.WriteText(cmd.OutOrStdout())
}
