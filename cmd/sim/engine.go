package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// engineFlags choose the engine that runs scenarios.
type engineFlags struct {
	name     string
	offered  []scenario.Engine // that the command supports
	also     []scenario.Engine // that must be able to run the scenario too
	guestOld string
	live     liveFlags // if the command supports it
}

// workFlags are the flags of commands that run scenarios. Not every command has all of them.
type workFlags struct {
	jobs    int // at once
	format  string
	formats []string // that the command supports
	engine  engineFlags
}

func (f *workFlags) addJobs(cmd *cobra.Command, what string) {
	cmd.Flags().IntVar(&f.jobs, "jobs", runtime.GOMAXPROCS(0), "number of concurrent "+what)
}

func (f *workFlags) addFormat(cmd *cobra.Command, usage string, formats ...string) {
	f.formats, f.jobs = formats, max(f.jobs, 1) // of a command without --jobs
	cmd.Flags().StringVar(&f.format, "format", formats[0], usage)
}

func (f *workFlags) check() error {
	switch {
	case f.jobs < 1:
		return fmt.Errorf("--jobs %d: want at least 1", f.jobs)
	case f.formats != nil && !slices.Contains(f.formats, f.format):
		return fmt.Errorf("--format %s: want %s", f.format, choice(strings.Join(f.formats, ", ")))
	}
	return f.engine.check()
}

// openSandbox builds the guest and loads it, with the previous release's file if there is
// one. It reports slow steps to tell. Tests replace it.
var openSandbox = func(ctx context.Context, guestOld string, tell func(string)) (sim.Engine, error) {
	return sandbox.Open(ctx, sandbox.Options{OldGuest: guestOld, Progress: tell})
}

// add adds flags for the model and the sandbox.
func (f *engineFlags) add(cmd *cobra.Command) {
	f.offer(cmd, "model, or sandbox: the complete agent with the real raft and serf, slower but closer to production", scenario.EngineModel, scenario.EngineSandbox)
}

// addAll adds flags for all engines, including real agents.
func (f *engineFlags) addAll(cmd *cobra.Command) {
	f.offer(cmd, "model; sandbox: the complete agent with the real raft and serf; or live: real agents on this machine, in real time",
		scenario.EngineModel, scenario.EngineSandbox, scenario.EngineLive)
	f.live.add(cmd)
}

func (f *engineFlags) offer(cmd *cobra.Command, usage string, engines ...scenario.Engine) {
	f.offered = engines
	cmd.Flags().StringVar(&f.name, "engine", string(scenario.EngineModel), usage)
	f.addGuest(cmd)
}

func (f *engineFlags) addGuest(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.guestOld, "guest-old", "", "for the sandbox: the previous release's agent, a WebAssembly file from which an upgrade starts")
}

func (f *engineFlags) engine() scenario.Engine { return scenario.Engine(f.name) }

// check validates the flags.
func (f *engineFlags) check() error {
	switch engine := f.engine(); {
	case !slices.Contains(f.offered, engine):
		return fmt.Errorf("--engine %s: want %s", f.name, choice(scenario.Engines{Only: f.offered}.String()))
	case engine != scenario.EngineSandbox && f.guestOld != "":
		return errors.New("--guest-old is for --engine sandbox")
	case engine != scenario.EngineLive && f.live != liveFlags{}:
		return errors.New("--limit, --keep and --race are for --engine live")
	}
	if f.guestOld != "" {
		return isGuest(f.guestOld)
	}
	return f.live.check()
}

// choice turns a list such as "model, sandbox, live" into "model, sandbox or live".
func choice(list string) string {
	if i := strings.LastIndex(list, ", "); i >= 0 {
		return list[:i] + " or " + list[i+2:]
	}
	return list
}

// isGuest checks that a file can be the agent of a release. Otherwise an error would show
// only after the new agent was built.
func isGuest(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("--guest-old: %w", err)
	}
	defer file.Close()
	const magic = "\x00asm"
	head := make([]byte, len(magic))
	if _, err := io.ReadFull(file, head); err != nil || string(head) != magic {
		return fmt.Errorf("--guest-old %s: want a WebAssembly file, such as orrery built for wasip1", path)
	}
	return nil
}

// fits returns why the engine cannot run a scenario, as far as that is known before the
// engine is open, or nil.
func (f *engineFlags) fits(s *scenario.Scenario) error {
	for _, engine := range append(slices.Clone(f.also), f.engine()) {
		if !s.Engines.Include(engine) {
			return excluded(s, engine)
		}
	}
	if f.engine() == scenario.EngineLive {
		return liveable(s)
	}
	return nil
}

// excluded is the error for a scenario that its engines line keeps from an engine. It
// quotes the reason from the file.
func excluded(s *scenario.Scenario, engine scenario.Engine) error {
	why := ""
	if s.Engines.Why != "" {
		why = ": " + s.Engines.Why
	}
	return fmt.Errorf("%s:%d: not for --engine %s, only for %s%s", s.Name, s.Engines.Line, engine, choice(s.Engines.String()), why)
}

// ready opens the engine and returns the scenarios it can run. A scenario that it cannot
// run is an error if it was named; otherwise it is left out, and a message to standard
// error counts them.
func (f *engineFlags) ready(cmd *cobra.Command, all []*scenario.Scenario, named func(*scenario.Scenario) bool) (way, []*scenario.Scenario, error) {
	kept, err := sift(all, named, f.fits)
	if err != nil || len(kept) == 0 {
		return way{}, nil, errors.Join(err, f.noneFits(all, err))
	}
	w, err := f.open(cmd.Context(), kept, cmd.ErrOrStderr())
	if err != nil {
		return way{}, nil, err
	}
	kept, err = sift(kept, named, w.fits)
	if err != nil || len(kept) == 0 {
		return way{}, nil, errors.Join(err, f.noneFits(all, err))
	}
	if left := len(all) - len(kept); left > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s left out: not for %s; name one to see why\n", plural(left, "scenario"), w.noun())
	}
	return w, kept, nil
}

// readyPlain does the same for the scenarios of the arguments or the set that need not
// break a promise.
func (f *engineFlags) readyPlain(cmd *cobra.Command, args []string, set string) (way, []*scenario.Scenario, error) {
	scenarios, err := loadPlain(args, set, cmd.InOrStdin())
	if err != nil {
		return way{}, nil, err
	}
	return f.ready(cmd, scenarios, namedBy(args, set))
}

// readyOne opens the engine for the only scenario of the arguments.
func (f *engineFlags) readyOne(cmd *cobra.Command, args []string) (way, *scenario.Scenario, error) {
	s, err := loadOne(args, cmd.InOrStdin())
	if err != nil {
		return way{}, nil, err
	}
	w, err := f.readyAll(cmd, s)
	return w, s, err
}

// readyAll opens the engine for scenarios that it must all be able to run.
func (f *engineFlags) readyAll(cmd *cobra.Command, all ...*scenario.Scenario) (way, error) {
	w, _, err := f.ready(cmd, all, func(*scenario.Scenario) bool { return true })
	return w, err
}

// noneFits returns err, or else an error that no scenario is left.
func (f *engineFlags) noneFits(all []*scenario.Scenario, err error) error {
	if err != nil {
		return nil
	}
	return fmt.Errorf("--engine %s: it cannot run any of %s; name one to see why", f.name, plural(len(all), "scenario"))
}

// sift returns the scenarios that fit. The error lists those that were named and do not.
func sift(all []*scenario.Scenario, named func(*scenario.Scenario) bool, fits func(*scenario.Scenario) error) (kept []*scenario.Scenario, err error) {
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
func (f *engineFlags) open(ctx context.Context, scenarios []*scenario.Scenario, errs io.Writer) (w way, err error) {
	w = way{name: f.engine(), flags: f.words()}
	switch w.name {
	case scenario.EngineSandbox:
		far := newProgress(errs, 0)
		w.engine, err = openSandbox(ctx, f.guestOld, far.tell)
		far.hide()
		if err != nil {
			err = fmt.Errorf("--engine sandbox: %w", err)
		}
		if ctx.Err() != nil {
			err = stopped{}
		}
	case scenario.EngineLive:
		w.runReal, err = f.live.doer(ctx, scenarios, errs)
	}
	return w, err
}

// words returns the flags that reproduce the choice of engine on a command line.
func (f *engineFlags) words() string {
	if f.engine() == scenario.EngineModel {
		return ""
	}
	text := " --engine " + f.name
	if f.guestOld != "" {
		text += " --guest-old " + f.guestOld
	}
	if f.live.limit > 0 {
		text += fmt.Sprintf(" --limit %v", f.live.limit)
	}
	return text
}

// way is how runs are done. The zero value is the model.
type way struct {
	name    scenario.Engine // "": the model
	flags   string          // to choose it, each after a blank
	engine  sim.Engine      // nil: the model, or real agents
	runReal func(context.Context, job) *outcome
}

// run runs a scenario in the simulator.
func (w way) run(s *scenario.Scenario, seed uint64, opts sim.Options) (*sim.Result, error) {
	opts.Engine = w.engine
	return sim.Run(s, seed, opts)
}

// fits returns why the engine cannot run a scenario, or nil.
func (w way) fits(s *scenario.Scenario) error {
	if w.engine == nil {
		return nil
	}
	return w.engine.Check(s)
}

// probes returns the probes that runs can reach.
func (w way) probes() orrery.Probes {
	return slices.DeleteFunc(sim.Probes(), func(p orrery.Probe) bool { return w.name == scenario.EngineSandbox && raft.Probes.Has(p.Name) })
}

// live reports whether agents and time are real.
func (w way) live() bool { return w.name == scenario.EngineLive }

// word is the engine's name in JSON, noun its name in a sentence.
func (w way) word() string {
	if w.name == "" {
		return string(scenario.EngineModel)
	}
	return string(w.name)
}

// where is the end of a line about a run.
func (w way) where() string {
	if w.name == scenario.EngineSandbox {
		return ", in the sandbox"
	}
	return ""
}

func (w way) noun() string {
	if w.live() {
		return "real agents"
	}
	return "the " + w.word()
}

// liveFlags are the flags of the live engine.
type liveFlags struct {
	limit time.Duration
	keep  string
	race  bool
}

func (f *liveFlags) add(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&f.limit, "limit", 0, "with --engine live: fit the scenario into this time by moving its faults and steps closer together; their durations stay")
	cmd.Flags().StringVar(&f.keep, "keep", "", "with --engine live: keep the members' logs and data in this empty folder")
	cmd.Flags().BoolVar(&f.race, "race", false, "with --engine live: build agents with the race detector")
}

func (f *liveFlags) check() error {
	if f.limit < 0 {
		return fmt.Errorf("--limit %v: want a time such as 60s", f.limit)
	}
	return nil
}
