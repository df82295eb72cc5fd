package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/shrink"
)

type shrinkFlags struct {
	workFlags
	seed     seedFlag
	file     string
	promise  string
	duration time.Duration
}

func shrinkCommand() *cobra.Command {
	var f shrinkFlags
	cmd := &cobra.Command{
		Use:   "shrink SCENARIO",
		Short: "Reduce a failing scenario to a minimal one",
		Long: "Remove or reduce a failing scenario's faults, jobs, clients, members, options and time, for as long\n" +
			"as the promise still breaks in the same way. Random faults are replaced by the faults that they\n" +
			"injected. The result is a scenario file, ready for scenarios/bugs/.\n\n" +
			"If the scenario enables a knob (a switch that breaks one rule on purpose), the knob must remain the\n" +
			"cause of the failure: a smaller scenario is rejected if it also fails without the knob.\n\n" +
			"Shrinking ends when nothing more can be removed, or after --for. If interrupted, it writes the\n" +
			"smallest scenario found so far.",
		Example: "  sim shrink scenarios/leader-failover --seed 7 -o scenarios/bugs/012-lost-result\n" +
			"  sim shrink scenarios/must-fail/vote-twice --for 30s\n" +
			"  sim shrink scenarios/swarm --seed 4711 --promise result-kept --jobs 8",
		Args: cobra.MatchAll(needScenario, oneScenario),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.Flags().Var(&f.seed, "seed", "failing seed (default: the scenario's first failing seed)")
	cmd.Flags().StringVarP(
		&f.file, "output", "o", "", "file to write, with or without its extension (default: standard output)",
	)
	cmd.Flags().StringVar(
		&f.promise,
		"promise",
		"",
		"broken promise to preserve (default: the one that must break, or else the first broken one)",
	)
	cmd.Flags().DurationVar(&f.duration, "for", 2*time.Minute, "time limit")
	f.addJobs(cmd, "runs")
	f.engine.add(cmd)
	return cmd
}

// check validates the flags before minutes of work can be lost.
func (f *shrinkFlags) check() error {
	if f.duration <= 0 {
		return fmt.Errorf("--for %v: want a time such as 2m", f.duration)
	}
	if f.file != "" {
		if filepath.Ext(f.file) != extension {
			f.file += extension
		}
		if folder, err := os.Stat(filepath.Dir(f.file)); err != nil || !folder.IsDir() {
			return fmt.Errorf("-o %s: there is no folder %s", f.file, filepath.Dir(f.file))
		}
	}
	return errors.Join(resolvePromise(&f.promise), f.workFlags.check())
}

func (f *shrinkFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.check(); err != nil {
		return err
	}
	w, s, err := f.engine.prepareOne(cmd, args)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), f.duration)
	defer cancel()
	found, err := findFailure(ctx, job{scenario: s, runner: w}, f.seed.of(s), f.promise, f.jobs)
	if err != nil {
		return f.early(cmd.Context(), ctx, s, err)
	}
	j := &shrinkChecker{
		ctx:      ctx,
		workers:  f.jobs,
		runner:   w,
		breach:   found.breach,
		maxSteps: maxSlowdown * found.result.Steps,
	}
	progress := &shrinkProgress{
		progress: printer.NewProgress(cmd.ErrOrStderr(), 0),
		checker:  j,
		started:  time.Now(),
		stderr:   cmd.ErrOrStderr(),
		lines:    shrink.Lines(s),
	}
	small, err := shrink.Shrink(j.prepare(found), j.firstFailing, progress.show)
	if errors.Is(err, shrink.ErrHolds) && j.bug == nil {
		lost := fmt.Errorf("%s breaks %s with seed %d, but no longer does once the scenario is printed and parsed "+
			"again, so it cannot be shrunk",
			title(s), promise.Title(found.promise), found.seed)
		return f.early(cmd.Context(), ctx, s, lost)
	}
	progress.end(small, cmd.Context().Err() != nil, ctx.Err() != nil)
	return errors.Join(f.write(cmd.OutOrStdout(), j.finish(small, found)), j.bug, interrupted(cmd.Context(), j.runs))
}

// early returns the error for a shrink that could not start: err, unless it was interrupted or timed out.
func (f *shrinkFlags) early(asked, budget context.Context, s *scenario.Scenario, err error) error {
	switch {
	case asked.Err() != nil:
		return stopped{}
	case budget.Err() != nil:
		return fmt.Errorf("--for %v: no run of %s failed in this time", f.duration, title(s))
	}
	return err
}

func interrupted(ctx context.Context, runs int) error {
	if ctx.Err() != nil {
		return stopped{done: runs}
	}
	return nil
}

func (f *shrinkFlags) write(out io.Writer, text []byte) error {
	if f.file == "" {
		_, err := out.Write(text)
		return err
	}
	if err := os.WriteFile(f.file, text, 0o644); err != nil {
		return fmt.Errorf("write the scenario: %w", err)
	}
	return nil
}

// shrinkChecker decides which candidates fail in the same way as the original scenario.
type shrinkChecker struct {
	ctx     context.Context
	workers int
	runner  runner
	breach
	blame    bool   // a candidate must pass after [withoutCauses]
	maxSteps uint64 // steps after which a run is abandoned
	runs     int    // done so far
	bug      error  // a panic of the simulator, which ends the shrink
}

// maxSlowdown limits a candidate's steps, as a multiple of the original run's.
const maxSlowdown = 4

// prepare reduces the expectations of the scenario to this failure. With a knob, its
// promise must break. Without one, no promise must, so that the file passes once the bug
// is fixed.
func (j *shrinkChecker) prepare(found *failedRun) *scenario.Scenario {
	s := found.scenario.Clone()
	s.Seeds = scenario.Seeds{First: found.seed, Last: found.seed}
	name := scenario.PromiseName(found.promise)
	s.MustBreaks = nil
	if len(s.Knobs) > 0 && slices.Contains(scenario.PromiseNames(), name) {
		s.MustBreaks = []scenario.MustBreak{{Promise: name}}
	}
	if healthy, differs := withoutCauses(s, found.promise); differs {
		j.blame = !j.try(j.ctx, healthy).fails
	}
	return s
}

// candidateResult is the result of a candidate.
type candidateResult struct {
	fails    bool
	stopped  bool // before its end
	at       time.Duration
	schedule []scenario.Fault
	bug      error
}

// firstFailing runs candidates concurrently, up to the first that fails.
func (j *shrinkChecker) firstFailing(candidates []*scenario.Scenario) (shrink.Finding, bool) {
	i := 0
	for seen := range runParallel(j.ctx, j.workers, slices.Values(candidates), j.try) {
		switch {
		case seen.bug != nil:
			j.bug = seen.bug
			return shrink.Finding{}, false
		case seen.stopped:
			return shrink.Finding{}, false
		}
		j.runs++
		if seen.fails {
			return shrink.Finding{Index: i, At: seen.at, Schedule: seen.schedule}, true
		}
		i++
	}
	return shrink.Finding{Index: -1}, i == len(candidates)
}

// try runs a candidate. One that the simulator refuses counts as passing.
func (j *shrinkChecker) try(ctx context.Context, s *scenario.Scenario) (seen candidateResult) {
	defer func() {
		if bug := recover(); bug != nil {
			seen = candidateResult{
				bug: fmt.Errorf("bug in the simulator: %v, in this scenario:\n%s", bug, scenario.Print(s)),
			}
		}
	}()
	r, err := j.run(ctx, s)
	if err != nil {
		return candidateResult{stopped: ctx.Err() != nil}
	}
	seen.schedule = r.Schedule
	seen.at, seen.fails = j.in(s, r)
	if seen.fails && j.blame {
		without, _ := withoutCauses(s, j.promise)
		healthy, err := j.run(ctx, without)
		seen.stopped = ctx.Err() != nil
		seen.fails = err == nil && !isBroken(healthy, j.promise)
	}
	return seen
}

// errTooLong is the error of a run that was abandoned.
var errTooLong = errors.New("the run takes too long")

// run runs a scenario to its end and checks only the promise in question.
func (j *shrinkChecker) run(ctx context.Context, s *scenario.Scenario) (*sim.Result, error) {
	asked := uint64(0) // every stopCheckSteps steps
	r, err := j.runner.run(checkingOnly(s, j.promise), s.Seeds.First, sim.Options{Stop: func() bool {
		asked++
		return ctx.Err() != nil || asked*stopCheckSteps > j.maxSteps+stopCheckSteps
	}})
	if err == nil && r.Stopped {
		return nil, errTooLong
	}
	return r, err
}

// stopCheckSteps is how many steps the simulator makes between two calls of Stop.
const stopCheckSteps = 4096

// finish adds a description to the small scenario and returns its text.
func (j *shrinkChecker) finish(s *scenario.Scenario, found *failedRun) []byte {
	s = s.Clone()
	evidence := found.evidence
	if r, err := j.run(context.Background(), s); err == nil {
		if b, ok := breachOf(s, r, j.promise); ok {
			evidence = b.evidence
		}
	}
	head := []string{capitalize(promise.Title(j.promise)) + " is broken:"}
	for _, line := range evidence[:min(len(evidence), evidenceShown)] {
		head = append(head, "  "+firstLine(line))
	}
	head = append(head, fmt.Sprintf("Made by: sim shrink %s --seed %d --promise %s%s",
		argument(found.scenario), found.seed, promise.Title(j.promise), j.runner.flags))
	s.About = commentText(head)
	return scenario.Print(s)
}

// shrinkProgress shows the current size of the scenario: on a terminal in a line that is
// updated, elsewhere in a new line whenever the scenario got shorter.
type shrinkProgress struct {
	progress *printer.Progress
	stderr   io.Writer
	checker  *shrinkChecker
	started  time.Time
	lines    int // of the scenario when last shown
}

func (p *shrinkProgress) show(step shrink.Step) {
	lines := shrink.Lines(step.Scenario)
	text := fmt.Sprintf("%s, %s, %.0f s: %s",
		printer.Plural(lines, "line"), printer.Plural(p.checker.runs, "run"),
		time.Since(p.started).Seconds(), step.What)
	if lines < p.lines && printer.Terminal(p.stderr) == nil {
		fmt.Fprintln(p.stderr, text)
	}
	p.progress.Printf("%s", text)
	p.lines = lines
}

// end prints the result.
func (p *shrinkProgress) end(small *scenario.Scenario, interrupted, late bool) {
	why := "nothing more can be removed"
	switch {
	case interrupted:
		why = "stopped; this is the smallest so far"
	case p.checker.bug != nil:
		why = "ended by a bug in the simulator"
	case late:
		why = "the time is up; a smaller scenario may exist"
	}
	p.progress.Hide()
	fmt.Fprintf(p.stderr, "%s after %s in %.0f s: %s\n",
		printer.Plural(shrink.Lines(small), "line"),
		printer.Plural(p.checker.runs, "run"), time.Since(p.started).Seconds(), why)
}
