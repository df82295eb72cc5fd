package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// lineage holds the cause of each step of a run, from step 1. Long runs keep only this in memory, and get their
// records by running again.
type lineage []uint64

func (l *lineage) add(r sim.Record) { *l = append(*l, r.Cause) }

func (l lineage) last() uint64 { return uint64(len(l)) }

// chain returns a step and its causes, nearest first. The last one was caused by the
// clock or the scenario.
func (l lineage) chain(step uint64) []uint64 {
	var chain []uint64
	for step > 0 && step <= l.last() {
		chain = append(chain, step)
		step = l[step-1]
	}
	return chain
}

// replay is a run that can be repeated.
type replay struct {
	scenario *scenario.Scenario
	seed     uint64
	runner   runner
	build    string // another build of this program that does the run; "": this one
}

func (p replay) run(opts sim.Options) (*sim.Result, error) {
	return p.runner.run(p.scenario, p.seed, opts)
}

// watch repeats the run up to the step last, or to its end if last is 0.
func (p replay) watch(ctx context.Context, last uint64, see func(sim.Record)) (*sim.Result, error) {
	return p.watchUntil(ctx, func(r sim.Record) bool {
		see(r)
		return r.Step == last
	})
}

// watchUntil repeats the run until see returns true.
func (p replay) watchUntil(ctx context.Context, see func(sim.Record) (enough bool)) (*sim.Result, error) {
	if p.build != "" {
		err := p.watchBuild(ctx, see)
		if ctx.Err() != nil {
			err = errStopped
		}
		return nil, err
	}
	enough := false
	r, err := p.run(sim.Options{
		Watch: func(r sim.Record) { enough = enough || see(r) },
		Stop:  func() bool { return enough || ctx.Err() != nil },
	})
	if err == nil && ctx.Err() != nil {
		return nil, errStopped
	}
	return r, err
}

// errStopped is the error of an interrupted run.
var errStopped = errors.New("stopped")

// records returns the records of the given steps, in the same order.
func (p replay) records(ctx context.Context, steps []uint64) ([]sim.Record, error) {
	if len(steps) == 0 {
		return nil, nil
	}
	wanted := map[uint64]int{}
	for i, step := range steps {
		wanted[step] = i
	}
	found := make([]sim.Record, len(steps))
	_, err := p.watch(ctx, slices.Max(steps), func(x sim.Record) {
		if i, ok := wanted[x.Step]; ok {
			found[i] = x
		}
	})
	return found, err
}

// watchBuild does the run in another build of this program, and reads its trace until see returns true.
func (p replay) watchBuild(ctx context.Context, see func(sim.Record) (enough bool)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var errs bytes.Buffer
	cmd := exec.CommandContext(ctx, p.build, "trace", stdin, "--seed", fmt.Sprint(p.seed), "--format", "json")
	cmd.Stdin = bytes.NewReader(printForAnyBuild(p.scenario))
	cmd.Stderr = &errs
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("--build: %w", err)
	}
	for d := json.NewDecoder(out); ; {
		var r jsonRecord
		if err := d.Decode(&r); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			cancel()
			_ = cmd.Wait() // it was killed
			return fmt.Errorf("--build %s: its output is not a trace: %w", p.build, err)
		}
		if see(r.record()) {
			cancel()
			_ = cmd.Wait()
			return nil
		}
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("--build %s: %w: %s", p.build, err, firstLine(errs.String()))
	}
	return nil
}

// record converts r back to a record that prints the same.
func (r jsonRecord) record() sim.Record {
	is := sim.Record{
		Step:   r.Step,
		Cause:  r.Cause,
		At:     time.Duration(r.AtNs),
		Member: r.Member,
		Actor:  r.Actor,
		What:   r.What,
	}
	for k := sim.Delivered; k <= sim.Said; k++ {
		if k.String() == r.Kind {
			is.Kind = k
		}
	}
	if r.Text != "" {
		is.Data = r.Text
	}
	return is
}

// printForAnyBuild prints s with the names of promises, since older builds do not know their titles.
func printForAnyBuild(s *scenario.Scenario) []byte {
	text := scenario.Print(s)
	for name, title := range titlesByName() {
		text = regexp.MustCompile(`(?m)^((?:promise|waive|must-break) +)`+title+`( within| because|$)`).
			ReplaceAll(text, []byte("${1}"+name+"${2}"))
	}
	return text
}
