package promise

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// maxMissed limits how many missed due times one wrong decision adds.
	maxMissed = 1000
)

// everyDueDecidedOnce walks through the log of each job and compares its decisions with
// the due times of its versions.
func everyDueDecidedOnce(t *checker) {
	for _, j := range t.ledger().jobs {
		if t.covers(j.name) {
			w := &dueWalk{checker: t, job: j, latest: j.initial.GetLastDecidedNs()}
			w.walk()
			w.report()
		}
	}
	for _, x := range t.ledger().executions {
		if x.due != 0 && t.covers(x.job.name) {
			t.checkSkip(x)
		}
	}
	t.checkUnplaced()
	t.checkBoots()
	t.checkNeverStarted()
	t.checkLate()
}

// dueWalk tracks the due times of one job.
type dueWalk struct {
	*checker
	job      *jobFacts
	version  *version           // in force; nil: none
	schedule *schedule.Schedule // nil: nothing is due
	oracle   *timetable         // replaces the schedule for a job with days
	cursor   int64              // stamp up to which due times were checked
	latest   int64              // the latest decided due time
	missed   []missed
	stepped  point // when due times were last made undecided
}

// missed is a due time without a decision so far.
type missed struct {
	due int64
	at  time.Duration // when it was noticed
	why string
}

func (w *dueWalk) walk() {
	decisions := w.job.decisions
	for _, v := range w.job.versions {
		for len(decisions) > 0 && decisions[0].seq < v.seq {
			w.decided(decisions[0])
			decisions = decisions[1:]
		}
		w.written(v)
	}
	for _, d := range decisions {
		if w.version != nil && w.job.deleted.before(d.point) {
			w.end(w.job.deleted, "the job was deleted")
		}
		w.decided(d)
	}
	if w.job.deleted.happened() {
		w.end(w.job.deleted, "the job was deleted")
		return
	}
	if horizon := w.decisionsRequiredUntil(w.held(w.job)); horizon > 0 {
		w.requireUntil(w.stamp(horizon), w.End, "the run ended")
	}
}

// end closes the current version. Everything due by then must have been decided.
func (w *dueWalk) end(p point, what string) {
	w.requireUntil(p.stamp, p.at, what)
	w.version = nil
	w.schedule = nil
}

// written starts a new version. An unchanged schedule continues, in a pause with what it is owed. Any other schedule
// starts after the write and after everything decided, except that the only due time of a
// schedule is still required if it has just passed.
func (w *dueWalk) written(v *version) {
	if v.overtakes {
		w.latest = v.stamp
	}
	former := w.version
	same := former != nil && !former.def.Disabled && !v.def.Disabled && (v.revised || w.continuesSchedule(former, v))
	isHeld := same && (w.ledger().pausedUpTo(former, v.point) || w.ledger().schedulerPausedAt(v.point))
	if former != nil && !v.revised && !isHeld {
		w.requireUntil(v.stamp, v.at, "the job was written")
	}
	w.version = v
	w.oracle = nil
	if !v.def.Days.IsZero() {
		w.oracle, _ = w.ledger().timetableOf(v)
	}
	if v.def.Disabled {
		w.schedule = nil
		return
	}
	if same {
		isChanged := v.reach != former.reach || !former.def.SameSchedule(v.def)
		if isChanged || v.config.Compat != former.config.Compat || v.config.Zone != former.config.Zone {
			w.schedule = w.parse(v)
		}
		if !v.revised && !former.def.SameSchedule(v.def) {
			w.cursor = max(w.cursor, min(v.next, v.stamp)-1) // before the held due times, the two may differ
		}
		return
	}
	w.schedule = w.parse(v)
	w.cursor = max(v.stamp, w.latest)
	if only := w.onlyDue(v); !v.toggle && only > w.latest {
		w.cursor = only - 1
	}
}

// parse returns the schedule of a version, or nil if it cannot be read; such a write
// should have been refused.
func (w *dueWalk) parse(v *version) *schedule.Schedule {
	def := v.def
	def.Days = schedule.Days{}
	schedule, err := schedule.Parse(def.ScheduleSpec(v.config, wire.Time(w.job.created)))
	if err != nil {
		w.violation(v.at, "%s was written with a schedule that cannot be read: %v", w.job.name, err)
		return nil
	}
	return schedule.Reaching(wire.Time(v.reach))
}

// onlyDue returns the due time of a schedule with only one, such as @at, if it had just passed when a version was
// written; otherwise 0.
func (w *dueWalk) onlyDue(v *version) int64 {
	if w.schedule == nil {
		return 0
	}
	late := w.schedule.Misfire(v.def.MisfirePolicy(v.config)).After
	due := w.next(v.stamp - int64(late))
	if due == 0 || due > v.stamp || w.next(due) != 0 || w.next(math.MinInt64) != due {
		return 0
	}
	return due
}

// next returns the first due time after a stamp, or 0.
func (w *dueWalk) next(after int64) int64 {
	if w.schedule == nil {
		return 0
	}
	if w.oracle != nil {
		return w.oracle.next(after)
	}
	return wire.Nanos(w.schedule.Next(time.Unix(0, after)))
}

// requireUntil records undecided due times up to a stamp.
func (w *dueWalk) requireUntil(until int64, at time.Duration, what string) {
	for range maxMissed {
		due := w.next(w.cursor)
		if due == 0 || due > until {
			break
		}
		if !w.stepped.happened() || !w.job.hadFired(due, w.stepped) { // else it fired early
			w.missed = append(w.missed, missed{due, at, what})
		}
		w.cursor = due
	}
	w.cursor = max(w.cursor, until)
}

// decided compares a decision with the due times.
func (w *dueWalk) decided(d *decision) {
	if d.undone {
		w.cursor = d.stamp
		w.latest = d.stamp
		w.stepped = d.point
		return
	}
	for _, e := range d.elements {
		w.checks++
		w.firesOnce(d, e)
		w.element(d, e)
		w.latest = max(w.latest, e.due, e.to)
	}
	w.latest = max(w.latest, d.due)
	if _, paused := w.pausedDecision(d); w.version != nil && !paused { // else the promise paused checks it
		w.checkPolicy(d)
	}
}

// firesOnce checks that a due time fires unless it has before, whatever the clocks did.
func (w *dueWalk) firesOnce(d *decision, e element) {
	hadFired := func(due int64) bool { // a run that was open at the step stays decided, even if it is skipped later
		return w.job.hadFired(due, d.point) || (w.stepped.happened() && w.job.hadFired(due, w.stepped))
	}
	switch first := w.job.firedBefore(e.due, d.point); {
	case e.passed && (!hadFired(e.due) || (e.to != 0 && !hadFired(e.to))):
		w.violation(d.at, "%s passed over %s at %s, which had not fired",
			w.job.name, moment(w.wall(e.due)), moment(d.at))
	case e.execution != nil && first != nil && e.due > w.cursor: // else element reports it
		w.violation(d.at, "%s was fired for %s at %s, and at %s before",
			w.job.name, moment(w.wall(e.due)), moment(d.at), moment(first.created.at))
	}
}

// hadFired reports whether a due time had fired by a point in the log, or before the history.
func (j *jobFacts) hadFired(due int64, p point) bool {
	return j.firedBefore(due, p) != nil || store.HasFired(j.initial, due)
}

// firedBefore returns the execution that a due time had by a point in the log, or nil. One that had been
// skipped without an attempt does not count.
func (j *jobFacts) firedBefore(due int64, p point) *executionFacts {
	for _, x := range j.fired[due] {
		skipped := x.outcome == execution.OutcomeSkipped && len(x.attempts) == 0 && x.closed.before(p)
		if x.created.before(p) && !skipped && !x.undone.before(p) {
			return x
		}
	}
	return nil
}

func (w *dueWalk) element(d *decision, e element) {
	what := "fired"
	if e.to != 0 {
		what = "skipped"
	}
	due := moment(w.wall(e.due))
	switch {
	case w.schedule == nil:
		w.violation(d.at, "%s was %s for %s at %s, while it was %s",
			w.job.name, what, due, moment(d.at), w.idleReason())
		return
	case e.due <= w.cursor:
		if !w.removeMissed(e.due) {
			w.violation(d.at, "%s was %s for %s at %s, which was decided before or is not due",
				w.job.name, what, due, moment(d.at))
		}
		return
	}
	w.requireUntil(e.due-1, d.at, "a later one was decided")
	w.checkDue(d, e.due, what)
	if e.to > e.due {
		w.checkDue(d, e.to, what)
	}
	w.cursor = max(w.cursor, e.due, e.to)
}

// checkDue checks one due time, or the end of a span, against the schedule.
func (w *dueWalk) checkDue(d *decision, due int64, what string) {
	if w.next(due-1) != due {
		w.violation(d.at, "%s was %s for %s at %s, which is not due by %q",
			w.job.name, what, moment(w.wall(due)), moment(d.at), w.version.def.Schedule)
	}
}

// removeMissed removes a due time from the missed ones, since it was decided after all.
func (w *dueWalk) removeMissed(due int64) bool {
	for i, m := range w.missed {
		if m.due == due {
			w.missed = append(w.missed[:i], w.missed[i+1:]...)
			return true
		}
	}
	return false
}

func (w *dueWalk) idleReason() string {
	if w.version == nil {
		return "deleted"
	}
	if w.version.def.Disabled {
		return "disabled"
	}
	return "without a schedule"
}

func (w *dueWalk) report() {
	for _, m := range w.missed {
		w.checks++
		w.violation(w.wall(m.due), "%s was due at %s and has no decision; %s at %s",
			w.job.name, moment(w.wall(m.due)), m.why, moment(m.at))
	}
}

// decisionsRequiredUntil returns the time up to which all due times must be decided at the end of the
// run. Due times are not required while their job is held, nor right after that.
func (h *History) decisionsRequiredUntil(held spans) time.Duration {
	until := h.requiredUntil()
	for _, s := range slices.Backward(held) {
		if s.to > until && s.from <= h.start() {
			return -1 // the pause is older than the history
		}
		if s.to > until {
			until = min(until, h.decidedUntil(s.from)-h.lagIn(s)-inProgressMargin(h.Config))
		}
	}
	return until
}

// lagIn returns how far the cluster's time was behind in a period or shortly before it, going by the log's stamps.
func (h *History) lagIn(s span) (lag time.Duration) {
	for _, p := range slices.Backward(h.ledger().commits) {
		if p.at > s.to || p.stamp == 0 {
			continue
		}
		lag = max(lag, p.at-h.wall(p.stamp))
		if p.at < s.from-clockRecovery {
			break
		}
	}
	return lag
}

// decidedUntil returns the time up to which due times were decided, if decisions stop at the given time. A
// leader that had just been elected, or frozen, has not caught up yet.
func (h *History) decidedUntil(at time.Duration) time.Duration {
	for _, f := range slices.Backward(h.Faults) {
		if f.Verb == "pause" && f.From < at && at <= f.until(h)+inProgressMargin(h.Config) {
			at = f.From
		}
	}
	for _, l := range slices.Backward(h.Leaders) {
		if l.From <= at && l.To >= 0 && l.To < at {
			return l.To
		}
		if l.From <= at && at-l.From > inProgressMargin(h.Config) {
			return at
		}
	}
	return at
}

// The checks below compare decisions with the policies of their jobs. Decisions are stamped shortly after
// they are made; where that matters, the more favorable time counts.

// checkPolicy checks a decision against the current version. It may have been computed just before the settings changed.
func (w *dueWalk) checkPolicy(d *decision) {
	before := len(w.found)
	w.checkPolicyUnder(d, d.config)
	if len(w.found) > before {
		earlier := w.pointAt(d.wrote - time.Second)
		w.found = w.found[:before]
		w.checkPolicyUnder(d, w.shortestWaits(earlier, earlier))
	}
}

func (w *dueWalk) checkPolicyUnder(d *decision, cfg job.ClusterConfig) {
	p := policy{
		MisfirePolicy: w.version.def.MisfirePolicy(cfg),
		dueWalk:       w,
		decision:      d,
	}
	started := 0
	for _, e := range d.elements {
		if e.to == 0 && e.catchUp {
			p.catchUps++
		}
		if e.catchUp && e.execution != nil { // one that has run early starts nothing
			started++
		}
	}
	for _, e := range d.elements {
		switch {
		case e.to != 0:
			p.span(e)
		case e.catchUp:
			p.caughtUp(e)
		default:
			p.fired(e)
		}
	}
	if most := p.maxCatchUps(); started > most {
		p.fail("caught up %d due times; its misfire policy allows %d", started, most)
	}
}

// policy is a decision with the policy that applied to it.
type policy struct {
	schedule.MisfirePolicy
	*dueWalk
	decision *decision
	catchUps int
}

// age returns the age of a due time when the decision was stamped.
func (p policy) age(due int64) time.Duration { return time.Duration(p.decision.stamp - due) }

// maxCatchUps returns how many due times one decision may catch up.
func (p policy) maxCatchUps() int {
	return min(p.Waiting(), schedule.MaxFires)
}

func (p policy) fail(format string, args ...any) {
	args = append([]any{p.job.name, moment(p.decision.at)}, args...)
	p.violation(p.decision.at, "%s at %s "+format, args...)
}

// fired checks a due time that was fired on time or slightly late.
func (p policy) fired(e element) {
	due, age := moment(p.wall(e.due)), p.age(e.due)
	switch {
	case age < 0 && (!p.version.def.Elsewhere() || age < -time.Minute): // a ping may be that early
		p.fail("was fired for %s, %v before it was due", due, -age)
	case p.decision.paused:
		p.fail("was fired for %s while the scheduler was paused", due)
	case age > p.After:
		p.fail("was fired for %s as if it were in time, %v late; misfire_after is %v", due, age, p.After)
	}
}

// caughtUp checks a missed due time that was fired.
func (p policy) caughtUp(e element) {
	due, age := moment(p.wall(e.due)), p.age(e.due)
	switch {
	case p.decision.paused:
		p.fail("caught up %s while the scheduler was paused", due)
	case age < p.After:
		p.fail("caught up %s, which was %v late; misfire_after is %v", due, age, p.After)
	case age > p.Window:
		p.fail("caught up %s, which was %v late; its misfire window is %v", due, age, p.Window)
	}
}

// span checks skipped due times by the last one: if it may be skipped, so may those before it.
func (p policy) span(e element) {
	last, age := moment(p.wall(e.to)), p.age(e.to)
	switch e.reason {
	case execution.ReasonPaused:
		if !p.decision.paused {
			p.fail("skipped due times up to %s because of a pause, but there was none", last)
		}
		if age < 0 {
			p.fail("skipped due times up to %s, %v before the last was due", last, -age)
		}
	case execution.ReasonStartDeadline:
		if p.Deadline == 0 || age <= p.Deadline {
			p.fail("skipped due times up to %s because of the start_deadline, but the last was %v late; it is %v",
				last, age, p.Deadline)
		}
	case execution.ReasonDisabled:
		if !p.job.detachedAt(p.decision.point) {
			p.fail("skipped due times up to %s as disabled, but no detach had disabled it", last)
		}
	case execution.ReasonMisfire:
		switch {
		case age < p.After:
			p.fail("skipped due times up to %s as misfires, but the last was %v late; misfire_after is %v",
				last, age, p.After)
		case p.catchUps < p.maxCatchUps() && age <= p.Window:
			p.fail("skipped due times up to %s and caught up %d; its misfire policy catches up %d",
				last, p.catchUps, p.maxCatchUps())
		}
	default:
		p.fail("skipped due times up to %s with reason %q, which no policy allows", last, e.reason)
	}
}

// checkSkip checks the reason of an execution that a policy skipped against the current overlap
// policy and the executions open at that time.
func (t *checker) checkSkip(x *executionFacts) {
	if x.outcome != execution.OutcomeSkipped || (x.reason == execution.ReasonDisabled && x.job.detachedAt(x.closed)) {
		return
	}
	if x.elsewhere() {
		t.checkUnpinged(x)
		return
	}
	if x.gaveWay() {
		t.checkWithdrawn(x)
		return
	}
	t.checks++
	if x.standsIn() && t.Opening != nil && t.Opening.Meta.GetRestored() != nil {
		return
	}
	allowed := false
	if x.reason == execution.ReasonUnmet { // the end of a backfill also skips the runs of a job that is being deleted
		allowed = x.waitsAt(x.closed) &&
			(t.tooLate(x, x.closed, x.version.def.WaitLimit()) || (x.backfill != nil && x.backfill.stuck(x.closed)))
	} else if x.reason == execution.ReasonStartDeadline { // it also holds for an attempt that outlives its job
		allowed = x.version != nil && t.tooLate(x, x.closed, x.version.def.StartDeadline)
	} else if v := x.skippedBy; v != nil {
		switch x.reason {
		case execution.ReasonOverlap:
			allowed = v.def.Overlap == job.OverlapSkip
		case execution.ReasonReplaced:
			allowed = v.def.Overlap == job.OverlapReplace || x.yieldsToBoot() || x.taker != nil ||
				(x.waitsAt(x.closed) && slices.ContainsFunc(x.job.executions, func(y *executionFacts) bool {
					return y.date == x.date && y.id > x.id && y.created.at == x.closed.at && y.waiting.happened() &&
						x.rivals(y)
				}))
		case execution.ReasonQueueFull:
			allowed = v.def.Overlap == job.OverlapQueue ||
				(v.def.Overlap == job.OverlapAllow && v.def.MaxParallel > 0)
		case execution.ReasonOver:
			allowed = x.cause == execution.CauseBooking && !v.def.ExpiresAt.IsZero() &&
				v.def.ExpiresAt.UnixNano() <= x.closed.stamp
		case execution.ReasonPaused:
			allowed = x.cause == execution.CauseChain && len(t.ledger().catalogs) > 1
		case execution.ReasonPiledUp:
			allowed = x.missed.happened() &&
				((x.cause == execution.CauseScheduled && x.others >= cmp.Or(v.def.ResourceQueue, 10)) ||
					((x.cause == execution.CauseChain || v.def.Approval.Required) && x.others >= 100))
		case execution.ReasonUnapproved:
			allowed = t.unansweredTooLong(x)
		case execution.ReasonUnplaced:
			allowed = mayGiveUp(x)
		}
	}
	switch {
	case !allowed:
		t.violation(x.closed.at, "execution %d of %s was skipped at %s with reason %q, which its policies do not allow",
			x.id, x.job.name, moment(x.closed.at), x.reason)
	case x.cause == execution.CauseCatchUp && x.taker != nil: // the run that makes up for it may have succeeded already
	case x.others == 0 && x.reason != execution.ReasonUnplaced && x.reason != execution.ReasonStartDeadline &&
		x.reason != execution.ReasonUnmet && x.reason != execution.ReasonOver && x.reason != execution.ReasonPaused &&
		x.reason != execution.ReasonUnapproved:
		t.violation(x.closed.at, "execution %d of %s was skipped at %s with reason %q, but no other was open",
			x.id, x.job.name, moment(x.closed.at), x.reason)
	}
}

// checkUnpinged checks that a due time of a job elsewhere was not given up early.
func (t *checker) checkUnpinged(x *executionFacts) {
	t.checks++
	limit := cmp.Or(x.version.def.StartDeadline, time.Hour)
	if x.cause == execution.CauseScheduled && !t.tooLate(x, x.closed, limit) && !x.superseded() {
		t.violation(x.closed.at, "execution %d of %s was reported as missed at %s, before its start_deadline",
			x.id, x.job.name, moment(x.closed.at))
	}
}
