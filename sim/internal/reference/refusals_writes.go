package reference

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Each method here returns why a write must be refused now, or nil if it must be accepted. None changes anything. A
// definition must be valid in itself: they only ask whether it fits the others.

// CheckWrite answers a request that writes some jobs and deletes others, all or none. Only the result must be valid.
func (s *Scheduler) CheckWrite(puts []scenario.Job, deletes []string) error {
	after := graph{s, map[string]*scenario.Job{}}
	for _, name := range deletes {
		after.changed[name] = nil
	}
	for i, def := range puts {
		after.changed[def.Name] = &puts[i]
	}
	if n := len(puts) + len(deletes); len(after.changed) < n {
		return fmt.Errorf("its %d changes name a job twice", n)
	}
	err := s.checkMoves(after.changed)
	for _, def := range puts {
		err = cmp.Or(err, s.checkWritable(), after.checkUpstream(def.Name), s.checkDays(def.Days), s.checkUses(def),
			s.checkConfined(def, s.scopes[def.Scope]))
	}
	for _, j := range s.dependents {
		err = cmp.Or(err, after.checkUpstream(j.Name))
	}
	return err
}

func (s *Scheduler) checkWritable() error {
	if s.WritesPaused {
		return errors.New("writes are paused")
	}
	return nil
}

// graph is the jobs as they would be after a write.
type graph struct {
	s       *Scheduler
	changed map[string]*scenario.Job // nil: deleted
}

func (g graph) job(name string) *scenario.Job {
	if def, ok := g.changed[name]; ok || g.s.named[name] == nil {
		return def
	}
	return &g.s.named[name].Job
}

// above returns a job and all that some edges lead to from it.
func (g graph) above(name string, edges func(scenario.Job) []scenario.Need) []string {
	all := []string{name}
	for i := 0; i < len(all) && g.job(all[i]) != nil; i++ {
		for _, n := range edges(*g.job(all[i])) {
			if !slices.Contains(all, n.Job) {
				all = append(all, n.Job)
			}
		}
	}
	return all
}

// checkUpstream requires that a job needs and waits for jobs that exist and do not lead back to it, and that its needs
// can end in one chain if the write touches them.
func (g graph) checkUpstream(name string) error {
	def := g.job(name)
	if def == nil {
		return nil
	}
	for _, n := range def.Upstream() {
		if g.job(n.Job) == nil {
			return fmt.Errorf("%s would depend on %s, which would not exist", name, n.Job)
		}
		if g.changed[name] != nil && slices.Contains(g.above(n.Job, scenario.Job.Upstream), name) {
			return fmt.Errorf("%s would depend on itself", name)
		}
	}
	written := func(name string) bool { return g.changed[name] != nil }
	if needs := def.Schedule.Needs; len(needs) > 1 &&
		slices.ContainsFunc(g.above(name, needsOf), written) && g.commonRoots(needs) == nil {
		return fmt.Errorf("the needs of %s would have no common root", name)
	}
	return nil
}

func needsOf(j scenario.Job) []scenario.Need { return j.Schedule.Needs }

func (g graph) commonRoots(needs []scenario.Need) []string {
	roots := g.above(needs[0].Job, needsOf)
	for _, n := range needs[1:] {
		others := g.above(n.Job, needsOf)
		roots = where(roots, func(root string) bool { return slices.Contains(others, root) })
	}
	return roots
}

// checkDays requires that the calendars of some days exist.
func (s *Scheduler) checkDays(d scenario.Days) error {
	for _, entry := range slices.Concat(d.Only, d.Except) {
		if s.calendars[entry] == nil && !writesDates.MatchString(entry) {
			return fmt.Errorf("there is no calendar %s", entry)
		}
	}
	return nil
}

// checkUses refuses a job that begins to use more of a resource than the cluster has.
func (s *Scheduler) checkUses(def scenario.Job) error {
	former := s.named[def.Name]
	for _, use := range def.Uses {
		n := amountOf(def, use.Name)
		raised := former == nil || n > amountOf(former.Job, use.Name)
		if capacity, ok := s.resources[use.Name]; ok && n > capacity && raised {
			return fmt.Errorf("%s has a capacity of %d", use.Name, capacity)
		}
	}
	return nil
}

// amountOf returns how much of a resource a job uses.
func amountOf(def scenario.Job, resource string) (n int) {
	for _, use := range def.Uses {
		if use.Name == resource {
			n, _ = strconv.Atoi(use.Value) // the caller has checked it
		}
	}
	return n
}

// checkConfined refuses a job that asks for members, a user or a secret outside its scope, which is zero if it is not
// defined.
func (s *Scheduler) checkConfined(def scenario.Job, scope scenario.Definition) error {
	for _, tag := range scope.Members {
		if slices.ContainsFunc(def.On, func(p scenario.Place) bool {
			return strings.EqualFold(p.Key, tag.Key) && !strings.EqualFold(p.Value, tag.Value)
		}) {
			return fmt.Errorf("%s asks for members outside scope %s", def.Name, scope.Name)
		}
	}
	if def.Su != "" && scope.RunAs != nil && !overlap(scope.RunAs, []string{def.Su, "any"}) {
		return fmt.Errorf("%s asks for a user outside scope %s", def.Name, scope.Name)
	}
	return s.checkSecrets(def, scope)
}

// quota counts the jobs of a scope, and their bookings that wait.
type quota struct{ jobs, bookings int }

func (q quota) plus(jobs, bookings int) quota { return quota{q.jobs + jobs, q.bookings + bookings} }

// checkMoves requires that each scope has room for the jobs that a write brings into it, with their bookings.
func (s *Scheduler) checkMoves(changed map[string]*scenario.Job) (err error) {
	added := map[string]quota{}
	for name, def := range changed {
		waiting := 0
		if j := s.named[name]; j != nil {
			waiting = len(j.bookings.waiting)
			added[j.Scope] = added[j.Scope].plus(-1, -waiting)
		}
		if def != nil {
			added[def.Scope] = added[def.Scope].plus(1, waiting)
		}
	}
	for _, scope := range slices.Sorted(maps.Keys(added)) {
		err = cmp.Or(err, s.checkQuota(scope, added[scope]))
	}
	return err
}

// checkQuota refuses to add to a scope beyond a quota. A scope that has more already keeps that.
func (s *Scheduler) checkQuota(scope string, added quota) error {
	limit, total := quota{s.scopes[scope].MaxJobs, s.scopes[scope].MaxBookings}, added
	if limit == (quota{}) {
		return nil
	}
	for _, j := range s.jobsIn(scope) {
		total = total.plus(1, len(j.bookings.waiting))
	}
	switch {
	case added.jobs > 0 && limit.jobs > 0 && total.jobs > limit.jobs:
		return fmt.Errorf("scope %s may have %d jobs", scope, limit.jobs)
	case added.bookings > 0 && limit.bookings > 0 && total.bookings > limit.bookings:
		return fmt.Errorf("scope %s may have %d bookings", scope, limit.bookings)
	}
	return nil
}

func (s *Scheduler) jobsIn(scope string) []*Job {
	return where(s.jobs, func(j *Job) bool { return j.Scope == scope })
}

// CheckDefine answers [Scheduler.Define].
func (s *Scheduler) CheckDefine(d scenario.Definition) (err error) {
	if d.Kind != scenario.KindScope {
		return s.checkDays(d.Days)
	}
	for _, j := range s.jobsIn(d.Name) {
		err = cmp.Or(err, s.checkConfined(j.Job, d))
	}
	return err
}

// CheckDefined answers a request that only needs a definition to exist, such as [Scheduler.Resume].
func (s *Scheduler) CheckDefined(kind scenario.DefinitionKind, name string) error {
	var exists bool
	switch kind {
	case scenario.KindCalendar:
		_, exists = s.calendars[name]
	case scenario.KindPause:
		exists = s.pause(name) != nil
	case scenario.KindResource:
		_, exists = s.resources[name]
	case scenario.KindScope:
		_, exists = s.scopes[name]
	}
	if !exists {
		return fmt.Errorf("there is no %s %s", kind, name)
	}
	return nil
}

// CheckUndefine answers [Scheduler.Undefine].
func (s *Scheduler) CheckUndefine(kind scenario.DefinitionKind, name string) error {
	var used bool
	switch kind {
	case scenario.KindCalendar:
		used = slices.ContainsFunc(s.jobs, func(j *Job) bool { return hasCalendar(j.Days, name) }) ||
			slices.ContainsFunc(s.pauses, func(p *pause) bool { return hasCalendar(p.Days, name) })
	case scenario.KindResource:
		used = slices.ContainsFunc(s.jobs, func(j *Job) bool { return amountOf(j.Job, name) > 0 })
	case scenario.KindScope:
		used = s.jobsIn(name) != nil || s.tokensOf(name) != nil ||
			slices.Contains(slices.Collect(maps.Values(s.secrets)), name) ||
			slices.ContainsFunc(s.open, func(r *Run) bool { return r.Def.Scope == name }) ||
			slices.ContainsFunc(s.pauses, func(p *pause) bool { return p.Scope == name })
	}
	if used {
		return fmt.Errorf("%s %s is in use", kind, name)
	}
	return s.CheckDefined(kind, name)
}
