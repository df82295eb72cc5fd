package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/shrink"
)

// needs lists the scenario's lines that a failure needs, found by removing one at a time.
type needs struct {
	unchanged ratio  // how often the unchanged scenario breaks the promise
	alone     ratio  // with only the needed lines
	lines     []need // in the order of the scenario
	unneeded  []string
	exact     bool // the faults are those of one run, at their exact times

	scenario *scenario.Scenario // with only the needed lines
	seed     uint64             // that makes it fail
}

// need is a line without which the promise breaks less often.
type need struct {
	line    string
	without ratio
}

// ratio counts the runs that broke the promise.
type ratio struct{ Broken, Of int }

// rare reports whether failures are too rare for a few dozen seeds to be conclusive.
func (c ratio) rare() bool { return 4*c.Broken < c.Of }

// reducer removes lines and messages from a failing run, to see which ones the failure needs.
type reducer struct {
	ctx      context.Context
	promise  string
	workers  int
	progress *printer.Progress
	runs     int
	try      func(ctx context.Context, s *scenario.Scenario, seed uint64) trial

	seeds []uint64 // to try each candidate with, failing ones first
	half  int      // a line is unneeded if this many seeds still fail without it
}

// minFailures is how many failing seeds it takes to distinguish a cause from chance.
const minFailures = 4

// trial is one run.
type trial struct {
	broken   bool
	complete bool
	schedule []scenario.Fault // until the promise was broken
	err      error
}

func newReducer(ctx context.Context, found *failedRun, workers int, progress *printer.Progress) *reducer {
	run := func(ctx context.Context, s *scenario.Scenario, seed uint64) (*sim.Result, error) {
		return found.runner.run(checkingOnly(s, found.promise), seed, sim.Options{
			Stop: func() bool { return ctx.Err() != nil },
		})
	}
	blame := false // one of the scenario's own promises counts as broken only if the run without faults keeps it
	if found.promise == string(scenario.OwnPromises) {
		if s, differs := withoutCauses(found.scenario, found.promise); differs {
			r, err := run(ctx, s, found.seed)
			blame = err == nil && !isBroken(r, found.promise)
		}
	}
	return &reducer{
		ctx:      ctx,
		promise:  found.promise,
		workers:  workers,
		progress: progress,
		try: func(ctx context.Context, s *scenario.Scenario, seed uint64) (t trial) {
			r, err := run(ctx, s, seed)
			if err != nil {
				return trial{err: err}
			}
			t.broken = isBroken(r, found.promise)
			t.complete = !r.Stopped
			if t.broken && blame {
				s, _ := withoutCauses(s, found.promise)
				healthy, err := run(ctx, s, seed)
				if err != nil {
					return trial{err: err}
				}
				t.broken = !isBroken(healthy, found.promise)
				t.complete = t.complete && !healthy.Stopped
			}
			if b, ok := breachOf(s, r, found.promise); ok {
				t.schedule = slices.DeleteFunc(slices.Clone(r.Schedule), func(f scenario.Fault) bool {
					return f.When.Span.Lo > b.at
				})
			}
			return t
		},
	}
}

// sample runs a scenario with one seed after another, until enough returns true.
func (t *reducer) sample(s *scenario.Scenario, seeds []uint64, enough func(ratio) bool) (ratio, []trial, error) {
	return t.trials("removing lines", seeds, func(ctx context.Context, seed uint64) trial {
		return t.try(ctx, s, seed)
	}, enough)
}

// trials is [runTrials] with a progress line.
func (t *reducer) trials(
	activity string, of []uint64, do func(context.Context, uint64) trial, enough func(ratio) bool,
) (ratio, []trial, error) {
	return runTrials(t.ctx, t.workers, of, do, func(c ratio) bool {
		t.runs++
		t.progress.Printf("%s, %s", printer.Plural(t.runs, "run"), activity)
		return enough != nil && enough(c)
	})
}

// runTrials calls do for each seed or salt, and counts the failures. It calls enough after each trial, and stops if
// that returns true. The error is errStopped if ctx was cancelled.
func runTrials(
	ctx context.Context, workers int, of []uint64, do func(context.Context, uint64) trial, enough func(ratio) bool,
) (c ratio, each []trial, err error) {
	for one := range runParallel(ctx, workers, slices.Values(of), do) {
		switch {
		case one.err != nil:
			return c, nil, one.err
		case !one.complete:
			return c, nil, errStopped
		}
		each = append(each, one)
		c.Of++
		if one.broken {
			c.Broken++
		}
		if enough(c) {
			return c, each, nil
		}
	}
	if c.Of < len(of) {
		return c, nil, errStopped
	}
	return c, each, nil
}

// baseline measures how often a scenario breaks the promise, and makes that the baseline for later candidates.
func (t *reducer) baseline(s *scenario.Scenario, seeds []uint64) (c ratio, first trial, err error) {
	c, each, err := t.sample(s, seeds, nil)
	if err != nil || c.Broken == 0 {
		return c, first, err
	}
	breaks := map[uint64]bool{}
	for i, one := range each {
		breaks[seeds[i]] = one.broken
	}
	t.seeds = slices.Clone(seeds)
	slices.SortStableFunc(t.seeds, func(a, b uint64) int {
		switch {
		case breaks[a] == breaks[b]:
			return 0
		case breaks[a]:
			return -1
		}
		return 1
	})
	t.half = (c.Broken + 1) / 2
	return c, each[slices.Index(seeds, t.seeds[0])], nil
}

// stillFails reports whether a scenario without some lines still breaks the promise at least half as often.
func (t *reducer) stillFails(s *scenario.Scenario, ok bool) (bool, error) {
	if !ok {
		return false, nil
	}
	c, _, err := t.sample(s, t.seeds, func(c ratio) bool {
		return c.Broken >= t.half || c.Broken+len(t.seeds)-c.Of < t.half
	})
	if err != nil && !errors.Is(err, errStopped) {
		return false, nil // the simulator cannot run it
	}
	return c.Broken >= t.half, err
}

// reduce removes all unneeded lines, last first, because lines depend on earlier ones. A line may become unneeded
// once another is gone, so it repeats until nothing more can be removed.
func (t *reducer) reduce(p shrink.Parts) (gone []bool, err error) {
	gone = make([]bool, p.Len())
	for size := max(1, p.Len()/8); ; size = 1 {
		kept := false    // a line was kept in this round
		another := false // and another was removed after it, so it is worth a retry
		for end := p.Len(); end > 0; end -= size {
			more := slices.Clone(gone)
			for i := max(0, end-size); i < end; i++ {
				more[i] = true
			}
			if slices.Equal(more, gone) {
				continue
			}
			holds, err := t.stillFails(p.Without(func(i int) bool { return more[i] }))
			if err != nil {
				return nil, err
			}
			if holds {
				gone, another = more, kept
			} else {
				kept = true
			}
		}
		if size == 1 && !another {
			return gone, nil
		}
	}
}

// find returns the needed lines, using n seeds starting at the failing one.
func (t *reducer) find(found *failedRun, n int) (a *needs, err error) {
	seeds := make([]uint64, n)
	for i := range seeds {
		seeds[i] = found.seed + uint64(i)
	}
	a = &needs{}
	s := found.scenario
	c, first, err := t.baseline(s, seeds)
	if err != nil {
		return nil, err
	}
	a.unchanged = c
	if c.rare() { // the exact times may be what matters
		if pinned, ok := pinFaults(s, first.schedule); ok {
			if c, _, err := t.sample(pinned, seeds, nil); err != nil {
				return nil, err
			} else if c.Broken > a.unchanged.Broken {
				s = pinned
				a.exact = true
				if _, _, err := t.baseline(s, seeds); err != nil {
					return nil, err
				}
			}
		}
	}
	if c.rare() && !a.exact { // add seeds until a few of them should fail
		for range min(maxSeedsTried, n*minFailures/c.Broken) - n {
			seeds = append(seeds, seeds[len(seeds)-1]+1)
		}
		a.unchanged, _, err = t.baseline(s, seeds)
		if err != nil {
			return nil, err
		}
	}
	if s, err = t.strip(s, a); err != nil {
		return nil, err
	}
	if a.exact {
		return a, t.count(a, s, seeds)
	}
	// A line may inject several faults, of which the failure needs only one.
	_, first, err = t.baseline(s, seeds)
	if err != nil {
		return nil, err
	}
	if pinned, ok := pinFaults(s, first.schedule); ok {
		if holds, err := t.stillFails(pinned, true); err != nil {
			return nil, err
		} else if holds {
			only := &needs{}
			fewer, err := t.strip(pinned, only)
			if err != nil {
				return nil, err
			}
			if len(fewer.Faults) <= len(s.Faults) {
				s = fewer
				a.exact = true
			}
		}
	}
	return a, t.count(a, s, seeds)
}

// strip returns the scenario without its unneeded lines, and records those in a.
func (t *reducer) strip(s *scenario.Scenario, a *needs) (*scenario.Scenario, error) {
	p := shrink.PartsOf(s)
	gone, err := t.reduce(p)
	if err != nil {
		return nil, err
	}
	for i := range gone {
		if gone[i] {
			a.unneeded = append(a.unneeded, p.Line(i))
		}
	}
	fewer, _ := p.Without(func(i int) bool { return gone[i] })
	return fewer, nil
}

// count measures, over all seeds, how often the promise breaks without each remaining line.
func (t *reducer) count(a *needs, s *scenario.Scenario, seeds []uint64) (err error) {
	a.scenario = s
	a.alone, _, err = t.baseline(s, seeds)
	if err != nil {
		return err
	}
	a.seed = t.seeds[0]
	p := shrink.PartsOf(s)
	for i := range p.Len() {
		one := need{line: p.Line(i), without: ratio{Of: len(seeds)}}
		if rest, ok := p.Without(func(j int) bool { return i == j }); ok {
			c, _, err := t.sample(rest, seeds, nil)
			if errors.Is(err, errStopped) {
				return err
			}
			if err == nil {
				one.without = c
			}
		}
		a.lines = append(a.lines, one)
	}
	return nil
}

// pinFaults returns the scenario with its faults pinned as one run injected them. ok is false if that is no more
// specific than the scenario.
func pinFaults(s *scenario.Scenario, schedule []scenario.Fault) (pinned *scenario.Scenario, ok bool) {
	if len(schedule) == 0 ||
		(len(schedule) == len(s.Faults) &&
			!slices.ContainsFunc(s.Faults, func(f scenario.Fault) bool {
				return f.Verb == scenario.Swarm || f.When.Kind == scenario.About
			})) {
		return nil, false
	}
	pinned = s.Clone()
	pinned.Faults = schedule
	return shrink.PartsOf(pinned).Without(func(int) bool { return false })
}

// text prints the answer.
func (a *needs) text(w io.Writer) {
	fmt.Fprintf(w, "\nFailing seeds out of %d without each needed line (unchanged: %d; with only these lines: %d):\n\n",
		a.unchanged.Of, a.unchanged.Broken, a.alone.Broken)
	for _, n := range a.lines {
		fmt.Fprintf(w, "  %3d  %s\n", n.without.Broken, n.line)
		if name, ok := strings.CutPrefix(n.line, "knob "); ok {
			for _, k := range sim.Knobs() {
				if k.Name == name {
					fmt.Fprintf(w, "       (the rule broken on purpose: %s)\n", k.Breaks)
				}
			}
		}
	}
	if a.exact {
		fmt.Fprintln(w, "\nThe faults are shown as one run injected them.")
	}
	if len(a.unneeded) > 0 {
		fmt.Fprintf(w, "\nThe failure needs none of these:\n\n       %s\n", strings.Join(a.unneeded, "\n       "))
	}
	if a.unchanged.rare() && a.alone.rare() {
		fmt.Fprintln(w, "\nThe failure is rare, so other seeds may give another result. sim shrink finds a scenario that fails more often.")
	}
}
