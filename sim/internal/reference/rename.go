package reference

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// CheckRename returns why [Scheduler.Rename] must be refused, or nil.
func (s *Scheduler) CheckRename(name, to string) error {
	j := s.named[name]
	switch {
	case j == nil:
		return s.CheckJob(name)
	case s.named[to] != nil:
		return fmt.Errorf("there is a job %s", to)
	}
	for _, p := range s.pausesAhead(j) {
		if !slices.Contains(p.Jobs, name) && !selects(p.Jobs, to) {
			return fmt.Errorf("it would escape pause %s", p.Name)
		}
	}
	return s.checkWritable()
}

// pausesAhead returns the pauses of a job that have not ended for good, or only after a due time that is undecided.
func (s *Scheduler) pausesAhead(j *Job) []*pause {
	return where(s.pauses, func(p *pause) bool {
		ended := (p.Until != 0 && p.Until <= s.Now) || (p.Cron == "" && p.resumed != 0)
		holds := j.undecided() < p.end()
		return covers(p.Definition, j) && (!ended || holds)
	})
}

// end returns when a pause is over for good.
func (p *pause) end() time.Duration {
	end := cmp.Or(p.Until, Never)
	if p.Cron == "" && p.resumed != 0 {
		return min(end, p.resumed)
	}
	return end
}

// Rename gives a job another name, also in its runs, its pauses and the jobs that depend on it. Nothing else changes.
func (s *Scheduler) Rename(j *Job, to string) {
	from := j.Name
	changed := append([]*Job{j}, s.dependentsOf(j)...)
	for _, p := range s.pausesAhead(j) {
		s.renameInPause(p, j, to)
	}
	delete(s.named, from)
	s.named[to] = j
	for _, r := range s.Runs {
		r.Def.rename(from, to)
		r.waived = replaced(r.waived, jobObstacle+from, jobObstacle+to)
	}
	for _, other := range changed {
		v := *other.Version
		v.rename(from, to)
		v.Number = s.nextNumber(other)
		other.Version = &v
	}
	for _, other := range changed {
		s.followEdits(other)
	}
	s.reviewHolds(changed...) // a pause may cover the new name
}

func (s *Scheduler) dependentsOf(j *Job) []*Job {
	return where(s.dependents, func(other *Job) bool { return names(other.Upstream(), j) })
}

func (s *Scheduler) renameInPause(p *pause, j *Job, to string) {
	former := p.Name
	p.Jobs = replaced(p.Jobs, j.Name, to)
	if former == j.failurePause() {
		p.Name = failingPrefix + to
	}
	for _, h := range where(s.holds, func(h *hold) bool { return h.Name == former }) {
		h.Name = p.Name
		h.Jobs = p.Jobs
	}
	for _, r := range j.open {
		r.waived = replaced(r.waived, pauseObstacle+former, pauseObstacle+p.Name)
	}
}

// rename replaces the name of a job wherever a version has it. Versions may share their slices.
func (v *Version) rename(from, to string) {
	name := renamer(from, to)
	path := func(p string) string {
		if rest, ok := strings.CutPrefix(p, from+"."); ok {
			return to + "." + rest
		}
		return p
	}
	need := func(n scenario.Need) scenario.Need {
		n.Job = name(n.Job)
		return n
	}
	if v.follows(from) {
		v.Each.From = to
	}
	v.Name = name(v.Name)
	v.MemberOf = name(v.MemberOf)
	v.Each.From = path(v.Each.From)
	v.Schedule.Needs = mapped(v.Schedule.Needs, need)
	v.WaitsFor = mapped(v.WaitsFor, need)
	v.Params = mapped(v.Params, func(p scenario.Param) scenario.Param {
		p.From = path(p.From)
		return p
	})
}

// mapped returns what a function makes of each element, in a new slice.
func mapped[T, U any](all []T, change func(T) U) (changed []U) {
	for _, one := range all {
		changed = append(changed, change(one))
	}
	return changed
}

// replaced returns a new slice with one name in place of another.
func replaced(names []string, from, to string) []string {
	return mapped(names, renamer(from, to))
}

func renamer(from, to string) func(string) string {
	return func(name string) string {
		if name == from {
			return to
		}
		return name
	}
}
