package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/search"
	"github.com/orrery-scheduler/orrery/sim/shrink"
)

type runFlags struct {
	workFlags
	set   string
	seed  seedFlag
	seeds seedsFlag
	twice bool
}

func runCommand() *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run [SCENARIO…]",
		Short: "Run scenarios and judge their promises",
		Long: "run runs scenarios and checks their promises. Name a file, with or without its extension, a folder\n" +
			"(for everything in it), or - for standard input. Without --seed or --seeds, each scenario runs with\n" +
			"its first seed.\n\n" +
			"A scenario that must break a promise passes if that promise breaks. With several seeds, one of them\n" +
			"must break it, and each expected probe must be reached by one of them.\n\n" +
			"With --engine sandbox, each member is the complete agent, with the real raft and serf, in a virtual\n" +
			"machine. That is slower than the model, but just as repeatable.\n\n" +
			"With --engine live, real agents run on this machine and are killed, stopped and cut off for real.\n" +
			"Such a run takes real time and cannot be repeated. The output lists the promises that cannot be\n" +
			"checked this way.",
		Example: "  sim run scenarios/leader-failover\n" +
			"  sim run scenarios/ --seeds 1..20\n" +
			"  sim run --set smoke --twice\n" +
			"  sim run scenarios/leader-failover --seed 7 --twice\n" +
			"  sim run --engine sandbox scenarios/leader-failover --twice\n" +
			"  sim run --engine live scenarios/leader-failover --limit 2m",
		Args: needScenarioOr(&f.set),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	addSetFlag(cmd, &f.set)
	cmd.Flags().Var(&f.seed, "seed", "the seed for all random choices")
	cmd.Flags().Var(&f.seeds, "seeds", "a range of seeds, such as 1..50")
	cmd.Flags().BoolVar(&f.twice, "twice", false, "run each scenario twice and compare the hashes of the traces")
	f.addFormat(cmd, "text, json (one object per line) or junit", "text", "json", "junit")
	f.addJobs(cmd, "runs; always 1 with --engine live")
	f.engine.addAll(cmd)
	return cmd
}

// addSetFlag lets a command take a set instead of scenario names.
func addSetFlag(cmd *cobra.Command, set *string) {
	cmd.Flags().StringVar(set, "set", "", "only scenarios of this set, such as smoke; searches all scenarios if none is named")
}

func needScenarioOr(set *string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if *set != "" {
			return nil
		}
		return needScenario(cmd, args)
	}
}

func needScenario(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return errors.New("name a scenario: a file such as scenarios/leader-failover, a folder, or - for standard input")
	}
	return nil
}

// job is a run to do.
type job struct {
	scenario *scenario.Scenario
	seed     uint64
	tally    *tally // of its scenario
	twice    bool
	cover    bool              // record the reactions of actors
	say      func(line string) // called with each line of the story as it happens; may be nil
	way      way
}

// outcome is the result of a job.
type outcome struct {
	job
	result  *sim.Result
	real    time.Duration
	diverge string // with twice: where the second run differs from the first
	bug     string // in the simulator, if that does not end the command; result is nil then
	err     error
}

func (f *runFlags) run(cmd *cobra.Command, args []string) error {
	switch {
	case f.seed.set && f.seeds.set:
		return errors.New("--seed and --seeds cannot be combined")
	case f.twice && f.engine.engine() == scenario.EngineLive:
		return errors.New("--twice needs the model or the sandbox: no two runs of real processes are the same")
	}
	if err := f.workFlags.check(); err != nil {
		return err
	}
	print := newPrinter(f.format, cmd.OutOrStdout(), cmd.ErrOrStderr())
	scenarios, err := loadSet(args, f.set, cmd.InOrStdin())
	if err != nil {
		return err
	}
	w, scenarios, err := f.engine.ready(cmd, scenarios, namedBy(args, f.set))
	if err != nil {
		return err
	}
	if f.engine.live.keep != "" && len(scenarios) > 1 {
		return errors.New("--keep takes a single scenario")
	}
	atOnce := f.jobs
	if w.live() {
		atOnce = 1 // concurrent runs would slow each other down
	}
	tallies, jobs := f.plan(w, scenarios)
	print.begin(jobs)
	far, done, bad := newProgress(cmd.ErrOrStderr(), 0), 0, 0
	for o := range perform(cmd.Context(), atOnce, slices.Values(jobs), runJob) {
		if o.err != nil {
			return fmt.Errorf("%s: seed %d: %w", title(o.scenario), o.seed, o.err)
		}
		o.tally.add(o)
		far.hide()
		print.outcome(o)
		done++
		if how := o.standing(); how == broken || how == diverged {
			bad++
		}
		if done < len(jobs) {
			far.show(func() []string { return []string{fmt.Sprintf("%d of %d runs, %d broken", done, len(jobs), bad)} })
		}
	}
	far.hide()
	print.end(tallies)
	return verdict(tallies)
}

// plan pairs scenarios with seeds.
func (f *runFlags) plan(w way, scenarios []*scenario.Scenario) ([]*tally, []job) {
	var tallies []*tally
	var jobs []job
	for _, s := range scenarios {
		first, n := s.Seeds.First, uint64(1)
		switch {
		case f.seed.set:
			first = f.seed.seed
		case f.seeds.set:
			first, n = f.seeds.from, f.seeds.to-f.seeds.from+1
		}
		t := &tally{scenario: s, blind: w.live(), first: first, seeds: int(n), reached: map[string]bool{}}
		tallies = append(tallies, t)
		for i := range n {
			jobs = append(jobs, job{scenario: s, seed: first + i, tally: t, twice: f.twice, way: w})
		}
	}
	return tallies, jobs
}

// runJob runs the job. A bug in the simulator ends the command with a panic that names the
// run.
func runJob(ctx context.Context, j job) *outcome {
	defer func() {
		if bug := recover(); bug != nil {
			panic(fmt.Sprintf("%s, seed %d: %v", title(j.scenario), j.seed, bug))
		}
	}()
	return j.do(ctx)
}

func (j job) do(ctx context.Context) *outcome {
	if j.way.live() {
		return j.way.runReal(ctx, j)
	}
	o := &outcome{job: j}
	opts := sim.Options{Cover: j.cover, Stop: func() bool { return ctx.Err() != nil }}
	story := sim.NewStory(j.scenario.Starts, j.say)
	if j.say != nil {
		opts.Watch = story.Tell
	}
	began := time.Now()
	o.result, o.err = j.way.run(j.scenario, j.seed, opts)
	o.real = time.Since(began)
	if o.err != nil {
		return o
	}
	if j.say != nil {
		story.End(o.result.Virtual)
	}
	if j.twice && !o.result.Stopped {
		o.diverge, o.err = o.again(opts.Stop)
	}
	return o
}

// again runs the job a second time. If the hashes differ, it runs both again with their
// traces and returns where they diverge.
func (o *outcome) again(stop func() bool) (string, error) {
	second, err := o.way.run(o.scenario, o.seed, sim.Options{Stop: stop})
	switch {
	case err != nil:
		return "", err
	case second.Stopped:
		o.result.Stopped = true // only one of two runs was done
		return "", nil
	case second.Hash == o.result.Hash:
		return "", nil
	}
	var kept [2]*sim.Result
	for i := range kept {
		if kept[i], err = o.way.run(o.scenario, o.seed, sim.Options{Keep: true, Stop: stop}); err != nil {
			return "", err
		}
	}
	where := fmt.Sprintf("the hashes differ: %s and %s", o.result.Hash, second.Hash)
	if at, ok := sim.Diverge(kept[0].Records, kept[1].Records); ok {
		where += "; the first records that differ:\n" + at
	}
	return where, nil
}

// sweep is a list of scenarios with the seeds for each.
type sweep struct {
	scenarios []*scenario.Scenario
	seeds     sweepFlag
	endless   bool // never run out of seeds
	cover     bool // record reactions
	way       way
}

// count returns the number of runs, or 0 if it is endless.
func (s sweep) count() int {
	if s.endless {
		return 0
	}
	all := 0
	for _, one := range s.scenarios {
		_, n := s.seeds.of(one.Seeds)
		all += int(n)
	}
	return all
}

// jobs yields the runs: one seed of each scenario, then the next seed of each, so that
// all get a turn when time is short.
func (s sweep) jobs() iter.Seq[job] {
	return func(yield func(job) bool) {
		for i, left := uint64(0), true; left; i++ {
			left = false
			for _, one := range s.scenarios {
				first, n := s.seeds.of(one.Seeds)
				if i >= n && !s.endless {
					continue
				}
				left = true
				if !yield(job{scenario: one, seed: first + i, cover: s.cover, way: s.way}) {
					return
				}
			}
		}
	}
}

// visit runs a job of a sweep. A bug in the simulator is recorded like any failure, so
// that the remaining seeds still run. Large parts of the result are dropped, as it may
// wait for earlier runs.
func visit(ctx context.Context, j job) (o *outcome) {
	defer func() {
		if bug := recover(); bug != nil {
			o = &outcome{job: j, bug: fmt.Sprint(bug)}
		}
	}()
	o = j.do(ctx)
	if o.result != nil {
		o.result.History, o.result.Records = nil, nil
	}
	return o
}

// ahead is how many later jobs, times those that run at once, may start while an earlier one still runs. A
// higher value keeps processors busy, a lower one saves memory.
const ahead = 4

// perform runs the jobs concurrently, at most atOnce at a time, and yields their results
// in the order of the jobs. It takes a job only when it can start it, so jobs may be
// endless. When ctx ends, it yields the results of the jobs that had started, complete or
// not.
func perform[J, O any](ctx context.Context, atOnce int, jobs iter.Seq[J], do func(context.Context, J) O) iter.Seq[O] {
	return func(yield func(O) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		p := pool[J, O]{do: do, begun: make(chan chan O, ahead*atOnce), running: make(chan struct{}, atOnce)}
		go p.begin(ctx, jobs)
		for done := range p.begun {
			if !yield(<-done) {
				return
			}
		}
	}
}

// pool holds the goroutines of one call of perform.
type pool[J, O any] struct {
	do      func(context.Context, J) O
	begun   chan chan O   // will receive the result of each job, in order
	running chan struct{} // holds one for each job that runs
}

// begin starts the jobs in order, each when fewer than allowed run. It closes begun after the last
// job, or when ctx ends.
func (p *pool[J, O]) begin(ctx context.Context, jobs iter.Seq[J]) {
	defer close(p.begun)
	for j := range jobs {
		done := make(chan O, 1)
		select {
		case p.running <- struct{}{}:
		case <-ctx.Done():
			return
		}
		select {
		case p.begun <- done:
		case <-ctx.Done():
			return
		}
		go func() {
			done <- p.do(ctx, j)
			<-p.running
		}()
	}
}

type randomFlags struct {
	exploreFlags
	from    uint64
	shrinks time.Duration
}

func randomCommand() *cobra.Command {
	var f randomFlags
	cmd := &cobra.Command{
		Use:   "random",
		Short: "Run random scenarios of the whole language",
		Long: "random draws one scenario after the other: members, jobs with all their options, clients, steps and\n" +
			"faults. It says how many ran and for how long, and shrinks and prints the first scenario of each kind of\n" +
			"failure. Equal numbers give equal scenarios.",
		Example: "  sim random --for 1h\n  sim random --for 10m --from 5000 --first",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	cmd.Flags().DurationVar(&f.lasts, "for", 10*time.Minute, "how long to draw")
	cmd.Flags().Uint64Var(&f.from, "from", 1, "the number of the first scenario")
	cmd.Flags().Var(&f.seeds, "seeds", "how many scenarios, or a range of their numbers (default: as many as fit into --for)")
	cmd.Flags().DurationVar(&f.shrinks, "shrink", time.Minute, "time limit for shrinking each kind of failure; 0 for none")
	f.addJobs(cmd, "runs")
	cmd.Flags().BoolVar(&f.first, "first", false, "stop at the first failure")
	cmd.MarkFlagsMutuallyExclusive("from", "seeds")
	cmd.Flags().StringVar(&f.out, "out", "", "folder for files that reproduce failures")
	f.addFormat(cmd, "text, or json (one line per kind of failure, and a summary)", "text", "json")
	f.engine.add(cmd)
	return cmd
}

func (f *randomFlags) run(cmd *cobra.Command) error {
	if f.lasts <= 0 || f.shrinks < 0 {
		return errors.New("--for and --shrink: want durations such as 10m")
	}
	if err := f.workFlags.check(); err != nil {
		return err
	}
	w, err := f.engine.open(cmd.Context(), nil, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	ctx, cancel := f.bound(cmd.Context())
	defer cancel()
	x := newExploration(&f.exploreFlags, w, cmd.OutOrStdout(), cmd.ErrOrStderr())
	err = x.runAll(ctx, func(yield func(job) bool) {
		first, count := f.from, uint64(math.MaxUint64)
		if f.seeds.set() {
			first, count = f.seeds.of(scenario.Seeds{First: f.from, Last: f.from})
		}
		for n := first; n-first < count; n++ {
			s := search.Random(n, func(s *scenario.Scenario) error { return errors.Join(sim.Check(s), w.fits(s)) })
			if !yield(job{scenario: s, seed: n, way: w}) {
				return
			}
		}
	})
	if err != nil {
		return err
	}
	for _, found := range x.findings.all {
		if f.format == "text" && cmd.Context().Err() == nil {
			fmt.Fprintf(cmd.OutOrStdout(), "\n%s\n", f.small(cmd.Context(), found))
		}
	}
	x.end()
	switch {
	case cmd.Context().Err() != nil:
		return stopped{x.runs, 0}
	case len(x.findings.all) > 0:
		return errBroken
	}
	return nil
}

// small returns the scenario of a failure, as small as it gets in the time allowed.
func (f *randomFlags) small(ctx context.Context, found *finding) []byte {
	whole := found.scenario.Clone()
	whole.Seeds = scenario.Seeds{First: found.seed, Last: found.seed}
	ctx, cancel := context.WithTimeout(ctx, f.shrinks)
	defer cancel()
	failed, err := seek(ctx, job{scenario: whole, way: found.way}, whole.Seeds, found.promise, f.jobs)
	if err != nil {
		return scenario.Print(whole)
	}
	j := &shrinkJudge{ctx: ctx, atOnce: f.jobs, way: found.way, breach: failed.breach, enough: dearer * failed.result.Steps}
	small, err := shrink.Shrink(j.prepare(failed), j.judge, func(shrink.Step) {})
	if err != nil || small == nil {
		return scenario.Print(whole)
	}
	return j.finish(small, failed)
}
