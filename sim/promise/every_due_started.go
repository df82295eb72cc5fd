package promise

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The checks below cover attempts without a process. A restarted agent finds all attempts that its
// machine has started since power-on. Any other attempt never started, so it must be placed again,
// not declared lost.

func (t *checker) checkNeverStarted() {
	l := t.ledger()
	for i := range t.Processes {
		p := &t.Processes[i]
		if a := l.assignmentOf(p); a != nil && a.withdrawn.happened() && t.covers(p.Job) {
			t.violation(a.withdrawn.at,
				"attempt %v of %s was placed again at %s because it had never started, but it ran on %s from %s on",
				a.id, p.Job, moment(a.withdrawn.at), p.Member, moment(p.Started))
		}
	}
	for _, x := range l.executions {
		if !t.covers(x.job.name) {
			continue
		}
		for _, a := range x.attempts {
			if !a.lost.happened() || l.processOf(a.id, a.fence) != nil {
				continue
			}
			t.checks++
			known := a.lostFor == execution.ReasonRestarted || a.lostFor == execution.ReasonRefused
			if known && !t.mayHaveForgotten(a) {
				t.violation(a.lost.at,
					"attempt %v of %s was declared lost at %s (%s), although %s could know that it had never started",
					a.id, x.job.name, moment(a.lost.at), a.lostFor, a.member)
			}
		}
	}
}

// mayHaveForgotten reports whether a member may not know if it started an attempt: its machine lost power since or
// just before the assignment, a namesake exists, or a real agent could not record its start on disk.
func (t *checker) mayHaveForgotten(a *attempt) bool {
	just := t.Config.WithDefaults().LostAfter
	return slices.ContainsFunc(t.Crashes, func(c Crash) bool {
		return c.Member == a.member && c.PowerLost && a.assigned.wrote-just <= c.At && c.At <= a.lost.at
	}) || slices.ContainsFunc(t.Faults, func(f Fault) bool {
		unwritable := t.API && (f.Verb == "disk-full" || f.Verb == "disk-error") && f.From <= a.lost.at
		return (f.Verb == harmlessVerb || unwritable) && slices.Contains(f.Members, a.member)
	})
}

// The checks below cover start_deadline: an execution that does not start in time is skipped, and none starts later.

// tooLate reports whether a limit for the start of an execution had passed at a point in the log. Backfills have none.
func (t *checker) tooLate(x *executionFacts, p point, limit time.Duration) bool {
	waited := time.Duration(p.stamp - startsFrom(x))
	if p.set != x.created.set && p.stamp < startsFrom(x)+int64(limit) { // the time has stepped back
		waited = p.at - x.created.wrote
	}
	return limit > 0 && x.backfill == nil && waited >= limit-t.Config.WithDefaults().MaxClockSkew
}

// startsFrom returns the stamp from which the start_deadline of an execution counts.
func startsFrom(x *executionFacts) int64 {
	if x.cause == execution.CauseScheduled || x.cause == execution.CauseCatchUp || x.cause == execution.CauseBooking {
		return x.due
	}
	return x.created.stamp
}

// checkLate checks when the first attempts of executions with a start_deadline started. It skips runs
// with wrong clocks, in which leaders and members cannot measure the delay.
func (t *checker) checkLate() {
	if slices.ContainsFunc(t.Clocks, func(c Clock) bool { return piece{Clock: c}.bad() }) {
		return
	}
	l := t.ledger()
	for i := range t.Processes {
		p := &t.Processes[i]
		x := l.byID[p.Attempt.Execution]
		if x == nil || x.version == nil || x.version.def.StartDeadline == 0 ||
			x.backfill != nil || p.Attempt.N > 1 || !t.covers(p.Job) {
			continue
		}
		t.checks++
		limit := x.version.def.StartDeadline
		started := p.Started
		if x.fansOut() { // it has begun once it has a member, and later slots have no deadline
			started = x.firstAssigned().wrote
		}
		if late := started - t.wall(startsFrom(x)); late > limit+t.Config.WithDefaults().MaxClockSkew {
			t.violation(p.Started,
				"attempt %v of %s started on %s at %s, %v after it was due; its start_deadline is %v",
				p.Attempt, p.Job, p.Member, moment(p.Started), late, limit)
		}
	}
}

// The checks below cover executions that find no member in time. Scheduled ones follow the misfire policy.

// unplaced returns when each execution was first reported to have no member.
func (h *History) unplaced() map[execution.ID]time.Duration {
	reported := map[execution.ID]time.Duration{}
	holdEnds := map[uint64]int64{} // the stamp of the latest, by execution
	for i := range h.Commits {
		c := &h.Commits[i]
		if !admitted(c) {
			continue
		}
		for _, command := range c.Entry.GetCommands() {
			for _, item := range command.GetAssign().GetItems() {
				id := execution.ID(item.GetExecution())
				_, known := reported[id]
				if !known && len(item.GetSlots()) == 0 && !isVoidReport(c, item, holdEnds) {
					reported[id] = c.At
				}
			}
		}
		for _, e := range c.Events {
			if e.GetKind() == store.EventHoldEnded {
				holdEnds[e.GetExecution()] = e.GetAtNs()
			}
		}
	}
	return reported
}

// isVoidReport reports whether an item of the commit c is about a wait from before a hold, and has had no effect.
func isVoidReport(c *Commit, item *orrerypb.AssignItem, holdEnds map[uint64]int64) bool {
	isEffect := func(e *orrerypb.Event) bool { return e.GetExecution() == item.GetExecution() }
	return item.GetReadyNs() != 0 && item.GetReadyNs() < holdEnds[item.GetExecution()] &&
		!slices.ContainsFunc(c.Events, isEffect)
}

// checkUnplaced checks that leaders report an execution without a member only after the full waiting
// time.
func (t *checker) checkUnplaced() {
	reported := t.unplaced()
	for _, x := range t.ledger().executions {
		at, ok := reported[x.id]
		if !ok || !t.covers(x.job.name) || !x.permitted.happened() || at < x.released.at || at <= x.holdEnded().at {
			// It has stepped back since.
			continue
		}
		t.checks++
		since := x.permitted
		if at < since.at {
			since = x.firstPermitted()
		}
		// The wait begins with the decision, however long its entry takes to be committed.
		waited := at - since.wrote
		commits := t.ledger().commits
		report := commits[slices.IndexFunc(commits, func(p point) bool { return p.at == at })]
		if report.set == since.set {
			waited = max(waited, time.Duration(report.stamp-since.stamp))
		}
		patience := t.shortestWaits(since, report).MisfireAfter
		if waited < patience-patience/10 { // a clock may be this much too fast
			t.violation(at, "execution %d of %s was reported to have no member after %v; it may wait %v for one",
				x.id, x.job.name, waited, patience)
		}
	}
}

// shortestWaits returns the settings at a point, with the shortest misfire_after and lost_after until another.
func (h *History) shortestWaits(from, to point) job.ClusterConfig {
	least := h.Config.WithDefaults()
	if h.Opening != nil {
		least = wire.ToConfig(h.Opening.Meta.GetConfig()).WithDefaults()
	}
	for _, s := range h.ledger().settings {
		if s.before(from) {
			least = s.config
		} else if s.before(to) {
			least.MisfireAfter = min(least.MisfireAfter, s.config.MisfireAfter)
			least.LostAfter = min(least.LostAfter, s.config.LostAfter)
		}
	}
	return least
}

// mayGiveUp reports whether the misfire policy allows dropping an execution that found no member: in
// favor of a later one, or because it was due too long ago.
func mayGiveUp(x *executionFacts) bool {
	v := x.skippedBy
	if v == nil {
		return false
	}
	p := v.def.UnplacedPolicy(v.config)
	return p.Policy == schedule.MisfireSkip || x.others > 0 || time.Duration(x.closed.stamp-x.due) > p.Window
}

// The checks below cover @reboot jobs: they must run once for each start of a machine, on that machine.

// checkBoots checks each @reboot job on each matching member, between consecutive starts of its
// machine.
func (t *checker) checkBoots() {
	if t.Opening != nil {
		return // earlier starts are not known
	}
	for _, j := range t.ledger().jobs {
		v := j.current()
		if !t.covers(j.name) || v == nil || len(j.versions) > 1 || !t.dueOnBoot(v) {
			continue // for an edited job, the starts that count are not known
		}
		for _, m := range t.Members {
			t.checkBootsOf(j, v, m)
		}
	}
}

func (t *checker) dueOnBoot(v *version) bool {
	schedule, err := schedule.Parse(v.def.ScheduleSpec(v.config, time.Time{}))
	return err == nil && schedule.OnBoot()
}

func (t *checker) checkBootsOf(j *jobFacts, v *version, m Member) {
	from := time.Duration(0)
	for _, c := range append(slices.Clone(t.Crashes), Crash{Member: m.Name, At: t.End, PowerLost: true}) {
		if c.Member != m.Name || !c.PowerLost {
			continue
		}
		t.checkBoot(j, v, m, from, c.At)
		from = c.At
	}
}

// checkBoot counts the runs of a job between two starts of a machine. One is required if there
// was enough time. A member that left in between counts as a new member when it returns, and so does a
// remote worker that was released, or displaced by a copy.
func (t *checker) checkBoot(j *jobFacts, v *version, m Member, from, to time.Duration) {
	if slices.ContainsFunc(t.Faults, func(f Fault) bool {
		return f.Verb == "leave" && slices.Contains(f.Members, m.Name)
	}) {
		return
	}
	fired, ran := 0, 0
	for _, x := range t.ledger().executions {
		if x.job == j && x.cause == execution.CauseBoot && len(x.attempts) > 0 {
			if first := x.attempts[0]; first.member == m.Name && from <= first.assigned.at && first.assigned.at < to {
				fired++
			}
			if slices.ContainsFunc(t.ledger().processes[x.id], func(p *Process) bool {
				return p.Member == m.Name && from < p.Started && p.Started <= to
			}) {
				ran++
			}
		}
	}
	t.checks++
	matches := v.def.Placement(v.config).Matches(m.Tags) && t.ledger().catalogAt(v.point).names(v, m)
	paused := append(t.schedulerPauses(), t.pausedBetween(m.coveredBy, from, to)...)
	late := join(paused).calm(from, 2*CalmBound(t.Config, Params{}))
	inForce := unixNanos(v.def.StartsAt) < t.stamp(from) && t.stamp(late) < cmp.Or(unixNanos(v.def.ExpiresAt), never)
	owed := matches && inForce && v.at < from && late < min(to, t.requiredUntil()) &&
		limitOf(v) == 0 && !v.def.Disabled && t.InCore(m.Name) &&
		t.suits(m, v, t.pointAt(from)) && t.suits(m, v, t.pointAt(late))
	switch {
	case ran > 1+t.successions(m.Name, from, to), fired > 0 && !matches:
		t.violation(to, "%s ran %d times on %s after one start of the machine, at %s",
			j.name, ran, m.Name, moment(from))
	case fired == 0 && owed && !t.askedAtBoot(j, m, from, to) && !awaitsResources(j, from, to):
		t.violation(late, "%s did not run on %s, whose machine was started again after %s",
			j.name, m.Name, moment(from))
	}
}

// awaitsResources reports whether a boot within a period has a run that uses resources, and has not got them. Whether it
// could have had them is for timely.
func awaitsResources(j *jobFacts, from, to time.Duration) bool {
	return slices.ContainsFunc(j.executions, func(x *executionFacts) bool {
		isOfBoot := x.cause == execution.CauseBoot && from <= x.created.at && x.created.at < to
		return isOfBoot && x.version != nil && len(x.version.def.Uses) > 0 && len(x.attempts) == 0
	})
}

// askedAtBoot reports whether the start of a machine within a period has made a run of a job ask for an approval.
func (t *checker) askedAtBoot(j *jobFacts, m Member, from, to time.Duration) bool {
	boots := func(c *orrerypb.Command) bool { return c.GetTrigger().GetBoot().GetPlace().GetMember() == m.Name }
	asks := func(e *orrerypb.Event) bool { return e.GetKind() == eventAsked && job.UID(e.GetUid()) == j.uid }
	return slices.ContainsFunc(t.Commits, func(c Commit) bool {
		return from <= c.At && c.At < to && slices.ContainsFunc(c.Entry.GetCommands(), boots) &&
			slices.ContainsFunc(c.Events, asks)
	})
}

// yieldsToBoot reports whether the run for a boot has ended without an attempt when one for a later boot was created.
func (x *executionFacts) yieldsToBoot() bool {
	isNext := func(y *executionFacts) bool { return y.cause == x.cause && y.id > x.id && y.created.at == x.closed.at }
	return x.cause == execution.CauseBoot && len(x.attempts) == 0 && slices.ContainsFunc(x.job.executions, isNext)
}
