package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/engine"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// checkLive returns an error if real agents cannot run a scenario.
func checkLive(s *scenario.Scenario) error { return engine.Check(s) }

// build builds the programs of live clusters and returns the function that runs a job.
func (f *liveFlags) build(
	ctx context.Context, scenarios []*scenario.Scenario, stderr io.Writer,
) (func(context.Context, job) *outcome, error) {
	fmt.Fprintln(stderr, "building the agent")
	programs, err := live.Build{Race: f.race}.Make(ctx)
	if err != nil {
		return nil, err
	}
	upgrade := programs
	if slices.ContainsFunc(scenarios, upgrades) {
		if upgrade, err = (live.Build{Race: f.race, Version: "upgraded"}).Make(ctx); err != nil {
			return nil, err
		}
	}
	return func(ctx context.Context, j job) *outcome {
		o := &outcome{job: j}
		started := time.Now()
		o.result, o.err = engine.Run(ctx, j.scenario, j.seed, engine.Options{
			Programs: programs, Upgrade: upgrade, Limit: f.limit, Dir: f.keep, Say: j.say,
			Recorded: func(path string) {
				fmt.Fprintf(stderr, "to replay the members' decisions: sim replay %s\n", path)
			},
		})
		o.real = time.Since(started)
		return o
	}, nil
}

func upgrades(s *scenario.Scenario) bool {
	return slices.ContainsFunc(s.Faults, func(f scenario.Fault) bool {
		return f.Verb == scenario.Upgrade || (f.Verb == scenario.Swarm && slices.Contains(f.Among, scenario.Upgrade))
	})
}
