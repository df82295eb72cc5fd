package main

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/logprobe"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// addReached adds the probes that a run has reached to a set, with those of its log if the scenario expects any.
func (o *outcome) addReached(set map[string]bool) {
	for probe := range o.result.Probes {
		set[probe] = true
	}
	if !slices.ContainsFunc(o.scenario.Expects, func(e scenario.Expect) bool { return logprobe.Is(e.Probe) }) {
		return
	}
	for _, c := range o.result.History.Commits {
		logprobe.Add(set, c.Entry, c.Answers, c.Events)
	}
}
