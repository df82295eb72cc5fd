package store

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
)

// A run is early if its due time is ahead again after the cluster's time has stepped back. It does not
// repeat by itself (see fired.go). The job lists such runs for a day, so that a user can ask to repeat
// them.

// earlyKept is how long early runs are listed after the last of their due times: longer than a night.
const earlyKept = int64(24 * time.Hour)

// EarlyRuns returns the first and last due time of a job's early runs, or zeros if there are no recent ones. If the
// runs predate version 7, first may be earlier than any of them.
func EarlyRuns(j *orrerypb.JobState, now time.Time) (first, last time.Time) {
	if !recentlyEarly(j, now.UnixNano()) {
		return first, last
	}
	return wire.Time(j.Early[0].FromNs), wire.Time(fired.Spans(j.Early).Last())
}

// RanEarly reports whether a due time is among the early runs of a job.
func RanEarly(j *orrerypb.JobState, due int64) bool { return fired.Spans(j.GetEarly()).Has(due) }

func recentlyEarly(j *orrerypb.JobState, now int64) bool {
	return len(j.GetEarly()) > 0 && now-fired.Spans(j.Early).Last() < earlyKept
}

// noteEarly records which runs of a job are early, and reports whether that has changed.
func (c *transaction) noteEarly(j *job) bool {
	if !c.Has(feature.FiredOnce) {
		return false
	}
	c.knowFired(j)
	c.saveJob(j)
	passed, known := fired.Spans(j.Early).Split(c.At)
	_, ahead := fired.Spans(j.Fired).Split(c.At)
	if len(ahead) == 0 || (len(known) > 0 && known[0].FromNs == ahead[0].FromNs && known.Last() == ahead.Last()) {
		return false
	}
	j.Early = passed.With(c.At, ahead...)
	c.markEarly(j)
	c.emitJob(j, &orrerypb.Event{Kind: EventRanEarly, DueNs: ahead[0].FromNs, SkippedToNs: ahead.Last()})
	return true
}

// markEarly marks the executions of a job whose due times are ahead.
func (c *transaction) markEarly(j *job) {
	for _, x := range c.decidedAhead(j) {
		x.Early = true
		c.save(x)
	}
}

// decidedAhead returns the executions of a job whose due times are ahead.
func (c *transaction) decidedAhead(j *job) (ahead []*execution) {
	for _, id := range append(openIDs(c.Tx, j.Uid), keptIDs(c.Tx, j.Uid)...) {
		if x := c.execution(id); hasDueTime(x) && max(x.DueNs, x.SkippedToNs) > c.At {
			ahead = append(ahead, x)
		}
	}
	return ahead
}

// undecide makes a job's future due times undecided again, if next is a decided due time in the future.
func (c *transaction) undecide(j *job, next int64) bool {
	if !c.Has(feature.SetClock) || next <= c.At || next > j.LastDecidedNs {
		return false
	}
	if c.precedesClaim(j, next) {
		c.overtakeClaim(j)
		return true
	}
	c.noteEarly(j) // the last chance: a stamp from before the step may have hidden that they are ahead
	c.markEarly(j)
	j.LastDecidedNs = c.At
	return true
}

// dismissEarly forgets the early runs that a step forward to now passes: the step back was the error.
func (c *transaction) dismissEarly(now int64) {
	for _, uid := range c.s.jobIndex.early.Keys() {
		if j := c.job(uid); j != nil {
			if last := fired.Spans(j.Early).Last(); c.At < last && last <= now {
				j.Early = nil
				c.saveJob(j)
			}
		}
	}
}

// maxExamined bounds the due times that PlanRerun compares with the early ones: a day of seconds, in
// tens of milliseconds.
const maxExamined = 100_000

// PlanRerun returns the command that repeats the early runs of a job. Of the due times that have passed, it
// runs the latest [orrery.MaxFires]. The error is that of an unreadable schedule.
func PlanRerun(def *Definition, j *orrerypb.JobState, now time.Time) (*orrerypb.RerunEarly, error) {
	if def.Schedule == nil {
		return nil, def.Unreadable
	}
	first, last := EarlyRuns(j, now)
	schedule := def.Schedule.Reaching(now).Reaching(first)
	command := &orrerypb.RerunEarly{Job: def.Job.Name, Base: def.Base(), NextNs: wire.Nanos(schedule.Next(now))}
	if first.IsZero() || def.Job.Elsewhere() {
		return command, nil
	}
	if now.Before(last) {
		last = now
	}
	part := &orrerypb.Backfill{Job: def.Job.Name}
	due := schedule.Prev(last)
	for n := 0; n < maxExamined && !due.Before(first) &&
		len(part.DueNs) < backfillMax; n, due = n+1, schedule.Prev(due.Add(-1)) {
		if RanEarly(j, due.UnixNano()) {
			part.DueNs, part.Dates = append(part.DueNs, due.UnixNano()), append(part.Dates, int32(schedule.DateOf(due)))
		}
	}
	if n := len(part.DueNs); n > 0 {
		slices.Reverse(part.DueNs)
		slices.Reverse(part.Dates)
		request := &orrerypb.StartBackfillRequest{
			Names:    []string{part.Job},
			FromDate: part.Dates[0],
			ToDate:   part.Dates[n-1],
		}
		command.Passed = &orrerypb.StartBackfill{Jobs: []*orrerypb.Backfill{part}, Request: request}
	}
	return command, nil
}

var rerunEarlyCommand = apply.Declare(apply.Command[*transaction, *orrerypb.RerunEarly]{
	Since: feature.FiredOnce,
	Permit: func(c *transaction, command *orrerypb.RerunEarly) error {
		return c.checkRoleOnJob(orrery.RoleRun, command.Job)
	},
	Apply: (*transaction).rerunEarly,
	Audit: func(_ *transaction, command *orrerypb.RerunEarly, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{
			Action:    ActionRerunEarly,
			Job:       command.Job,
			Version:   answer.Version,
			Execution: answer.Execution,
		}
	},
})

// rerunEarly repeats the early runs of a job. Due times that are ahead fire again when they come, and those that
// have passed run as a backfill, whose id is the answer's execution.
func (c *transaction) rerunEarly(command *orrerypb.RerunEarly) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	if j == nil {
		return apply.Refuse(orrery.NotFound, "no job %q", command.Job)
	}
	if refused := c.checkJobVersion(command.Job, j, 0, command.Base); refused != nil {
		return refused
	}
	if !recentlyEarly(j.JobState, c.At) {
		return apply.Refuse(orrery.Conflict, "job %q has no early runs to repeat", j.Name)
	}
	_, ahead := fired.Spans(j.Early).Split(c.At)
	if len(ahead) > 0 && (ahead[0].FromNs <= c.Meta.LastAtNs || c.revised) {
		return apply.Outdated("job %q: a due time passed, or a calendar changed, while its rerun was computed", j.Name)
	}
	answer := changedJob(j)
	if command.Passed != nil {
		if answer = c.startBackfill(command.Passed); answer.Code != "" {
			return answer
		}
	}
	j.Early = nil
	if len(ahead) > 0 {
		j.Fired, _ = fired.Spans(j.Fired).Split(c.At)
		c.markEarly(j)
		j.LastDecidedNs = min(j.LastDecidedNs, c.At)
		if head := j.NextNs; enabled(j.JobState) && command.NextNs > c.At && (head == 0 || command.NextNs < head) {
			c.setHead(j, command.NextNs)
			c.emitJob(j, &orrerypb.Event{Kind: EventDueAgain, DueNs: head, NextNs: command.NextNs})
			c.checkSoon(j, 0)
		}
	}
	c.saveJob(j)
	return answer
}

// keepEarly takes over the early runs of a replaced state, by job name, so that a restore does not repeat them.
func (c *transaction) keepEarly(early map[string]fired.Spans) {
	for _, name := range slices.Sorted(maps.Keys(early)) {
		if j := c.jobNamed(name); j != nil && c.Has(feature.FiredOnce) {
			c.knowFired(j)
			j.Fired = fired.Spans(j.Fired).With(c.At, early[name]...)
			j.Early = slices.Clone(early[name])
			c.saveJob(j)
		}
	}
}
