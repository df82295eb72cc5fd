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
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/search"
)

type exploreFlags struct {
	workFlags
	set    string
	seeds  sweepFlag
	lasts  time.Duration
	first  bool
	cover  bool
	guided bool
	out    string
}

func exploreCommand() *cobra.Command {
	var f exploreFlags
	cmd := &cobra.Command{
		Use:   "explore [SCENARIO…]",
		Short: "Run scenarios under many seeds and group the failures",
		Long: "explore runs each scenario under one seed after the other and reports each kind of failure once:\n" +
			"the promise, the job and the way it broke. For each kind it writes a file that reproduces it with\n" +
			"the fastest seed found. It ends after all seeds, when the time is up, or on ^C, and prints a\n" +
			"summary. Without --seeds it uses the seeds in the scenarios; with only --for it tries new seeds\n" +
			"until the time is up.\n\n" +
			"Scenarios that must break a promise are left out; use sim mutants for those.\n\n" +
			"With --guided, half of the runs use new scenarios that explore derives from runs which reached a\n" +
			"new probe or a new reaction of an actor, or reached one more often.",
		Example: "  sim explore scenarios/swarm --seeds 20000\n" +
			"  sim explore scenarios/ --for 10m --first\n" +
			"  sim explore scenarios/partition --guided --for 1h",
		Args: needScenarioOr(&f.set),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	addSetFlag(cmd, &f.set)
	cmd.Flags().Var(&f.seeds, "seeds", "number of seeds per scenario, or a range of seeds")
	cmd.Flags().DurationVar(&f.lasts, "for", 0, "time limit, such as 10m; 0 for none")
	f.addJobs(cmd, "runs")
	cmd.Flags().BoolVar(&f.first, "first", false, "stop at the first failure")
	cmd.Flags().BoolVar(&f.cover, "cover", false, "also count the reactions of actors, which is a little slower; implied by --guided")
	cmd.Flags().BoolVar(&f.guided, "guided", false, "derive new scenarios from runs that reached something new")
	cmd.Flags().StringVar(&f.out, "out", filepath.Join("out", "failures"), `folder for files that reproduce failures; "" for none`)
	f.addFormat(cmd, "text, or json (one line per kind of failure, and a summary)", "text", "json")
	f.engine.add(cmd)
	return cmd
}

func (f *exploreFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.check(); err != nil {
		return err
	}
	w, scenarios, err := f.engine.readyPlain(cmd, args, f.set)
	if err != nil {
		return err
	}
	ctx, cancel := f.bound(cmd.Context())
	defer cancel()
	x := newExploration(f, w, cmd.OutOrStdout(), cmd.ErrOrStderr())
	trips := sweep{scenarios: scenarios, seeds: f.seeds, endless: f.lasts > 0 && !f.seeds.set(), cover: f.cover || f.guided, way: w}
	if x.all = trips.count(); f.guided {
		err = x.guide(ctx, trips)
	} else {
		err = x.runAll(ctx, trips.jobs())
	}
	if err != nil {
		return err
	}
	x.end()
	switch {
	case cmd.Context().Err() != nil:
		return stopped{x.runs, x.all}
	case len(x.findings.all) > 0:
		return errBroken
	}
	return nil
}

func (f *exploreFlags) check() error {
	switch {
	case f.lasts < 0:
		return fmt.Errorf("--for %v: want a duration such as 10m", f.lasts)
	case f.guided && f.out == "":
		return errors.New("--guided needs --out, the only place where new scenarios are saved")
	}
	return f.workFlags.check()
}

// bound returns a context that ends after the time limit.
func (f *exploreFlags) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	if f.lasts == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, f.lasts)
}

// generation is how many runs a guided exploration makes before it learns from them. It
// does not depend on the number of concurrent runs, so neither do the findings.
const generation = 32

// guide runs what a search proposes, generation by generation, until it has done as many
// runs as a sweep would, or ctx ends.
func (x *exploration) guide(ctx context.Context, trips sweep) error {
	first := func(s *scenario.Scenario) uint64 {
		seed, _ := trips.seeds.of(s.Seeds)
		return seed
	}
	s := search.New(trips.scenarios, first, func(s *scenario.Scenario) error {
		return errors.Join(sim.Check(s), trips.way.fits(s))
	}, 0)
	for left := trips.count(); ctx.Err() == nil && (left > 0 || trips.endless); left -= generation {
		made := s.Next(generation)
		if !trips.endless {
			made = made[:min(generation, left)]
		}
		if err := x.runGeneration(ctx, trips.way, s, made); err == errEnough {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

// runGeneration runs a generation and passes each result to the search, in order.
func (x *exploration) runGeneration(ctx context.Context, w way, s *search.Search, made []search.Candidate) error {
	jobs := make([]job, len(made))
	for i, c := range made {
		jobs[i] = job{scenario: c.Scenario, seed: c.Seed, cover: true, way: w}
	}
	i := 0
	for o := range perform(ctx, x.flags.jobs, slices.Values(jobs), visit) {
		if err := x.add(o); err != nil {
			return err
		}
		if o.bug == "" && !o.result.Stopped {
			s.Learn(made[i], search.Seen{Probes: o.result.Probes, Reactions: o.result.Reactions, Schedule: o.result.Schedule})
		}
		i++
	}
	x.kept = len(s.Corpus())
	return nil
}

// exploration sums up many runs. Its size does not depend on their number.
type exploration struct {
	flags    *exploreFlags
	out      io.Writer
	far      *progress
	began    time.Time
	all      int // runs to do; 0: unknown
	runs     int
	bad      int // runs that broke a promise
	virtual  time.Duration
	known    int // number of existing probes
	probes   map[string]uint64
	reaction map[string]uint64
	judged   map[string]int // by promise
	faults   map[string]int // that struck, by verb
	kept     int            // runs that a guided exploration builds on
	findings findings
}

// rarely is the time between two lines of progress without a terminal.
const rarely = 10 * time.Second

func newExploration(f *exploreFlags, w way, out, errs io.Writer) *exploration {
	return &exploration{
		flags: f, known: len(w.probes()), out: out, far: newProgress(errs, rarely), began: time.Now(),
		probes: map[string]uint64{}, reaction: map[string]uint64{}, judged: map[string]int{}, faults: map[string]int{}, findings: findings{folder: f.out},
	}
}

// errEnough ends an exploration at the first failure.
var errEnough = errors.New("found the first failure")

// runAll runs the jobs and records each result.
func (x *exploration) runAll(ctx context.Context, jobs iter.Seq[job]) error {
	for o := range perform(ctx, x.flags.jobs, jobs, visit) {
		switch err := x.add(o); {
		case err == errEnough:
			return nil
		case err != nil:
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
	if o.bug == "" {
		x.virtual += o.result.Virtual
		count(x.probes, o.result.Probes)
		count(x.reaction, o.result.Reactions)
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
	x.far.hide()
	if x.flags.format == "text" {
		for _, found := range fresh {
			x.tell(found)
		}
	}
	x.far.show(x.picture)
	switch {
	case err != nil:
		return err
	case failed && x.flags.first:
		return errEnough
	}
	return nil
}

func count[N int | uint64](into, some map[string]N) {
	for name, n := range some {
		into[name] += n
	}
}

// tell prints a failure that occurred for the first time.
func (x *exploration) tell(found *finding) {
	fmt.Fprintf(x.out, "✗ %s\n", found.signature)
	fmt.Fprintf(x.out, "      %s, seed %d: %s\n", title(found.scenario), found.seed, found.evidence[0])
	if found.file != "" {
		fmt.Fprintf(x.out, "      %s\n", found.file)
	}
}

// picturedFailures is how many kinds of failure the progress shows.
const picturedFailures = 8

// picture returns the progress: a line for all runs, and one for each of the most
// frequent kinds of failure.
func (x *exploration) picture() []string {
	of := ""
	if x.all > 0 {
		of = fmt.Sprintf(" of %d", x.all)
	}
	lines := []string{fmt.Sprintf("%d%s runs, %s: %s", x.runs, of, x.pace(), x.verdict())}
	often := slices.Clone(x.findings.all)
	slices.SortStableFunc(often, func(a, b *finding) int { return cmp.Compare(b.runs, a.runs) })
	for _, f := range often[:min(len(often), picturedFailures)] {
		lines = append(lines, fmt.Sprintf("  %5d × %s  (seed %d)", f.runs, f.signature, f.seed))
	}
	return lines
}

// pace describes the speed of the runs and what they reached.
func (x *exploration) pace() string {
	real := max(time.Since(x.began), time.Millisecond).Seconds()
	text := fmt.Sprintf("%.1f a second, %.1f virtual hours (%.0f×), %s", float64(x.runs)/real, x.virtual.Hours(), x.virtual.Seconds()/real, x.reached())
	if len(x.reaction) > 0 {
		text += ", " + plural(len(x.reaction), "reaction")
	}
	if x.kept > 0 {
		text += ", " + plural(x.kept, "run") + " kept"
	}
	return text
}

func (x *exploration) reached() string {
	return fmt.Sprintf("%d of %d probes", len(x.probes), x.known)
}

// end prints the summary.
func (x *exploration) end() {
	x.far.hide()
	if x.flags.format == "json" {
		x.endJSON()
		return
	}
	if len(x.findings.all) > 0 {
		fmt.Fprintln(x.out)
	}
	for _, f := range x.findings.all {
		fmt.Fprintf(x.out, "✗ %d of %s: %s\n", f.runs, plural(x.runs, "run"), f.signature)
		fmt.Fprintf(x.out, "      fastest under seed %d of %s, %d steps; again: %s\n", f.seed, title(f.scenario), f.steps, f.again())
	}
	if x.findings.more > 0 {
		fmt.Fprintf(x.out, "✗ and %s of other kinds, beyond the limit of %d\n", plural(x.findings.more, "failure"), maxFindings)
	}
	fmt.Fprintf(x.out, "%s in %s, %s: %s\n", plural(x.runs, "run"), time.Since(x.began).Round(time.Second/10), x.pace(), x.verdict())
}

func (x *exploration) verdict() string {
	if x.bad == 0 {
		return "every promise kept"
	}
	return fmt.Sprintf("%s broken in %s", plural(x.bad, "run"), plural(len(x.findings.all), "way"))
}

// again returns the command that reproduces a finding.
func (f *finding) again() string {
	if f.file != "" {
		return called() + " run " + fileTitle(f.file) + f.way.flags
	}
	return again(&outcome{job: job{scenario: f.scenario, seed: f.seed, way: f.way}})
}

// jsonFinding is the line of a kind of failure, jsonExploration the summary. Fields may
// be added, but never removed or changed in meaning.
type jsonFinding struct {
	Promise   string   `json:"promise"` // "simulator" for a bug in the simulator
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

	Judged map[string]int `json:"judged"` // how much each promise had to judge
	Faults map[string]int `json:"faults"` // how often each fault struck
}

func (x *exploration) endJSON() {
	e := newEncoder(x.out)
	for _, f := range x.findings.all {
		e.Encode(jsonFinding{f.promise, f.job, f.kind, f.runs, title(f.scenario), f.seed, f.steps, f.at.Seconds(), f.evidence, f.file, f.way.word()})
	}
	real := time.Since(x.began).Seconds()
	e.Encode(jsonExploration{
		Runs: x.runs, Broken: x.bad, Failures: len(x.findings.all), VirtualSeconds: x.virtual.Seconds(), RealSeconds: real,
		SeedsPerSecond: float64(x.runs) / max(real, 0.001), Probes: slices.Sorted(maps.Keys(x.probes)), ProbesKnown: x.known,
		Reactions: len(x.reaction), Kept: x.kept, Judged: x.judged, Faults: x.faults,
	})
}

// lineage has the cause of each step of a run, from step 1. For long runs only this is
// kept; the records come from running it again.
type lineage []uint64

func (l *lineage) add(r sim.Record) { *l = append(*l, r.Cause) }

func (l lineage) last() uint64 { return uint64(len(l)) }

// chain returns a step and its causes, nearest first. The last one was caused by the
// clock or the scenario.
func (l lineage) chain(step uint64) []uint64 {
	var chain []uint64
	for step > 0 && step <= l.last() {
		chain = append(chain, step)
		step = l[step-1]
	}
	return chain
}

// replay is a run that can be repeated.
type replay struct {
	scenario *scenario.Scenario
	seed     uint64
	way      way
	build    string // another build of this program that does the run; "": this one
}

func (p replay) run(opts sim.Options) (*sim.Result, error) {
	return p.way.run(p.scenario, p.seed, opts)
}

// watch repeats the run up to the step last, or to its end if last is 0.
func (p replay) watch(ctx context.Context, last uint64, see func(sim.Record)) (*sim.Result, error) {
	return p.watchUntil(ctx, func(r sim.Record) bool {
		see(r)
		return r.Step == last
	})
}

// watchUntil repeats the run until see returns true.
func (p replay) watchUntil(ctx context.Context, see func(sim.Record) (enough bool)) (*sim.Result, error) {
	if p.build != "" {
		err := p.watchBuild(ctx, see)
		if ctx.Err() != nil {
			err = errStopped
		}
		return nil, err
	}
	enough := false
	r, err := p.run(sim.Options{
		Watch: func(r sim.Record) { enough = enough || see(r) },
		Stop:  func() bool { return enough || ctx.Err() != nil },
	})
	if err == nil && ctx.Err() != nil {
		return nil, errStopped
	}
	return r, err
}

// errStopped is the error of an interrupted run.
var errStopped = errors.New("stopped")

// records returns the records of the given steps, in the same order.
func (p replay) records(ctx context.Context, steps []uint64) ([]sim.Record, error) {
	if len(steps) == 0 {
		return nil, nil
	}
	wanted := map[uint64]int{}
	for i, step := range steps {
		wanted[step] = i
	}
	found := make([]sim.Record, len(steps))
	_, err := p.watch(ctx, slices.Max(steps), func(x sim.Record) {
		if i, ok := wanted[x.Step]; ok {
			found[i] = x
		}
	})
	return found, err
}
