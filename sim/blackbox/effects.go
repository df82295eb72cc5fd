package blackbox

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// effects are the events of an entry, as far as the reference has not accounted for them.
type effects struct {
	commit *promise.Commit
	events []*orrerypb.Event
	births []*orrerypb.Event          // the first event of each new execution
	ends   map[uint64]*orrerypb.Event // by execution

	endsAgain map[uint64][]*orrerypb.Event // the later ends of executions that the entry has reopened

	runs, closed int // how many of the reference's have been matched
}

func (j *judge) effectsOf(c *promise.Commit) *effects {
	e := &effects{commit: c, ends: map[uint64]*orrerypb.Event{}, runs: len(j.ref.Runs), closed: len(j.ref.Closed)}
	created := map[uint64]bool{}
	for _, event := range c.Events {
		id := event.GetExecution()
		switch event.GetKind() {
		case "execution_created":
			e.births = append(e.births, event)
			created[id] = true
		case "execution_closed", "skipped":
			if !created[id] && j.runs[id] == nil {
				e.births = append(e.births, event)
			}
			e.addEnd(event)
		case "decided", "attempt_assigned", "attempt_ended", "attempt_lost", "attempt_withdrawn", "attempt_resumed":
			e.events = append(e.events, event)
		}
	}
	return e
}

func (e *effects) addEnd(end *orrerypb.Event) {
	id := end.GetExecution()
	if e.ends[id] == nil {
		e.ends[id] = end
		return
	}
	if e.endsAgain == nil {
		e.endsAgain = map[uint64][]*orrerypb.Event{}
	}
	e.endsAgain[id] = append(e.endsAgain[id], end)
}

// takeEnd removes and returns the first end of an execution, or nil.
func (e *effects) takeEnd(id uint64) *orrerypb.Event {
	end := e.ends[id]
	delete(e.ends, id)
	if later := e.endsAgain[id]; len(later) > 0 {
		e.ends[id], e.endsAgain[id] = later[0], later[1:]
	}
	return end
}

// take removes and returns the first event that matches and has one of some kinds, or nil.
func (e *effects) take(kinds string, match func(*orrerypb.Event) bool) *orrerypb.Event {
	for i, event := range e.events {
		if match(event) && strings.Contains(kinds, event.GetKind()) {
			e.events = remove(e.events, i)
			return event
		}
	}
	return nil
}

// remove is cheap for the first element, which is the usual one.
func remove(events []*orrerypb.Event, i int) []*orrerypb.Event {
	copy(events[1:], events[:i])
	return events[1:]
}

var causes = []reference.Cause{
	reference.Scheduled, reference.CatchUp, reference.Manual, reference.Chained, reference.Backfilled,
	reference.Booted, reference.Booked, reference.Repaired, reference.Pinged,
}

var outcomes = []reference.Outcome{
	reference.Open, reference.Succeeded, reference.Failed, reference.Lost, reference.Cancelled, reference.Skipped,
}

// matchRuns finds the execution of each new run of the reference.
func (j *judge) matchRuns(e *effects) {
	for ; e.runs < len(j.ref.Runs) && j.going(); e.runs++ {
		r := j.ref.Runs[e.runs]
		i := slices.IndexFunc(e.births, func(b *orrerypb.Event) bool {
			cause := causes[b.GetCause()]
			return j.jobs[b.GetUid()] == r.Job && j.time(b.GetDueNs()) == r.Due &&
				(cause == r.Cause || (r.Cause == reference.CatchUp && cause == reference.Scheduled))
		})
		if i < 0 {
			j.breach("%s was not created%s", j.name(r), j.instead(e))
			return
		}
		birth := e.births[i]
		e.births = remove(e.births, i)
		j.runs[birth.GetExecution()] = r
		j.ids[r] = birth.GetExecution()
		if through := j.time(birth.GetSkippedToNs()); r.Through != 0 && max(through, r.Due) != r.Through {
			j.breach("%s had to be skipped, but the cluster skipped those to %s", j.name(r), promise.Moment(through))
		}
		if date := dateOf(birth.GetDate()); birth.GetKind() == "execution_created" && date != r.Date {
			j.breach("%s is for %s instead of %s", j.name(r).under(scenario.Waits), date, r.Date)
		}
	}
}

func (j *judge) instead(e *effects) string {
	if len(e.births) == 0 {
		return ""
	}
	return "; the cluster created " + j.describe(e.births[0]).text
}

func (j *judge) describe(birth *orrerypb.Event) mention {
	r := &reference.Run{
		Job:     j.jobs[birth.GetUid()],
		Def:     j.jobs[birth.GetUid()].Version,
		Cause:   causes[birth.GetCause()],
		Due:     j.time(birth.GetDueNs()),
		Through: j.time(birth.GetSkippedToNs()),
	}
	return j.name(r)
}

// matchEnds requires that the cluster has created no other executions, and has closed the same ones in the same way.
func (j *judge) matchEnds(e *effects) {
	if len(e.births) > 0 {
		j.breach("%s was created without a reason", j.describe(e.births[0]))
	}
	for _, event := range e.events {
		if r := j.runs[event.GetExecution()]; event.GetKind() == "attempt_assigned" && r != nil && !r.Def.Elsewhere {
			j.breach("%s was given to %s without a reason", j.name(r), event.GetMember())
		}
	}
	j.matchClosed(e)
	var first *orrerypb.Event
	for _, end := range e.ends {
		if first == nil || end.GetNth() < first.GetNth() {
			first = end
		}
	}
	if first != nil && j.going() {
		j.breach("%s ended as %s without a reason",
			j.endOf(j.runs[first.GetExecution()], first), ending(outcomes[first.GetOutcome()], first.GetReason()))
	}
}

// matchClosed requires that the runs which the reference has closed so far have ended in the same way.
func (j *judge) matchClosed(e *effects) {
	for _, r := range j.ref.Closed[e.closed:] {
		end := e.takeEnd(j.ids[r])
		delete(j.spent, r)
		switch outcome := outcomes[end.GetOutcome()]; {
		case end == nil:
			j.breach("%s had to end as %s, but stayed open", j.endOf(r, end), ending(r.Outcome, r.Reason))
		case outcome != r.Outcome || (r.Reason != "" && end.GetReason() != r.Reason):
			j.breach("%s had to end as %s, but ended as %s",
				j.endOf(r, end), ending(r.Outcome, r.Reason), ending(outcome, end.GetReason()))
		}
	}
	e.closed = len(j.ref.Closed)
}

func ending(outcome reference.Outcome, reason string) string {
	if reason == "" {
		return outcome.String()
	}
	return outcome.String() + " (" + reason + ")"
}
