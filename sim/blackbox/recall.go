package blackbox

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// recall is the state of a judge that only tells the reference what happened: until the state has its settings,
// and from a step of the cluster's time until the cluster is steady.
type recall struct {
	on           bool
	unconfigured bool // the settings of the scenario are still to be written
	stepped      bool
	outbox       int // runs that are due after their parents
}

func (j *judge) startRecall() {
	j.recall.on, j.recall.outbox = true, len(j.ref.Follows())
	j.ref.Recall()
}

func (j *judge) tryTakeOver() {
	if j.restores.isEmpty || len(j.restores.unknownOpen) > 0 {
		return
	}
	if r := &j.recall; r.on && !r.unconfigured && r.outbox == 0 && (j.steady || !r.stepped) {
		r.on = false
		r.stepped = false
		j.ref.TakeOver()
	}
}

// recallCommit tells the reference of an entry, and reports whether that was necessary.
func (j *judge) recallCommit(c *promise.Commit) bool {
	if slices.ContainsFunc(c.Events, func(e *orrerypb.Event) bool { return e.GetKind() == "clock_set" }) {
		j.recall.stepped = true
		if !j.recall.on {
			j.startRecall()
		}
	}
	if !j.recall.on {
		return false
	}
	for i := range c.Entry.GetCommands() {
		j.follow(c, i)
	}
	if !j.going() {
		return true
	}
	for _, e := range c.Events {
		j.ref.Now = j.time(e.GetAtNs())
		j.recallEvent(c, e)
	}
	for _, command := range c.Entry.GetCommands() {
		for _, item := range command.GetAssign().GetItems() {
			j.recallUnplaced(item)
		}
	}
	j.checkFollowUps(c)
	j.ref.RecallDueParts()
	j.ref.Now = j.now - j.clock.behind()
	j.tryTakeOver()
	return true
}

func (j *judge) recallEvent(c *promise.Commit, e *orrerypb.Event) {
	if j.followUnknown(e) {
		return
	}
	job := j.jobs[e.GetUid()]
	switch e.GetKind() {
	case "config_set":
		j.recall.unconfigured = false
	case "clock_set":
		j.ref.RecallStep(time.Duration(e.GetForNs()))
		j.clock.recent = []stamp{{j.now, j.now - j.ref.Now - time.Duration(e.GetForNs())}}
	case "late":
		_ = j.ref.ReportLate(job, dateOf(e.GetDate()), j.time(e.GetDueNs())) // what is recalled is not judged
	case "outbox_added":
		j.recall.outbox++
	case "outbox_settled":
		j.recall.outbox--
		j.recallRun(c, e, reference.Chained)
	case "job_put", "job_enabled", "job_disabled", "decided", "due_moved", "due_again":
		j.ref.RecallDue(job, cmp.Or(j.time(e.GetNextNs()), reference.Never))
	case "execution_created", "skipped":
		j.recallRun(c, e, causes[e.GetCause()])
	case "attempt_resumed":
		j.recallResume(c, e)
	case "attempt_ended":
		if e.GetLate() {
			j.staysLost(c, e)
		}
	case "cancelling":
		if r := j.runs[e.GetExecution()]; r != nil && r.Phase == reference.Closed {
			j.ref.Cancel(r)
		}
	}
	if r := j.runs[e.GetExecution()]; r != nil && r.Phase != reference.Closed {
		j.checkRecalled(r, e)
		j.recallChange(c, r, e)
	}
}

func (j *judge) recallRun(c *promise.Commit, e *orrerypb.Event, cause reference.Cause) {
	r := j.runs[e.GetExecution()]
	if r == nil {
		m := reference.Memory{
			Job:     j.jobs[e.GetUid()],
			Cause:   cause,
			Due:     j.time(e.GetDueNs()),
			Through: j.time(e.GetSkippedToNs()),
			Booking: e.GetName(),
			Parent:  j.runs[e.GetParent()],
			Repairs: j.runs[e.GetRepairs()],
		}
		i := slices.IndexFunc(c.Answers, func(a *orrerypb.Answer) bool { return a.GetExecution() == e.GetExecution() })
		if i >= 0 {
			request := c.Entry.GetCommands()[i]
			m.Repair = j.repairOf(request.GetRepair())
			m.Values = request.GetTrigger().GetManual().GetValues().GetPlain()
			m.Items = request.GetTrigger().GetManual().GetItems()
		}
		m.InDoubt = slices.ContainsFunc(c.Events, func(end *orrerypb.Event) bool {
			return end.GetExecution() == e.GetExecution() && end.GetReason() == "restored"
		})
		m.Repair.FollowUp = c.FollowsUp(e)
		r = j.ref.RecallRun(m)
		j.runs[e.GetExecution()] = r
		j.ids[r] = e.GetExecution()
	}
	if e.GetKind() == "execution_created" {
		j.ref.RecallBirth(r, dateOf(e.GetDate()), j.backfills[e.GetBackfill()])
		if !j.hasEvent(c, "skipped", r) {
			j.ref.RecallAdmission(r, func(old *reference.Run) bool { return j.hasEvent(c, "cancelling", old) })
		}
	}
}

// hasEvent reports whether an entry has an event of some kind about a run.
func (j *judge) hasEvent(c *promise.Commit, kind string, r *reference.Run) bool {
	return slices.ContainsFunc(c.Events, func(e *orrerypb.Event) bool {
		return e.GetKind() == kind && e.GetExecution() == j.ids[r]
	})
}

func (j *judge) recallChange(c *promise.Commit, r *reference.Run, e *orrerypb.Event) {
	attempt := e.GetAttempt()
	if attempt != nil && r.Parts == nil && r.FansOut() {
		j.ref.RecallParts(r, c.MembersOf(e))
		_ = j.ref.NoteAway(r, c.AwayOf(e)) // a run that is recalled is not judged
	}
	part := j.attempts.parts[attempt.GetFence()]
	switch e.GetKind() {
	case "waiting":
		j.ref.RecallPhase(r, reference.Waiting)
	case "held":
		j.ref.RecallPhase(r, reference.Held)
	case "execution_updated":
		j.ref.RecallEdit(r)
	case "released", "left_line", "hold_ended":
		if r.Phase != reference.Started {
			j.ref.RecallPhase(r, reference.Queued)
		}
	case "execution_ready":
		r.Cause = causes[e.GetCause()]
		j.ref.RecallPhase(r, reference.Ready)
		if r.Cause == reference.CatchUp && missesMember(c, e.GetUid()) { // it lacks what the others have lacked
			j.ref.RecallUnplaced(r, nil)
		}
	case "attempt_assigned":
		r.Cause = causes[e.GetCause()]
		j.expectProcess(
			j.ref.RecallAttempt(r, int(attempt.GetSlot()), int(attempt.GetN()), e.GetMember()),
			attempt.GetFence(),
			false,
		)
	case "attempt_ended", "attempt_lost":
		if j.end(attempt.GetFence()) != nil {
			j.ref.RecallAttemptEnd(part, outcomes[e.GetOutcome()], resultOf(c, e))
			if e.GetKind() == "attempt_lost" {
				j.attempts.lost[attempt.GetFence()] = part
			}
		}
	case "attempt_withdrawn":
		if j.end(attempt.GetFence()) != nil {
			j.ref.RecallBackoff(part, part.N-1, 0)
		}
	case "backoff_set":
		j.ref.RecallBackoff(r.Parts[attempt.GetSlot()], int(attempt.GetN()), time.Duration(e.GetForNs()))
	case "cancelling":
		if attempt == nil { // otherwise it is about one item
			j.ref.RecallStop(r, e.GetReason())
		}
	case "approval_asked", "approved":
		j.ref.RecallQuestion(r, e.GetKind() == "approved")
	case "missed":
		if e.GetReason() == "unplaced" {
			j.ref.RecallMiss(r)
		}
	case "slow":
		j.ref.Take(reference.Subject{Kind: reference.Slow, Run: r})
	case "execution_closed", "skipped":
		j.ref.RecallEnd(r, outcomes[e.GetOutcome()], e.GetReason())
	}
}

// missesMember reports whether an entry reports a run of a job for lack of a member.
func missesMember(c *promise.Commit, job uint64) bool {
	return slices.ContainsFunc(c.Events, func(e *orrerypb.Event) bool {
		return e.GetKind() == "missed" && e.GetReason() == "unplaced" && e.GetUid() == job
	})
}

// recallUnplaced reads an assignment without members, for which there is no event.
func (j *judge) recallUnplaced(item *orrerypb.AssignItem) {
	r := j.runs[item.GetExecution()]
	if r == nil || r.Phase == reference.Closed {
		return
	}
	if len(item.GetSlots()) == 0 {
		j.ref.RecallUnplaced(r, nil)
	}
	for _, slot := range item.GetSlots() {
		if i := int(slot.GetSlot()); i < len(r.Parts) && givesUp(slot, r.Parts[i]) {
			j.ref.RecallUnplaced(r, r.Parts[i])
		}
	}
}

// resultOf returns how the attempt of an event has ended.
func resultOf(c *promise.Commit, e *orrerypb.Event) reference.Result {
	for i, command := range c.Entry.GetCommands() {
		if ping := command.GetPing(); ping != nil && c.Answers[i].GetExecution() == e.GetExecution() &&
			ping.GetRequest().GetExitCode() != 0 {
			return reference.Result{Reason: e.GetReason(), Exit: int(int32(ping.GetRequest().GetExitCode()))}
		}
		for _, item := range command.GetFinish().GetItems() {
			own := item.GetMember() == "" ||
				(item.GetMember() == e.GetMember() && item.GetAdmission() == e.GetAdmission())
			w := item.GetResult()
			if own && item.GetAttempt().GetFence() == e.GetAttempt().GetFence() && e.GetKind() == "attempt_ended" {
				return reference.Result{Reason: e.GetReason(), Exit: int(w.GetExitCode()), Results: w.GetResults()}
			}
		}
	}
	return reference.Result{Reason: e.GetReason()}
}
