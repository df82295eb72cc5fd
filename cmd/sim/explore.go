package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/search"
)

type exploreFlags struct {
	workFlags
	set       string
	seeds     sweepFlag
	duration  time.Duration
	first     bool
	cover     bool
	guided    bool
	out       string
	decisions string // the file that counts them; "": they are not counted
}

var failuresFolder = filepath.Join("out", "failures")

func exploreCommand() *cobra.Command {
	var f exploreFlags
	cmd := &cobra.Command{
		Use:   "explore [SCENARIO…]",
		Short: "Run scenarios with many seeds and group the failures",
		Long: "Run each scenario with many seeds, and report each kind of failure once: the promise, the job and how\n" +
			"the promise broke. For each kind, write a scenario file with the seed that fails in the fewest steps.\n\n" +
			"A summary is printed after the last seed, at the time limit, or on Ctrl-C. Without --seeds, each\n" +
			"scenario runs with its own seeds. With --for and no --seeds, new seeds are tried until the time is\n" +
			"up.\n\n" +
			"Scenarios that must break a promise (must-break) are skipped; use sim mutants for those.\n\n" +
			guidedHelp,
		Example: "  sim explore scenarios/swarm --seeds 20000\n" +
			"  sim explore scenarios/ --for 10m --first\n" +
			"  sim explore scenarios/partition --guided --for 1h",
		Args: needScenarioOr(&f.set),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	addSetFlag(cmd, &f.set)
	cmd.Flags().Var(&f.seeds, "seeds", "number of seeds per scenario, or a range of seeds")
	cmd.Flags().DurationVar(&f.duration, "for", 0, "time limit, such as 10m; 0 for none")
	f.addJobs(cmd, "runs")
	cmd.Flags().BoolVar(&f.first, "first", false, "stop at the first failure")
	cmd.Flags().BoolVar(
		&f.cover, "cover", false, "also count the distinct reactions of actors (see sim coverage), "+
			"which is a little slower; implied by --guided",
	)
	f.addGuidance(cmd)
	cmd.Flags().StringVar(&f.out, "out", failuresFolder, `folder for files that reproduce failures; "" for none`)
	f.addFormat(cmd, "text, or json (one line per kind of failure, and a summary)", "text", "json")
	f.engine.add(cmd)
	return cmd
}

func (f *exploreFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.check(); err != nil {
		return err
	}
	w, scenarios, err := f.engine.preparePlain(cmd, args, f.set)
	if err != nil {
		return err
	}
	x := newExploration(f, w, cmd.OutOrStdout(), cmd.ErrOrStderr())
	runs := sweep{
		scenarios: scenarios,
		seeds:     f.seeds,
		endless:   f.duration > 0 && !f.seeds.set(),
		cover:     f.cover,
		runner:    w,
	}
	x.all = runs.count()
	err = x.search(cmd.Context(), func(ctx context.Context) error {
		if f.guided {
			return x.guide(ctx, w, search.New(scenarios, runs.firstSeed, w.check, 0))
		}
		return x.runAll(ctx, runs.jobs())
	})
	if err != nil {
		return err
	}
	return x.end(cmd.Context())
}

func (f *exploreFlags) check() error {
	switch {
	case f.duration < 0:
		return fmt.Errorf("--for %v: want a duration such as 10m", f.duration)
	case f.guided && f.out == "":
		return errors.New("--guided needs a folder in --out, " +
			"because the scenarios that it derives are saved nowhere else")
	case f.decisions != "" && f.engine.engine() != scenario.EngineModel:
		return errors.New("--decisions needs --engine model")
	}
	return f.workFlags.check()
}

// withTimeLimit returns a context that ends after the time limit.
func (f *exploreFlags) withTimeLimit(ctx context.Context) (context.Context, context.CancelFunc) {
	if f.duration == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, f.duration)
}

// exploration sums up many runs. Its size does not depend on their number.
type exploration struct {
	flags     *exploreFlags
	out, errs io.Writer
	progress  *printer.Progress
	started   time.Time
	all       int // runs to do; 0: unknown
	runs      int
	bad       int // runs that broke a promise
	virtual   time.Duration
	known     int // number of existing probes
	probes    map[string]uint64
	reaction  map[string]uint64
	judged    map[string]int // by promise
	faults    map[string]int // injected faults, by verb
	kept      int            // runs that a guided exploration builds on
	findings  findings
	decisions *decisionCount // nil if they are not counted
}

// progressInterval is the time between two progress lines when stderr is not a terminal.
const progressInterval = 10 * time.Second

func newExploration(f *exploreFlags, w runner, out, errs io.Writer) *exploration {
	return &exploration{
		flags:    f,
		known:    len(w.probes()),
		out:      out,
		errs:     errs,
		progress: printer.NewProgress(errs, progressInterval),
		started:  time.Now(),
		probes:   map[string]uint64{},
		reaction: map[string]uint64{},
		judged:   map[string]int{},
		faults:   map[string]int{},
		findings: findings{folder: f.out},
	}
}

// errFirstFailure ends an exploration at the first failure.
var errFirstFailure = errors.New("found the first failure")

// search calls work within the time limit, which begins once the simulator that counts decisions is built.
func (x *exploration) search(ctx context.Context, work func(context.Context) error) (err error) {
	if x.flags.decisions != "" {
		x.decisions, err = openDecisionCount(ctx, x.flags.decisions, x.errs)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, x.decisions.close()) }()
		x.started = time.Now()
	}
	ctx, cancel := x.flags.withTimeLimit(ctx)
	defer cancel()
	if err := work(ctx); err != errFirstFailure {
		return err
	}
	return nil
}

// run runs one job. It is called concurrently.
func (x *exploration) run(ctx context.Context, j job) *outcome {
	if x.decisions != nil {
		return x.decisions.run(ctx, j)
	}
	return runRecovering(ctx, j)
}

// runAll runs the jobs and records each result.
func (x *exploration) runAll(ctx context.Context, jobs iter.Seq[job]) error {
	for o := range runParallel(ctx, x.flags.jobs, jobs, x.run) {
		if err := x.add(o); err != nil {
			return err
		}
	}
	return nil
}

// add records a run, unless it was stopped.
func (x *exploration) add(o *outcome) error {
	switch {
	case o.err != nil:
		return fmt.Errorf("%s: seed %d: %w", title(o.scenario), o.seed, o.err)
	case o.bug == "" && o.result.Stopped:
		return nil
	}
	x.runs++
	if x.decisions != nil {
		x.decisions.Add(o.reached)
	}
	if o.bug == "" {
		x.virtual += o.result.Virtual
		addCounts(x.probes, o.result.Probes)
		addCounts(x.reaction, o.result.Reactions)
		for _, v := range o.result.Verdicts {
			x.judged[v.Promise] += v.Judged
		}
		for _, fault := range o.result.Schedule {
			x.faults[string(fault.Verb)]++
		}
	}
	failed := o.bug != "" || len(o.brokenPromises()) > 0
	if failed {
		x.bad++
	}
	fresh, err := x.findings.add(o)
	x.progress.Hide()
	if x.flags.format == "text" {
		for _, found := range fresh {
			x.printFinding(found)
		}
	}
	x.progress.Printf("%s", x.progressText())
	switch {
	case err != nil:
		return err
	case failed && x.flags.first:
		return errFirstFailure
	}
	return nil
}

func addCounts[N int | uint64](into, some map[string]N) {
	for name, n := range some {
		into[name] += n
	}
}

// printFinding prints a failure that occurred for the first time.
func (x *exploration) printFinding(found *finding) {
	fmt.Fprintf(x.out, "✗ %s\n", found.signature)
	fmt.Fprintf(x.out, "      %s, seed %d: %s\n", title(found.scenario), found.seed, found.evidence[0])
	if found.file != "" {
		fmt.Fprintf(x.out, "      %s\n", found.file)
	}
}

// failuresShown is how many kinds of failure the progress display lists.
const failuresShown = 8

// progressText returns the progress display: a line for all runs, and one for each of the most frequent
// kinds of failure.
func (x *exploration) progressText() string {
	of := ""
	if x.all > 0 {
		of = fmt.Sprintf(" of %d", x.all)
	}
	lines := []string{fmt.Sprintf("%d%s runs, %s: %s", x.runs, of, x.pace(), x.verdict())}
	often := slices.Clone(x.findings.all)
	slices.SortStableFunc(often, func(a, b *finding) int { return cmp.Compare(b.runs, a.runs) })
	for _, f := range often[:min(len(often), failuresShown)] {
		lines = append(lines, fmt.Sprintf("  %5d × %s  (seed %d)", f.runs, f.signature, f.seed))
	}
	return strings.Join(lines, "\n")
}

// pace describes the speed of the runs and what they reached.
func (x *exploration) pace() string {
	real := max(time.Since(x.started), time.Millisecond).Seconds()
	text := fmt.Sprintf("%.1f per second, %.1f virtual hours (%.0f×), %s",
		float64(x.runs)/real, x.virtual.Hours(), x.virtual.Seconds()/real, x.reached())
	if len(x.reaction) > 0 {
		text += ", " + printer.Plural(len(x.reaction), "reaction")
	}
	if x.decisions != nil {
		text += fmt.Sprintf(", %d of %d decisions", x.decisions.Reached(), len(x.decisions.Decisions))
	}
	if x.kept > 0 {
		text += ", " + printer.Plural(x.kept, "run") + " kept"
	}
	return text
}

func (x *exploration) reached() string {
	return fmt.Sprintf("%d of %d probes", len(x.probes), x.known)
}

// end prints the summary and returns the command's error.
func (x *exploration) end(ctx context.Context) error {
	x.progress.Hide()
	if x.flags.format == "json" {
		x.endJSON()
	} else {
		x.printSummary()
	}
	switch {
	case ctx.Err() != nil:
		return stopped{x.runs, x.all}
	case len(x.findings.all) > 0:
		return errBroken
	}
	return nil
}

func (x *exploration) printSummary() {
	if len(x.findings.all) > 0 {
		fmt.Fprintln(x.out)
	}
	for _, f := range x.findings.all {
		fmt.Fprintf(x.out, "✗ %d of %s: %s\n", f.runs, printer.Plural(x.runs, "run"), f.signature)
		fmt.Fprintf(x.out, "      fastest with seed %d of %s, %d steps; reproduce: %s\n",
			f.seed, title(f.scenario), f.steps, f.reproduceCommand())
	}
	if x.findings.more > 0 {
		fmt.Fprintf(x.out, "✗ and %s of other kinds, beyond the limit of %d\n",
			printer.Plural(x.findings.more, "failure"), maxFindings)
	}
	if x.decisions != nil {
		fmt.Fprintf(x.out, "to list the decisions that no run has taken: %s decisions %s\n", programName(), x.flags.decisions)
	}
	fmt.Fprintf(x.out, "%s in %s, %s: %s\n",
		printer.Plural(x.runs, "run"), time.Since(x.started).Round(time.Second/10), x.pace(), x.verdict())
}

func (x *exploration) verdict() string {
	if x.bad == 0 {
		return "every promise kept"
	}
	return fmt.Sprintf("%s broken in %s", printer.Plural(x.bad, "run"), printer.Plural(len(x.findings.all), "way"))
}

// reproduceCommand returns the command that reproduces a finding.
func (f *finding) reproduceCommand() string {
	if f.file != "" {
		return programName() + " run " + fileTitle(f.file) + f.runner.flags
	}
	return reproduceCommand(&outcome{job: job{scenario: f.scenario, seed: f.seed, runner: f.runner}})
}

// jsonFinding is the line for one kind of failure; jsonExploration is the summary.
type jsonFinding struct {
	Promise   string   `json:"promise"` // "simulator" for a bug in the simulator
	Title     string   `json:"title"`   // of the promise
	Job       string   `json:"job,omitempty"`
	Kind      string   `json:"kind"`
	Runs      int      `json:"runs"`
	Scenario  string   `json:"scenario"`
	Seed      uint64   `json:"seed"` // the fastest
	Steps     uint64   `json:"steps"`
	AtSeconds float64  `json:"at_seconds"` // virtual time of the first evidence
	Evidence  []string `json:"evidence"`
	File      string   `json:"file,omitempty"`
	Engine    string   `json:"engine"`
}

type jsonExploration struct {
	Runs           int      `json:"runs"`
	Broken         int      `json:"broken"`
	Failures       int      `json:"failures"` // number of kinds
	VirtualSeconds float64  `json:"virtual_seconds"`
	RealSeconds    float64  `json:"real_seconds"`
	SeedsPerSecond float64  `json:"seeds_per_second"`
	Probes         []string `json:"probes"` // reached
	ProbesKnown    int      `json:"probes_known"`
	Reactions      int      `json:"reactions"`      // with --cover or --guided
	Kept           int      `json:"kept,omitempty"` // with --guided: runs to build on

	// With --decisions: how many the runs in its file have taken, and how many there are.
	Decisions      int `json:"decisions,omitempty"`
	DecisionsKnown int `json:"decisions_known,omitempty"`

	Judged map[string]int    `json:"judged"` // number of checks by promise
	Titles map[string]string `json:"titles"` // by promise, where they differ from its name
	Faults map[string]int    `json:"faults"` // number of injections by fault
}

func (x *exploration) endJSON() {
	e := newEncoder(x.out)
	for _, f := range x.findings.all {
		e.Encode(jsonFinding{
			f.promise, promise.Title(f.promise), f.job, f.kind, f.runs, title(f.scenario), f.seed,
			f.steps, f.at.Seconds(), f.evidence, f.file, f.runner.engineName(),
		})
	}
	real := time.Since(x.started).Seconds()
	summary := jsonExploration{
		Runs:           x.runs,
		Broken:         x.bad,
		Failures:       len(x.findings.all),
		VirtualSeconds: x.virtual.Seconds(),
		RealSeconds:    real,
		SeedsPerSecond: float64(x.runs) / max(real, 0.001),
		Probes:         slices.Sorted(maps.Keys(x.probes)),
		ProbesKnown:    x.known,
		Reactions:      len(x.reaction),
		Kept:           x.kept,
		Judged:         x.judged,
		Titles:         titlesByName(),
		Faults:         x.faults,
	}
	if x.decisions != nil {
		summary.Decisions = x.decisions.Reached()
		summary.DecisionsKnown = len(x.decisions.Decisions)
	}
	e.Encode(summary)
}
