package sim

import (
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// refusedStep is a step of the scenario that the cluster has not carried out.
type refusedStep struct {
	Line   int // of the scenario
	Step   string
	Code   string // "" if it had no answer, or nothing to ask for
	Reason string
}

// noteRefusal returns a receiver for the last response to a step, which adds a refusal to the trace.
func (w *World) noteRefusal(s scenario.Step) func(*orrerypb.Response) {
	return func(r *orrerypb.Response) {
		if reason := refusalOf(s, r); reason != "" {
			step := strings.Join(strings.Fields(s.String()), " ")
			w.note(Noted, "user", "step", refusedStep{s.Line, step, r.GetAnswer().GetCode(), reason}, "refused")
		}
	}
}

// refusalOf says why a step was not carried out, or returns "" if it was. r is nil if the client gave up.
func refusalOf(s scenario.Step, r *orrerypb.Response) string {
	a := r.GetAnswer()
	looksUp := script.Lookup(s) != nil || s.Verb == scenario.StepCancel
	switch {
	case r == nil:
		return "no answer"
	case a.GetCode() != "":
		return fmt.Sprintf("%s (%s)", a.GetText(), a.GetCode())
	case looksUp && a.GetExecution() == 0 && !a.GetChanged():
		return "there is nothing that it applies to"
	}
	return ""
}

// refused prints a step the first time that its line is refused with a code. Repeats are only counted.
func (s *Story) refused(r Record, step refusedStep) {
	kind := refusedStep{Line: step.Line, Code: step.Code}
	if step.Line == 0 { // it was not read from a file
		kind.Step = step.Step
	}
	if s.refusals[kind] {
		s.count[omittedPrefix+"step refused again"]++
		return
	}
	s.refusals[kind] = true
	s.flush()
	s.printAfterCounts(r.At, fmt.Sprintf("! %s: %s", step.Step, step.Reason))
}
