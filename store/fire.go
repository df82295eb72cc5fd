package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

var fireCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Fire]{
	Since:     feature.Basics,
	AdminOnly: true,
	Basis:     func(*orrerypb.Fire) apply.Basis { return apply.AllDefinitions },
	Apply:     (*transaction).fire,
	NoAudit:   apply.Internal,
})

// fire decides due times of jobs. Each item applies only if its job is as the leader saw it,
// independently of the others.
func (c *transaction) fire(command *orrerypb.Fire) *orrerypb.Answer {
	if c.Meta.Paused && !c.Knob("ignore-pause") {
		return apply.Outdated("the scheduler is paused: due times are not fired")
	}
	changed := false
	for _, item := range command.Items {
		j := c.job(item.Uid)
		if j == nil || !c.isCurrent(j, item) {
			continue
		}
		if c.startBookings(j, item.Bookings) {
			c.hold(j, "", 0) // its pause is over
			c.saveJob(j)
			changed = true
		}
		if !decides(item.Decision) || !c.isCurrent(j, item) { // the bookings may have changed the job
			continue
		}
		if checkDecision(j, item.Decision) == nil || c.Knob("fire-without-check") {
			c.decide(j, item.Decision, item.Members)
			changed = true
		}
	}
	if !changed {
		return apply.Outdated("no due time was decided: the jobs changed meanwhile")
	}
	return apply.Changed()
}

// isCurrent reports whether an item was computed from the job's current state.
func (c *transaction) isCurrent(j *job, item *orrerypb.FireItem) bool {
	if j.Deleted || j.Disabled {
		return false
	}
	return j.Version == item.Version || c.Knob("fire-without-check")
}

// checkSettle rejects a write of a job that would lose due times. The write must decide all that have passed by its
// stamp, and its next due time must be later than those, unless they are ahead.
func (c *transaction) checkSettle(j *job, settle *orrerypb.Decision, next, notBefore int64) *orrerypb.Answer {
	head, decided := dueOf(j.JobState), max(j.LastDecidedNs, notBefore)
	if c.revised && (len(j.def.calendars) > 0 || decides(settle)) {
		return outdatedByRevision()
	}
	if c.racesWithMove(j, settle) {
		return apply.Outdated("job %q: its next due time is being moved, as the time has stepped back", j.Name)
	}
	if decides(settle) {
		if refused := checkDecision(j, settle); refused != nil {
			return refused
		}
		if len(settle.Fires) > 0 && c.Meta.Paused {
			return apply.Outdated("job %q: the scheduler was paused while the write was computed", j.Name)
		}
		if c.Has(feature.Resumed) && settle.SkippedReason == string(orrery.ReasonPaused) &&
			settle.SkippedPause == "" && !c.Meta.Paused {
			return apply.Outdated("job %q: the scheduler was resumed while the write was computed", j.Name)
		}
		head, decided = settle.NextNs, max(decided, lastOf(settle))
	}
	switch {
	case head != 0 && head <= c.At:
		return apply.Outdated("job %q has due times that are to be decided before it is written", j.Name)
	case next != 0 && next <= decided && !c.precedesClaim(j, next) && !(c.knowsOfStep(settle) && next > c.At):
		return apply.Outdated("job %q was decided up to a later time than the next due time of the write", j.Name)
	}
	return nil
}

// knowsOfStep reports whether a write was computed after a step back. It then has a decision without due times, which
// names the job's next due time.
func (c *transaction) knowsOfStep(settle *orrerypb.Decision) bool {
	return settle != nil && !decides(settle) && c.Has(feature.Steps)
}

// racesWithMove reports whether a write was computed from a next due time that the leader has moved since, or has yet
// to examine.
func (c *transaction) racesWithMove(j *job, settle *orrerypb.Decision) bool {
	if !c.knowsOfStep(settle) {
		return false
	}
	return settle.NextNs != j.NextNs || (c.Meta.ClockSet != 0 && c.Meta.Zones == "")
}

// settle decides the due times before a write of the job.
func (c *transaction) settle(j *job, settle *orrerypb.Decision) {
	if decides(settle) {
		c.decide(j, settle, nil)
	}
}

// decides reports whether a decision contains any due time. A decision that was computed before the
// head was due has none.
func decides(d *orrerypb.Decision) bool { return d.GetDueNs() != 0 }

// decide applies a decision: it records skips, creates executions and moves the head. Due times
// are decided nowhere else.
func (c *transaction) decide(j *job, d *orrerypb.Decision, members []*orrerypb.Place) {
	c.beginDecision(j)
	previous := max(j.LastDecidedNs, d.SkippedToNs)
	defer c.admitting(j)()
	j.reviewAfter = true // others may wait for a due time that is skipped now
	j.LastDecidedNs = max(j.LastDecidedNs, lastOf(d))
	c.setHead(j, d.NextNs)
	c.saveJob(j)
	c.emitJob(j, &orrerypb.Event{
		Kind: EventDecided, DueNs: d.DueNs, NextNs: d.NextNs,
		SkippedToNs: d.SkippedToNs, Reason: d.SkippedReason, Name: d.SkippedPause, Count: uint64(len(d.Fires)),
	})
	if skipsFired(j, d) {
		c.emitJob(j, &orrerypb.Event{
			Kind:        EventPassedOver,
			DueNs:       d.SkippedFromNs,
			SkippedToNs: d.SkippedToNs,
			Reason:      d.SkippedReason,
		})
	} else if d.SkippedToNs != 0 {
		c.recordSkipped(j, d)
		c.checkSoon(j, 0)
	}
	for _, fire := range d.Fires {
		cause, isNew := orrery.CauseScheduled, c.takeFire(j, previous, fire.DueNs)
		previous = fire.DueNs
		if fire.CatchUp {
			cause = orrery.CauseCatchUp
		}
		if !isNew {
			c.emitJob(j, &orrerypb.Event{Kind: EventPassedOver, DueNs: fire.DueNs, Cause: uint32(cause)})
			continue
		}
		x := c.newExecution(j, cause)
		x.DueNs, x.Date = fire.DueNs, c.dateToStore(fire.Date)
		c.markOwed(j, x)
		if c.tooLate(x, whenQueued) && !x.Elsewhere {
			c.emitCreated(x)
			c.skipLate(x)
			continue
		}
		if c.admit(j, x, members) {
			members = nil // they were chosen only for the first execution that starts
		}
	}
}

// checkDecision validates a decision for the job: it must start at the head, and its due times
// must be in order, after all decided ones and before the next head.
func checkDecision(j *job, d *orrerypb.Decision) *orrerypb.Answer {
	if !decides(d) || d.DueNs != dueOf(j.JobState) {
		return apply.Outdated("job %q: its next due time is not the one that was decided", j.Name)
	}
	last := j.LastDecidedNs
	inOrder := d.DueNs > last
	if d.SkippedToNs != 0 {
		inOrder = inOrder && d.SkippedFromNs > last && d.SkippedToNs >= d.SkippedFromNs
		last = d.SkippedToNs
	}
	for _, fire := range d.Fires {
		inOrder = inOrder && fire.DueNs > last
		last = fire.DueNs
	}
	if !inOrder || (d.NextNs != 0 && d.NextNs <= max(last, d.DueNs)) {
		return apply.Outdated("job %q: the decision is not in the order of due times", j.Name)
	}
	return nil
}

// lastOf returns the last due time in a decision.
func lastOf(d *orrerypb.Decision) int64 {
	last := max(d.DueNs, d.SkippedToNs)
	for _, fire := range d.Fires {
		last = max(last, fire.DueNs)
	}
	return last
}

// recordSkipped records a gap of due times in a single record. No job runs after it.
func (c *transaction) recordSkipped(j *job, d *orrerypb.Decision) {
	x := c.newExecution(j, orrery.CauseScheduled)
	x.DueNs = d.SkippedFromNs
	x.SkippedToNs = d.SkippedToNs
	x.Pause = d.SkippedPause
	if !makesUp(j, d) && !x.Elsewhere && x.Pause == "" && d.SkippedReason != string(orrery.ReasonRestored) {
		c.reportMissed(j, x, orrery.Reason(d.SkippedReason))
	}
	c.close(x, orrery.OutcomeSkipped, orrery.Reason(d.SkippedReason))
	c.leaveDatesUndone(j, x, d.SkippedDates)
}

// newExecution returns an execution under the current version of a job. It is its own root
// unless changed.
func (c *transaction) newExecution(j *job, cause orrery.CauseKind) *execution {
	c.Meta.LastExecution++
	x := &execution{def: j.def, ExecutionRecord: c.scratch.executions.take()}
	*x.ExecutionRecord = orrerypb.ExecutionRecord{
		Id: c.Meta.LastExecution, Uid: j.Uid, JobVersion: j.Version, JobName: j.Name,
		Cause: uint32(cause), CreatedNs: c.At, CreatedTerm: c.s.term, Root: c.Meta.LastExecution, Scope: j.Scope,
	}
	if c.Has(feature.Priority) && j.def != nil { // a deleted job may have none, and runs no more
		x.Rank = rankOf(j.def.Job.Priority)
	}
	x.Elsewhere = c.Has(feature.Pings) && j.def != nil && j.def.Job.Elsewhere()
	x.UnderQuota = c.isUnderQuota(x)
	c.executions[x.Id] = x
	return x
}
