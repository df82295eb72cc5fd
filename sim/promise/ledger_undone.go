package promise

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file derives from the ends of executions which work is undone.

// backlog is what keeps a job from recovering.
type backlog struct {
	undone    []*undone
	most      int                    // of them at once
	counts    []owedCount            // in order
	late      schedule.Date          // that it was last reported as late for, until that has ended; 0: none
	succeeded map[schedule.Date]bool // the latest run for a date has
	done      schedule.Date          // the latest of a success without values of its own
	uncertain int                    // how many owed pieces of work are no longer tracked, but may be undone
	partial   bool                   // there may be more, from before the history
}

// owedCount is how many owed executions have their work undone from an index of the log on.
type owedCount struct {
	index uint64
	n     int
}

// count notes the size of the backlog after a change.
func (b *backlog) count(index uint64) {
	n := 0
	for _, u := range b.undone {
		if u.x.owed {
			n++
		}
	}
	if n != b.owedAt(index) {
		b.counts = append(b.counts, owedCount{index, n})
	}
}

// owedAt returns how many owed executions had their work undone at an index of the log.
func (b *backlog) owedAt(index uint64) int {
	for _, c := range slices.Backward(b.counts) {
		if c.index <= index {
			return c.n
		}
	}
	return 0
}

// undone is work that a job has not done; it never changes. Each piece of owed work has one. Other executions share one
// for their failures, and one for their misses. What the boots of a member leave is kept apart from all other work.
type undone struct {
	task
	x      *executionFacts // the latest for it
	at     time.Duration
	owed   bool
	missed bool // no run has failed at it

	member string // whose boot it is for; "": it is other work

	leftOut  bool // only the members that x lacks are undone, which delays no recovery
	outdated bool // x has succeeded before the repair of a parent, which delays no recovery either

	forgotten bool // x is outdated, but may have left the history before that, so the state cannot know
}

// shares reports whether a job keeps only one of two.
func (u *undone) shares(o *undone) bool {
	if u.member != o.member {
		return false
	}
	if u.owed {
		return o.owed && o.task == u.task
	}
	return !o.owed && (o.missed == u.missed || u.member != "")
}

// continuedBy reports whether an execution is the one that has left the work, or its repair.
func (u *undone) continuedBy(x *executionFacts) bool { return u.x == x || u.x == x.repairs }

// doneBy reports whether a success does the work, or makes it needless. cause is the one that it has ended with.
func (u *undone) doneBy(x *executionFacts, cause execution.CauseKind) bool {
	switch {
	case u.continuedBy(x):
		return true
	case x.formerEnds != nil && x.id < u.x.id:
		return false
	case u.member != "":
		return x.subject == "" && x.hasSucceededOn(u.member) && (!u.owed || x.day == u.day)
	case x.covers(u.task), x.corrected() == u.task:
		return true
	case u.owed, x.subject != "", x.ownDate:
		return false
	}
	return x.day > u.day || x.day == 0 || (cause == execution.CauseScheduled && x.id > u.x.id)
}

// hasSucceededOn reports whether an attempt of an execution has succeeded on a member.
func (x *executionFacts) hasSucceededOn(member string) bool {
	return slices.ContainsFunc(x.attempts, func(a *attempt) bool {
		return a.member == member && a.outcome == execution.OutcomeSucceeded
	})
}

// corrected returns the task that the repair of a first run has by its own values, or else the task of an execution.
func (x *executionFacts) corrected() task {
	first := x.original()
	if first == x || first.cause == execution.CauseChain || first.cause == execution.CauseBooking || x.version == nil {
		return x.task
	}
	last := x // that was given values
	for last.given == nil && last.repairs != nil {
		last = last.repairs
	}
	return task{day: x.day, subject: cmp.Or(last.ownValues(x.version), x.subject)}
}

// trackWork notes what an execution that has just ended has done, or leaves undone.
func (r *reader) trackWork(x *executionFacts, end *orrerypb.Event) {
	b, ran := &x.job.backlog, x.outcome != execution.OutcomeSkipped && !x.dropped
	left := &undone{task: x.task, x: x, at: r.at, owed: x.owed, missed: !isFailure(x.outcome)}
	left.member = x.booted
	b.forgetUncertain(x, r.isAskedFor(x))
	r.settleMembers(x)
	i := slices.IndexFunc(b.undone, func(u *undone) bool { return u.continuedBy(x) })
	x.settled = false
	switch {
	case x.job.deleted.happened():
		b.undone = nil
	case x.gaveWay():
	case x.unknown, r.predatesHistory(x): // it may be for any work of its date
		b.partial = true
		b.remove(func(u *undone) bool { return !u.owed || u.day == schedule.Date(end.GetDate()) })
	case x.outcome == execution.OutcomeSucceeded:
		x.settled = b.settle(x, execution.CauseKind(end.GetCause()))
		left.leftOut = slices.ContainsFunc(x.lacking, r.isMissed)
		if x.lacksMembers() || left.leftOut {
			b.leave(left)
		}
	case i >= 0:
		left.missed = left.missed && b.undone[i].missed
		left.member = b.undone[i].member
		b.undone = slices.Delete(b.undone, i, i+1)
		b.leave(left)
	case x.formerEnds != nil: // its first end was dealt with
	case r.mayRetryOtherWork(x):
		b.partial = true
	case isFailure(x.outcome), x.missed.happened() && x.outcome == execution.OutcomeSkipped, r.wasDropped(x), x.dropsDueTime():
		b.leave(left)
	}
	b.count(r.commit.Index)
	x.leftDateOwed = x.outcome == execution.OutcomeSucceeded && x.subject != "" && b.owes(x.day)
	if ran && x.standsForDate() && x.reason != execution.ReasonOver && !x.leftDateOwed {
		b.noteEnd(schedule.Date(end.GetDate()), x.outcome)
	}
}

// nextBoot returns the member whose boot has caused the next execution of a job in the current commit, or "".
func (r *reader) nextBoot(uid uint64) (member string) {
	if members := r.boots[uid]; len(members) > 0 {
		member = members[0]
		r.boots[uid] = members[1:]
	}
	return member
}

// noteBoot remembers the jobs that an effective command starts for a boot. boot may be nil.
func (r *reader) noteBoot(boot *orrerypb.Boot) {
	for _, job := range boot.GetJobs() {
		if r.boots == nil {
			r.boots = map[uint64][]string{}
		}
		r.boots[job.GetUid()] = append(r.boots[job.GetUid()], boot.GetPlace().GetMember())
	}
}

// isAskedFor reports whether a person has started the chain of an execution.
func (r *reader) isAskedFor(x *executionFacts) bool {
	root := cmp.Or(r.byID[x.root], x)
	return root.cause == execution.CauseManual || root.cause == execution.CauseBackfill
}

// mayRetryOtherWork reports whether a failure may be a person's attempt at work that is listed already under another task.
// It is not if its own task is listed.
func (r *reader) mayRetryOtherWork(x *executionFacts) bool {
	listed := x.job.backlog.undone
	return isFailure(x.outcome) && x.subject != "" && x.original().cause != execution.CauseChain && r.isAskedFor(x) &&
		!slices.ContainsFunc(listed, func(u *undone) bool { return u.task == x.task }) &&
		slices.ContainsFunc(listed, func(u *undone) bool { return u.mayShareValues(x) })
}

// forgetUncertain stops tracking undone work that x may have done, if the log does not show whether it has. A later
// failure of that work is tracked again.
func (b *backlog) forgetUncertain(x *executionFacts, byHand bool) {
	b.remove(func(u *undone) bool {
		isReplaced := isFailure(x.outcome) && x.task == u.task && x.owed == u.owed && x.formerEnds == nil &&
			x.version != nil && x.version == u.x.version && x.version.def.Each.From == ""
		isUncertain := u.mayEndByInput(x, byHand) && !isReplaced
		b.partial = b.partial || isUncertain
		if isUncertain && u.x.owed {
			b.uncertain++
		}
		u.x.dealtWith = u.x.dealtWith || isUncertain
		return isUncertain
	})
}

func (b *backlog) noteEnd(date schedule.Date, outcome execution.Outcome) {
	if b.succeeded == nil {
		b.succeeded = map[schedule.Date]bool{}
	}
	b.succeeded[date] = outcome == execution.OutcomeSucceeded
}

// succeededOn reports whether the latest run of a job for a date has succeeded, and not only runs with values of
// their own have got that far.
func (j *jobFacts) succeededOn(date schedule.Date) bool {
	if date > max(j.backlog.done, schedule.Date(j.initial.GetDoneDate())) {
		return false
	}
	if has, known := j.backlog.succeeded[date]; known {
		return has
	}
	return store.EndOn(j.initial.GetEnds(), date) == execution.OutcomeSucceeded
}

// wasDropped reports whether an execution has ended early, and its work is still owed.
func (r *reader) wasDropped(x *executionFacts) bool {
	isHalfRedone := x.redoes && !x.keepsFormerEnd()
	isDone := x.task == task{day: x.day} && !x.ownDate && x.job.succeededOn(x.day) && !isHalfRedone
	if !x.owed || isDone {
		return false
	}
	return !r.isLetGo(x)
}

// isLetGo reports whether the reason for an early end says that nobody wants the work. No unknown reason does.
func (r *reader) isLetGo(x *executionFacts) bool {
	switch x.reason {
	case execution.ReasonRejected, execution.ReasonPaused, execution.ReasonDeleted:
		return true
	case execution.ReasonUser:
		withParent := x.cause == execution.CauseChain && x.closed.stamp == x.created.stamp // no user is that quick
		begun := len(x.attempts) > 0 || withParent
		if x.ofBackfill() {
			return !(begun || x.backfill.owesRest || x.isCutFromChain())
		}
		return !begun
	case execution.ReasonOverlap, execution.ReasonQueueFull, execution.ReasonReplaced:
		return !x.firm && !x.missed.happened() && len(x.attempts) == 0
	case execution.ReasonDisabled:
		return x.subject == "" && !x.ownDate && !r.isDated(x.job)
	case execution.ReasonEarly, execution.ReasonOver:
		return x.subject == "" || x.job.current().def.Ephemeral
	}
	return false
}

// isCutFromChain reports whether an execution follows another job in a backfill that was cancelled.
func (x *executionFacts) isCutFromChain() bool {
	return x.backfill.cancelled.happened() && x.original().cause == execution.CauseChain
}

// noteSilentDrop notes whether the overlap policy has just skipped an execution without reporting a miss, although no
// other execution does its work. The run for a boot must not be skipped at all.
func (r *reader) noteSilentDrop(x *executionFacts) {
	byPolicy := x.reason == execution.ReasonOverlap || x.reason == execution.ReasonQueueFull ||
		(x.reason == execution.ReasonReplaced && !x.waiting.happened() && x.laterWaits == nil && !x.yieldsToBoot())
	if !byPolicy || x.skippedBy == nil || x.missed.happened() || x.unknown {
		return
	}
	standsIn := func(y *executionFacts) bool {
		apart := time.Duration(cmp.Or(x.due, x.created.stamp) - cmp.Or(y.due, y.created.stamp)).Abs()
		isFrequent := !x.isOwn() && !y.isOwn() && apart < 12*time.Hour
		return y != x && !y.closed.happened() && (y.unknown || y.sameWork(x) || isFrequent)
	}
	switch {
	case x.cause == execution.CauseBoot:
		x.silentDrop = x.reason == execution.ReasonOverlap
	case x.taker != nil: // its work stays listed until the taker has done it
	case !x.owed, x.skippedBy.def.LatestOnly, len(r.formerOpen) > 0:
	case !x.isOwn() && (x.job.succeededOn(x.day) || r.sharesDate(x)):
	default:
		x.silentDrop = !slices.ContainsFunc(x.job.executions, standsIn)
	}
}

// trackGap notes what a span of skipped due times leaves undone: a miss if it was reported, and each of its dates if
// those count.
func (r *reader) trackGap(j *jobFacts, skip *orrerypb.Event) {
	gap := &executionFacts{id: execution.ID(skip.GetExecution()), job: j}
	if n := len(r.gaps); n > 0 && r.gaps[n-1].id == gap.id {
		j.backlog.leave(&undone{x: gap, at: r.at, missed: true})
	}
	if j.current() == nil || j.current().def.Elsewhere() {
		return
	}
	if !r.isDated(j) && !r.dateRead[j.current().def.Name] {
		return
	}
	o, err := r.timetableOf(j.current())
	if err != nil {
		j.backlog.partial = true
		return
	}
	dates := o.datesOf(skip.GetDueNs(), skip.GetSkippedToNs())
	if skip.GetName() != "" { // a pause lets them go, but an edit in it does not
		dates = r.commit.datesOwedByEdit(skip)
	}
	for _, date := range dates {
		if (r.isDated(j) || r.owesReadDate(j, date)) && !j.succeededOn(date) && !j.backlog.owes(date) {
			j.backlog.leave(&undone{task: task{day: date}, x: gap, at: r.at, owed: true, missed: true})
		}
	}
}

// datesOwedByEdit returns the dates that an edit leaves owed, if it has made a skip of held due times. The reference
// decides which those must be.
func (c *Commit) datesOwedByEdit(skip *orrerypb.Event) (dates []schedule.Date) {
	add := func(job string, d *orrerypb.Decision) {
		for _, date := range d.GetSkippedDates() {
			if job == skip.GetJob() && d.GetSkippedToNs() == skip.GetSkippedToNs() {
				dates = append(dates, schedule.Date(date))
			}
		}
	}
	for _, command := range c.Entry.GetCommands() {
		for _, put := range append([]*orrerypb.PutJob{command.GetPutJob()}, command.GetWriteJobs().GetPuts()...) {
			add(put.GetJob().GetName(), put.GetSettle())
		}
		add(command.GetRenameJob().GetJob(), command.GetRenameJob().GetSettle())
		add(command.GetRenameJob().GetTo(), command.GetRenameJob().GetSettle())
		add(command.GetSetEnabled().GetName(), command.GetSetEnabled().GetSettle())
	}
	return dates
}

// datesOf returns the dates of the due times from one to another, as far as they are owed: for 62 days.
func (o *timetable) datesOf(first, last int64) (dates []schedule.Date) {
	const days = 62
	const step = int64(15 * time.Minute) // in every zone, a date begins at a multiple of it
	latest := o.dateFor(last)
	for due := max(first, last-(days+1)*dayNanos); due != 0 && due < last; due = o.next(due - due%step + step - 1) {
		if date := o.dateFor(due); date > latest-days {
			dates = append(dates, date)
		}
	}
	return slices.Compact(append(dates, latest))
}

// owes reports whether the regular work for a date is undone.
func (b *backlog) owes(date schedule.Date) bool {
	return slices.ContainsFunc(b.undone, func(u *undone) bool { return u.owed && u.day == date && u.subject == "" })
}

func (b *backlog) remove(match func(*undone) bool) { b.undone = slices.DeleteFunc(b.undone, match) }

// leave adds undone work. A failure outranks a miss, and the repair of an earlier date.
func (b *backlog) leave(u *undone) {
	if !u.owed && !u.missed {
		b.remove(func(o *undone) bool { return !o.owed && o.missed && o.member == "" })
	}
	switch i := slices.IndexFunc(b.undone, u.shares); {
	case i < 0:
		b.undone = append(b.undone, u)
		b.most = max(b.most, len(b.undone))
	case u.missed && !b.undone[i].missed:
	case u.x.cause == execution.CauseRepair && u.day < b.undone[i].day:
	default:
		b.undone[i] = u
	}
}

// settle ends the undone work and the lateness that a success ends, and reports whether there was any.
func (b *backlog) settle(x *executionFacts, cause execution.CauseKind) bool {
	if x.subject == "" {
		b.done = max(b.done, x.day)
	}
	before := len(b.undone)
	b.remove(func(u *undone) bool {
		isDone := u.doneBy(x, cause)
		u.x.dealtWith = u.x.dealtWith || (isDone && u.day == x.day && u.x != x)
		return isDone
	})
	if x.job.current().def.LatestOnly && !x.someItems && !x.completes {
		b.remove(func(u *undone) bool { return cmp.Or(u.x.root, u.x.id) < cmp.Or(x.root, x.id) && u.day <= x.day })
	}
	reaches := x.day == b.late || (x.day > b.late && !x.ownDate)
	if b.late != 0 && reaches && !b.owes(b.late) {
		b.late = 0
		return true
	}
	return len(b.undone) < before
}

// reasonDismissed marks an acknowledgement that is a dismissal.
const reasonDismissed = "dismissed"

// dismiss lets the work of an execution and a date go, with the lateness that is about it. 0 stands for any.
func (b *backlog) dismiss(id execution.ID, date schedule.Date) {
	owed := b.owes(b.late)
	b.remove(func(u *undone) bool {
		isMeant := cmp.Or(id, u.x.id) == u.x.id && cmp.Or(date, u.day) == u.day
		u.x.dealtWith = u.x.dealtWith || isMeant
		return isMeant
	})
	if (owed && !b.owes(b.late)) || (id == 0 && cmp.Or(date, b.late) == b.late) {
		b.late = 0
	}
}
