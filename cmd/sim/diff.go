package main

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// errDiffer sets the exit code for runs that differ. It prints no message.
var errDiffer = fmt.Errorf("the runs differ: %w", errBroken)

type diffFlags struct {
	workFlags
	seeds []uint
	knob  string
	build string
}

func diffCommand() *cobra.Command {
	var f diffFlags
	cmd := &cobra.Command{
		Use:   "diff SCENARIO [SCENARIO]",
		Short: "Find where two runs diverge",
		Long: "Compare the traces of two runs, and print the first record that differs, its causes in each run, and\n" +
			"the records that follow.\n\n" +
			"You can compare two scenarios, one scenario with and without a knob (a switch that breaks one rule on\n" +
			"purpose), or two builds of sim. To see the effect of a code change, build sim before the change, and\n" +
			"pass that build to --build. A single scenario without flags is compared with itself. To compare two\n" +
			"engines, use sim compare.\n\n" +
			"The exit code is 0 if the runs are identical and 1 if they differ.",
		Example: "  go build -o /tmp/sim-before ./cmd/sim\n" +
			"  sim diff scenarios/chain --build /tmp/sim-before\n" +
			"  sim diff scenarios/chain --knob forget-outbox\n" +
			"  sim diff scenarios/leader-failover /tmp/without-the-crash --seed 5",
		Args: diffArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.Flags().UintSliceVar(
		&f.seeds, "seed", nil, "seed for both runs; give the flag twice to use a different seed for each (default: "+
			"the scenario's first seed)",
	)
	cmd.Flags().StringVar(&f.knob, "knob", "", "knob to enable in the second run, which breaks one rule on purpose")
	cmd.Flags().StringVar(&f.build, "build", "", "path of another build of sim to use for the first run")
	f.addFormat(cmd, "text or json", "text", "json")
	f.engine.add(cmd)
	return cmd
}

func diffArgs(cmd *cobra.Command, args []string) error {
	if err := needScenario(cmd, args); err != nil {
		return err
	}
	if len(args) > 2 {
		return fmt.Errorf("name one scenario or two, not %d", len(args))
	}
	return nil
}

func (f *diffFlags) run(cmd *cobra.Command, args []string) error {
	if err := f.workFlags.check(); err != nil {
		return err
	}
	both, err := f.plan(args, cmd.InOrStdin())
	if err != nil {
		return err
	}
	w, err := f.engine.prepareAll(cmd, both[0].scenario, both[1].scenario)
	if err != nil {
		return err
	}
	both[0].runner, both[1].runner = w, w
	both[0].build = f.build
	if f.build != "" && w.engine != nil {
		return errors.New("--build works only with --engine model")
	}
	d, err := diffRuns(cmd.Context(), both)
	switch {
	case errors.Is(err, errStopped):
		return stopped{}
	case err != nil:
		return err
	case f.format == "json":
		err = d.json(cmd.OutOrStdout())
	default:
		d.text(cmd.OutOrStdout())
	}
	if err == nil && d.differs {
		return errDiffer
	}
	return err
}

// plan returns the two runs to compare.
func (f *diffFlags) plan(args []string, in io.Reader) (both [2]replay, err error) {
	if len(f.seeds) > 2 {
		return both, fmt.Errorf("--seed is given %d times: want it once for both runs, or once for each run",
			len(f.seeds))
	}
	for i := range both {
		both[i].scenario, err = f.nth(i, args, both[0].scenario, in)
		if err != nil {
			return both, err
		}
		both[i].seed = both[i].scenario.Seeds.First
		if len(f.seeds) > 0 {
			both[i].seed = uint64(f.seeds[min(i, len(f.seeds)-1)])
		}
	}
	return both, nil
}

// nth returns the scenario of run i.
func (f *diffFlags) nth(i int, args []string, first *scenario.Scenario, in io.Reader) (*scenario.Scenario, error) {
	s := first
	if i < len(args) {
		var err error
		if s, err = loadOne(args[i:i+1], in); err != nil {
			return nil, err
		}
	}
	if i == 0 || f.knob == "" {
		return s, nil
	}
	if err := checkKnobName(f.knob); err != nil {
		return nil, err
	}
	s = s.Clone()
	s.Knobs = append(s.Knobs, scenario.Knob{Name: f.knob})
	return s, nil
}

// checkKnobName checks the value of --knob.
func checkKnobName(name string) error {
	if !slices.Contains(sim.KnobNames(), name) {
		return fmt.Errorf("--knob %s: want one of %s", name, strings.Join(sim.KnobNames(), ", "))
	}
	return nil
}

// difference is where two runs diverge.
type difference struct {
	both    [2]replay
	differs bool
	steps   uint64 // identical ones
	sides   [2]side
}

// side is one of two runs, from the step at which they diverge.
type side struct {
	from   []sim.Record // the record that differs and the next ones; empty at the end of the run
	causes []sim.Record // of the first of them, nearest first
}

// contextRecords is how many records are shown after the one that differs.
const contextRecords = 2

// diffRuns runs both and finds where they diverge. It keeps only a checksum of each record of
// the first run, so that long runs need little memory; the records to show come from
// running them again.
func diffRuns(ctx context.Context, both [2]replay) (*difference, error) {
	var sums []uint64
	if _, err := both[0].watch(ctx, 0, func(r sim.Record) { sums = append(sums, checksum(r)) }); err != nil {
		return nil, err
	}
	alike, diverging := uint64(0), false
	_, err := both[1].watchUntil(ctx, func(r sim.Record) bool {
		diverging = r.Step > uint64(len(sums)) || sums[r.Step-1] != checksum(r)
		if !diverging {
			alike = r.Step
		}
		return diverging
	})
	if err != nil {
		return nil, err
	}
	d := &difference{both: both, steps: alike, differs: diverging || alike < uint64(len(sums))}
	for i := range both {
		if d.differs {
			d.sides[i], err = both[i].side(ctx, alike+1)
			if err != nil {
				return nil, err
			}
		}
	}
	return d, nil
}

// checksum returns a checksum of a record's text.
func checksum(r sim.Record) uint64 {
	h := fnv.New64a()
	io.WriteString(h, r.String())
	return h.Sum64()
}

// side returns the records of a run at a step, and their causes.
func (p replay) side(ctx context.Context, step uint64) (side, error) {
	var l lineage
	var s side
	_, err := p.watch(ctx, step+contextRecords, func(r sim.Record) {
		l.add(r)
		if r.Step >= step {
			s.from = append(s.from, r)
		}
	})
	if err != nil || len(s.from) == 0 {
		return s, err
	}
	s.causes, err = p.records(ctx, l.chain(s.from[0].Cause))
	return s, err
}

// common counts the causes that both sides share, from the oldest.
func (d *difference) common() int {
	a, b := slices.Clone(d.sides[0].causes), slices.Clone(d.sides[1].causes)
	slices.Reverse(a)
	slices.Reverse(b)
	n := 0
	for n < len(a) && n < len(b) && a[n].Step == b[n].Step {
		n++
	}
	return n
}

// oldCauses is how many of the causes shared by both runs are shown. Older ones do not
// explain the difference.
const oldCauses = 5

func (d *difference) text(w io.Writer) {
	if !d.differs {
		fmt.Fprintf(w, "the runs are identical: %d records\n", d.steps)
		return
	}
	fmt.Fprintf(w, "the runs differ after %d identical records\n", d.steps)
	for i, s := range d.sides {
		fmt.Fprintf(w, "\n%s %s\n", marks[i], d.both[i].name())
		if len(s.from) == 0 {
			fmt.Fprintln(w, "  (the end)")
			continue
		}
		for _, r := range s.from {
			fmt.Fprintf(w, "  %s\n", r)
		}
		d.printCauses(w, s)
	}
}

// marks label the two runs.
var marks = [2]string{"−", "+"}

func (d *difference) printCauses(w io.Writer, s side) {
	if len(s.causes) == 0 {
		fmt.Fprintln(w, "  caused by the clock or the scenario")
		return
	}
	fmt.Fprintln(w, "  causes of the first one, nearest first:")
	show := len(s.causes) - d.common() + oldCauses
	for i, r := range s.causes {
		if i == show {
			fmt.Fprintf(w, "    and %s that both runs share\n", printer.Plural(len(s.causes)-show, "older cause"))
			return
		}
		fmt.Fprintf(w, "    %s\n", r)
	}
}

// name describes the run by its arguments.
func (p replay) name() string {
	text := fmt.Sprintf("%s --seed %d%s", argument(p.scenario), p.seed, p.runner.flags)
	var knobs []string
	for _, k := range p.scenario.Knobs {
		knobs = append(knobs, k.Name)
	}
	if len(knobs) > 0 {
		text += ", with the broken rule " + strings.Join(knobs, ", ")
	}
	if p.build != "" {
		text += ", by " + p.build
	}
	return text
}

// jsonDifference is a difference as one object.
type jsonDifference struct {
	Alike bool        `json:"alike"`
	Steps uint64      `json:"steps"` // identical ones
	Sides [2]jsonSide `json:"sides"`
}

type jsonSide struct {
	Scenario string       `json:"scenario"`
	Seed     uint64       `json:"seed"`
	From     []jsonRecord `json:"from"`   // the record that differs, and the next ones
	Causes   []jsonRecord `json:"causes"` // of the first of them, nearest first
}

func (d *difference) json(w io.Writer) error {
	out := jsonDifference{Alike: !d.differs, Steps: d.steps}
	for i, s := range d.sides {
		out.Sides[i] = jsonSide{
			title(d.both[i].scenario), d.both[i].seed, toJSONRecords(s.from), toJSONRecords(s.causes),
		}
	}
	return newEncoder(w).Encode(out)
}

func toJSONRecords(records []sim.Record) []jsonRecord {
	list := []jsonRecord{}
	for _, r := range records {
		list = append(list, toJSONRecord(r))
	}
	return list
}
