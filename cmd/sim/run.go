package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/watchdog"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

type runFlags struct {
	workFlags
	set    string
	seed   seedFlag
	seeds  seedsFlag
	twice  bool
	guards bool

	allPromises bool
}

func runCommand() *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run [SCENARIO…]",
		Short: "Run scenarios and check their promises",
		Long: "Run scenarios and check their promises. SCENARIO is a file (the extension is optional), a folder, or\n" +
			"- for standard input. Without --seed or --seeds, each scenario runs with its first seed.\n\n" +
			"A scenario with a must-break line passes if the named promise breaks. With several seeds, at least\n" +
			"one seed must break that promise, and at least one seed must reach each probe (a named rare\n" +
			"situation) that the scenario expects.\n\n" +
			"With --engine sandbox, each member is the complete agent, with the real raft and serf, in a virtual\n" +
			"machine. That is slower than the model, but just as deterministic.\n\n" +
			"With --engine live, real agents run on this machine and are really killed, paused and partitioned.\n" +
			"Such a run takes real time and cannot be reproduced. The output lists the promises that it cannot\n" +
			"check.",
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
	cmd.Flags().Var(&f.seed, "seed", "seed for all random choices")
	cmd.Flags().Var(&f.seeds, "seeds", "range of seeds, such as 1..50")
	cmd.Flags().BoolVar(&f.twice, "twice", false, "run each scenario twice and compare the trace hashes")
	cmd.Flags().BoolVar(&f.guards, "guards", false, "run only the scenarios that expect a probe, "+
		"and fail unless every seed reaches the probe")
	addAllPromisesFlag(cmd, &f.allPromises)
	f.addFormat(cmd, "text, json (one object per line) or junit", "text", "json", "junit")
	f.addJobs(cmd, "runs; always 1 with --engine live")
	f.engine.addAll(cmd)
	return cmd
}

// addSetFlag lets a command take a set instead of scenario names.
func addSetFlag(cmd *cobra.Command, set *string) {
	cmd.Flags().StringVar(
		set, "set", "", "select the scenarios of this set, such as smoke; without SCENARIO, select from all scenarios",
	)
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
		return errors.New(
			"name a scenario: a file such as scenarios/leader-failover, a folder, or - for standard input",
		)
	}
	return nil
}

// job is one run of a scenario with a seed.
type job struct {
	scenario *scenario.Scenario
	seed     uint64
	tally    *tally // of its scenario
	twice    bool
	cover    bool              // record the reactions of actors
	say      func(line string) // called with each line of the story as it happens; may be nil
	runner   runner
}

// outcome is the result of a job.
type outcome struct {
	job
	result     *sim.Result
	real       time.Duration
	divergence string   // with twice: where the second run differs from the first
	bug        string   // the simulator panicked or hung; result is then nil
	reached    []string // the ids of the decisions that it took, if they were counted
	err        error
}

func (f *runFlags) run(cmd *cobra.Command, args []string) error {
	switch {
	case f.seed.set && f.seeds.set:
		return errors.New("--seed and --seeds cannot be combined")
	case f.twice && f.engine.engine() == scenario.EngineLive:
		return errors.New("--twice needs the model or the sandbox: live runs are not deterministic")
	}
	if err := f.workFlags.check(); err != nil {
		return err
	}
	print := newPrinter(f.format, f.allPromises, cmd.OutOrStdout(), cmd.ErrOrStderr())
	scenarios, err := loadSet(args, f.set, cmd.InOrStdin())
	if err != nil {
		return err
	}
	if f.guards {
		scenarios = slices.DeleteFunc(scenarios, func(s *scenario.Scenario) bool { return len(s.Expects) == 0 })
		if len(scenarios) == 0 {
			return errors.New("--guards: no scenario expects a probe")
		}
	}
	w, scenarios, err := f.engine.prepare(cmd, scenarios, namedDirectly(args, f.set))
	if err != nil {
		return err
	}
	if f.engine.live.keep != "" && len(scenarios) > 1 {
		return errors.New("--keep takes a single scenario")
	}
	workers := f.jobs
	if w.live() {
		workers = 1 // concurrent runs would slow each other down
	}
	tallies, jobs := f.plan(w, scenarios)
	print.begin(jobs)
	progress := printer.NewProgress(cmd.ErrOrStderr(), 0)
	done := 0
	bad := 0
	for o := range runParallel(cmd.Context(), workers, slices.Values(jobs), runJob) {
		if o.err != nil {
			return fmt.Errorf("%s: seed %d: %w", title(o.scenario), o.seed, o.err)
		}
		o.tally.add(o)
		progress.Hide()
		print.outcome(o)
		done++
		if how := o.status(); how == broken || how == diverged {
			bad++
		}
		if done < len(jobs) {
			progress.Printf("%d of %d runs, %d broken", done, len(jobs), bad)
		}
	}
	progress.Hide()
	print.end(tallies)
	return verdict(tallies)
}

// plan pairs scenarios with seeds.
func (f *runFlags) plan(w runner, scenarios []*scenario.Scenario) ([]*tally, []job) {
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
		t := &tally{scenario: s, noProbes: w.live(), guards: f.guards, first: first, seeds: int(n), reached: map[string]bool{}}
		tallies = append(tallies, t)
		for i := range n {
			jobs = append(jobs, job{scenario: s, seed: first + i, tally: t, twice: f.twice, runner: w})
		}
	}
	return tallies, jobs
}

// runJob runs a job. It adds the scenario and seed to a panic of the simulator.
func runJob(ctx context.Context, j job) *outcome {
	defer func() {
		if bug := recover(); bug != nil {
			panic(fmt.Sprintf("%s, seed %d: %v", title(j.scenario), j.seed, bug))
		}
	}()
	return j.do(ctx, func() bool { return ctx.Err() != nil })
}

// do runs the job. A simulated run polls stop, which reports the end of ctx.
func (j job) do(ctx context.Context, stop func() bool) *outcome {
	if j.runner.live() {
		return j.runner.runLive(ctx, j)
	}
	o := &outcome{job: j}
	opts := sim.Options{Cover: j.cover, Stop: stop}
	story := sim.NewStory(j.scenario.Starts, j.say)
	if j.say != nil {
		opts.Watch = story.Add
	}
	started := time.Now()
	o.result, o.err = j.runner.run(j.scenario, j.seed, opts)
	o.real = time.Since(started)
	if o.err != nil {
		return o
	}
	if j.say != nil {
		story.End(o.result.Virtual)
	}
	if j.twice && !o.result.Stopped {
		o.divergence, o.err = o.runAgain(opts.Stop)
	}
	return o
}

// runAgain runs the job a second time. If the hashes differ, it runs both again with their
// traces and returns where they diverge.
func (o *outcome) runAgain(stop func() bool) (string, error) {
	second, err := o.runner.run(o.scenario, o.seed, sim.Options{Stop: stop})
	switch {
	case err != nil:
		return "", err
	case second.Stopped:
		o.result.Stopped = true // only one of the two runs finished
		return "", nil
	case second.Hash == o.result.Hash:
		return "", nil
	}
	var kept [2]*sim.Result
	for i := range kept {
		kept[i], err = o.runner.run(o.scenario, o.seed, sim.Options{Keep: true, Stop: stop})
		if err != nil {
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
	runner    runner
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

func (s sweep) firstSeed(of *scenario.Scenario) uint64 {
	seed, _ := s.seeds.of(of.Seeds)
	return seed
}

// jobs yields the runs round-robin, one seed of each scenario at a time, so that a time limit starves none.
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
				if !yield(job{scenario: one, seed: first + i, cover: s.cover, runner: s.runner}) {
					return
				}
			}
		}
	}
}

// runRecovering runs a job and records a panic or hang of the simulator as a failure, so that the remaining seeds still
// run. It drops the large parts of the result, which may have to wait for earlier runs.
func runRecovering(ctx context.Context, j job) *outcome {
	o, bug := watchdog.Run(ctx, func(stop func() bool) *outcome { return j.do(ctx, stop) })
	if bug != "" {
		return &outcome{job: j, bug: bug}
	}
	if o.result != nil {
		o.result.History = nil
		o.result.Records = nil
	}
	return o
}

// backlog limits how many results, per worker, may wait for an earlier job. More keeps the CPUs busy; less saves
// memory.
const backlog = 4

// runParallel runs up to workers jobs concurrently and yields their results in the order of the jobs. It takes a job
// only when it can start it, so jobs may be endless. After ctx is cancelled, it still yields the results of the
// jobs that had started, complete or not.
func runParallel[J, O any](
	ctx context.Context, workers int, jobs iter.Seq[J], do func(context.Context, J) O,
) iter.Seq[O] {
	return func(yield func(O) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		results, semaphore := make(chan chan O, backlog*workers), make(chan struct{}, workers)
		go func() {
			defer close(results)
			for j := range jobs {
				result := make(chan O, 1)
				if !send(ctx, semaphore, struct{}{}) || !send(ctx, results, result) {
					return
				}
				go func() {
					result <- do(ctx, j)
					<-semaphore
				}()
			}
		}()
		for result := range results {
			if !yield(<-result) {
				return
			}
		}
	}
}

// send reports whether it sent value before ctx was cancelled.
func send[T any](ctx context.Context, to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	case <-ctx.Done():
		return false
	}
}
