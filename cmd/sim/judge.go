package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// status classifies the result of a run.
type status int

const (
	kept     status = iota
	caught          // a rule was broken on purpose and a promise caught it
	missed          // a rule was broken on purpose and no promise caught it
	broken          // a promise was broken
	diverged        // the same seed gave another run
	halted          // stopped early
)

func (o *outcome) status() status {
	switch {
	case o.divergence != "":
		return diverged
	case o.result.Stopped:
		return halted
	case o.result.MustFail && o.result.Kept:
		return caught
	case o.result.MustFail:
		return missed
	case o.result.Kept:
		return kept
	}
	return broken
}

// brokenPromises returns the verdicts of broken promises.
func (o *outcome) brokenPromises() []promise.Verdict {
	return slices.DeleteFunc(slices.Clone(o.result.Verdicts), promise.Verdict.Kept)
}

// tally sums up the runs of one scenario. Two conditions apply to all seeds together, because not every run gets
// that far: at least one seed must catch a rule broken on purpose, and at least one must reach each expected probe.
type tally struct {
	scenario *scenario.Scenario
	noProbes bool   // the engine reports no probes
	guards   bool   // even a single seed must reach the expected probes
	first    uint64 // seed
	seeds    int    // to run
	runs     int
	counts   [halted + 1]int
	caught   *outcome // the first
	reached  map[string]bool
	failures []*failure
}

// failure is one kind of failure, with the number of seeds that had it.
type failure struct {
	what  string
	seeds int
	first *outcome
	lines []string // the evidence of the first
}

func (t *tally) add(o *outcome) {
	t.runs++
	how := o.status()
	t.counts[how]++
	switch how {
	case caught:
		t.caught = cmp.Or(t.caught, o)
	case broken:
		for _, v := range o.brokenPromises() {
			t.fail(o, promise.Title(v.Promise)+" is broken", evidenceOf(v))
		}
	case diverged:
		t.fail(o, "not deterministic", strings.Split(o.divergence, "\n"))
	}
	o.addReached(t.reached)
}

func (t *tally) fail(o *outcome, what string, lines []string) {
	i := slices.IndexFunc(t.failures, func(f *failure) bool { return f.what == what })
	if i < 0 {
		i = len(t.failures)
		t.failures = append(t.failures, &failure{what: what, first: o, lines: lines})
	}
	t.failures[i].seeds++
}

// complete reports whether all seeds ran to the end.
func (t *tally) complete() bool { return t.runs == t.seeds && t.counts[halted] == 0 }

// unreached returns the expected probes that no run reached.
func (t *tally) unreached() []string {
	var names []string
	if t.noProbes {
		return nil
	}
	for _, e := range t.scenario.Expects {
		if !t.reached[e.Probe] {
			names = append(names, e.Probe)
		}
	}
	return names
}

// unmet lists the expectations that no seed met. It is empty unless all seeds ran to the end.
func (t *tally) unmet() []string {
	var unmet []string
	if !t.complete() {
		return nil
	}
	if len(t.scenario.MustBreaks) > 0 && t.caught == nil {
		unmet = append(unmet, fmt.Sprintf("NOT CAUGHT with %s: %s must break", t.seedsText(), mustBreak(t.scenario)))
	}
	if t.seeds > 1 || t.guards {
		for _, probe := range t.unreached() {
			unmet = append(unmet, fmt.Sprintf("probe %s was not reached with %s", probe, t.seedsText()))
		}
	}
	return unmet
}

func (t *tally) seedsText() string {
	if t.seeds == 1 {
		return fmt.Sprintf("seed %d", t.first)
	}
	return fmt.Sprintf("any of %d seeds", t.seeds)
}

// asExpected counts the runs with the expected result. A run that missed a broken rule
// is fine if another seed caught it.
func (t *tally) asExpected() int {
	n := t.counts[kept] + t.counts[caught]
	if t.caught != nil {
		n += t.counts[missed]
	}
	return n
}

// mustBreak joins the titles of the promises that must break.
func mustBreak(s *scenario.Scenario) string {
	var names []string
	for _, m := range s.MustBreaks {
		names = append(names, m.Promise.Title())
	}
	return strings.Join(names, " and ")
}

// verdict returns the result of the whole command.
func verdict(tallies []*tally) error {
	done := 0
	all := 0
	bad := 0
	diverging := 0
	for _, t := range tallies {
		done += t.runs - t.counts[halted]
		all += t.seeds
		bad += t.counts[broken] + len(t.unmet())
		diverging += t.counts[diverged]
	}
	if diverging > 0 {
		return errNotDeterministic
	}
	return exitError(done, all, bad > 0)
}

func evidenceOf(v promise.Verdict) []string {
	var all []string
	for _, e := range v.Evidence {
		all = append(all, e.Text)
	}
	return all
}
