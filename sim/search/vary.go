package search

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// drawMore adds to a generated scenario one more step or fault of its topics, or an edit of a job.
func (m *mutator) drawMore() string {
	if len(m.s.Steps)+len(m.s.Faults) >= maxActions {
		return ""
	}
	drawn := m.entry.workload
	w := *drawn
	w.mutator = m
	w.lines = slices.Clone(drawn.lines)
	t := one(m, slices.Concat(w.topics.all, w.topics.subjects))
	if actions := w.actions(t); len(actions) > 0 {
		w.addAction(t, one(m, actions))
	} else {
		w.add("at <now> put <edited>", one(m, w.jobs))
	}
	longer, err := w.parse(m.s.Name)
	if err != nil {
		return ""
	}
	last := 1 + strings.Count(strings.Join(drawn.lines, "\n"), "\n")
	steps := slices.DeleteFunc(longer.Steps, func(s scenario.Step) bool { return s.Line <= last })
	faults := slices.DeleteFunc(longer.Faults, func(f scenario.Fault) bool { return f.Line <= last })
	if len(steps)+len(faults) == 0 {
		return ""
	}
	m.s.Steps = append(m.s.Steps, steps...)
	m.s.Faults = append(m.s.Faults, faults...)
	return "more of " + t.name
}

// maxActions limits the steps and faults of a generated scenario, which begins with up to sixty.
const maxActions = 120
