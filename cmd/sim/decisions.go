package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/reach"
)

type decisionsFlags struct {
	workFlags
	atMost int
}

func decisionsCommand() *cobra.Command {
	var f decisionsFlags
	cmd := &cobra.Command{
		Use:   "decisions FILE [PATH…]",
		Short: "List the code branches (decisions) that no run has taken",
		Long: "List the decisions that none of the runs in FILE has taken. " +
			"A decision is a branch in the code of the\n" +
			"packages actors and store. To add runs to FILE, pass --decisions FILE to sim random or sim explore.\n" +
			"With PATH, list only the source files whose paths begin with PATH.",
		Example: "  sim random --guided --decisions out/decisions.json\n" +
			"  sim decisions out/decisions.json\n" +
			"  sim decisions out/decisions.json actors/internal/dispatch --at-most 3",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("name a file that sim random --decisions FILE has written")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd.OutOrStdout(), args[0], args[1:]) },
	}
	cmd.Flags().IntVar(&f.atMost, "at-most", 0, "also list the decisions that up to this many runs have taken")
	f.addFormat(cmd, "text, or json (one object per line)", "text", "json")
	return cmd
}

func (f *decisionsFlags) run(out io.Writer, file string, paths []string) error {
	if f.atMost < 0 {
		return fmt.Errorf("--at-most %d: want a number of runs, such as 3", f.atMost)
	}
	if err := f.checkFormat(); err != nil {
		return err
	}
	tally, err := reach.ReadTally(file)
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%s does not exist; to write it, run sim random --decisions %[1]s", file)
	}
	if err != nil {
		return err
	}
	selected, err := decisionsBelow(tally.Decisions, paths)
	if err != nil {
		return err
	}
	for _, d := range selected {
		if d.Runs <= f.atMost {
			f.printDecision(out, d)
		}
	}
	if f.format == "text" {
		reached := (&reach.Tally{Decisions: selected}).Reached()
		fmt.Fprintf(out, "%s: %d of %d decisions reached\n", printer.Plural(tally.Runs, "run"), reached, len(selected))
	}
	return nil
}

func (f *decisionsFlags) printDecision(out io.Writer, d reach.Count) {
	switch {
	case f.format == "json":
		newEncoder(out).Encode(d)
	case d.Runs == 0:
		fmt.Fprintf(out, "%s: %s: %s\n", d.ID(), d.Function, d.Condition)
	default:
		fmt.Fprintf(out, "%s: %s: %s (%s)\n", d.ID(), d.Function, d.Condition, printer.Plural(d.Runs, "run"))
	}
}

// decisionsBelow returns the decisions whose files begin with one of the paths, or all if there are no paths.
func decisionsBelow(all []reach.Count, paths []string) ([]reach.Count, error) {
	below := func(d reach.Count, path string) bool {
		return strings.HasPrefix(d.File, strings.TrimPrefix(path, "./"))
	}
	for _, path := range paths {
		if !slices.ContainsFunc(all, func(d reach.Count) bool { return below(d, path) }) {
			return nil, fmt.Errorf("%s has no decisions: want a path such as actors or store/internal/life", path)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(d reach.Count) bool {
		return len(paths) > 0 && !slices.ContainsFunc(paths, func(path string) bool { return below(d, path) })
	}), nil
}

// decisionCount counts the decisions of an exploration's runs, on top of those in its file.
type decisionCount struct {
	*reach.Tally
	file    string
	counter *reach.Counter
}

func openDecisionCount(ctx context.Context, file string, errs io.Writer) (*decisionCount, error) {
	tally, err := reach.ReadTally(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("--decisions: %w", err)
	}
	progress := printer.NewProgress(errs, 0)
	progress.Announce("building the simulator with branch counters; the first build can take a few minutes")
	counter, err := reach.Open(ctx)
	progress.Hide()
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, stopped{}
	case err != nil:
		return nil, fmt.Errorf("--decisions: %w", err)
	}
	c := &decisionCount{Tally: reach.NewTally(counter.Decisions()), file: file, counter: counter}
	if tally != nil && tally.Counts(counter.Decisions()) {
		c.Tally = tally
	} else if tally != nil {
		fmt.Fprintf(errs, "%s was written for another version of the source code: its %s no longer count\n",
			file, printer.Plural(tally.Runs, "run"))
	}
	if err := c.Save(file); err != nil { // now, and not after an hour of runs
		return nil, errors.Join(fmt.Errorf("--decisions: %w", err), counter.Close())
	}
	return c, nil
}

func (c *decisionCount) run(ctx context.Context, j job) *outcome {
	report, err := c.counter.Run(ctx, reach.Request{Scenario: j.scenario, Seed: j.seed, Cover: j.cover})
	return &outcome{job: j, result: report.Result, bug: report.Bug, reached: report.Reached, err: err}
}

func (c *decisionCount) close() error { return errors.Join(c.Save(c.file), c.counter.Close()) }
