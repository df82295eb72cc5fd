package promise

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// paused checks named pauses against their logged definitions: a job in a pause is not fired, and a member in a
// pause gets no attempt. After a pause, its due times are decided promptly, each as the pause's missed says.
func paused(t *checker) {
	l, w := t.ledger(), newTimekeeping(t)
	for _, j := range l.jobs {
		if !t.covers(j.name) || len(l.catalogs) == 1 {
			continue
		}
		for _, d := range j.decisions {
			if p, ok := t.pausedDecision(d); ok {
				p.check()
			}
		}
		w.walkJob(j, true)
		for _, x := range j.executions {
			for _, a := range slices.Concat(x.attempts, x.withdrawn) {
				w.checkMember(a)
			}
		}
	}
}

// checkMember checks that an attempt was not assigned during a pause of its member, and did not start long
// after one began.
func (w *timekeeping) checkMember(a *attempt) {
	w.checks++
	l := w.ledger()
	covers := w.member(a.member).coveredBy
	name := a.x.job.name
	if in := l.windows(l.catalogAt(a.assigned), covers, a.assigned.stamp, a.assigned.stamp); in != nil {
		w.violation(a.assigned.at, "attempt %v of %s was assigned to %s at %s, during the pause %s",
			a.id, name, a.member, moment(a.assigned.at), in[0].pause)
	} else if p := l.processOf(a.id, a.fence); p != nil &&
		p.Started > a.assigned.at+w.skew && !w.excused.touch(p.Started-w.late, p.Started) {
		from := p.Started - 2*w.skew
		in := join(w.pausedBetween(covers, from, p.Started))
		if len(in) == 1 && in[0].from <= from && p.Started <= in[0].to {
			w.violation(p.Started, "attempt %v of %s started on %s at %s, during a pause",
				a.id, name, a.member, moment(p.Started))
		}
	}
}

// member returns the member of that name, or one without tags.
func (h *History) member(name string) Member {
	if i := slices.IndexFunc(h.Members, func(m Member) bool { return m.Name == name }); i >= 0 {
		return h.Members[i]
	}
	return Member{}
}

// pausedDecision is a decision with the windows between its first due time and its stamp.
type pausedDecision struct {
	*decision
	t       *checker
	oracle  *timetable
	windows []window
}

// pausedDecision returns false if no named pause affects a decision.
func (t *checker) pausedDecision(d *decision) (p pausedDecision, ok bool) {
	l := t.ledger()
	if d.version == nil || d.paused || len(l.catalogs) == 1 {
		return p, false
	}
	o, err := l.timetableOf(d.version)
	p = pausedDecision{d, t, o, l.windows(l.catalogAt(d.point), d.version.coveredBy, d.due, d.stamp)}
	return p, err == nil && p.windows != nil
}

// windowAt returns the strictest window in force at a stamp, or the zero window.
func (p pausedDecision) windowAt(stamp int64) (strictest window) {
	for _, w := range p.windows {
		if w.first <= stamp && stamp <= w.last && w.missed >= strictest.missed {
			strictest = w
		}
	}
	return strictest
}

// policyFor returns the policy for a due time, and whether it was missed: in a pause, or for too long.
func (p pausedDecision) policyFor(due int64) (policy schedule.MisfirePolicy, missed bool) {
	policy, w := p.version.def.MisfirePolicy(p.config), p.windowAt(due)
	policy.Policy = map[pause.Missed]schedule.Misfire{
		pause.MissedDefault: policy.Policy,
		pause.MissedSkip:    schedule.MisfireSkip,
		pause.MissedOnce:    schedule.MisfireOnce,
		pause.MissedAll:     schedule.MisfireAll,
	}[w.missed]
	return policy, w.pause != "" || time.Duration(p.stamp-due) >= policy.After
}

// owed reports whether a due time must run. With once, any later one that is missed with once replaces it. With all,
// the latest misfire_max of those run. One that has run early replaces none.
func (p pausedDecision) owed(due int64) bool {
	policy, missed := p.policyFor(due)
	left := policy.Waiting()
	for later := p.oracle.next(due); left > 0 && later != 0 && later <= p.stamp; later = p.oracle.next(later) {
		if then, missed := p.policyFor(later); missed && then.Policy == policy.Policy && !p.version.job.hadFired(later, p.point) {
			left--
		}
	}
	return !missed || (left > 0 && time.Duration(p.stamp-due) <= policy.Window)
}

func (p pausedDecision) check() {
	now := p.windowAt(p.stamp).pause
	for _, e := range p.elements {
		if ((now != "" && e.reason == execution.ReasonPaused) || e.reason == execution.ReasonDisabled) &&
			p.endsSchedule() {
			continue
		}
		for due, n := e.due, 0; due != 0 && due <= max(e.due, e.to) && n < maxMissed; due, n = p.oracle.next(due), n+1 {
			p.t.checks++
			if fault := p.fault(e, due, now); fault != "" {
				p.t.violation(p.at, "%s at %s: its due time %s %s",
					p.version.job.name, moment(p.at), moment(p.t.wall(due)), fault)
				break
			}
		}
	}
}

// fault says what is wrong with the decision about one due time, or returns "". now is the pause in force.
func (p pausedDecision) fault(e element, due int64, now string) string {
	policy, missed := p.policyFor(due)
	switch fired := e.to == 0; {
	case now != "" && missed:
		return "was decided during the pause " + now
	case fired && !p.owed(due):
		return "was caught up, which the policy " + policy.Policy.String() + " does not allow"
	case !fired && p.owed(due) && !p.version.job.hadFired(due, p.point):
		return "was skipped, but it is owed under the policy " + policy.Policy.String()
	case fired && e.catchUp != missed, !fired && (e.reason == execution.ReasonPaused) != (p.windowAt(due).pause != ""):
		return "was decided for the wrong reason"
	}
	return ""
}

// endsSchedule reports whether the decision belongs to a write that deletes or disables its job, or
// changes the schedule.
func (p pausedDecision) endsSchedule() bool {
	j := p.version.job
	return (j.deleted.happened() && j.deleted.at == p.at) || slices.ContainsFunc(j.versions, func(v *version) bool {
		return v.seq > p.seq && v.at == p.at && (v.def.Disabled || !v.def.SameSchedule(p.version.def))
	})
}

// failurePause, followed by the name of a job, is the pause that its pause_after begins.
const failurePause = "failing-"
