package promise

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store"
)

// This file checks attempts without a process. An agent that starts again finds what its machine
// has begun since it was switched on, so what is not there never began: it must be placed again,
// not given up.

func (t *trial) judgeRan() {
	from, l := t.raised(version6), t.ledger()
	for i := range t.Processes {
		p := &t.Processes[i]
		if a := l.assignmentOf(p); a != nil && a.denied.happened() && t.concerns(p.Job) {
			t.breach(a.denied.at, "attempt %v of %s was placed again at %s because it had never started, but it ran on %s from %s on",
				a.id, p.Job, moment(a.denied.at), p.Member, moment(p.Started))
		}
	}
	for _, x := range l.executions {
		if !t.concerns(x.job.name) {
			continue
		}
		for _, a := range x.attempts {
			if !a.lost.happened() || a.lost.at < from || l.processOf(a.id, a.fence) != nil {
				continue
			}
			t.judged++
			known := a.lostFor == orrery.ReasonRestarted || a.lostFor == orrery.ReasonRefused
			if known && !t.forgot(a) {
				t.breach(a.lost.at, "attempt %v of %s was given up at %s (%s); it had never started, and %s could know",
					a.id, x.job.name, moment(a.lost.at), a.lostFor, a.member)
			}
		}
	}
}

// forgot reports whether a member may not know whether it began an attempt: its machine was
// switched off since or just before, another one has its name, or a real agent could not note its start
// on the disk.
func (t *trial) forgot(a *attempt) bool {
	just := t.Config.WithDefaults().LostAfter
	return slices.ContainsFunc(t.Crashes, func(c Crash) bool {
		return c.Member == a.member && c.PowerLost && a.assigned.wrote-just <= c.At && c.At <= a.lost.at
	}) || slices.ContainsFunc(t.Faults, func(f Fault) bool {
		unwritable := t.API && (f.Verb == "disk-full" || f.Verb == "disk-error") && f.From <= a.lost.at
		return (f.Verb == breaksNothing || unwritable) && slices.Contains(f.Members, a.member)
	})
}

// This file checks start_deadline: what does not start in time is skipped, and nothing starts later.

// tooLate reports whether the start_deadline of an execution had passed at a point in the log.
func (t *trial) tooLate(x *execution, p point) bool {
	limit := x.version.def.StartDeadline
	return limit > 0 && time.Duration(p.stamp-startsFrom(x)) >= limit-t.Config.WithDefaults().MaxClockSkew
}

// startsFrom returns the stamp from which the start_deadline of an execution counts.
func startsFrom(x *execution) int64 {
	if x.cause == orrery.CauseScheduled || x.cause == orrery.CauseCatchUp {
		return x.due
	}
	return x.created.stamp
}

// judgeLate checks when the first attempts of executions with a start_deadline began. With a wrong
// clock, leaders and members do not know how late it is.
func (t *trial) judgeLate() {
	if slices.ContainsFunc(t.Clocks, func(c Clock) bool { return piece{Clock: c}.bad() }) {
		return
	}
	from, l := t.raised(version6), t.ledger()
	for i := range t.Processes {
		p := &t.Processes[i]
		x := l.byID[p.Attempt.Execution]
		if x == nil || x.version == nil || x.version.def.StartDeadline == 0 || p.Attempt.N > 1 || x.created.at < from || !t.concerns(p.Job) {
			continue
		}
		t.judged++
		limit := x.version.def.StartDeadline
		if late := p.Started - t.wall(startsFrom(x)); late > limit+t.Config.WithDefaults().MaxClockSkew {
			t.breach(p.Started, "attempt %v of %s began on %s at %s, %v after it was due; its start_deadline is %v",
				p.Attempt, p.Job, p.Member, moment(p.Started), late, limit)
		}
	}
}

// This file judges executions that find no member in time. Those of due times follow the misfire policy.

// unplaced returns when each execution was first reported to have no member, and since when leaders
// report that.
func (h *History) unplaced() (told map[orrery.ExecutionID]time.Duration, from time.Duration) {
	told, from = map[orrery.ExecutionID]time.Duration{}, forever
	if h.Opening != nil && h.Opening.Meta.GetVersion() >= version3 {
		from = h.start()
	}
	for i := range h.Commits {
		c := &h.Commits[i]
		if !admitted(c) {
			continue
		}
		for _, command := range c.Entry.GetCommands() {
			for _, item := range command.GetAssign().GetItems() {
				id := orrery.ExecutionID(item.GetExecution())
				if _, known := told[id]; !known && len(item.GetSlots()) == 0 && from != forever {
					told[id] = c.At
				}
			}
		}
		for _, e := range c.Events {
			if e.GetKind() == store.EventVersionRaised && e.GetVersion() >= version3 {
				from = min(from, c.At)
			}
		}
	}
	return told, from
}

// judgeUnplaced checks that leaders report an execution without a member only after the full waiting
// time.
func (t *trial) judgeUnplaced() {
	told, _ := t.unplaced()
	patience := t.Config.WithDefaults().MisfireAfter
	for _, x := range t.ledger().executions {
		at, ok := told[x.id]
		if !ok || !t.concerns(x.job.name) || !x.permitted.happened() {
			continue
		}
		t.judged++
		if waited := at - x.permitted.at; waited < patience-patience/10 { // a clock may be this much too fast
			t.breach(at, "execution %d of %s was reported to have no member after %v; it may wait %v for one", x.id, x.job.name, waited, patience)
		}
	}
}

// mayGiveUp reports whether the misfire policy allows dropping an execution that found no member: in
// favor of a later one, or because it was due too long ago.
func mayGiveUp(x *execution) bool {
	v := x.skippedBy
	if v == nil {
		return false
	}
	p := v.def.UnplacedPolicy(v.config)
	return p.Policy == orrery.MisfireSkip || x.others > 0 || time.Duration(x.closed.stamp-x.due) > p.Window
}

// This file judges @reboot jobs: they must run once for each start of a machine, on that machine.

// judgeBoots checks each @reboot job on each matching member, between consecutive starts of its
// machine.
func (t *trial) judgeBoots() {
	if t.Opening != nil {
		return // earlier starts are not known
	}
	for _, j := range t.ledger().jobs {
		v := j.current()
		if !t.concerns(j.name) || v == nil || len(j.versions) > 1 || !t.dueOnBoot(v) {
			continue // for an edited job, the starts that count are not known
		}
		for _, m := range t.Members {
			t.judgeBootsOf(j, v, m)
		}
	}
}

func (t *trial) dueOnBoot(v *version) bool {
	schedule, err := orrery.ParseSchedule(v.def.ScheduleSpec(v.config, time.Time{}))
	return err == nil && schedule.OnBoot()
}

func (t *trial) judgeBootsOf(j *job, v *version, m Member) {
	from := time.Duration(0)
	for _, c := range append(slices.Clone(t.Crashes), Crash{Member: m.Name, At: t.End, PowerLost: true}) {
		if c.Member != m.Name || !c.PowerLost {
			continue
		}
		t.judgeBoot(j, v, m, from, c.At)
		from = c.At
	}
}

// judgeBoot counts the runs of a job between two starts of a machine. One is required if there
// was enough time. A member that left for good in between counts as a new member when it returns.
func (t *trial) judgeBoot(j *job, v *version, m Member, from, to time.Duration) {
	if slices.ContainsFunc(t.Faults, func(f Fault) bool { return f.Verb == "leave" && slices.Contains(f.Members, m.Name) }) {
		return
	}
	fired, ran := 0, 0
	for _, x := range t.ledger().executions {
		if x.job == j && x.cause == orrery.CauseBoot && len(x.attempts) > 0 {
			if first := x.attempts[0]; first.member == m.Name && from <= first.assigned.at && first.assigned.at < to {
				fired++
			}
			if slices.ContainsFunc(t.ledger().processes[x.id], func(p *Process) bool {
				return p.Member == m.Name && from <= p.Started && p.Started < to
			}) {
				ran++
			}
		}
	}
	t.judged++
	matches := v.def.Placement(v.config).Matches(m.Tags)
	late := from + 2*CalmBound(t.Config, Params{})
	owed := matches && v.at < from && late < min(to, t.horizon()) && v.def.Overlap == orrery.OverlapAllow && t.InCore(m.Name)
	switch {
	case ran > 1, fired > 0 && !matches:
		t.breach(to, "%s ran %d times on %s after one start of the machine, at %s", j.name, ran, m.Name, moment(from))
	case fired == 0 && owed:
		t.breach(late, "%s did not run on %s, whose machine was started again after %s", j.name, m.Name, moment(from))
	}
}
