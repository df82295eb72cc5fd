package store

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// attemptsKept is how many attempts of a slot its record contains: the newest. A job may retry
// a thousand times; the spools have the rest.
const attemptsKept = 10

// assign assigns slots to members: all slots of an execution that may start, or single ones after
// their back-off. An item without slots reports that no member was found in time. An item whose
// slots name no members reports that the members of all remaining slots are absent.
func (c *transaction) assign(command *orrerypb.Assign) *orrerypb.Answer {
	answer := unchanged()
	for _, item := range command.Items {
		x := c.execution(item.Execution)
		if x == nil || x.closed() {
			continue
		}
		if item.JobVersion != 0 && item.JobVersion != x.JobVersion {
			answer.Stale = true
			continue
		}
		if len(item.Slots) == 0 && c.handleUnplaced(x) || c.assignExecution(x, item.Slots) || c.passOver(x, item.Slots) || c.strand(x, item.Slots, item.Paused) {
			answer.Changed = true
		}
	}
	return answer
}

func (c *transaction) assignExecution(x *execution, slots []*orrerypb.SlotAssignment) bool {
	if !hasSlots(x.ExecutionRecord) {
		places, whole := firstPlaces(slots)
		if !whole || waitsInLane(x.ExecutionRecord) {
			return false
		}
		if c.tooLate(x) {
			c.skipLate(x)
			return true
		}
		if lacksItems(x) {
			c.endWithoutItems(x)
			return true
		}
		if !c.fits(x) {
			return false
		}
		c.createSlots(x, places)
		c.save(x)
		return true
	}
	changed, started := false, hasStarted(x.ExecutionRecord)
	for _, s := range slots {
		if s.Place.GetMember() == "" || !c.awaitsAttempt(x, s) || !c.fits(x) {
			continue
		}
		if p := x.Progress; p != nil && !p.Items && s.Place.Member != c.slot(x, int(s.Slot)).Member {
			continue // a repeated choice of its first members, which may differ
		}
		c.beginAttempt(x, int(s.Slot), s.Place)
		if changed = true; x.Progress != nil {
			c.save(x) // for what the next item may use
		}
	}
	if !changed {
		return false
	}
	if !started {
		c.markStarted(x)
	}
	c.giveTurns(x)
	c.save(x)
	return true
}

// awaitsAttempt reports whether the slot in an assignment exists, and waits for that attempt.
func (c *transaction) awaitsAttempt(x *execution, s *orrerypb.SlotAssignment) bool {
	if int(s.Slot) >= countSlots(x.ExecutionRecord) {
		return false
	}
	slot := c.slot(x, int(s.Slot))
	return slot.State == uint32(orrery.StateBackoff) && s.N == slot.N+1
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

// createSlots creates the slots of an execution, and starts their first attempts as far as it is their turn.
func (c *transaction) createSlots(x *execution, places []*orrerypb.Place) {
	if x.Ready, x.ReadyNs, x.HandOver = false, 0, c.handOver(x); x.fansOut() {
		c.startTurns(x, places)
	} else {
		for i, place := range places {
			x.Slots = append(x.Slots, &orrerypb.SlotRecord{})
			c.beginAttempt(x, i, place)
		}
	}
	c.markStarted(x)
}

// markStarted records the start of an execution, once its first attempts are assigned.
func (c *transaction) markStarted(x *execution) {
	x.StartedNs = c.at
	c.startSlowTimer(x)
	c.notifyStart(x)
}

// pinSlots creates the slots of an execution whose members are given. Each slot begins with an
// expired back-off, so it is placed like a retry: when its member is present and has capacity.
func (c *transaction) pinSlots(x *execution) {
	if x.HandOver = c.handOver(x); x.fansOut() {
		c.lineUp(x, x.Members)
	} else {
		for i, member := range x.Members {
			x.Slots = append(x.Slots, &orrerypb.SlotRecord{
				State: uint32(orrery.StateBackoff), Member: member, BackoffSetNs: c.at, BackoffTerm: c.s.term, Item: rerunAt(x, i),
			})
		}
		x.Rerun = nil
	}
	c.markReleased(x)
	c.giveTurns(x)
	c.save(x)
}

// beginAttempt assigns a slot's next attempt to a member, with a new fence.
func (c *transaction) beginAttempt(x *execution, i int, place *orrerypb.Place) {
	slot := c.slot(x, i)
	x.Reason = ""
	slot.N++
	slot.Handed, slot.ResultsCut = nil, false
	slot.State, slot.Orphaned = uint32(orrery.StateRunning), false
	slot.Member, slot.Incarnation, slot.Fence = place.Member, place.Incarnation, c.nextFence(slot)
	slot.BackoffSetNs, slot.BackoffForNs, slot.BackoffTerm = 0, 0, 0
	attempt := &orrerypb.AttemptRecord{N: slot.N, Member: slot.Member, Admission: place.Admission, Fence: slot.Fence, AssignedNs: c.at}
	slot.Attempts = append(slot.Attempts, attempt)
	if surplus := len(slot.Attempts) - attemptsKept; surplus > 0 {
		slot.Attempts = slot.Attempts[surplus:]
	}
	c.saveSlot(x, i)
	c.emitAttempt(x, i, attempt, &orrerypb.Event{
		Kind: EventAttemptAssigned, Incarnation: slot.Incarnation, Cause: x.Cause, DueNs: x.DueNs, Call: x.isCall(),
	})
}

func (c *transaction) nextFence(slot *orrerypb.SlotRecord) uint64 {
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
func (c *transaction) finish(command *orrerypb.Finish) *orrerypb.Answer {
	answer := unchanged()
	for _, item := range command.Items {
		x, i, attempt := c.attempt(item.Attempt)
		if attempt == nil || !c.isOwnResult(item, attempt) {
			continue // no longer kept, never existed, or forged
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
func (c *transaction) attempt(ref *orrerypb.AttemptRef) (*execution, int, *orrerypb.AttemptRecord) {
	x := c.execution(ref.GetExecution())
	if x == nil || int(ref.Slot) >= countSlots(x.ExecutionRecord) {
		return nil, 0, nil
	}
	for _, a := range c.slot(x, int(ref.Slot)).Attempts {
		if a.N == ref.N && a.Fence == ref.Fence {
			return x, int(ref.Slot), a
		}
	}
	return nil, 0, nil
}

// endAttempt ends the running attempt with the result of its member.
func (c *transaction) endAttempt(x *execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	how := outcomeOf(result)
	if c.missedStart(result) {
		how = orrery.OutcomeSkipped
		c.reportMissed(c.job(x.Uid), x, orrery.ReasonStartDeadline)
	}
	a.EndedNs, a.Outcome, a.Reason, a.Result = c.at, uint32(how), result.GetReason(), withTail(result)
	if i == 0 && a.N == 1 && result.GetStartedNs() != 0 && x.Progress == nil {
		x.StartedNs = result.StartedNs
	}
	c.emitAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptEnded})
	c.keepResults(x, c.slot(x, i))
	keepHanded(x, c.slot(x, i), result)
	if result.GetReason() != string(orrery.ReasonParameters) && x.Progress == nil {
		c.keepSpan(x, how, result)
	}
	c.afterAttempt(x, i, how)
}

// attachLate records the result of an attempt that was declared lost. It changes no outcome,
// counter or chain.
func (c *transaction) attachLate(x *execution, i int, a *orrerypb.AttemptRecord, result *orrerypb.Result) {
	a.Result, a.Late = withTail(result), true
	if a.Result == nil {
		a.Result = &orrerypb.Result{}
	}
	if c.s.knobs["late-counts"] {
		c.job(x.Uid).SuccessCount++
		c.saveJob(c.job(x.Uid))
	}
	if x.Progress != nil {
		boundLate(x.Progress, a)
	}
	c.saveSlot(x, i)
	c.save(x)
	c.archive(x)
	c.emitAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptEnded, Late: true})
}

// outcomeOf returns the outcome for a result. A process ended by its machine, lease or agent did
// not fail: it is lost.
func outcomeOf(result *orrerypb.Result) orrery.Outcome {
	if result.GetSucceeded() {
		return orrery.OutcomeSucceeded
	}
	switch orrery.Reason(result.GetReason()) {
	case orrery.ReasonRestarted, orrery.ReasonCutOff, orrery.ReasonShutdown:
		return orrery.OutcomeLost
	}
	return orrery.OutcomeFailed
}

// withTail returns a result with only the end of its output that a record keeps.
func withTail(result *orrerypb.Result) *orrerypb.Result {
	surplus := len(result.GetOutput()) - orrery.MaxOutputTail
	if surplus <= 0 && result.GetHanded() == nil {
		return result
	}
	short := proto.CloneOf(result) // the entry must not be modified
	if short.Handed = nil; surplus > 0 {
		short.Output, short.Truncated = result.Output[surplus:], true
	}
	return short
}

// lost gives up attempts whose member is silent, or will never finish them.
func (c *transaction) lost(command *orrerypb.Lost) *orrerypb.Answer {
	answer := unchanged()
	for _, item := range command.Items {
		x, i, attempt := c.attempt(item.Attempt)
		if attempt == nil || attempt.Outcome != uint32(orrery.OutcomeNone) {
			continue
		}
		if c.neverStarted(item) {
			c.withdraw(x, i, item.Reason)
			answer.Changed = true
			continue
		}
		if item.Reason == string(orrery.ReasonSilent) && x.def.Job.OnLost == orrery.OnLostWait {
			continue // the job waits for its member, however long it takes
		}
		c.lose(x, i, item.Reason)
		answer.Changed = true
	}
	return answer
}

// lose declares the running attempt of a slot lost.
func (c *transaction) lose(x *execution, i int, reason string) {
	a := lastAttempt(c.slot(x, i))
	a.EndedNs, a.Outcome, a.Reason = c.at, uint32(orrery.OutcomeLost), reason
	c.emitAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptLost, Incarnation: c.slot(x, i).Incarnation})
	c.afterAttempt(x, i, orrery.OutcomeLost)
}

// afterAttempt decides what follows an attempt: a retry, or the end of its slot.
func (c *transaction) afterAttempt(x *execution, i int, how orrery.Outcome) {
	slot := c.slot(x, i)
	again := c.shouldRetry(x, slot, how)
	if x.Progress != nil {
		bound(x.Progress, slot, !again)
	}
	if again {
		c.backOff(x, i)
		c.save(x)
		c.checkSoon(c.job(x.Uid), x.Date)
		return
	}
	if how != orrery.OutcomeSucceeded && x.Cancelling != "" {
		how = stoppedOutcome(x.Cancelling)
	}
	if c.closeSlot(x, i, how); x.Progress != nil && c.s.knobs != nil {
		c.plantTurnBugs(x, i)
	}
	c.closeIfDone(x)
}

// closeSlot ends a slot. [transaction.closeIfDone] must follow.
func (c *transaction) closeSlot(x *execution, i int, outcome orrery.Outcome) {
	slot := c.slot(x, i)
	slot.State, slot.Outcome = uint32(orrery.StateClosed), uint32(outcome)
	c.saveSlot(x, i)
}

// shouldRetry reports whether a slot gets another attempt.
func (c *transaction) shouldRetry(x *execution, slot *orrerypb.SlotRecord, how orrery.Outcome) bool {
	if how == orrery.OutcomeSucceeded || lastAttempt(slot).GetReason() == string(orrery.ReasonParameters) {
		return false
	}
	if c.s.knobs["retry-for-ever"] {
		return true
	}
	stopped := x.Cancelling != "" && !c.s.knobs["ignore-cancel"]
	if stopped || c.job(x.Uid).Deleted || c.bootedSince(x) {
		return false
	}
	if how == orrery.OutcomeLost && x.def.Job.OnLost == orrery.OnLostFail {
		return false
	}
	return x.def.Job.Retry.Again(int(slot.N), how)
}

// backOff makes a slot wait for its next attempt. The state stores a duration, so a change of
// leaders and clocks at most doubles the wait.
func (c *transaction) backOff(x *execution, i int) {
	slot := c.slot(x, i)
	slot.State = uint32(orrery.StateBackoff)
	slot.BackoffSetNs, slot.BackoffForNs, slot.BackoffTerm = c.at, backoffFor(x.def, x.Id, i, slot.N), c.s.term
	if c.s.knobs["no-backoff"] {
		slot.BackoffForNs = 0
	}
	c.saveSlot(x, i)
	last := slot.Attempts[len(slot.Attempts)-1]
	c.emitAttempt(x, i, last, &orrerypb.Event{Kind: EventBackoffSet, ForNs: slot.BackoffForNs})
}

// backoffFor returns the delay after the n-th attempt of a slot, in nanoseconds. Its jitter is
// derived from the slot's identity.
func backoffFor(def *Definition, execution uint64, slot int, n uint32) int64 {
	return int64(def.Job.Retry.Delay(int(n), execution<<16|uint64(slot)))
}

// cancel prevents further attempts of an execution, on request or because one of its deadlines
// has passed by the leader's clock.
func (c *transaction) cancel(command *orrerypb.Cancel) *orrerypb.Answer {
	x := c.execution(command.Execution)
	if x == nil {
		return refuse(orrery.NotFound, "no execution %d", command.Execution)
	}
	if x.closed() {
		return refuse(orrery.Conflict, "execution %d is closed", x.Id)
	}
	reason := orrery.Reason(command.Reason)
	if reason != orrery.ReasonUser && command.Revision != x.Revision {
		return unchanged() // it has other timers now
	}
	switch reason {
	case orrery.ReasonUser, orrery.ReasonDeadline:
	case orrery.ReasonStartDeadline:
		if hasSlots(x.ExecutionRecord) {
			return unchanged() // it started in time
		}
		if c.Has(feature.StartDeadline) {
			c.skipLate(x)
			return &orrerypb.Answer{Uid: x.Uid, Version: x.JobVersion, Execution: x.Id, Changed: true}
		}
	default:
		return refuse(orrery.Invalid, "cancel reason %q; user, deadline and start_deadline are accepted", command.Reason)
	}
	answer := &orrerypb.Answer{Uid: x.Uid, Version: x.JobVersion, Execution: x.Id}
	answer.Changed = c.stopAttempts(x, reason)
	if reason == orrery.ReasonUser && c.giveUpOrphans(x) {
		answer.Changed = true
	}
	return answer
}

// stopAttempts prevents further attempts of an execution. It ends immediately, or after its running
// attempts. If it is stopped twice, the first reason is kept.
func (c *transaction) stopAttempts(x *execution, reason orrery.Reason) bool {
	if x.Cancelling != "" {
		return false
	}
	x.Cancelling = string(reason)
	outcome := stoppedOutcome(x.Cancelling)
	if !hasSlots(x.ExecutionRecord) {
		c.close(x, outcome, reason)
		return true
	}
	if x.Elsewhere { // nobody can be told to stop it
		c.endElsewhere(x, outcome, reason)
		return true
	}
	c.closeWaiting(x, outcome)
	if isRunning(x.ExecutionRecord) {
		c.emitExecution(x, &orrerypb.Event{Kind: EventCancelling, Reason: string(reason)})
	}
	c.closeIfDone(x)
	return true
}

// stoppedOutcome returns the outcome of a slot without further attempts: failed after a deadline,
// otherwise cancelled.
func stoppedOutcome(reason string) orrery.Outcome {
	switch orrery.Reason(reason) {
	case orrery.ReasonDeadline, orrery.ReasonStartDeadline:
		return orrery.OutcomeFailed
	}
	return orrery.OutcomeCancelled
}

// closeWaiting ends the slots that wait for their turn or their next attempt.
func (c *transaction) closeWaiting(x *execution, outcome orrery.Outcome) {
	for i, slot := range c.slots(x) {
		if slot.State == uint32(orrery.StateBackoff) || slot.State == uint32(orrery.StateQueued) {
			c.closeSlot(x, i, outcome)
		}
	}
}

// An attempt that certainly never started is withdrawn: it uses no retry, is not recorded, and
// its slot is placed again.

// neverStarted reports whether a lost attempt certainly never started. An attempt from a restored
// backup may have started, whatever its member says: its result may be in the replaced state.
func (c *transaction) neverStarted(item *orrerypb.LostItem) bool {
	return c.Has(feature.Withdrawals) && item.Unstarted && item.Attempt.GetFence()/restoreGap == c.meta.LastFence/restoreGap
}

// withdraw takes back the newest attempt of a slot.
func (c *transaction) withdraw(x *execution, i int, reason string) {
	slot := c.slot(x, i)
	last := len(slot.Attempts) - 1
	a := slot.Attempts[last]
	a.Reason = reason
	c.emitAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptWithdrawn, Incarnation: slot.Incarnation})
	slot.Attempts = slot.Attempts[:last]
	slot.N, slot.Fence, slot.Incarnation = slot.N-1, 0, 0
	if former := lastAttempt(slot); former != nil {
		slot.Member, slot.Fence = former.Member, former.Fence
	}
	slot.State = uint32(orrery.StateBackoff)
	slot.BackoffSetNs, slot.BackoffForNs, slot.BackoffTerm = c.at, 0, c.s.term
	c.saveSlot(x, i)
	since := c.lacksMemberSince(x)
	if !hasStarted(x.ExecutionRecord) {
		if x.StartedNs = 0; !x.Watch.GetSlow() { // a report stands until the execution ends
			x.Watch = nil
		}
	}
	switch {
	case x.Progress != nil:
		c.afterWithdrawal(x, i)
	case x.Cancelling != "":
		c.closeWaiting(x, stoppedOutcome(x.Cancelling))
		c.closeIfDone(x)
	case c.job(x.Uid).Deleted:
		c.save(x)
		c.abandon(x)
	case !hasStarted(x.ExecutionRecord) && orrery.CauseKind(x.Cause) != orrery.CauseBoot && len(x.Members) == 0:
		c.requeue(x, since)
	default:
		c.save(x)
	}
}

// hasStarted reports whether any attempt of an execution may have started.
func hasStarted(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetStarted() > 0 || slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool { return slot.N > 0 })
}

// lacksMemberSince returns from when an execution whose first attempts are withdrawn has been without a member. Its
// wait for anything else does not count: for its turn, for other jobs, for a resource or for the end of a pause.
func (c *transaction) lacksMemberSince(x *execution) int64 {
	switch {
	case !c.Has(feature.Holds) && x.usesResources():
		return c.at
	case !c.Has(feature.Holds):
		return max(x.DueNs, x.ReleasedNs)
	case orrery.CauseKind(x.Cause) == orrery.CauseScheduled && x.StartedNs == x.CreatedNs:
		return x.DueNs
	}
	return x.StartedNs
}

// requeue makes an execution wait for members as before its first assignment. If it has been without
// one for too long, its due time counts as missed.
func (c *transaction) requeue(x *execution, since int64) {
	j := c.job(x.Uid)
	if x.Slots = nil; c.Has(feature.Holds) {
		c.update(j, x)
	}
	if x.Ready = true; c.tooLate(x) {
		c.skipLate(x)
		return
	}
	if c.holdRun(j, x) {
		c.release(j)
		return
	}
	c.save(x)
	if hasDueTime(x) && x.def.Job.StartDeadline == 0 && c.at-since >= int64(c.s.Config().MisfireAfter) {
		c.miss(j, x, 0)
		return
	}
	c.emitReady(x)
}

// An execution that does not start within its job's start_deadline is skipped. It only triggers
// dependents that accept any outcome. For a due time, the deadline counts from that time, however
// late it was decided.

// tooLate reports whether a due time has passed for so long that its execution may not start.
func (c *transaction) tooLate(x *execution) bool {
	limit := int64(x.def.Job.StartDeadline)
	return c.Has(feature.StartDeadline) && limit > 0 && (hasDueTime(x) || x.Booking != "") && c.at > after(x.DueNs, limit)
}

// skipLate closes an execution that did not start in time.
func (c *transaction) skipLate(x *execution) {
	reason := orrery.ReasonStartDeadline
	switch {
	case x.Elsewhere:
		reason = orrery.ReasonNoPing
	case awaitsJobs(x.ExecutionRecord):
		reason = orrery.ReasonUnmet
	}
	c.reportMissed(c.job(x.Uid), x, reason)
	c.skip(x, reason, 0)
}

// missedStart reports whether a member did not start an attempt because it was too late.
func (c *transaction) missedStart(result *orrerypb.Result) bool {
	return c.Has(feature.StartDeadline) && result.GetReason() == string(orrery.ReasonStartDeadline) && result.GetStartedNs() == 0
}

// An execution is stranded if its remaining attempts can only run on absent members: slots of a
// job that runs on all members, and @reboot runs. It waits for its members but blocks nothing: it
// ends when the job is due to run again, or after the job's maximum back-off unless a member is
// only paused.

// strand handles the leader's report that the members of all remaining slots are absent. The
// slots are given with their next attempt and no member.
func (c *transaction) strand(x *execution, slots []*orrerypb.SlotAssignment, paused bool) bool {
	if !c.Has(feature.Stranding) || !namesOpenSlots(x, slots) {
		return false
	}
	if j := c.job(x.Uid); j.Waiting > beforeOverlap(j) || !paused && c.at >= after(waitsSince(x.ExecutionRecord), int64(x.def.Job.Retry.Patience())) {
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

// isStranded reports whether the members of all remaining slots of an open execution are absent.
func isStranded(x *execution) bool {
	return hasSlots(x.ExecutionRecord) && x.Reason == string(orrery.ReasonUnplaced)
}

// namesOpenSlots reports whether an assignment without members names exactly the open slots of an
// execution, and each waits for the given attempt.
func namesOpenSlots(x *execution, slots []*orrerypb.SlotAssignment) bool {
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

// StrandedUntil returns until when an execution waits for the members of its remaining slots,
// unless its job is due to run earlier. recorded reports whether the state knows that they are
// absent.
func (je JobExecution) StrandedUntil() (until time.Time, recorded bool) {
	patience := int64(je.Definition.Job.Retry.Patience())
	return wire.Time(after(waitsSince(je.Execution), patience)), je.Execution.Reason == string(orrery.ReasonUnplaced)
}

// waitsSince returns when the last back-off of an execution ended.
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
func (c *transaction) giveUp(x *execution) {
	for i, slot := range x.Slots {
		if slot.State == uint32(orrery.StateBackoff) {
			c.giveUpSlot(x, i)
		}
	}
	c.closeIfDone(x)
}

func (c *transaction) giveUpSlot(x *execution, i int) {
	c.closeSlot(x, i, cmp.Or(orrery.Outcome(lastAttempt(c.slot(x, i)).GetOutcome()), orrery.OutcomeLost))
}

// endStranded ends stranded executions if they would block a new one.
func (c *transaction) endStranded(j *job, lane string) {
	if !c.Has(feature.Stranding) || c.mayStartAnother(j, lane) {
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
