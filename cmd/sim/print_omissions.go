package main

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// jsonOmission is a [script.Omission].
type jsonOmission struct {
	Line   int                 `json:"line"`
	Text   string              `json:"text"`
	Kind   script.OmissionKind `json:"kind"`
	Reason string              `json:"reason"`
	Times  int                 `json:"times"`
}

func omissionText(o script.Omission) string {
	how := string(o.Kind)
	if o.Times > 1 {
		how += fmt.Sprintf(" %d times", o.Times)
	}
	return fmt.Sprintf("line %d, %s: %s: %s", o.Line, o.Text, how, o.Reason)
}

// caveat is something that a scenario asks for, and that runs did not do or check.
type caveat struct {
	key   string // the same for all seeds
	text  string // with the first seed
	first uint64
	seeds int
}

func caveatsOf(r *sim.Result) (all []caveat) {
	for _, o := range r.Omissions {
		all = append(all, caveat{fmt.Sprintf("line %d %s", o.Line, o.Kind), omissionText(o), r.Seed, 1})
	}
	for _, note := range uncheckedOwn(r) {
		all = append(all, caveat{note, "not checked: " + note, r.Seed, 1})
	}
	return all
}

// uncheckedOwn returns a note for each of the scenario's own promises that had nothing to check.
func uncheckedOwn(r *sim.Result) []string {
	for _, v := range r.Verdicts {
		if v.Promise == string(scenario.OwnPromises) {
			return v.Notes
		}
	}
	return nil
}

// addCaveats adds the caveats of a run to those of the earlier seeds.
func addCaveats(all []caveat, r *sim.Result) []caveat {
	for _, c := range caveatsOf(r) {
		if i := slices.IndexFunc(all, func(known caveat) bool { return known.key == c.key }); i >= 0 {
			all[i].seeds++
		} else {
			all = append(all, c)
		}
	}
	return all
}

// countCaveats returns the end of a run's line, which is empty if it has no caveats.
func countCaveats(r *sim.Result) (text string) {
	if n := len(r.Omissions); n > 0 {
		text += "; " + printer.Plural(n, "omission")
	}
	if n := len(uncheckedOwn(r)); n > 0 {
		text += "; " + printer.Plural(n, "own promise") + " not checked"
	}
	return text
}
