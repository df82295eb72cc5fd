package store

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// attemptsKept is how many attempts of a slot its record contains: the newest. A job may retry
// a thousand times; the spools have the rest.
const attemptsKept = 10

// assign assigns slots to members: all slots of an execution that may start, or single ones
// after their back-off. An item without slots reports that no member was found in time, one
// without members that those of all remaining slots are not there.
func (c *change) assign(command *orrerypb.Assign) *orrerypb.Answer {
	answer := unchanged()
	for _, item := range command.Items {
		x := c.execution(item.Execution)
		if x == nil || x.closed() {
			continue
		}
		if len(item.Slots) == 0 && c.unplaced(x) || c.assignExecution(x, item.Slots) || c.strand(x, item.Slots) {
			answer.Changed = true
		}
	}
	return answer
}

func (c *change) assignExecution(x *execution, slots []*orrerypb.SlotAssignment) bool {
	if len(x.Slots) == 0 {
		places, whole := firstPlaces(slots)
		if !whole || waits(x.ExecutionRecord) {
			return false
		}
		if c.tooLate(x) {
			c.skipLate(x)
			return true
		}
		c.fixSlots(x, places)
		c.save(x)
		return true
	}
	changed := false
	for _, s := range slots {
		if int(s.Slot) >= len(x.Slots) || s.Place.GetMember() == "" {
			continue
		}
		slot := x.Slots[s.Slot]
		if slot.State == uint32(orrery.StateBackoff) && s.N == slot.N+1 {
			c.beginAttempt(x, int(s.Slot), s.Place)
			changed = true
		}
	}
	if changed {
		c.save(x)
	}
	return changed
}

// firstPlaces returns the places of first attempts on slots 0, 1, 2 …; whole is false if the
// assignment is empty or contains anything else.
func firstPlaces(slots []*orrerypb.SlotAssignment) (places []*orrerypb.Place, whole bool) {
	for i, s := range slots {
		if s.Slot != uint32(i) || s.N != 1 || s.Place.GetMember() == "" {
			return nil, false
		}
		places = append(places, s.Place)
	}
	return places, len(places) > 0
}

// fixSlots creates the slots of an execution, one per member, and starts their first attempts.
func (c *change) fixSlots(x *execution, places []*orrerypb.Place) {
	x.StartedNs, x.Ready = c.at, false
	x.Slots = make([]*orrerypb.SlotRecord, len(places))
	for i, place := range places {
		x.Slots[i] = &orrerypb.SlotRecord{}
		c.beginAttempt(x, i, place)
	}
	c.watch(x)
	c.notifyStart(x)
}

// beginAttempt assigns a slot's next attempt to a member, with a new fence.
func (c *change) beginAttempt(x *execution, i int, place *orrerypb.Place) {
	slot := x.Slots[i]
	x.Reason = ""
	slot.N++
	slot.State = uint32(orrery.StateRunning)
	slot.Member, slot.Incarnation, slot.Fence = place.Member, place.Incarnation, c.nextFence(slot)
	slot.BackoffSetNs, slot.BackoffForNs, slot.BackoffTerm = 0, 0, 0
	attempt := &orrerypb.AttemptRecord{N: slot.N, Member: slot.Member, Fence: slot.Fence, AssignedNs: c.at}
	slot.Attempts = append(slot.Attempts, attempt)
	if surplus := len(slot.Attempts) - attemptsKept; surplus > 0 {
		slot.Attempts = slot.Attempts[surplus:]
	}
	c.tellAttempt(x, i, attempt, &orrerypb.Event{
		Kind: EventAttemptAssigned, Incarnation: slot.Incarnation, Cause: x.Cause, DueNs: x.DueNs,
	})
}

func (c *change) nextFence(slot *orrerypb.SlotRecord) uint64 {
	switch {
	case c.s.knobs["fence-reuse"]:
		return uint64(slot.N)
	case c.s.knobs["diverge"]:
		c.meta.LastFence = max(c.meta.LastFence, c.s.applied)
	}
	c.meta.LastFence++
	return c.meta.LastFence
}

// finish records the results of attempts, and decides what follows.
func (c *change) finish(command *orrerypb.Finish) *orrerypb.Answer {
	answer := unchanged()
	for _, item := range command.Items {
		x, i, attempt := c.attempt(item.Attempt)
		if attempt == nil {
			continue // no longer kept, or never existed
		}
		switch {
		case attempt.Outcome == uint32(orrery.OutcomeNone):
			c.endAttempt(x, i, attempt, item.Result)
			answer.Changed = true
		case attempt.Outcome == uint32(orrery.OutcomeLost) && attempt.Result == nil:
			c.attachLate(x, i, attempt, item.Result)
			answer.Changed = true
		}
	}
	return answer
}

// attempt looks up an attempt by identity and fence, or returns nil. Only the newest attempt of
// a slot can be without an outcome.
func (c *change) attempt(ref *orrerypb.AttemptRef) (*execution, int, *orrerypb.AttemptRecord) {
	x := c.execution(ref.GetExecution())
	if x == nil || int(ref.Slot) >= len(x.Slots) {
		return nil, 0, nil
	}
	for _, a := range x.Slots[ref.Slot].Attempts {
		if a.N == ref.N && a.Fence == ref.Fence {
			return x, int(ref.Slot), a
		}
	}
	return nil, 0, nil
}

// endAttempt ends the running attempt with the result of its member.
func (c *change) endAttempt(x *execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	how := howEnded(result)
	if c.neverBegan(result) {
		how = orrery.OutcomeSkipped
		c.tellMissed(c.job(x.Uid), x, orrery.ReasonStartDeadline)
	}
	a.EndedNs, a.Outcome, a.Reason, a.Result = c.at, uint32(how), result.GetReason(), withTail(result)
	if i == 0 && a.N == 1 && result.GetStartedNs() != 0 {
		x.StartedNs = result.StartedNs
	}
	c.tellAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptEnded})
	c.keepSpan(x, how, result)
	c.follow(x, i, how)
}

// attachLate records the result of an attempt that was declared lost. It changes no outcome,
// counter or chain.
func (c *change) attachLate(x *execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	a.Result, a.Late = withTail(result), true
	if a.Result == nil {
		a.Result = &orrerypb.Result{}
	}
	if c.s.knobs["late-counts"] {
		c.job(x.Uid).SuccessCount++
		c.saveJob(c.job(x.Uid))
	}
	c.save(x)
	c.tellAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptEnded, Late: true})
}

// howEnded returns the outcome for a result. A process ended by its machine, lease or agent did
// not fail: it is lost.
func howEnded(result *orrerypb.Result) orrery.Outcome {
	if result.GetSucceeded() {
		return orrery.OutcomeSucceeded
	}
	switch orrery.Reason(result.GetReason()) {
	case orrery.ReasonRestarted, orrery.ReasonCutOff, orrery.ReasonShutdown:
		return orrery.OutcomeLost
	}
	return orrery.OutcomeFailed
}

// withTail returns a result with its output cut to the end that a record keeps.
func withTail(result *orrerypb.Result) *orrerypb.Result {
	surplus := len(result.GetOutput()) - orrery.MaxOutputTail
	if surplus <= 0 {
		return result
	}
	short := proto.CloneOf(result) // the entry must not be modified
	short.Output, short.Truncated = result.Output[surplus:], true
	return short
}

// lost gives up attempts whose member is silent, or will never finish them.
func (c *change) lost(command *orrerypb.Lost) *orrerypb.Answer {
	answer := unchanged()
	for _, item := range command.Items {
		x, i, attempt := c.attempt(item.Attempt)
		if attempt == nil || attempt.Outcome != uint32(orrery.OutcomeNone) {
			continue
		}
		if c.startedNothing(item) {
			c.withdraw(x, i, item.Reason)
			answer.Changed = true
			continue
		}
		if item.Reason == string(orrery.ReasonSilent) && x.def.Job.OnLost == orrery.OnLostWait {
			continue // the job waits for its member, however long it takes
		}
		attempt.EndedNs, attempt.Outcome, attempt.Reason = c.at, uint32(orrery.OutcomeLost), item.Reason
		c.tellAttempt(x, i, attempt, &orrerypb.Event{Kind: EventAttemptLost, Incarnation: x.Slots[i].Incarnation})
		c.follow(x, i, orrery.OutcomeLost)
		answer.Changed = true
	}
	return answer
}

// follow decides what follows an attempt: another one, or the end of its slot.
func (c *change) follow(x *execution, i int, how orrery.Outcome) {
	slot := x.Slots[i]
	if c.again(x, slot, how) {
		c.backOff(x, i)
		c.save(x)
		return
	}
	if how != orrery.OutcomeSucceeded && x.Cancelling != "" {
		how = barredOutcome(x.Cancelling)
	}
	slot.State, slot.Outcome = uint32(orrery.StateClosed), uint32(how)
	c.conclude(x)
}

// again reports whether a slot gets another attempt.
func (c *change) again(x *execution, slot *orrerypb.SlotRecord, how orrery.Outcome) bool {
	if how == orrery.OutcomeSucceeded {
		return false
	}
	if c.s.knobs["retry-for-ever"] {
		return true
	}
	barred := x.Cancelling != "" && !c.s.knobs["ignore-cancel"]
	if barred || c.job(x.Uid).Deleted || c.startedSince(x) {
		return false
	}
	if how == orrery.OutcomeLost && x.def.Job.OnLost == orrery.OnLostFail {
		return false
	}
	return x.def.Job.Retry.Again(int(slot.N), how)
}

// backOff makes a slot wait for its next attempt. The state stores a duration, so a change of
// leaders and clocks at most doubles the wait.
func (c *change) backOff(x *execution, i int) {
	slot := x.Slots[i]
	slot.State = uint32(orrery.StateBackoff)
	slot.BackoffSetNs, slot.BackoffForNs, slot.BackoffTerm = c.at, backoffFor(x.def, x.Id, i, slot.N), c.s.term
	if c.s.knobs["no-backoff"] {
		slot.BackoffForNs = 0
	}
	last := slot.Attempts[len(slot.Attempts)-1]
	c.tellAttempt(x, i, last, &orrerypb.Event{Kind: EventBackoffSet, ForNs: slot.BackoffForNs})
}

// backoffFor returns the delay after the n-th attempt of a slot, in nanoseconds. Its jitter is
// derived from the slot's identity.
func backoffFor(def *Definition, execution uint64, slot int, n uint32) int64 {
	return int64(def.Job.Retry.Delay(int(n), execution<<16|uint64(slot)))
}

// cancel prevents further attempts of an execution, on request or because one of its deadlines
// has passed by the leader's clock.
func (c *change) cancel(command *orrerypb.Cancel) *orrerypb.Answer {
	x := c.execution(command.Execution)
	if x == nil {
		return refuse(orrery.NotFound, "no execution %d", command.Execution)
	}
	if x.closed() {
		return refuse(orrery.Conflict, "execution %d is closed", x.Id)
	}
	reason := orrery.Reason(command.Reason)
	switch reason {
	case orrery.ReasonUser, orrery.ReasonDeadline:
	case orrery.ReasonStartDeadline:
		if len(x.Slots) > 0 {
			return unchanged() // it started in time
		}
		if c.raisedTo(versionStartDeadline) {
			c.skipLate(x)
			return &orrerypb.Answer{Uid: x.Uid, Version: x.JobVersion, Execution: x.Id, Changed: true}
		}
	default:
		return refuse(orrery.Invalid, "cancel reason %q; user, deadline and start_deadline are accepted", command.Reason)
	}
	answer := &orrerypb.Answer{Uid: x.Uid, Version: x.JobVersion, Execution: x.Id}
	answer.Changed = c.bar(x, reason)
	return answer
}

// bar prevents further attempts of an execution. It ends at once, or after its running
// attempts. The first reason is kept.
func (c *change) bar(x *execution, reason orrery.Reason) bool {
	if x.Cancelling != "" {
		return false
	}
	x.Cancelling = string(reason)
	outcome := barredOutcome(x.Cancelling)
	if len(x.Slots) == 0 {
		c.close(x, outcome, reason)
		return true
	}
	closeBackoffs(x, outcome)
	if runs(x.ExecutionRecord) {
		c.tellExecution(x, &orrerypb.Event{Kind: EventCancelling, Reason: string(reason)})
	}
	c.conclude(x)
	return true
}

// barredOutcome returns the outcome of a slot without further attempts: failed if it took too
// long, as nobody cancelled it.
func barredOutcome(reason string) orrery.Outcome {
	switch orrery.Reason(reason) {
	case orrery.ReasonDeadline, orrery.ReasonStartDeadline:
		return orrery.OutcomeFailed
	}
	return orrery.OutcomeCancelled
}

func closeBackoffs(x *execution, outcome orrery.Outcome) {
	for _, slot := range x.Slots {
		if slot.State == uint32(orrery.StateBackoff) {
			slot.State, slot.Outcome = uint32(orrery.StateClosed), uint32(outcome)
		}
	}
}

// This file handles attempts that certainly never started. They were no attempts: they use no
// retry, are not recorded, and their slots are placed again.

// versionWithdrawn is the version from which such attempts are placed again.
const versionWithdrawn = 6

// startedNothing reports whether an attempt that is given up certainly never started. That of a
// restored state may have, whatever its member knows: the state that knew its end was replaced.
func (c *change) startedNothing(item *orrerypb.LostItem) bool {
	return c.raisedTo(versionWithdrawn) && item.Unstarted && item.Attempt.GetFence()/far == c.meta.LastFence/far
}

// withdraw takes back the newest attempt of a slot.
func (c *change) withdraw(x *execution, i int, reason string) {
	slot := x.Slots[i]
	last := len(slot.Attempts) - 1
	a := slot.Attempts[last]
	a.Reason = reason
	c.tellAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptWithdrawn, Incarnation: slot.Incarnation})
	slot.Attempts = slot.Attempts[:last]
	slot.N, slot.Fence, slot.Incarnation = slot.N-1, 0, 0
	if former := lastAttempt(slot); former != nil {
		slot.Member, slot.Fence = former.Member, former.Fence
	}
	if !hasBegun(x) {
		x.StartedNs = 0
	}
	slot.State = uint32(orrery.StateBackoff)
	slot.BackoffSetNs, slot.BackoffForNs, slot.BackoffTerm = c.at, 0, c.s.term
	switch {
	case x.Cancelling != "":
		closeBackoffs(x, barredOutcome(x.Cancelling))
		c.conclude(x)
	case c.job(x.Uid).Deleted:
		c.save(x)
		c.abandon(x)
	case !hasBegun(x) && orrery.CauseKind(x.Cause) != orrery.CauseBoot:
		c.placeAnew(x)
	default:
		c.save(x)
	}
}

// hasBegun reports whether any attempt of an execution may have started.
func hasBegun(x *execution) bool {
	for _, slot := range x.Slots {
		if slot.N > 0 {
			return true
		}
	}
	return false
}

// placeAnew makes an execution wait for members as before its first assignment. If it was due
// too long ago, that is a missed due time.
func (c *change) placeAnew(x *execution) {
	x.Slots, x.Watch, x.Ready = nil, nil, true
	if c.tooLate(x) {
		c.skipLate(x)
		return
	}
	c.save(x)
	if late := c.at - x.DueNs; ofDueTime(x) && x.def.Job.StartDeadline == 0 && late >= int64(c.s.Config().MisfireAfter) {
		c.miss(c.job(x.Uid), x, 0)
		return
	}
	c.tellExecution(x, &orrerypb.Event{Kind: EventExecutionReady, Cause: x.Cause, Rank: x.Rank})
}

// This file skips executions that did not start within the start_deadline of their job: nothing
// else runs because of them, but for jobs that need them to end in any way. For a due time, the
// limit counts from that, however late it was decided.

// versionStartDeadline is the version from which such executions are skipped, not failed.
const versionStartDeadline = 6

// tooLate reports whether a due time has passed for so long that its execution may not start.
func (c *change) tooLate(x *execution) bool {
	limit := int64(x.def.Job.StartDeadline)
	return c.raisedTo(versionStartDeadline) && limit > 0 && ofDueTime(x) && c.at > after(x.DueNs, limit)
}

// skipLate closes an execution that did not start in time.
func (c *change) skipLate(x *execution) {
	c.tellMissed(c.job(x.Uid), x, orrery.ReasonStartDeadline)
	c.skip(x, orrery.ReasonStartDeadline, 0)
}

// neverBegan reports whether a member did not start an attempt because it was too late.
func (c *change) neverBegan(result *orrerypb.Result) bool {
	return c.raisedTo(versionStartDeadline) && result.GetReason() == string(orrery.ReasonStartDeadline) && result.GetStartedNs() == 0
}

// This file handles executions whose remaining attempts may only run on members that are not
// there: the parts of a job that runs on all members, and runs for the start of a machine. They
// wait for their member, but nothing else waits for them: they end when the job is to run again,
// or when they have waited as long as the job's back-off may last.

// versionStranded is the version from which such parts end.
const versionStranded = 6

// Strands reports whether a state of that version ends parts whose member does not return.
func Strands(version uint32) bool { return version >= versionStranded }

// strand handles the leader's report that the members of all remaining slots are not there. The
// slots are given with their next attempt and no member.
func (c *change) strand(x *execution, slots []*orrerypb.SlotAssignment) bool {
	if !c.raisedTo(versionStranded) || !remain(x, slots) {
		return false
	}
	if c.job(x.Uid).Waiting > 0 || c.at >= after(waitsSince(x.ExecutionRecord), int64(x.def.Job.Retry.Patience())) {
		c.giveUp(x)
		return true
	}
	if isStranded(x) {
		return false
	}
	x.Reason = string(orrery.ReasonUnplaced)
	c.save(x)
	return true
}

// isStranded reports whether the members of all remaining slots of an open execution are not
// there.
func isStranded(x *execution) bool {
	return len(x.Slots) > 0 && x.Reason == string(orrery.ReasonUnplaced)
}

// remain reports whether an assignment without members names exactly the open slots of an
// execution, and each waits for the given attempt.
func remain(x *execution, slots []*orrerypb.SlotAssignment) bool {
	left := make(map[uint32]uint32, len(slots))
	for _, s := range slots {
		if s.Place.GetMember() != "" {
			return false
		}
		left[s.Slot] = s.N
	}
	open := 0
	for i, slot := range x.Slots {
		if slot.State == uint32(orrery.StateClosed) {
			continue
		}
		if slot.State != uint32(orrery.StateBackoff) || left[uint32(i)] != slot.N+1 {
			return false
		}
		open++
	}
	return open > 0 && open == len(left)
}

// StrandedUntil returns how long an execution waits for the members of its remaining slots if
// its job is not to run again before; told is false if the state does not know that they are not
// there.
func (je JobExecution) StrandedUntil() (until time.Time, told bool) {
	patience := int64(je.Definition.Job.Retry.Patience())
	return wire.Time(after(waitsSince(je.Execution), patience)), je.Execution.Reason == string(orrery.ReasonUnplaced)
}

// waitsSince returns when the last back-off of an execution was over.
func waitsSince(x *orrerypb.ExecutionRecord) (latest int64) {
	for _, slot := range x.Slots {
		if slot.State == uint32(orrery.StateBackoff) {
			latest = max(latest, after(slot.BackoffSetNs, slot.BackoffForNs))
		}
	}
	return latest
}

// giveUp ends the slots that wait for their next attempt, each with the outcome of its last
// one.
func (c *change) giveUp(x *execution) {
	for _, slot := range x.Slots {
		if slot.State != uint32(orrery.StateBackoff) {
			continue
		}
		slot.State, slot.Outcome = uint32(orrery.StateClosed), uint32(orrery.OutcomeLost)
		if last := lastAttempt(slot); last != nil {
			slot.Outcome = last.Outcome
		}
	}
	c.conclude(x)
}

// makeWay ends executions that only wait for members that are not there, if a new one could not
// start because of them.
func (c *change) makeWay(j *job, lane string) {
	if !c.raisedTo(versionStranded) || c.permits(j, lane) {
		return
	}
	for _, id := range openIDs(c.t, j.Uid) {
		if x := c.execution(id); x != nil && !x.closed() && isStranded(x) {
			c.giveUp(x)
		}
	}
}

// lastAttempt returns the newest attempt of a slot, or nil if none has started.
func lastAttempt(slot *orrerypb.SlotRecord) *orrerypb.AttemptRecord {
	if n := len(slot.Attempts); n > 0 {
		return slot.Attempts[n-1]
	}
	return nil
}
