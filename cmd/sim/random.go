package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/search"
	"github.com/orrery-scheduler/orrery/sim/shrink"
)

type randomFlags struct {
	exploreFlags
	from      uint64
	shrinkFor time.Duration
	print     bool
}

func randomCommand() *cobra.Command {
	var f randomFlags
	cmd := &cobra.Command{
		Use:   "random",
		Short: "Generate and run random scenarios",
		Long: "Generate and run random scenarios that use the whole scenario language: members, jobs with all their\n" +
			"options, clients, steps and faults. For each kind of failure, the first failing scenario is shrunk\n" +
			"and printed. Scenarios are numbered: within a release, the same number always gives the same\n" +
			"scenario.\n\n" + guidedHelp,
		Example: "  sim random --for 1h\n  sim random --for 10m --from 5000 --first\n" +
			"  sim random --guided --decisions out/decisions.json\n  sim random --from 5000 --print",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	cmd.Flags().DurationVar(&f.duration, "for", 10*time.Minute, "time limit; the default does not apply with --seeds")
	cmd.Flags().Uint64Var(&f.from, "from", 1, "number of the first scenario")
	cmd.Flags().Var(
		&f.seeds, "seeds", "number of scenarios, or a range of scenario numbers such as 1..50 (default: "+
			"as many as fit into --for)",
	)
	cmd.Flags().DurationVar(
		&f.shrinkFor, "shrink", time.Minute, "time limit for shrinking each kind of failure; 0 for none",
	)
	f.addJobs(cmd, "runs")
	cmd.Flags().BoolVar(&f.first, "first", false, "stop at the first failure")
	cmd.Flags().BoolVar(&f.print, "print", false, "print the scenario that --from names, and run nothing")
	f.addGuidance(cmd)
	cmd.Flags().StringVar(&f.out, "out", "", "folder for files that reproduce failures")
	f.addFormat(cmd, "text, or json (one line per kind of failure, and a summary)", "text", "json")
	f.engine.add(cmd)
	return cmd
}

func (f *randomFlags) run(cmd *cobra.Command) error {
	switch {
	case f.duration <= 0 || f.shrinkFor < 0:
		return errors.New("--for and --shrink: want durations such as 10m")
	case f.seeds.span.set && cmd.Flags().Changed("from"):
		return errors.New("--from and a range of --seeds both name the first scenario: give one, or a count as in --seeds 20")
	case f.print && f.seeds.set():
		return errors.New("--print shows one scenario: name it as in --from 41, without --seeds")
	}
	if f.guided && f.out == "" { // no number names a varied scenario
		f.out = failuresFolder
	}
	if err := f.check(); err != nil {
		return err
	}
	w, err := f.engine.open(cmd.Context(), nil, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	first, count := f.from, uint64(0)
	if f.seeds.set() {
		first, count = f.seeds.of(scenario.Seeds{First: f.from, Last: f.from})
	}
	if f.print {
		return printRandom(cmd, first, w)
	}
	if f.seeds.set() && !cmd.Flags().Changed("for") {
		f.duration = 0
	}
	x := newExploration(&f.exploreFlags, w, cmd.OutOrStdout(), cmd.ErrOrStderr())
	x.all = int(count)
	x.findings.anyJob = true // the names of generated jobs mean nothing
	err = x.search(cmd.Context(), func(ctx context.Context) error {
		if f.guided {
			return x.guide(ctx, w, search.NewRandom(first, w.check))
		}
		return x.runAll(ctx, randomJobs(first, count, w))
	})
	if err != nil {
		return err
	}
	for _, found := range x.findings.all {
		if f.format == "text" && cmd.Context().Err() == nil {
			fmt.Fprintf(cmd.OutOrStdout(), "\n%s\n", f.shrink(cmd.Context(), found))
		}
	}
	if f.format == "text" && !f.seeds.set() {
		x.progress.Hide()
		fmt.Fprintf(cmd.OutOrStdout(), "to continue with new scenarios, add --from %d\n", first+uint64(x.runs))
	}
	return x.end(cmd.Context())
}

// randomJobs yields count generated scenarios, or for 0 any number, each with its number as its seed.
func randomJobs(first, count uint64, w runner) iter.Seq[job] {
	return func(yield func(job) bool) {
		for n := first; count == 0 || n-first < count; n++ {
			if !yield(job{scenario: search.Random(n, w.check), seed: n, runner: w}) {
				return
			}
		}
	}
}

func printRandom(cmd *cobra.Command, number uint64, w runner) error {
	s := search.Random(number, w.check)
	s.Seeds = scenario.Seeds{First: number, Last: number}
	_, err := cmd.OutOrStdout().Write(scenario.Print(s))
	return err
}

// shrink shrinks the scenario of a failure for the allowed time, and returns its text.
func (f *randomFlags) shrink(ctx context.Context, found *finding) []byte {
	whole := found.scenario.Clone()
	whole.Seeds = scenario.Seeds{First: found.seed, Last: found.seed}
	if found.promise == simulatorBug { // it would panic or hang again
		return scenario.Print(whole)
	}
	ctx, cancel := context.WithTimeout(ctx, f.shrinkFor)
	defer cancel()
	failed, err := findFailure(ctx, job{scenario: whole, runner: found.runner}, whole.Seeds, found.promise, f.jobs)
	if err != nil {
		return scenario.Print(whole)
	}
	j := &shrinkChecker{
		ctx:      ctx,
		workers:  f.jobs,
		runner:   found.runner,
		breach:   failed.breach,
		maxSteps: maxSlowdown * failed.result.Steps,
	}
	small, err := shrink.Shrink(j.prepare(failed), j.firstFailing, func(shrink.Step) {})
	if err != nil || small == nil {
		return scenario.Print(whole)
	}
	return j.finish(small, failed)
}
