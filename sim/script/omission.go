package script

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Omission is something that a line of a scenario asks for, and that did not happen. Text and Reason are those of the
// first time.
type Omission struct {
	Line   int    // 0 if it was not read from a file
	Text   string // the job, definition, step or fault
	Kind   OmissionKind
	Reason string
	Times  int // at least 1
}

// OmissionKind is a way in which a line can fail to happen.
type OmissionKind string

// The kinds of omissions.
const (
	Refused    OmissionKind = "refused"    // the cluster has not carried out a request
	Unanswered OmissionKind = "unanswered" // a request has no final answer, so it may have taken effect
	Skipped    OmissionKind = "skipped"    // a fault has missed some or all of its targets
	Unreached  OmissionKind = "unreached"  // the event or time of a line never came
)

// omissions has one entry for each line and kind.
type omissions []Omission

func (all *omissions) add(line int, text string, kind OmissionKind, reason string) {
	text = strings.Join(strings.Fields(text), " ")
	for i, o := range *all {
		if o.Line == line && o.Kind == kind && (line > 0 || o.Text == text) {
			(*all)[i].Times++
			return
		}
	}
	*all = append(*all, Omission{line, text, kind, reason, 1})
}

// Refusal says why a request was not carried out, given its last response or nil. reason is "" if it was.
func Refusal(r *orrerypb.Response) (kind OmissionKind, reason string) {
	a := r.GetAnswer()
	switch {
	case r == nil:
		return Unanswered, "no answer"
	case a.GetCode() == "":
		return "", ""
	case check.Code(a.GetCode()) == check.Unknown:
		kind = Unanswered
	default:
		kind = Refused
	}
	return kind, fmt.Sprintf("%s (%s)", a.GetText(), a.GetCode())
}

// OmitStep records that a step was not carried out.
func (in *Injector) OmitStep(s scenario.Step, kind OmissionKind, reason string) {
	in.omitted.add(s.Line, s.String(), kind, reason)
}

// Skip logs and records that a fault has no effect. Only [Executor.Inject] may call it.
func (in *Injector) Skip(reason string) {
	in.exec.Log("skipped: " + reason)
	in.omitFault(in.striking, reason)
}

func (in *Injector) omitFault(l *Line, reason string) {
	if l.Fault.Verb != scenario.Swarm { // which asks for no fault in particular
		in.omitted.add(l.Fault.Line, Text(l.Fault), Skipped, reason)
	}
}

// stepKey identifies the line of a step, also after [scenario.Step.Numbered].
type stepKey struct {
	line int
	when scenario.When
}

// Omissions returns what s asks for and has not happened in its run, in the order of the lines.
func (in *Injector) Omissions(s *scenario.Scenario, h *promise.History) []Omission {
	all := append(omittedInSetup(s, h), in.omitted...)
	for i, l := range in.Lines {
		if !l.reached {
			all.add(l.Fault.Line, Text(l.Fault), Unreached, whyUnreached(l.Fault.When, in.seen[i]))
		}
	}
	for i, step := range in.steps {
		if !in.taken[stepKey{step.Line, step.When}] {
			all.add(step.Line, step.String(), Unreached, whyUnreached(step.When, in.seen[-1-i]))
		}
	}
	slices.SortStableFunc(all, func(a, b Omission) int { return cmp.Compare(a.Line, b.Line) })
	return all
}

// whyUnreached explains a line that never acted, given how many of its events it has seen.
func whyUnreached(when scenario.When, seen int) string {
	event := strings.TrimSpace(string(when.Event) + " " + when.Job)
	switch {
	case when.Kind != scenario.Upon || seen >= max(when.Nth, 1):
		return "faults and steps had ended before its time"
	case seen == 0:
		return fmt.Sprintf("%q never happened", event)
	}
	return fmt.Sprintf("%q happened only %d of %d times", event, seen, when.Nth)
}

// SetupClient is the name of the client that sends the requests of [Jobs.Setup].
const SetupClient = "setup"

// omittedInSetup returns the definitions and jobs of s that the cluster has not confirmed.
func omittedInSetup(s *scenario.Scenario, h *promise.History) (all omissions) {
	responses := map[string]*orrerypb.Response{}
	for _, r := range h.Requests {
		job, named := r.Request.GetPutJob().GetJob(), r.Request.GetWriteNamed().GetNamed()
		switch {
		case r.Client != SetupClient:
		case job != nil:
			responses["job "+job.GetName()] = r.Response
		case named != nil:
			responses[named.GetKind()+" "+named.GetName()] = r.Response
		}
	}
	check := func(line int, text string) {
		r, sent := responses[text]
		kind, reason := Refusal(r)
		if !sent {
			kind, reason = Unreached, "the cluster was never ready for it"
		}
		if reason != "" {
			all.add(line, text, kind, reason)
		}
	}
	for _, d := range s.Definitions {
		check(d.Line, string(d.Kind)+" "+d.Name)
	}
	for _, j := range s.Jobs {
		for _, name := range j.Names() {
			check(j.Line, "job "+name)
		}
	}
	return all
}
