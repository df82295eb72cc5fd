package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// engineFlags choose the engine that runs scenarios.
type engineFlags struct {
	name    string
	offered []scenario.Engine // that the command supports
	also    []scenario.Engine // that must be able to run the scenario too
	live    liveFlags         // if the command supports it
}

// workFlags are the flags of commands that run scenarios. Not every command has all of them.
type workFlags struct {
	jobs    int // concurrent runs
	format  string
	formats []string // that the command supports
	engine  engineFlags
}

func (f *workFlags) addJobs(cmd *cobra.Command, what string) {
	cmd.Flags().IntVar(&f.jobs, "jobs", runtime.GOMAXPROCS(0), "number of concurrent "+what)
}

func (f *workFlags) addFormat(cmd *cobra.Command, usage string, formats ...string) {
	// 1 for a command without --jobs.
	f.formats = formats
	f.jobs = max(f.jobs, 1)
	cmd.Flags().StringVar(&f.format, "format", formats[0], usage)
}

func (f *workFlags) check() error {
	if f.jobs < 1 {
		return fmt.Errorf("--jobs %d: want at least 1", f.jobs)
	}
	if err := f.checkFormat(); err != nil {
		return err
	}
	return f.engine.check()
}

func (f *workFlags) checkFormat() error {
	if f.formats != nil && !slices.Contains(f.formats, f.format) {
		return fmt.Errorf("--format %s: want %s", f.format, check.OrList(f.formats))
	}
	return nil
}

// openSandbox builds and loads the guest. It announces slow steps. Tests replace it.
var openSandbox = func(ctx context.Context, announce func(string)) (sim.Engine, error) {
	return sandbox.Open(ctx, sandbox.Options{Progress: announce})
}

// add adds flags for the model and the sandbox.
func (f *engineFlags) add(cmd *cobra.Command) {
	f.offer(cmd,
		"what runs the scenario: model (fast), or sandbox (the complete agent with the real raft and serf; slower, "+
			"but closer to production)",
		scenario.EngineModel,
		scenario.EngineSandbox,
	)
}

// addAll adds flags for all engines, including real agents.
func (f *engineFlags) addAll(cmd *cobra.Command) {
	f.offer(cmd, "what runs the scenario: model (fast), sandbox (the complete agent with the real raft and serf), "+
		"or live (real agents on this machine, in real time)",
		scenario.EngineModel, scenario.EngineSandbox, scenario.EngineLive)
	f.live.add(cmd)
}

func (f *engineFlags) offer(cmd *cobra.Command, usage string, engines ...scenario.Engine) {
	f.offered = engines
	cmd.Flags().StringVar(&f.name, "engine", string(scenario.EngineModel), usage)
}

func (f *engineFlags) engine() scenario.Engine { return scenario.Engine(f.name) }

// check validates the flags.
func (f *engineFlags) check() error {
	switch engine := f.engine(); {
	case !slices.Contains(f.offered, engine):
		return fmt.Errorf("--engine %s: want %s", f.name, joinOr(scenario.Engines{Only: f.offered}.String()))
	case engine != scenario.EngineLive && f.live != liveFlags{}:
		return errors.New("--limit, --keep and --race need --engine live")
	}
	return f.live.check()
}

// joinOr turns a list such as "model, sandbox, live" into "model, sandbox or live".
func joinOr(list string) string { return check.OrList(strings.Split(list, ", ")) }

// fits returns an error if the engine cannot run a scenario, as far as that is known before the engine is open.
func (f *engineFlags) fits(s *scenario.Scenario) error {
	for _, engine := range append(slices.Clone(f.also), f.engine()) {
		if !s.Engines.Include(engine) {
			return excluded(s, engine)
		}
	}
	if f.engine() == scenario.EngineLive {
		return checkLive(s)
	}
	return nil
}

// excluded is the error for a scenario whose engines line excludes an engine. It quotes the reason from the file.
func excluded(s *scenario.Scenario, engine scenario.Engine) error {
	why := ""
	if s.Engines.Why != "" {
		why = ": " + s.Engines.Why
	}
	return fmt.Errorf("%s:%d: not for --engine %s, only for %s%s",
		s.Name, s.Engines.Line, engine, joinOr(s.Engines.String()), why)
}

// prepare opens the engine and returns the scenarios that it can run. Any other scenario is an error if it was named
// directly; otherwise it is skipped and counted on standard error.
func (f *engineFlags) prepare(
	cmd *cobra.Command, all []*scenario.Scenario, named func(*scenario.Scenario) bool,
) (runner, []*scenario.Scenario, error) {
	kept, err := filterSupported(all, named, f.fits)
	if err != nil || len(kept) == 0 {
		return runner{}, nil, errors.Join(err, f.noneFits(all, err))
	}
	w, err := f.open(cmd.Context(), kept, cmd.ErrOrStderr())
	if err != nil {
		return runner{}, nil, err
	}
	kept, err = filterSupported(kept, named, w.fits)
	if err != nil || len(kept) == 0 {
		return runner{}, nil, errors.Join(err, f.noneFits(all, err))
	}
	if left := len(all) - len(kept); left > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s skipped: not supported by %s; name one to see why\n",
			printer.Plural(left, "scenario"), w.noun())
	}
	return w, kept, nil
}

// preparePlain is ready for the scenarios that [loadPlain] returns.
func (f *engineFlags) preparePlain(
	cmd *cobra.Command, args []string, set string,
) (runner, []*scenario.Scenario, error) {
	scenarios, err := loadPlain(args, set, cmd.InOrStdin())
	if err != nil {
		return runner{}, nil, err
	}
	return f.prepare(cmd, scenarios, namedDirectly(args, set))
}

// prepareOne opens the engine for the only scenario of the arguments.
func (f *engineFlags) prepareOne(cmd *cobra.Command, args []string) (runner, *scenario.Scenario, error) {
	s, err := loadOne(args, cmd.InOrStdin())
	if err != nil {
		return runner{}, nil, err
	}
	w, err := f.prepareAll(cmd, s)
	return w, s, err
}

// prepareAll opens the engine, which must support all of the scenarios.
func (f *engineFlags) prepareAll(cmd *cobra.Command, all ...*scenario.Scenario) (runner, error) {
	w, _, err := f.prepare(cmd, all, func(*scenario.Scenario) bool { return true })
	return w, err
}

// noneFits returns the error for an empty selection, unless err already explains it.
func (f *engineFlags) noneFits(all []*scenario.Scenario, err error) error {
	if err != nil {
		return nil
	}
	return fmt.Errorf("--engine %s cannot run any of %s; name one to see why",
		f.name, printer.Plural(len(all), "scenario"))
}

// filterSupported returns the scenarios that fit. The error lists those that were named and do not.
func filterSupported(
	all []*scenario.Scenario, named func(*scenario.Scenario) bool, fits func(*scenario.Scenario) error,
) (kept []*scenario.Scenario, err error) {
	var errs []error
	for _, s := range all {
		switch err := fits(s); {
		case err == nil:
			kept = append(kept, s)
		case named(s):
			errs = append(errs, err)
		}
	}
	return kept, errors.Join(errs...)
}

// open opens the engine and reports slow steps to errs.
func (f *engineFlags) open(ctx context.Context, scenarios []*scenario.Scenario, errs io.Writer) (w runner, err error) {
	w = runner{name: f.engine(), flags: f.commandLine()}
	switch w.name {
	case scenario.EngineSandbox:
		progress := printer.NewProgress(errs, 0)
		w.engine, err = openSandbox(ctx, progress.Announce)
		progress.Hide()
		if err != nil {
			err = fmt.Errorf("--engine sandbox: %w", err)
		}
		if ctx.Err() != nil {
			err = stopped{}
		}
	case scenario.EngineLive:
		w.runLive, err = f.live.build(ctx, scenarios, errs)
	}
	return w, err
}

// commandLine returns the flags that reproduce the choice of engine on a command line.
func (f *engineFlags) commandLine() string {
	if f.engine() == scenario.EngineModel {
		return ""
	}
	text := " --engine " + f.name
	if f.live.limit > 0 {
		text += fmt.Sprintf(" --limit %v", f.live.limit)
	}
	return text
}

// runner is an open engine. The zero value is the model.
type runner struct {
	name    scenario.Engine // "": the model
	flags   string          // the flags that select it, with a leading space
	engine  sim.Engine      // nil: the model, or real agents
	runLive func(context.Context, job) *outcome
}

// run runs a scenario in the simulator.
func (w runner) run(s *scenario.Scenario, seed uint64, opts sim.Options) (*sim.Result, error) {
	opts.Engine = w.engine
	return sim.Run(s, seed, opts)
}

// fits returns an error if the engine cannot run a scenario.
func (w runner) fits(s *scenario.Scenario) error {
	if w.engine == nil {
		return nil
	}
	return w.engine.Check(s)
}

// check returns an error if the product or the engine cannot run a scenario.
func (w runner) check(s *scenario.Scenario) error { return errors.Join(sim.Check(s), w.fits(s)) }

// probes returns the probes that runs can reach.
func (w runner) probes() instrument.Probes {
	return slices.DeleteFunc(sim.Probes(), func(p instrument.Probe) bool {
		return w.name == scenario.EngineSandbox && raft.Probes.Has(p.Name)
	})
}

// live reports whether agents and time are real.
func (w runner) live() bool { return w.name == scenario.EngineLive }

// engineName returns the engine's name as used in JSON.
func (w runner) engineName() string {
	if w.name == "" {
		return string(scenario.EngineModel)
	}
	return string(w.name)
}

// where returns the suffix for a run's header line.
func (w runner) where() string {
	if w.name == scenario.EngineSandbox {
		return ", in the sandbox"
	}
	return ""
}

// noun returns the engine's name as used in a sentence.
func (w runner) noun() string {
	if w.live() {
		return "real agents"
	}
	return "the " + w.engineName()
}

// liveFlags are the flags of the live engine.
type liveFlags struct {
	limit time.Duration
	keep  string
	race  bool
}

func (f *liveFlags) add(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&f.limit, "limit", 0, "with --engine live: fit the scenario into this time by moving its faults and steps closer together; their durations are unchanged")
	cmd.Flags().StringVar(
		&f.keep, "keep", "", "with --engine live: keep the members' logs and data in this empty folder",
	)
	cmd.Flags().BoolVar(&f.race, "race", false, "with --engine live: build agents with the race detector")
}

func (f *liveFlags) check() error {
	if f.limit < 0 {
		return fmt.Errorf("--limit %v: want a time such as 60s", f.limit)
	}
	return nil
}
