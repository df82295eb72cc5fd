package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

type mutantsFlags struct {
	workFlags
	seeds     int
	duration  time.Duration
	scenarios string
	into      string
}

func mutantsCommand() *cobra.Command {
	var f mutantsFlags
	cmd := &cobra.Command{
		Use:   "mutants [MUTANT…]",
		Short: "Break each rule on purpose and see which promise catches it",
		Long: "Test the simulator's own checks. A knob is a switch that breaks one rule of a component on purpose,\n" +
			"and a mutant is the scheduler with a knob enabled. For each mutant, run scenarios until a promise\n" +
			"breaks, and so catches the mutant.\n\n" +
			"If a scenario enables only that knob and names the promise that must break, that promise has to catch\n" +
			"the mutant. Knobs without such a scenario are tried on all other scenarios. A scenario that enables\n" +
			"several knobs is a separate mutant, named after its file. A broken promise counts only if the same\n" +
			"run without the knobs keeps that promise.\n\n" +
			"A mutant that no promise catches is reported as a hole in the checks. The knob named canary must be\n" +
			"caught with every seed.",
		Example: "  sim mutants\n" +
			"  sim mutants ack-before-commit vote-twice --format json",
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.Flags().IntVar(
		&f.seeds,
		"seeds",
		0,
		"maximum number of seeds per scenario; 0 means all seeds of a scenario written for the knob, "+
			"and 20 seeds of any other",
	)
	cmd.Flags().DurationVar(&f.duration, "for", time.Minute, "time limit per mutant; each gets at least one seed")
	f.addJobs(cmd, "mutants")
	cmd.Flags().StringVar(&f.scenarios, "scenarios", "scenarios", "folder of the scenarios")
	f.addFormat(cmd, "text, json (one object per line) or markdown", "text", "json", "markdown")
	cmd.Flags().StringVar(
		&f.into, "into", "", "with --format markdown: write the table into this file, "+
			"between the marker comments for the engine",
	)
	f.engine.add(cmd)
	return cmd
}

func (f *mutantsFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.check(); err != nil {
		return err
	}
	print := newMutantPrinter(f.format, f.into, f.engine.engine(), cmd.OutOrStdout())
	scenarios, err := load([]string{f.scenarios}, cmd.InOrStdin())
	if err != nil {
		return err
	}
	mutants, err := choose(mutantsOf(sim.Knobs(), scenarios), args)
	if err != nil {
		return err
	}
	if mutants, err = f.prepare(cmd, mutants, len(args) > 0); err != nil {
		return err
	}
	progress := printer.NewProgress(cmd.ErrOrStderr(), 0)
	done := 0
	holes := 0
	for result := range runParallel(cmd.Context(), f.jobs, slices.Values(mutants), f.try) {
		switch {
		case result.err != nil:
			return result.err
		case result.stopped:
			continue
		case !result.caught:
			holes++
		}
		done++
		progress.Hide()
		print.print(result)
		progress.Printf("%d of %s, %s", done, printer.Plural(len(mutants), "mutant"), printer.Plural(holes, "hole"))
	}
	progress.Hide()
	if err := print.end(done, holes); err != nil {
		return err
	}
	return exitError(done, len(mutants), holes > 0)
}

func (f *mutantsFlags) check() error {
	switch {
	case f.seeds < 0 || f.seeds > maxSeeds:
		return fmt.Errorf("--seeds %d: want 1 to %d, or 0", f.seeds, maxSeeds)
	case f.duration <= 0:
		return fmt.Errorf("--for %v: want a duration such as 1m", f.duration)
	case f.into != "" && f.format != "markdown":
		return errors.New("--into needs --format markdown")
	}
	return f.workFlags.check()
}

// prepare opens the engine and returns the mutants that it can run in some scenario. Mutants
// that were named must all be among them.
func (f *mutantsFlags) prepare(cmd *cobra.Command, all []*mutant, named bool) ([]*mutant, error) {
	w, err := f.engine.open(cmd.Context(), nil, cmd.ErrOrStderr())
	if err != nil {
		return nil, err
	}
	fits := func(s *scenario.Scenario) error { return errors.Join(f.engine.fits(s), w.fits(s)) }
	var kept []*mutant
	for _, m := range all {
		m.runner = w
		switch err := m.fit(fits); {
		case err == nil:
			kept = append(kept, m)
		case named:
			return nil, fmt.Errorf("%s cannot be tried: %w", m.name, err)
		}
	}
	if left := len(all) - len(kept); left > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s skipped: not supported by %s; name one to see why\n",
			printer.Plural(left, "mutant"), w.noun())
	}
	return kept, nil
}

// fit drops the scenarios that do not fit. If that leaves none, it returns the reason of
// the last.
func (m *mutant) fit(fits func(*scenario.Scenario) error) error {
	scenarios := &m.own
	if len(m.own) == 0 {
		scenarios = &m.plain
	}
	var why error
	*scenarios = slices.DeleteFunc(*scenarios, func(s *scenario.Scenario) bool {
		err := fits(s)
		if err != nil {
			why = err
		}
		return err != nil
	})
	if len(*scenarios) > 0 {
		return nil
	}
	return why
}

// canary is the knob that breaks a promise with every seed. If it is not caught, the
// other results mean nothing.
const canary = "canary"

// soak is the set of long scenarios.
const soak = "soak"

// defaultSeeds is the number of seeds for scenarios that were not written for the mutant.
const defaultSeeds = 20

// mutant is one or several rules to break on purpose.
type mutant struct {
	name      string
	component string
	breaks    string
	own       []*scenario.Scenario // those that say which promise must break
	plain     []*scenario.Scenario // others, with the knob enabled; tried if own is empty
	runner    runner
}

// always reports whether the mutant must be caught with every seed.
func (m *mutant) always() bool { return m.name == canary }

// mutantsOf returns a mutant for each knob, and one for each scenario that enables several,
// by name.
func mutantsOf(knobs instrument.Knobs, scenarios []*scenario.Scenario) []*mutant {
	byName := map[string]*mutant{}
	var all []*mutant
	add := func(name, component, breaks string) *mutant {
		m, ok := byName[name]
		if !ok {
			m = &mutant{name: name, component: component, breaks: breaks}
			byName[name] = m
			all = append(all, m)
		}
		return m
	}
	for _, k := range knobs {
		add(k.Name, k.Component, k.Breaks)
	}
	for _, s := range scenarios {
		if len(s.MustBreaks) == 0 || len(s.Knobs) == 0 {
			continue
		}
		m := byName[s.Knobs[0].Name]
		if len(s.Knobs) > 1 {
			m = add(baseName(s), components(knobs, s), firstSentence(s))
		}
		if m != nil {
			m.own = append(m.own, s)
		}
	}
	// If two rules cover for each other, only a scenario that breaks both shows it.
	for _, s := range scenarios {
		for _, k := range s.Knobs {
			if m := byName[k.Name]; m != nil && len(m.own) == 0 && len(s.MustBreaks) > 0 {
				m.own = append(m.own, s)
			}
		}
	}
	for _, m := range all {
		if len(m.own) == 0 {
			m.plain = withKnob(m.name, scenarios)
		}
	}
	slices.SortStableFunc(all, func(a, b *mutant) int { return strings.Compare(a.name, b.name) })
	return all
}

func baseName(s *scenario.Scenario) string { return filepath.Base(title(s)) }

// components lists the components of a scenario's knobs, each once.
func components(knobs instrument.Knobs, s *scenario.Scenario) string {
	var names []string
	for _, k := range knobs {
		turned := slices.ContainsFunc(s.Knobs, func(t scenario.Knob) bool { return t.Name == k.Name })
		if turned && !slices.Contains(names, k.Component) {
			names = append(names, k.Component)
		}
	}
	return strings.Join(names, ", ")
}

// withKnob returns the scenarios that break nothing, with the knob enabled. It leaves out
// those that take hours.
func withKnob(knob string, scenarios []*scenario.Scenario) []*scenario.Scenario {
	var all []*scenario.Scenario
	for _, s := range scenarios {
		if len(s.MustBreaks) == 0 && len(s.Knobs) == 0 && !slices.Contains(s.Sets, soak) {
			s = s.Clone()
			s.Knobs = []scenario.Knob{{Name: knob}}
			all = append(all, s)
		}
	}
	return all
}

// choose returns the mutants that were named, or all if none was.
func choose(all []*mutant, names []string) ([]*mutant, error) {
	if len(names) == 0 {
		return all, nil
	}
	var chosen []*mutant
	for _, name := range names {
		i := slices.IndexFunc(all, func(m *mutant) bool { return m.name == name })
		if i < 0 {
			return nil, fmt.Errorf("%s: no such mutant: want one of %s", name, strings.Join(mutantNames(all), ", "))
		}
		if !slices.Contains(chosen, all[i]) {
			chosen = append(chosen, all[i])
		}
	}
	return chosen, nil
}

func mutantNames(all []*mutant) []string {
	names := make([]string, len(all))
	for i, m := range all {
		names[i] = m.name
	}
	return names
}

// mutantResult is the result for a mutant.
type mutantResult struct {
	*mutant
	caught   bool
	promises []string // that caught it
	also     []string // further promises that broke in that run
	scenario string
	seed     uint64 // that caught it, or that let the canary escape
	seeds    int    // tried, including that one
	real     time.Duration
	stopped  bool // before there was a result
	err      error
}

// try tries a mutant with one seed after another until it is caught or the time is up.
// The canary is tried until it escapes.
func (f *mutantsFlags) try(ctx context.Context, m *mutant) (x *mutantResult) {
	x = &mutantResult{mutant: m}
	started := time.Now()
	defer func() { x.real = time.Since(started) }()
	for j := range f.attempts(m) {
		o, sound := runRecovering(ctx, j), &outcome{}
		if len(o.broken()) > 0 {
			j.scenario = withoutKnobs(j.scenario)
			sound = runRecovering(ctx, j)
		}
		switch err := cmp.Or(o.err, sound.err); {
		case err != nil:
			x.err = fmt.Errorf("%s: %s: seed %d: %w", m.name, title(j.scenario), j.seed, err)
			return x
		case ctx.Err() != nil:
			x.stopped = true
			return x
		}
		x.record(o, sound.broken())
		if x.caught != m.always() || time.Since(started) > f.duration {
			return x
		}
	}
	return x
}

// broken returns the names of the broken promises.
func (o *outcome) broken() []string {
	switch {
	case o.bug != "":
		return []string{"simulator"}
	case o.result == nil:
		return nil
	}
	var names []string
	for _, v := range o.brokenPromises() {
		names = append(names, v.Promise)
	}
	return names
}

// attempts yields the runs in which a mutant may be caught.
func (f *mutantsFlags) attempts(m *mutant) iter.Seq[job] {
	seeds := sweepFlag{count: uint64(f.seeds)}
	if len(m.own) > 0 {
		return sweep{scenarios: m.own, seeds: seeds, runner: m.runner}.jobs()
	}
	if f.seeds == 0 {
		seeds.count = defaultSeeds
	}
	return sweep{scenarios: m.plain, seeds: seeds, runner: m.runner}.jobs()
}

// record records a run of the mutant. It is caught if all promises that must break are broken or, if none is named,
// any promise is. The promises in anyway do not count, because they also break with all rules intact.
func (x *mutantResult) record(o *outcome, anyway []string) {
	x.seeds++
	x.scenario = title(o.scenario)
	x.seed = o.seed
	broken := slices.DeleteFunc(o.broken(), func(p string) bool { return slices.Contains(anyway, p) })
	must := slices.Clone(broken)
	if len(o.scenario.MustBreaks) > 0 {
		must = nil
		for _, b := range o.scenario.MustBreaks {
			must = append(must, string(b.Promise))
		}
	}
	x.caught = len(must) > 0 && !slices.ContainsFunc(must, func(p string) bool { return !slices.Contains(broken, p) })
	x.promises = nil
	x.also = broken
	if x.caught {
		x.promises = must
		x.also = slices.DeleteFunc(broken, func(p string) bool { return slices.Contains(must, p) })
	}
}

// mutantPrinter prints the results of mutants.
type mutantPrinter interface {
	print(*mutantResult)
	end(done, holes int) error
}

func newMutantPrinter(format, into string, engine scenario.Engine, out io.Writer) mutantPrinter {
	switch format {
	case "json":
		return &jsonMutants{out: newEncoder(out)}
	case "markdown":
		return &markdownMutants{out: out, into: into, begin: tableBegin[engine]}
	}
	return &textMutants{out: out}
}

// textMutants prints a line for each mutant, and a list of the holes at the end.
type textMutants struct {
	out   io.Writer
	holes []string
}

func (p *textMutants) print(x *mutantResult) {
	fmt.Fprintf(p.out, "%s %-34s %-12s %s\n", mark(x.caught), x.name, x.component, x.describe())
	if !x.caught {
		fmt.Fprintf(p.out, "      broken rule: %s\n", x.breaks)
		p.holes = append(p.holes, x.name)
	}
}

// describe describes the result.
func (x *mutantResult) describe() string {
	switch {
	case x.caught && x.always():
		return fmt.Sprintf("caught by %s with each of %s, %.1f s",
			titles(x.promises), printer.Plural(x.seeds, "seed"), x.real.Seconds())
	case x.caught:
		text := fmt.Sprintf("caught by %s in %s, seed %d, %s tried, %.1f s",
			titles(x.promises), x.scenario, x.seed, printer.Plural(x.seeds, "seed"), x.real.Seconds())
		if len(x.also) > 0 {
			text += "; also broken: " + titles(x.also)
		}
		return text
	case x.always() && x.seeds > 0:
		return fmt.Sprintf("ESCAPED in %s, seed %d: the other results cannot be trusted", x.scenario, x.seed)
	}
	text := fmt.Sprintf("A HOLE: not caught with %s, %.1f s", printer.Plural(x.seeds, "seed"), x.real.Seconds())
	if len(x.also) > 0 {
		text += "; in the last run other promises broke: " + titles(x.also)
	}
	return text
}

func (p *textMutants) end(done, holes int) error {
	fmt.Fprintf(p.out, "\n%s, %d caught, %s", printer.Plural(done, "mutant"), done-holes, printer.Plural(holes, "hole"))
	if holes > 0 {
		fmt.Fprintf(p.out, ": %s", strings.Join(p.holes, ", "))
	}
	fmt.Fprintln(p.out)
	return nil
}

// jsonMutants writes one object per line and mutant.
type jsonMutants struct{ out *json.Encoder }

// jsonMutant is the line for a mutant.
type jsonMutant struct {
	Mutant    string   `json:"mutant"`
	Component string   `json:"component"`
	Caught    bool     `json:"caught"`
	Promise   string   `json:"promise"` // that caught it, separated by commas; "" for a hole
	Title     string   `json:"title"`   // the same, by their titles
	Seeds     int      `json:"seeds"`   // tried, including the one that caught it
	Seconds   float64  `json:"seconds"`
	Scenario  string   `json:"scenario"`
	Seed      uint64   `json:"seed"`
	Breaks    string   `json:"breaks"` // what it breaks in the product
	Also      []string `json:"also"`   // other broken promises
}

func (p *jsonMutants) print(x *mutantResult) {
	also := append([]string{}, x.also...)
	p.out.Encode(jsonMutant{
		x.name, x.component, x.caught, strings.Join(x.promises, ", "), titles(x.promises),
		x.seeds, x.real.Seconds(), x.scenario, x.seed, x.breaks, also,
	})
}

func (p *jsonMutants) end(int, int) error { return nil }

// markdownMutants writes a table for the docs.
type markdownMutants struct {
	out   io.Writer
	into  string // a file with markers; "": write to out
	begin string // the marker before the table
	rows  []string
}

func (p *markdownMutants) print(x *mutantResult) {
	by := titles(x.promises)
	if !x.caught {
		by = "**nothing: a hole**"
	}
	also := titles(x.also)
	p.rows = append(p.rows, fmt.Sprintf("| `%s` | %s | %s | %s | %d | %s |",
		x.name, cell(x.component), cell(x.breaks), by, x.seeds, also))
}

// cell escapes a text for a table.
func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }

// The markers around the table of each engine.
var tableBegin = map[scenario.Engine]string{
	scenario.EngineModel:   "<!-- mutants: made by make mutants -->",
	scenario.EngineSandbox: "<!-- mutants in the sandbox: made by make mutants-sandbox -->",
}

const tableEnd = "<!-- mutants: end -->"

func (p *markdownMutants) end(done, holes int) error {
	head := fmt.Sprintf("%s, %d caught, %s.\n\n",
		printer.Plural(done, "mutant"), done-holes, printer.Plural(holes, "hole")) +
		"| mutant | component | what is broken | caught by | seeds | also broken |\n|---|---|---|---|---|---|\n"
	table := head + strings.Join(p.rows, "\n") + "\n"
	if p.into == "" {
		_, err := io.WriteString(p.out, table)
		return err
	}
	return insert(p.into, p.begin, table)
}

// insert replaces the text between the markers of a file.
func insert(path, begin, text string) error {
	was, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("write the table of mutants: %w", err)
	}
	before, rest, begins := strings.Cut(string(was), begin)
	_, after, ends := strings.Cut(rest, tableEnd)
	if !begins || !ends {
		return fmt.Errorf("%s: want the lines %q and %q around the table", path, begin, tableEnd)
	}
	is := before + begin + "\n\n" + text + "\n" + tableEnd + after
	if err := os.WriteFile(path, []byte(is), 0o644); err != nil {
		return fmt.Errorf("write the table of mutants: %w", err)
	}
	return nil
}
