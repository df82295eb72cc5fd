package blackbox

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// commit takes the reference through an entry of the log, and compares the effects.
func (j *judge) commit(c *promise.Commit) {
	j.doers = c.Doers
	j.noticeOldWork(c)
	j.noteStandIns(c)
	if !j.going() || j.recallCommit(c) {
		return
	}
	e := j.effectsOf(c)
	for i, command := range c.Entry.GetCommands() {
		if !j.follow(c, i) {
			continue
		}
		j.decision(command, c.Answers[i], e)
		j.matchRuns(e)
	}
	j.matchEnds(e)
	j.ref.Now = j.now - j.clock.behind()
}

// follow compares the answer to a command of an entry, and carries out what a user has asked for in it. It reports
// whether the command has taken effect.
func (j *judge) follow(c *promise.Commit, i int) bool {
	command, answer := c.Entry.GetCommands()[i], c.Answers[i]
	if !j.going() {
		return false
	}
	j.ref.Now = j.time(command.GetAtNs())
	j.ref.Author = command.GetAuthor().GetWho()
	j.compareAnswer(command, answer)
	accepted := j.accepted(command, answer)
	if !accepted || !j.going() {
		return false
	}
	j.clock.note(j.ref.Now, c.At)
	j.request(c, command, answer)
	return true
}

// request carries out what a user has asked for, if the command is such a request.
func (j *judge) request(entry *promise.Commit, c *orrerypb.Command, a *orrerypb.Answer) {
	settle := cmp.Or(c.GetPutJob().GetSettle(), c.GetSetEnabled().GetSettle(), c.GetDeleteJob().GetSettle())
	if !j.steady && settle.GetSkippedReason() == "paused" && settle.GetSkippedPause() == "" {
		defer j.ref.PauseAll(j.ref.PauseAll(true)) // the edit has waited for the cluster since the schedule was paused
	}
	if slices.ContainsFunc(settledBy(c), j.followsFormerSettings) {
		defer j.useFormerSettings()()
	}
	j.unreadable = j.define(entry, c, a)
	switch body := c.GetBody().(type) {
	case *orrerypb.Command_Book:
		r := body.Book.GetRequest()
		b := j.bookingOf(r)
		if r.GetOtherKey() != "" && a.GetKey() != r.GetKey() { // the same file; the promise booked checks that
			if !a.GetChanged() {
				break
			}
			b.Key = a.GetKey() // one more member has seen it
		}
		j.checkSource(j.jobs[body.Book.GetBase().GetUid()], r)
		j.ref.Book(j.jobs[body.Book.GetBase().GetUid()], b)
	case *orrerypb.Command_CancelBooking:
		j.ref.CancelBooking(j.jobs[a.GetUid()], body.CancelBooking.GetKey())
	case *orrerypb.Command_SettleHeld:
		j.ref.SettleHeld(j.jobs[a.GetUid()], body.SettleHeld.GetKey(), body.SettleHeld.GetRun())
	case *orrerypb.Command_ClearHistory:
		j.ref.ClearHistory(j.jobs[a.GetUid()])
	case *orrerypb.Command_Dismiss:
		j.ref.Dismiss(j.jobs[a.GetUid()], j.runs[body.Dismiss.GetExecution()], dateOf(body.Dismiss.GetDate()))
		j.recallDiscards(entry, a.GetUid())
	case *orrerypb.Command_Ping:
		r, delayed := body.Ping.GetRequest(), !j.steady && body.Ping.GetDecision().GetDueNs() <= c.GetAtNs()
		j.ref.Ping(j.jobs[body.Ping.GetBase().GetUid()], reference.Ping{
			RunID: r.GetRunId(),
			Start: r.GetStart(),
			Log:   r.GetLog(),
			Exit:  int(int32(r.GetExitCode())),
		}, delayed)
	case *orrerypb.Command_StartBackfill:
		r := body.StartBackfill.GetRequest()
		j.backfills[a.GetExecution()] = j.ref.Backfill(backfillOf(r), r.GetValues().GetPlain())
	case *orrerypb.Command_RenameJob:
		to := body.RenameJob.GetTo()
		j.ignoresTerm[to] = j.ignoresTerm[to] || j.ignoresTerm[body.RenameJob.GetJob()]
	case *orrerypb.Command_RerunEarly:
		j.backfills[a.GetExecution()] = j.ref.RerunEarly(j.jobs[a.GetUid()], j.duesOf(body.RerunEarly.GetPassed()))
	case *orrerypb.Command_Holds:
		j.ref.Take(reference.Subject{Kind: reference.Hold})
	case *orrerypb.Command_Release:
		if r := j.runs[body.Release.GetExecution()]; r != nil && j.ref.Holds(r) {
			j.ref.Release(r)
		} else if !j.recall.on {
			j.breach("execution %d was released, but did not wait", body.Release.GetExecution())
		}
	case *orrerypb.Command_Cancel:
		if r := j.runs[body.Cancel.GetExecution()]; r != nil && body.Cancel.GetItems() != nil {
			j.ref.CancelItems(r, body.Cancel.GetItems())
			return
		}
	case *orrerypb.Command_CancelBackfill:
		j.ref.CancelBackfill(j.backfills[body.CancelBackfill.GetId()], body.CancelBackfill.GetRunning())
	}
	if j.recall.on {
		return // the events say what became of the others
	}
	id := cmp.Or(c.GetRepair().GetExecution(), c.GetCancel().GetExecution(), c.GetSlow().GetExecution(),
		c.GetApprove().GetExecution())
	if id != 0 && j.runs[id] == nil {
		j.breach("the log names execution %d, which was never created", id)
	} else if manual := c.GetTrigger().GetManual(); manual != nil {
		j.ref.RunByHand(j.jobs[a.GetUid()], j.askedDate[c.GetRequestId()], manual.GetValues().GetPlain(),
			manual.GetItems()...)
	} else if repair := c.GetRepair(); repair != nil {
		j.ref.Repair(j.runs[id], j.repairOf(repair))
	} else if answer := c.GetApprove(); answer != nil {
		j.check(j.ref.Answer(j.runs[id], !answer.GetReject()), "%s was answered", j.name(j.runs[id]))
	} else if c.GetCancel().GetReason() == "user" {
		j.ref.Cancel(j.runs[c.GetCancel().GetExecution()])
	}
}

func (j *judge) repairOf(w *orrerypb.Repair) reference.Repair {
	how := reference.Repair{Done: w.GetDone(), Values: w.GetValues().GetPlain(), Items: w.GetItems(), Skip: w.GetSkip()}
	how.Redo = w.GetRedo()
	for _, id := range j.doers[w.GetExecution()].Kept {
		how.Kept = append(how.Kept, j.runs[id])
	}
	if how.Done {
		how.Values = w.GetResults()
	}
	return how
}

// decision takes the steps that the cluster has taken by itself. Their consequences are up to the reference.
func (j *judge) decision(c *orrerypb.Command, a *orrerypb.Answer, e *effects) {
	if !a.GetChanged() || !j.going() {
		return
	}
	switch body := c.GetBody().(type) {
	case *orrerypb.Command_Fire:
		for _, item := range body.Fire.GetItems() {
			j.fire(item, e)
		}
	case *orrerypb.Command_Book:
		j.openBooking(j.jobs[a.GetUid()], e, func(b *orrerypb.Event) bool {
			return b.GetExecution() == a.GetExecution()
		})
	case *orrerypb.Command_Assign:
		for _, item := range body.Assign.GetItems() {
			j.assign(item, e)
		}
	case *orrerypb.Command_Resume:
		if part := j.resume(body.Resume.GetAttempt(), false, e); part != nil {
			j.ref.ReclaimTurn(part.Run)
		}
	case *orrerypb.Command_Finish:
		j.resumeForResults(body.Finish.GetItems(), e)
		for _, item := range body.Finish.GetItems() {
			part := j.attempts.parts[item.GetAttempt().GetFence()]
			if part != nil && item.GetMember() != "" && item.GetMember() != part.Member {
				continue // a member reports only on its own attempts
			}
			if item.GetRefused() {
				j.refuse(item.GetAttempt().GetFence(), e)
			}
			if e.take("attempt_ended", withFence(item.GetAttempt().GetFence())) != nil {
				j.finish(item.GetAttempt().GetFence(), item.GetResult())
			}
		}
	case *orrerypb.Command_Lost:
		for _, item := range body.Lost.GetItems() {
			event := e.take("attempt_lost attempt_withdrawn", withFence(item.GetAttempt().GetFence()))
			if event != nil {
				j.lose(event)
			}
		}
	case *orrerypb.Command_Cancel:
		if kind, ok := timers[body.Cancel.GetReason()]; ok {
			j.timer(kind, j.runs[body.Cancel.GetExecution()])
		} else if event := e.take("attempt_lost", func(e *orrerypb.Event) bool {
			return e.GetExecution() == body.Cancel.GetExecution()
		}); event != nil {
			j.lose(event) // its machine has lost its name, and a person has decided
		}
	case *orrerypb.Command_Slow:
		j.timer(reference.Slow, j.runs[body.Slow.GetExecution()])
	case *orrerypb.Command_CheckFinish:
		j.checkFinish(body.CheckFinish, e)
	case *orrerypb.Command_Trigger:
		if key := body.Trigger.GetChain(); key != nil {
			j.chain(key, e)
		}
		for _, job := range body.Trigger.GetBoot().GetJobs() {
			j.boot(j.jobs[job.GetUid()], body.Trigger.GetBoot().GetPlace(), e)
		}
	}
}

var timers = map[string]reference.Kind{"deadline": reference.Deadline, "start_deadline": reference.Expire}

func withFence(fence uint64) func(*orrerypb.Event) bool {
	return func(e *orrerypb.Event) bool { return e.GetAttempt().GetFence() == fence && !e.GetLate() }
}

// check records an error of the reference as a breach.
func (j *judge) check(err error, format string, args ...any) {
	if err != nil {
		j.breach(format+", but %v", append(args, err)...)
	}
}

func (j *judge) fire(item *orrerypb.FireItem, e *effects) {
	job, d := j.jobs[item.GetUid()], item.GetDecision()
	for n := item.GetBookings(); n > 0 &&
		j.openBooking(job, e, func(b *orrerypb.Event) bool { return b.GetUid() == item.GetUid() }); n-- {
	}
	if e.take("decided", func(e *orrerypb.Event) bool {
		return e.GetUid() == item.GetUid() && e.GetDueNs() == d.GetDueNs()
	}) == nil {
		return
	}
	if j.followsFormerSettings(d) {
		defer j.useFormerSettings()()
	}
	if d.GetSkippedToNs() != 0 {
		j.ref.Fire(job, j.time(d.GetSkippedToNs()))
	}
	for _, f := range d.GetFires() {
		before := len(j.ref.Runs)
		j.ref.Fire(job, j.time(f.GetDueNs()))
		j.matchRuns(e)
		for _, r := range j.ref.Runs[before:] {
			j.spent[r] = j.lateness(reference.Subject{Kind: reference.Fire, Job: job})
			if len(item.GetMembers()) > 0 && r.Phase == reference.Ready && j.going() {
				j.start(r, e)
			}
		}
	}
}

// settledBy returns the decisions with which a command settles the due times of the jobs that it writes. Some are nil.
func settledBy(c *orrerypb.Command) []*orrerypb.Decision {
	all := []*orrerypb.Decision{
		c.GetPutJob().GetSettle(),
		c.GetSetEnabled().GetSettle(),
		c.GetDeleteJob().GetSettle(),
		c.GetRenameJob().GetSettle(),
	}
	for _, put := range c.GetWriteJobs().GetPuts() {
		all = append(all, put.GetSettle())
	}
	for _, deletion := range c.GetWriteJobs().GetDeletes() {
		all = append(all, deletion.GetSettle())
	}
	return all
}

// useFormerSettings gives the reference the settings from before their latest change, until restore is called.
func (j *judge) useFormerSettings() (restore func()) {
	current := j.ref.Settings
	j.ref.Settings = j.formerSettings
	return func() { j.ref.Settings = current }
}

// followsFormerSettings reports whether a decision was computed just before misfire_after changed: it treats a due
// time, on which the two values disagree, as the former one does.
func (j *judge) followsFormerSettings(d *orrerypb.Decision) bool {
	asBefore := func(due int64, missed bool) bool {
		age := j.ref.Now - j.time(due)
		return missed == (age >= j.formerSettings.MisfireAfter) && missed != (age >= j.ref.Settings.MisfireAfter)
	}
	fired := func(f *orrerypb.FireTime) bool { return asBefore(f.GetDueNs(), f.GetCatchUp()) }
	skipped := d.GetSkippedReason() == "misfire" && asBefore(d.GetSkippedToNs(), true)
	return j.ref.Now+j.clock.behind() < j.configured+j.limit && (skipped || slices.ContainsFunc(d.GetFires(), fired))
}

// checkSource checks that a file or message of the history is one that its job takes. With wrong clocks,
// that is unknown.
func (j *judge) checkSource(job *reference.Job, r *orrerypb.BookRequest) {
	arrived := time.Duration(-1)
	for _, f := range j.history.Files {
		if f.Path == r.GetSource() && f.Begun <= j.now {
			arrived = max(arrived, f.Complete)
		}
	}
	for _, m := range j.history.Messages {
		if m.Key == r.GetKey() {
			arrived = m.Published
		}
	}
	if arrived >= 0 && j.clock.exact && !job.Takes(r.GetSource(), arrived+epoch) {
		j.breach("%s started %s, but had arrived before a trigger selected it", r.GetSource(), job.Name)
	}
}

// openBooking starts the first booking of a job if the cluster has started one that matches, and reports
// whether both have.
func (j *judge) openBooking(job *reference.Job, e *effects, match func(birth *orrerypb.Event) bool) bool {
	step, before := reference.Subject{Kind: reference.OpenBooking, Job: job}, len(j.ref.Runs)
	if slices.ContainsFunc(e.births, func(b *orrerypb.Event) bool {
		return causes[b.GetCause()] == reference.Booked && match(b)
	}) {
		j.ref.Take(step)
		j.matchRuns(e)
	}
	return len(j.ref.Runs) > before
}

// boot starts an @reboot job on a member.
func (j *judge) boot(job *reference.Job, place *orrerypb.Place, e *effects) {
	j.ref.Boot(job, place.GetMember())
	r := j.ref.Runs[len(j.ref.Runs)-1]
	j.matchRuns(e)
	if j.going() && r.Phase == reference.Started {
		j.retry(r.Parts[0], &orrerypb.SlotAssignment{N: 1, Place: place}, e)
	}
}

func (j *judge) chain(key *orrerypb.OutboxKey, e *effects) {
	job, parent := j.jobs[key.GetChild()], j.runs[key.GetParent()]
	i := slices.IndexFunc(j.ref.Follows(), func(f *reference.Follow) bool {
		return f.Job == job && (f.Root() == parent || slices.Contains(f.Parents, parent))
	})
	if i < 0 {
		j.breach("%s ran after execution %d, but nothing in that chain starts it",
			mention{Subject: reference.Subject{Job: job, Run: parent}, text: job.Name}, key.GetParent())
		return
	}
	step := reference.Subject{Kind: reference.Chain, Job: job, Follow: j.ref.Follows()[i]}
	late := j.lateness(step)
	j.ref.Take(step)
	j.spent[j.ref.Runs[len(j.ref.Runs)-1]] = late
}

func (j *judge) assign(item *orrerypb.AssignItem, e *effects) {
	r := j.runs[item.GetExecution()]
	slots := item.GetSlots()
	switch {
	case r == nil || r.Phase == reference.Closed || !j.going():
	case item.GetJobVersion() != 0 && item.GetJobVersion() != r.Def.Number: // it has followed an edit since
	case len(slots) == 0:
		if r.Phase == reference.Ready {
			j.ref.Take(reference.Subject{Kind: reference.Miss, Job: r.Job, Run: r})
		}
	case r.Phase == reference.Ready && e.waitsAgain(j.ids[r]) && j.ref.WaitsAgain(r):
	case r.Phase == reference.Ready && r.LacksItems() && e.ends[j.ids[r]] != nil &&
		e.ends[j.ids[r]].GetReason() != "start_deadline":
		j.check(j.ref.Assign(r, []string{slots[0].GetPlace().GetMember()}), "%s ended without items", j.name(r))
	case r.Phase != reference.Started:
		j.start(r, e)
	case j.ref.AwaitsFirstPart(r) && e.ends[j.ids[r]].GetReason() == "start_deadline":
		j.notBefore(j.ref.StartsBy(r), r, reference.Expire)
		j.ref.Take(reference.Subject{Kind: reference.Expire, Job: r.Job, Run: r})
	default:
		for _, slot := range slots {
			if int(slot.GetSlot()) < len(r.Parts) {
				j.retry(r.Parts[slot.GetSlot()], slot, e)
			}
		}
	}
}

// waitsAgain reports whether the entry has sent an execution back to wait for other jobs.
func (e *effects) waitsAgain(id uint64) bool {
	return slices.ContainsFunc(e.commit.Events, func(event *orrerypb.Event) bool {
		return event.GetKind() == "waiting" && event.GetExecution() == id
	})
}

// start takes the first attempts of a run.
func (j *judge) start(r *reference.Run, e *effects) {
	var members, away, expected, absent []string
	var attempts []*orrerypb.AttemptRef
	for !r.FansOut() || len(attempts) < r.StartsWith(len(members)) {
		event := e.take("attempt_assigned", func(e *orrerypb.Event) bool {
			return e.GetExecution() == j.ids[r] && int(e.GetAttempt().GetSlot()) >= len(attempts)
		})
		if event == nil {
			break
		}
		attempts = append(attempts, event.GetAttempt())
		if r.FansOut() {
			members, away = e.commit.MembersOf(event), e.commit.AwayOf(event)
		} else {
			members = append(members, event.GetMember())
			if r.Def.Everywhere {
				expected, absent = e.commit.ExpectedOf(event), e.commit.AwayOf(event)
			}
		}
	}
	if members == nil {
		if closed := e.ends[j.ids[r]]; closed.GetReason() == "start_deadline" {
			j.timer(reference.Expire, r)
		}
		return
	}
	step := reference.Subject{Kind: reference.Start, Job: r.Job, Run: r}
	j.spent[r] += j.lateness(step)
	prompt := j.mustBePrompt(step, members...)
	j.check(j.ref.Assign(r, members), "%s was given to %v", j.startOf(r), members)
	j.check(j.ref.NoteAway(r, away), "%s has listed %v as away", j.name(r), away)
	j.check(j.ref.Expect(r, expected), "%s has expected %v back", j.name(r), expected)
	j.ref.NoteLacking(r, absent)
	for i := 0; i < len(attempts) && j.going(); i++ {
		if slot := int(attempts[i].GetSlot()); slot < len(r.Parts) && r.Parts[slot].State == reference.Assigned {
			j.expectProcess(r.Parts[slot], attempts[i].GetFence(), prompt(members[i]))
		} else {
			j.breach("%s began with part %d, whose turn it was not", j.name(r), slot)
		}
	}
}

// givesUp reports whether an assignment says that the member which a part waits for is gone.
func givesUp(slot *orrerypb.SlotAssignment, p *reference.Part) bool {
	return slot.GetPlace().GetMember() == "" && p.State == reference.Idle && int(slot.GetN()) == p.N+1
}

// retry takes the next attempt of a part, which is the first if the part has waited for its turn.
func (j *judge) retry(p *reference.Part, slot *orrerypb.SlotAssignment, e *effects) {
	r := p.Run
	if away := slot.GetPlace().GetAway(); givesUp(slot, p) && len(away) > 0 {
		j.check(j.ref.PassTurn(p, away), "item %d of %s passed its turn", p.Index, j.name(r))
	} else if givesUp(slot, p) && r.FansOut() {
		j.check(j.ref.GiveUp(p), "%s was given up on %s", j.name(r), p.Member)
	} else if givesUp(slot, p) && p.AwaitsLateMember() {
		j.check(j.ref.LeaveOut(r), "%s has left out its late members", j.name(r))
	} else if givesUp(slot, p) {
		j.ref.Take(reference.Subject{Kind: reference.Strand, Job: r.Job, Run: r, Part: p})
	}
	position := slot.GetSlot()
	joins := p.AwaitsLateMember() && p.Member == slot.GetPlace().GetMember()
	if joins {
		position = uint32(r.NextToJoin().Index)
	}
	event := e.take("attempt_assigned", func(e *orrerypb.Event) bool {
		return e.GetExecution() == j.ids[r] &&
			e.GetAttempt().GetSlot() == position &&
			e.GetAttempt().GetN() == slot.GetN() &&
			e.GetMember() == slot.GetPlace().GetMember()
	})
	if event == nil {
		return
	}
	if joins {
		p.Join(r.NextToJoin())
		p = r.NextToJoin()
	}
	if p.N > 0 { // a first attempt has no back-off
		j.notBefore(p.RetryAt(), r, reference.Retry)
	}
	step := reference.Subject{Kind: reference.Retry, Job: r.Job, Run: r, Part: p}
	j.spent[r] = j.lateness(step)
	prompt := j.mustBePrompt(step, event.GetMember())
	j.check(j.ref.Retry(p, event.GetMember()), "%s: attempt %d of part %d was given to %s",
		j.name(r), slot.GetN(), slot.GetSlot(), event.GetMember())
	j.expectProcess(p, event.GetAttempt().GetFence(), prompt(event.GetMember()))
}

// timer takes a step that must have been due.
func (j *judge) timer(kind reference.Kind, r *reference.Run) {
	steps := j.ref.Timers(r)
	i := slices.IndexFunc(steps, func(st reference.Step) bool { return st.Kind == kind })
	if i < 0 && !r.Recalled {
		j.breach("%s: the cluster had no reason to %s", j.name(r), kind)
	} else if i >= 0 {
		j.notBefore(steps[i].At, r, kind)
	}
	j.ref.Take(reference.Subject{Kind: kind, Job: r.Job, Run: r})
}

// notBefore requires that the time of a step has come. Timers run by the leader's own clock, which may drift.
func (j *judge) notBefore(at time.Duration, r *reference.Run, kind reference.Kind) {
	early := 50 * time.Millisecond
	if !j.clock.exact {
		early = cmp.Or(j.history.Config.MaxClockSkew, 2*time.Second)
	}
	if j.ref.Now < at-early && !r.Recalled {
		j.breach("%s: the cluster had to %s at %s, and did so %v earlier",
			j.name(r), kind, promise.Moment(at), (at - j.ref.Now).Round(time.Millisecond))
	}
}

// checkFinish follows a verdict on a finish_by. One that repeats a report must have no effect.
func (j *judge) checkFinish(command *orrerypb.CheckFinish, e *effects) {
	late, job := command.GetLate(), j.jobs[command.GetUid()]
	if late == nil {
		return
	}
	date, by := dateOf(late.GetDate()), j.time(late.GetByNs())
	isReported := false
	for _, event := range e.commit.Events {
		if event.GetKind() == "late" && event.GetUid() == command.GetUid() {
			about := mention{text: job.Name, Subject: reference.Subject{Kind: reference.Late, Job: job}}
			j.check(j.ref.ReportLate(job, date, by), "%s was reported as late for %s", about, date)
			isReported = true
		}
	}
	if !isReported && job != nil {
		job.RepeatLate(date, by)
	}
}
