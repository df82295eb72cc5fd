package store

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// fire decides due times of jobs. Each item applies only if its job is as the leader saw it,
// independently of the others.
func (c *transaction) fire(command *orrerypb.Fire) *orrerypb.Answer {
	if c.meta.Paused && !c.s.knobs["ignore-pause"] {
		return outdated("the scheduler is paused: due times are not fired")
	}
	answer := outdated("no due time was decided: the jobs changed meanwhile")
	for _, item := range command.Items {
		j := c.job(item.Uid)
		if j != nil && item.Bookings > 0 && c.current(j, item) && c.startBookings(j, item.Bookings) {
			c.hold(j, "", 0) // its pause is over
			c.saveJob(j)
			answer = &orrerypb.Answer{Changed: true}
		}
		if j == nil || !decides(item.Decision) || !c.current(j, item) {
			continue
		}
		if checkDecision(j, item.Decision) == nil || c.s.knobs["fire-without-check"] {
			c.decide(j, item.Decision, item.Members)
			answer = &orrerypb.Answer{Changed: true}
		}
	}
	return answer
}

// current reports whether an item was computed from the job's current state.
func (c *transaction) current(j *job, item *orrerypb.FireItem) bool {
	if j.Deleted || j.Disabled {
		return false
	}
	return j.Version == item.Version || c.s.knobs["fire-without-check"]
}

// checkSettle rejects a write that would lose due times: it must decide those that have passed
// by the writer's clock, and the next one must be later.
func (c *transaction) checkSettle(j *job, settle *orrerypb.Decision, next, notBefore int64) *orrerypb.Answer {
	head, decided := dueOf(j.JobState), max(j.LastDecidedNs, notBefore)
	if c.revised && (len(j.def.calendars) > 0 || decides(settle)) {
		return revised()
	}
	if decides(settle) {
		if refused := checkDecision(j, settle); refused != nil {
			return refused
		}
		if len(settle.Fires) > 0 && c.meta.Paused {
			return outdated("job %q: the scheduler was paused while the write was computed", j.Name)
		}
		head, decided = settle.NextNs, max(decided, lastOf(settle))
	}
	switch {
	case head != 0 && head <= c.at:
		return outdated("job %q has due times that are to be decided before it is written", j.Name)
	case next != 0 && next <= decided:
		return outdated("job %q was decided up to a later time than the next due time of the write", j.Name)
	}
	return nil
}

// settle decides the due times before a write of the job.
func (c *transaction) settle(j *job, settle *orrerypb.Decision) {
	if decides(settle) {
		c.decide(j, settle, nil)
	}
}

// decides reports whether a decision contains any due time: one computed before the head was
// due has none.
func decides(d *orrerypb.Decision) bool { return d.GetDueNs() != 0 }

// decide applies a decision: it records skips, creates executions and moves the head. Due times
// are decided nowhere else.
func (c *transaction) decide(j *job, d *orrerypb.Decision, members []*orrerypb.Place) {
	c.beginDecision(j)
	previous := max(j.LastDecidedNs, d.SkippedToNs)
	j.LastDecidedNs = max(j.LastDecidedNs, lastOf(d))
	c.setHead(j, d.NextNs)
	c.saveJob(j)
	c.emitJob(j, &orrerypb.Event{
		Kind: EventDecided, DueNs: d.DueNs, NextNs: d.NextNs,
		SkippedToNs: d.SkippedToNs, Reason: d.SkippedReason, Name: d.SkippedPause, Count: uint64(len(d.Fires)),
	})
	if skipsFired(j, d) {
		c.emitJob(j, &orrerypb.Event{Kind: EventPassedOver, DueNs: d.SkippedFromNs, SkippedToNs: d.SkippedToNs, Reason: d.SkippedReason})
	} else if d.SkippedToNs != 0 {
		c.recordSkipped(j, d)
		c.checkSoon(j, 0)
	}
	for _, fire := range d.Fires {
		cause, isNew := orrery.CauseScheduled, c.takeFire(j, previous, fire.DueNs)
		if previous = fire.DueNs; fire.CatchUp {
			cause = orrery.CauseCatchUp
		}
		if !isNew {
			c.emitJob(j, &orrerypb.Event{Kind: EventPassedOver, DueNs: fire.DueNs, Cause: uint32(cause)})
			continue
		}
		x := c.newExecution(j, cause)
		x.DueNs, x.Date = fire.DueNs, c.dated(fire.Date)
		if c.tooLate(x) && !x.Elsewhere {
			c.emitCreated(x)
			c.skipLate(x)
			continue
		}
		if c.admit(j, x, members) {
			members = nil // chosen only for the first one that starts
		}
	}
}

// checkDecision validates a decision for the job: it must start at the head, and its due times
// must be in order, after all decided ones and before the next head.
func checkDecision(j *job, d *orrerypb.Decision) *orrerypb.Answer {
	if !decides(d) || d.DueNs != dueOf(j.JobState) {
		return outdated("job %q: its next due time is not the one that was decided", j.Name)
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
		return outdated("job %q: the decision is not in the order of due times", j.Name)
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
	x.DueNs, x.SkippedToNs, x.Pause = d.SkippedFromNs, d.SkippedToNs, d.SkippedPause
	if !makesUp(j, d) && !x.Elsewhere && x.Pause == "" && d.SkippedReason != string(orrery.ReasonRestored) {
		c.reportMissed(j, x, orrery.Reason(d.SkippedReason))
	}
	c.close(x, orrery.OutcomeSkipped, orrery.Reason(d.SkippedReason))
}

// newExecution returns an execution under the current version of a job. It is its own root
// unless changed.
func (c *transaction) newExecution(j *job, cause orrery.CauseKind) *execution {
	c.meta.LastExecution++
	x := &execution{def: j.def, ExecutionRecord: &orrerypb.ExecutionRecord{
		Id: c.meta.LastExecution, Uid: j.Uid, JobVersion: j.Version, JobName: j.Name,
		Cause: uint32(cause), CreatedNs: c.at, CreatedTerm: c.s.term, Root: c.meta.LastExecution, Scope: j.Scope,
	}}
	if c.raisedTo(versionPriority) && j.def != nil { // a deleted job may have none, and runs no more
		x.Rank = rankOf(j.def.Job.Priority)
	}
	x.Elsewhere = c.raisedTo(versionPings) && j.def != nil && j.def.Job.Elsewhere()
	c.executions[x.Id] = x
	return x
}

// trigger creates an execution without a due time.
func (c *transaction) trigger(command *orrerypb.Trigger, request string) *orrerypb.Answer {
	switch cause := command.Cause.(type) {
	case *orrerypb.Trigger_Manual:
		return c.runManually(cause.Manual, request)
	case *orrerypb.Trigger_Chain:
		return c.runAfter(cause.Chain)
	case *orrerypb.Trigger_Backfill:
		return c.startBackfill(&orrerypb.StartBackfill{Jobs: []*orrerypb.Backfill{cause.Backfill}}, request)
	case *orrerypb.Trigger_Boot:
		return c.recordBoot(cause.Boot)
	}
	panic("store: trigger without a cause")
}

// runManually applies the overlap policy as for a due time. Disabled jobs can be run manually.
func (c *transaction) runManually(command *orrerypb.Manual, request string) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	if j == nil {
		return refuse(orrery.NotFound, "no job %q", command.Job)
	}
	if command.Unknown && c.raisedTo(versionValues) {
		return outdated("job %q was created while its run was computed", j.Name)
	}
	if refused := cmp.Or(refuseElsewhere(j), refuseDisabled(j)); refused != nil {
		return refused
	}
	x := c.newExecution(j, orrery.CauseManual)
	x.RequestId, x.Date, x.Given = request, c.dated(command.Date), command.Values
	c.admit(j, x, nil)
	return created(j, x)
}

// created answers a command that created an execution.
func created(j *job, x *execution) *orrerypb.Answer {
	answer := changedJob(j)
	answer.Execution = x.Id
	return answer
}

// withDisabled returns a copy of a definition with disabled set.
func withDisabled(definition *orrerypb.Job, disabled bool) *orrerypb.Job {
	changed := proto.CloneOf(definition)
	changed.Disabled = disabled
	return changed
}

// The state stores the last known boot of each member, whether or not an @reboot job was due. So
// each boot is handled once under any leader, and jobs written later do not run for it.

// recordBoot records the boot of a member's machine, and runs its @reboot jobs. An empty boot id
// removes a member that has left for good.
func (c *transaction) recordBoot(b *orrerypb.Boot) *orrerypb.Answer {
	key := bootKey(b.GetPlace().GetMember())
	noted := lastBoot(c.t, key)
	switch {
	case noted == b.Boot:
		return unchanged()
	case b.Boot == "":
		c.t.del(key)
		return &orrerypb.Answer{Changed: true}
	case c.meta.Paused && !c.s.knobs["ignore-pause"]:
		return outdated("the scheduler is paused: no job runs because a machine has started")
	}
	for _, base := range b.Jobs {
		if j := c.job(base.Uid); j == nil || j.Deleted || j.Disabled || j.Over || j.Version != base.Version {
			return outdated("a job changed that was to run because a machine has started")
		}
	}
	if !c.s.knobs["forget-starts"] {
		c.t.put(key, encode(&orrerypb.Boot{Place: &orrerypb.Place{Member: b.Place.Member}, Boot: b.Boot}))
	}
	for i, base := range b.Jobs {
		c.runOnBoot(c.job(base.Uid), b.Place, c.dateAt(b.Dates, i))
	}
	return &orrerypb.Answer{Changed: true}
}

// runOnBoot runs a job on the member that booted. It does not queue, as it would run long after
// the boot.
func (c *transaction) runOnBoot(j *job, place *orrerypb.Place, date int32) {
	x := c.newExecution(j, orrery.CauseBoot)
	x.Date = date
	c.emitCreated(x)
	c.endEarlierBoot(j, place.Member)
	c.makeWay(j, laneCurrent)
	if c.mayStartAnother(j, laneCurrent) {
		if len(j.def.Job.Uses) > 0 {
			x.Members = []string{place.Member} // it waits there for its resources
		}
		c.start(x, []*orrerypb.Place{place})
		return
	}
	c.skip(x, orrery.ReasonOverlap, c.oldestOpen(j))
}

// endEarlierBoot ends executions of a member's earlier boot that wait for a retry: the job runs
// for the new boot instead.
func (c *transaction) endEarlierBoot(j *job, member string) {
	if !c.raisedTo(versionStranded) {
		return
	}
	for _, id := range openIDs(c.t, j.Uid) {
		if x := c.execution(id); isForBoot(x, member) && !runs(x.ExecutionRecord) {
			c.giveUp(x)
		}
	}
}

// bootedSince reports whether the job has run for a later boot than the one that x is for.
func (c *transaction) bootedSince(x *execution) bool {
	if !c.raisedTo(versionStranded) || orrery.CauseKind(x.Cause) != orrery.CauseBoot {
		return false
	}
	for _, id := range append(openIDs(c.t, x.Uid), pastIDs(c.t, x.Uid)...) {
		if id > x.Id && isForBoot(c.execution(id), x.Slots[0].Member) {
			return true
		}
	}
	return false
}

// isForBoot reports whether an execution runs because a member's machine booted.
func isForBoot(x *execution, member string) bool {
	return x != nil && orrery.CauseKind(x.Cause) == orrery.CauseBoot && len(x.Slots) > 0 && x.Slots[0].Member == member
}

// lastBoot returns the last recorded boot of a member, or "".
func lastBoot(t *tx, key string) string { return load[orrerypb.Boot](t, key).GetBoot() }

// onBootText occurs in every schedule that is due at boot; the scheduler interprets it.
const onBootText = "@reboot"

// NewStarts compares boot ids, by member, with the state. news has the members whose boot is not
// recorded yet. jobs are the enabled @reboot jobs; finding them is expensive, so it is only done
// if there are new boots and the schedule is not paused. noted lists the members with a recorded
// boot. All are empty if the state's version has no @reboot.
func (s *State) NewStarts(starts map[string]string) (news map[string]bool, jobs []*Definition, noted []string) {
	news = make(map[string]bool)
	if s.meta.Version < versionBoot {
		return news, nil, nil
	}
	s.kv.view(func(t *tx) {
		for member, boot := range starts {
			if lastBoot(t, bootKey(member)) != boot {
				news[member] = true
			}
		}
		t.scan(bootSpace, "", func(key, _ string) bool {
			noted = append(noted, strings.TrimPrefix(key, bootSpace))
			return true
		})
		if len(news) > 0 && !s.meta.Paused {
			jobs = s.onBoot(t)
		}
	})
	return news, jobs, noted
}

// onBoot returns the enabled jobs whose schedule contains @reboot, by name.
func (s *State) onBoot(t *tx) (jobs []*Definition) {
	t.scan(nameSpace, "", func(_, value string) bool {
		uid := parseNumber(value)
		state, _ := t.get(jobKey(uid))
		if peekNumber(state, stateDisabled) != 0 || peekNumber(state, stateOver) != 0 {
			return true
		}
		version := peekNumber(state, stateVersion)
		record, _ := t.get(defKey(uid, version))
		if strings.Contains(peekBytes(peekBytes(record, recordJob), jobSchedule), onBootText) {
			jobs = append(jobs, s.scheduled(t, uid, version))
		}
		return true
	})
	return jobs
}

// Rules of jobs with orrery.CompatDkron that no job setting can express.

func (d *Definition) asDkron() bool {
	return d != nil && cmp.Or(d.Job.Compat, d.Compat) == orrery.CompatDkron
}

// partly reports whether an execution partially failed: it succeeded, but some attempt or member
// failed. It triggers no dependents that need a success.
func partly(x *execution) bool {
	succeeded, failed := tallied(x)
	return succeeded > 0 && failed > 0
}

// tallied returns what a closed execution adds to its job's counters. Dkron counts each attempt.
func tallied(x *execution) (successes, errors uint64) {
	switch outcome := orrery.Outcome(x.Outcome); {
	case outcome == orrery.OutcomeSkipped, outcome == orrery.OutcomeCancelled:
	case x.def.asDkron():
		for _, slot := range x.Slots {
			errors += uint64(slot.N)
			if slot.Outcome == uint32(orrery.OutcomeSucceeded) {
				successes, errors = successes+1, errors-1
			}
		}
		if outcome != orrery.OutcomeSucceeded {
			errors = max(errors, 1) // a deadline may end it before an attempt has started
		}
	case outcome == orrery.OutcomeSucceeded:
		successes = 1
	default:
		errors = 1
	}
	return successes, errors
}

// bypassesOverlap reports whether a manual run bypasses the overlap policy, as in Dkron.
func bypassesOverlap(j *job, x *execution) bool {
	return j.def.asDkron() && orrery.CauseKind(x.Cause) == orrery.CauseManual
}

// refuseDisabled refuses a manual run of a disabled job. Dkron only does so if the job has a schedule.
func refuseDisabled(j *job) *orrerypb.Answer {
	if j.def.asDkron() && j.Disabled && len(j.def.Job.Needs) == 0 {
		return refuse(orrery.NotFound, "job %q is disabled; with compat: dkron it must be enabled to run", j.Name)
	}
	return nil
}
