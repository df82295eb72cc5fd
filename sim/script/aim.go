package script

import (
	"slices"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Runners is implemented by a [Cluster] that knows where jobs run. In any other, no member is a runner.
type Runners interface {
	// JobsOn returns the jobs that have a process on a member now, in any order.
	JobsOn(member string) []string
}

// Occurrence is an event that has just happened.
type Occurrence struct {
	Event  scenario.Event
	Job    string // "" if it is about no single job
	Member string // "" if it is about none
}

// Occurred returns the faults and steps that an event triggers, as functions for the caller to run as soon as possible.
func (in *Injector) Occurred(o Occurrence, take func(scenario.Step)) (actions []func()) {
	faults, steps := in.upon(o)
	for _, line := range faults {
		actions = append(actions, in.delayed(line.Fault.When, func() { in.strike(line, o.Member) }))
	}
	for _, s := range steps {
		actions = append(actions, in.delayed(s.When, func() { in.take(s, take) }))
	}
	return actions
}

// Triggered is [Injector.Occurred] for an event whose member is not known.
func (in *Injector) Triggered(e scenario.Event, job string, take func(scenario.Step)) (actions []func()) {
	return in.Occurred(Occurrence{Event: e, Job: job}, take)
}

// delayed returns a function that calls act after the delay of a line, unless Stop was called by then.
func (in *Injector) delayed(when scenario.When, act func()) func() {
	act = in.UnlessStopped(act)
	if when.Delay == 0 {
		return act
	}
	return func() { in.exec.After(when.Delay, act) }
}

// upon returns the faults and steps that an event triggers.
func (s *Script) upon(o Occurrence) (faults []*Line, steps []scenario.Step) {
	for i, l := range s.Lines {
		if s.count(i, l.Fault.When, o) {
			faults = append(faults, l)
		}
	}
	for i := range s.steps {
		if step := &s.steps[i]; s.count(-1-i, step.When, o) {
			steps = append(steps, step.Numbered(s.seen[-1-i]-max(step.When.Nth-1, 0)))
		}
	}
	return faults, steps
}

// count counts an event for a line that waits for it, and reports whether it triggers the line.
func (s *Script) count(line int, when scenario.When, o Occurrence) bool {
	if when.Kind != scenario.Upon || when.Event != o.Event || (when.Job != "" && !s.concerns(o, when.Job)) {
		return false
	}
	s.seen[line]++
	return when.Nth == 0 || s.seen[line] == when.Nth
}

// concerns reports whether an event is about a job or family.
func (s *Script) concerns(o Occurrence, name string) bool {
	if o.Event == scenario.Leasing {
		return s.runs(o.Member, name)
	}
	return OfFamily(o.Job, name)
}

// runs reports whether a member has a process of a job or family; "" stands for any job.
func (s *Script) runs(member, name string) bool {
	runners, ok := s.cluster.(Runners)
	matches := func(job string) bool { return name == "" || OfFamily(job, name) }
	return ok && slices.ContainsFunc(runners.JobsOn(member), matches)
}

// resolveThatMember replaces the target "that-member" by a name.
func resolveThatMember(list []scenario.Target, member string) []scenario.Target {
	i := slices.Index(list, scenario.ThatMember)
	if i < 0 {
		return list
	}
	return slices.Replace(slices.Clone(list), i, i+1, scenario.Target(member))
}
