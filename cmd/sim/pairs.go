package main

import (
	"fmt"
	"io"
	"maps"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/pairs"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

type pairsFlags struct {
	workFlags
	seeds sweepFlag
	all   bool
}

func pairsCommand() *cobra.Command {
	var f pairsFlags
	cmd := &cobra.Command{
		Use:   "pairs",
		Short: "List the pairs of execution state and event that random scenarios miss",
		Long: "Run the scenarios of sim random, and record which events happen while an execution is waiting or\n" +
			"running. An event is a client's command, an edit of a job's key, a fault or a restore. For each state\n" +
			"of an execution, print the events that never happened in that state. Broken promises are not\n" +
			"reported; use sim random for that.",
		Example: "  sim pairs --seeds 2000\n  sim pairs --seeds 5001..7000 --all",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	cmd.Flags().Var(&f.seeds, "seeds", "number of scenarios, or a range of scenario numbers such as 1..50 "+
		"(default: 500)")
	cmd.Flags().BoolVar(&f.all, "all", false, "name every unreached event, instead of the first few")
	f.addJobs(cmd, "runs")
	f.engine.add(cmd)
	return cmd
}

func (f *pairsFlags) run(cmd *cobra.Command) error {
	if err := f.workFlags.check(); err != nil {
		return err
	}
	w, err := f.engine.open(cmd.Context(), nil, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	first, count := uint64(1), uint64(500)
	if f.seeds.set() {
		first, count = f.seeds.of(scenario.Seeds{First: 1, Last: 1})
	}
	reached, runs := map[pairs.Pair]bool{}, 0
	progress := printer.NewProgress(cmd.ErrOrStderr(), progressInterval)
	for o := range runParallel(cmd.Context(), f.jobs, randomJobs(first, count, w), runJob) {
		if o.err != nil {
			return fmt.Errorf("scenario %d: %w", o.seed, o.err)
		}
		found, err := pairs.Reached(o.result.History)
		if err != nil {
			return err
		}
		maps.Copy(reached, found)
		runs++
		progress.Printf("%d of %d runs", runs, count)
	}
	progress.Hide()
	f.print(cmd.OutOrStdout(), reached, runs)
	return exitError(runs, int(count), false)
}

// fewEvents is how many unreached events a line names without --all.
const fewEvents = 4

func (f *pairsFlags) print(out io.Writer, reached map[pairs.Pair]bool, runs int) {
	states, events := pairs.States(), pairs.Events()
	lacking := 0
	for _, state := range states {
		var unreached []string
		for _, event := range events {
			if !reached[pairs.Pair{State: state, Event: event}] {
				unreached = append(unreached, event)
			}
		}
		n := len(unreached)
		lacking += n
		if !f.all && n > fewEvents {
			unreached = append(unreached[:fewEvents], "…")
		}
		if n > 0 {
			fmt.Fprintf(out, "%-34s %3d unreached: %s\n", state, n, strings.Join(unreached, ", "))
		}
	}
	all := len(states) * len(events)
	fmt.Fprintf(out, "%d runs reached %d of %d pairs, of %d states and %d events\n", runs, all-lacking, all, len(states), len(events))
}
