package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/sim"
)

// bisector finds the step after which a run was bound to fail.
type bisector struct {
	ctx      context.Context
	found    *failedRun
	futures  int // tried from each step
	need     int // how many must fail
	points   int
	workers  int
	branch   future
	progress *printer.Progress
	runs     int
	lineage  lineage
	moments  []time.Duration // of the steps, from 1
}

// future runs another future of the run, which branches off after a step, and reports
// whether it broke the promise. whole is false if it was stopped.
type future func(ctx context.Context, b sim.Branch) (broken, whole bool, err error)

func newBisector(ctx context.Context, found *failedRun, f *causeFlags) *bisector {
	c := &bisector{
		ctx:     ctx,
		found:   found,
		futures: f.futures,
		need:    (f.futures*f.share + 99) / 100,
		points:  f.points,
		workers: f.jobs,
	}
	judged := checkingOnly(found.scenario, found.promise)
	c.branch = func(ctx context.Context, b sim.Branch) (broken, whole bool, err error) {
		r, err := found.runner.run(judged, found.seed, sim.Options{
			Branch: &b,
			Stop:   func() bool { return ctx.Err() != nil },
		})
		if err != nil {
			return false, false, err
		}
		return isBroken(r, found.promise), !r.Stopped, nil
	}
	return c
}

// share is how many of the futures from a step fail.
type share struct {
	Step   uint64
	At     time.Duration
	Broken int
	Of     int // runs done; it stops early once too few can fail
}

// after runs the futures from a step: all of them, or only until it is clear that the
// failure was not yet inevitable.
func (c *bisector) after(step uint64, all bool) (share, error) {
	salts := make([]uint64, c.futures)
	for i := range salts {
		salts[i] = uint64(i) + 1
	}
	counted, _, err := runTrials(c.ctx, c.workers, salts, func(ctx context.Context, salt uint64) (t trial) {
		t.broken, t.complete, t.err = c.branch(ctx, sim.Branch{Step: step, Salt: salt})
		return t
	}, func(r ratio) bool {
		c.runs++
		c.progress.Printf("%s, futures from step %d", printer.Plural(c.runs, "run"), step)
		return !all && r.Of-r.Broken > c.futures-c.need
	})
	return share{Step: step, At: c.moment(step), Broken: counted.Broken, Of: counted.Of}, err
}

func (c *bisector) inevitable(s share) bool { return s.Broken >= c.need && s.Of == c.futures }

// moment returns the time of a step.
func (c *bisector) moment(step uint64) time.Duration {
	if step == 0 {
		return 0
	}
	return c.moments[step-1]
}

// find first samples the share over time to see where it rises for the last time, then
// searches between those two points by bisection.
func (c *bisector) find() (*turningPoint, error) {
	a := &turningPoint{futures: c.futures}
	play := c.found.replay
	_, err := play.watch(c.ctx, 0, func(r sim.Record) {
		c.lineage.add(r)
		c.moments = append(c.moments, r.At)
	})
	if err != nil {
		return nil, err
	}
	a.line, err = c.line()
	if err != nil {
		return nil, err
	}
	escaped, inevitable := c.bracket(a.line)
	if inevitable, err = c.bisect(escaped, inevitable); err != nil {
		return nil, err
	}
	if err := c.verify(a, inevitable); err != nil {
		return nil, err
	}
	a.chain, err = play.records(c.ctx, c.lineage.chain(a.after.Step))
	return a, err
}

// line returns the share at several times, from the start to the evidence, or to the end
// of the run if the failure was not yet inevitable at the evidence. If it was inevitable
// from the start, that is the only point.
func (c *bisector) line() ([]share, error) {
	start, err := c.after(0, true)
	if err != nil || c.inevitable(start) {
		return []share{start}, err
	}
	end := c.lineage.last()
	evidence, err := c.after(c.stepAt(c.found.at), false)
	if err != nil {
		return nil, err
	}
	if c.inevitable(evidence) {
		end = evidence.Step
	}
	line := []share{start}
	for _, step := range c.along(end) {
		s, err := c.after(step, true)
		if err != nil {
			return nil, err
		}
		line = append(line, s)
	}
	return line, nil
}

// along returns steps evenly spread over time, up to and including last.
func (c *bisector) along(last uint64) []uint64 {
	var steps []uint64
	for i := 1; i < c.points-1; i++ {
		steps = append(steps, c.stepAt(c.moment(last)*time.Duration(i)/time.Duration(c.points-1)))
	}
	steps = slices.Compact(append(steps, last))
	return slices.DeleteFunc(steps, func(step uint64) bool { return step == 0 })
}

// stepAt returns the last step at or before a time.
func (c *bisector) stepAt(at time.Duration) uint64 {
	return uint64(sort.Search(len(c.moments), func(i int) bool { return c.moments[i] > at }))
}

// bracket returns the last point of a line at which the failure was not inevitable, and
// the next point. If there is none, both are the start.
func (c *bisector) bracket(line []share) (escaped, inevitable uint64) {
	for i, point := range slices.Backward(line) {
		if !c.inevitable(point) {
			return point.Step, line[min(i+1, len(line)-1)].Step
		}
	}
	return 0, 0
}

// bisect finds, by bisection, the first step after which the failure was inevitable.
func (c *bisector) bisect(escaped, inevitable uint64) (uint64, error) {
	for escaped+1 < inevitable {
		middle := escaped + (inevitable-escaped)/2
		s, err := c.after(middle, false)
		if err != nil {
			return 0, err
		}
		if c.inevitable(s) {
			inevitable = middle
		} else {
			escaped = middle
		}
	}
	return inevitable, nil
}

// verify runs all futures on both sides of the step.
func (c *bisector) verify(a *turningPoint, step uint64) (err error) {
	a.after, err = c.after(step, true)
	if err != nil || step == 0 {
		return err
	}
	a.before, err = c.after(step-1, true)
	return err
}

// turningPoint is the step after which a failure was inevitable.
type turningPoint struct {
	futures       int
	line          []share
	before, after share        // that step and the one before; step 0 is the start
	chain         []sim.Record // the step and its causes, nearest first
}

func (t *turningPoint) text(w io.Writer) {
	if t.after.Step == 0 {
		fmt.Fprintf(w, "\nWith this seed, the failure was inevitable from the start: %s.\n", t.after)
		fmt.Fprintln(w, "Futures share what the seed draws in advance, such as clocks, so other seeds may pass.")
		return
	}
	fmt.Fprintf(w, "\nFailing futures out of %d, by the time at which they branch off:\n\n  %s\n\n",
		t.futures, sparkline(t.line))
	for _, s := range t.line {
		fmt.Fprintf(w, "  %s  after step %-8d %3d  %s\n",
			sim.Clock(s.At), s.Step, s.Broken, strings.Repeat("█", s.Broken*barWidth/s.Of))
	}
	fmt.Fprintf(w, "\nThe failure was inevitable after step %d, at %s: %s. Before it: %s.\n\n",
		t.after.Step, sim.Clock(t.after.At), t.after, t.before)
	fmt.Fprintf(w, "%s\n", t.chain[0])
	if len(t.chain) > 1 {
		fmt.Fprintln(w, "\nIts causes, nearest first:")
		for _, r := range t.chain[1:] {
			fmt.Fprintf(w, "%s\n", r)
		}
	}
}

func (s share) String() string {
	return fmt.Sprintf("%d of %s broke the promise", s.Broken, printer.Plural(s.Of, "future"))
}

// barWidth is the length of a bar for 100%.
const barWidth = 40

// sparkline draws the shares with one character each.
func sparkline(line []share) string {
	levels := []rune("▁▂▃▄▅▆▇█")
	var b strings.Builder
	for _, s := range line {
		b.WriteRune(levels[s.Broken*(len(levels)-1)/s.Of])
	}
	return b.String()
}
