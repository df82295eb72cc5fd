package reference

import (
	"cmp"
	"errors"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// CheckDetach returns why [Scheduler.Detach] must be refused, or nil.
func (s *Scheduler) CheckDetach(name, scope string) error {
	if j := s.named[name]; j != nil && s.foreignDependents(j, scope) == nil {
		return errors.New("no job of another scope depends on it")
	}
	return cmp.Or(s.checkWritable(), s.CheckJob(name))
}

// Detach ends the dependencies on a job from a scope, or from all other scopes if that is "".
func (s *Scheduler) Detach(parent *Job, scope string) {
	for _, j := range s.foreignDependents(parent, scope) {
		s.dropParent(j, parent)
	}
}

func (s *Scheduler) foreignDependents(parent *Job, scope string) []*Job {
	return where(s.dependentsOf(parent), func(j *Job) bool {
		return j.Scope != parent.Scope && cmp.Or(scope, j.Scope) == j.Scope
	})
}

// dropParent gives a job a version without a parent. If it relied on that, it is disabled, and what waits is skipped.
func (s *Scheduler) dropParent(j, parent *Job) {
	other := func(n scenario.Need) bool { return n.Job != parent.Name }
	v := *j.Version
	v.Schedule.Needs = where(v.Schedule.Needs, other)
	v.WaitsFor = where(v.WaitsFor, other)
	if v.Schedule.Kind == scenario.After && v.Schedule.Needs == nil {
		v.Schedule = scenario.Schedule{Kind: scenario.Manually}
	}
	if v.MemberOf == parent.Name {
		v.MemberOf = ""
	}
	if v.Schedule.Join != scenario.JoinAny || names(j.WaitsFor, parent) {
		v.Disabled = true
		s.skipWaiting(j)
	}
	s.edit(j, &v)
}

// skipWaiting skips the runs of a job that wait for other jobs. One record stands for its undecided due times.
func (s *Scheduler) skipWaiting(j *Job) {
	if s.recalling {
		return
	}
	for _, r := range where(j.open, func(r *Run) bool { return r.Phase == Waiting }) {
		s.close(r, Skipped, "disabled")
	}
	s.collectDue(j)
	if len(j.overdue) > 0 {
		s.skipDue(j, 1, false, false)
		j.overdue = nil
	}
}
