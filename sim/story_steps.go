package sim

import (
	"fmt"
	"slices"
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

// openStep is a step without a final answer.
type openStep struct {
	scenario.Step
	request int // the index of its first one in the history
}

// perform takes a step, and records a refusal. done is as for takeStep.
func (n *nemesis) perform(s scenario.Step, done func(*orrerypb.Response)) {
	w := n.world
	open := &openStep{s, len(w.history.Requests)}
	n.open = append(n.open, open)
	w.takeStep(n.user, s, func(r *orrerypb.Response) {
		n.open = slices.DeleteFunc(n.open, func(other *openStep) bool { return other == open })
		if kind, reason := refusalOf(s, r); reason != "" {
			n.OmitStep(s, kind, reason)
			step := strings.Join(strings.Fields(s.String()), " ")
			w.note(Noted, "user", "step", refusedStep{s.Line, step, r.GetAnswer().GetCode(), reason}, "refused")
		}
		if done != nil {
			done(r)
		}
	})
}

// abandonSteps records the steps that are still open at the end of the run.
func (n *nemesis) abandonSteps() {
	for _, s := range n.open {
		reason := "still being retried when the run ended"
		if last := n.user.retried[s.request]; last != nil {
			reason += ": " + last.GetAnswer().GetText()
		}
		n.OmitStep(s.Step, script.Unanswered, reason)
	}
	n.open = nil
}

// refusalOf says why a step was not carried out; reason is "" if it was. r is nil if the client gave up.
func refusalOf(s scenario.Step, r *orrerypb.Response) (kind script.OmissionKind, reason string) {
	kind, reason = script.Refusal(r)
	looksUp := script.Lookup(s) != nil || s.Verb == scenario.StepCancel
	if a := r.GetAnswer(); reason == "" && looksUp && a.GetExecution() == 0 && !a.GetChanged() {
		return script.Refused, "there is nothing that it applies to"
	}
	return kind, reason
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
