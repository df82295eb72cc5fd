package actors

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// attempt is an attempt that is assigned to a member and has not ended in the state.
type attempt struct {
	id     orrery.AttemptID
	fence  orrery.Fence
	member string

	incarnation uint64 // of the member at assignment
	cancelling  orrery.Reason
	offer       time.Duration // the offer that its member must answer before it is sent; 0: none
	awaited     bool          // the other attempts of its execution wait for that answer too

	// Read from the state after the assignment; nil until then. The job's version is the one
	// that the execution fired under.
	execution *orrerypb.ExecutionRecord
	record    *orrerypb.JobRecord
	job       *orrery.Job

	cost         int  // processCost until its job is known
	assignedHere bool // assigned under this leadership: no other leader has sent it
	sent         bool // RunAttempt was sent, by this leader
	refused      bool // the member reports that it never started, and never will
	held         bool // the member reported that it has it
	losing       bool // a Lost is pending
	maybeLost    bool // a Lost may still be applied, so it must be repeated
	ended        bool // a Finish is pending
	updated      bool // an edit changed restartable since it fired; UpdateAttempt is sent repeatedly

	orphan       bool          // another machine has its member's name
	leaseEnd     time.Duration // by Boot; of an orphan's machine
	markedOrphan bool          // as an orphan, in the state
	markPending  bool          // a MarkOrphan is pending

	restartable bool // another start could happen elsewhere
}

// pageSize is how many executions one query requests: some milliseconds of the Store's time.
const pageSize = 512

func (d *Dispatcher) readOpen(after orrery.ExecutionID) {
	d.openRef = d.query(func(ref uint64) any {
		return ReadOpen{ReplyTo: DispatcherName, Ref: ref, After: after, Limit: pageSize, Lined: d.lines.reading}
	})
}

// openRead mirrors a page of executions. The first pages have the attempts that were assigned
// before this leadership, and later pages the executions that wait for resources.
func (d *Dispatcher) openRead(m OpenRead) {
	d.openRef = 0
	for _, je := range m.Executions {
		d.mirror(je)
		d.lineRead(orrery.ExecutionID(je.Execution.GetId()), je)
	}
	if len(m.Executions) == pageSize {
		d.readOpen(orrery.ExecutionID(m.Executions[pageSize-1].Execution.GetId()))
		return
	}
	if d.lines.mustRead {
		d.lines.mustRead, d.lines.reading = false, true
		d.readOpen(0)
		return
	}
	d.mirrored = true
	for _, m := range d.membersByName() {
		if m.unreconciled {
			d.reconcile(m)
		}
	}
	d.advance()
}

// mirror adds the running slots of an execution in the state.
func (d *Dispatcher) mirror(je store.JobExecution) {
	x := je.Execution
	for i, slot := range x.GetSlots() {
		if orrery.State(slot.GetState()) != orrery.StateRunning || x.GetElsewhere() {
			continue
		}
		id := orrery.AttemptID{Execution: orrery.ExecutionID(x.GetId()), Slot: i, N: int(slot.GetN())}
		a := d.assigned(id, orrery.Fence(slot.GetFence()), slot.GetMember(), slot.GetIncarnation())
		if a.job != nil {
			continue
		}
		a.execution, a.record, a.job = x, je.Record, &je.Definition.Job
		if slot.GetOrphaned() {
			a.markedOrphan, a.leaseEnd = true, d.member(a.member).deadline
		}
		d.setOrphan(a, a.orphan || a.markedOrphan)
		a.restartable = restartable(*a.job, a.id.N)
		d.running[orrery.UID(x.GetUid())]++
		if reason := x.GetCancelling(); reason != "" {
			a.cancelling = orrery.Reason(reason)
		}
		d.followEdits(a)
		d.advanceAttempt(a)
	}
}

// assigned records an attempt, once.
func (d *Dispatcher) assigned(id orrery.AttemptID, fence orrery.Fence, to string, incarnation uint64) *attempt {
	if a := d.attempts[fence]; a != nil {
		return a
	}
	a := &attempt{id: id, fence: fence, member: to, incarnation: incarnation}
	d.attempts[fence] = a
	d.executions[id.Execution] = append(d.executions[id.Execution], a)
	d.highestFence = max(d.highestFence, fence)
	m := d.member(to)
	m.attempts[fence] = a
	d.setCost(a, processCost)
	m.enqueue(fence)
	return a
}

// enqueue adds an attempt to those that are sent when the member has capacity.
func (m *member) enqueue(fence orrery.Fence) {
	if i, found := slices.BinarySearch(m.unsent, fence); !found {
		m.unsent = slices.Insert(m.unsent, i, fence)
	}
}

// setCost sets the capacity that an attempt uses on its member.
func (d *Dispatcher) setCost(a *attempt, cost int) {
	m := d.member(a.member)
	m.load += cost - a.cost
	if a.sent || a.held {
		m.busy += cost - a.cost
	}
	a.cost = cost
}

// drop forgets an attempt that has ended in the state, and frees its capacity.
func (d *Dispatcher) drop(fence orrery.Fence) {
	a := d.attempts[fence]
	if a == nil {
		return
	}
	delete(d.attempts, fence)
	d.endOffer(a)
	if a.execution != nil {
		d.forgetRunning(orrery.UID(a.execution.GetUid()))
	}
	siblings := slices.DeleteFunc(d.executions[a.id.Execution], func(s *attempt) bool { return s == a })
	if d.executions[a.id.Execution] = siblings; len(siblings) == 0 {
		delete(d.executions, a.id.Execution)
	}
	m := d.member(a.member)
	delete(m.attempts, fence)
	d.setCost(a, 0)
	d.runNext(m)
	d.capacityFreed = true
}

func (d *Dispatcher) forgetRunning(uid orrery.UID) {
	if d.running[uid]--; d.running[uid] == 0 {
		delete(d.running, uid)
	}
}

// happened follows the state's events about attempts and waiting executions.
func (d *Dispatcher) happened(events []*orrerypb.Event) {
	for _, e := range events {
		id, fence := wire.ToAttempt(e.GetAttempt())
		execution := orrery.ExecutionID(e.GetExecution())
		switch e.GetKind() {
		case store.EventAttemptAssigned:
			if e.GetIncarnation() == 0 {
				break // it runs elsewhere
			}
			a := d.assigned(id, fence, e.GetMember(), e.GetIncarnation())
			a.assignedHere = true
			d.endDoubt(e.GetAtNs())
			d.awaitOffer(a)
			delete(d.unplaced.checkAt, execution)
			d.toRead[id.Execution] = true
		case store.EventAttemptEnded, store.EventAttemptLost, store.EventAttemptWithdrawn:
			if a := d.attempts[fence]; a != nil && a.job != nil && len(a.job.Uses) > 0 && e.GetOutcome() != uint32(orrery.OutcomeSucceeded) && d.env.Knob(KnobHoldInBackoff) {
				d.lines.leaked = append(d.lines.leaked, a.job.Uses)
			}
			d.drop(fence)
			if e.GetKind() != store.EventAttemptWithdrawn {
				if first, end := d.retriesOf(execution); first < end { // they may be all that is left of it
					d.toRead[execution] = true
				}
			} else if id.N > 1 { // its back-off has elapsed before, and the Scheduler is slow to repeat itself
				d.backoffElapsed(BackoffElapsed{Execution: execution, Slot: id.Slot, N: id.N - 1})
			}
			if e.GetKind() == store.EventAttemptLost && d.env.Knob(KnobKeepLostSlot) {
				d.member(e.GetMember()).load += processCost
			}
		case store.EventCancelling:
			d.cancelling(execution, orrery.Reason(e.GetReason()))
		case store.EventExecutionReady:
			d.awaitMember(execution)
			d.forgetRetries(execution) // of slots that were withdrawn
			if e.GetLined() {
				d.toRead[execution] = true
			} else {
				d.sweep(store.TurnOf(e.GetRank(), execution))
			}
		case store.EventExecutionClosed, store.EventSkipped, store.EventLeftLine, store.EventHeld:
			delete(d.unplaced.checkAt, execution)
			d.forgetRetries(execution)
			d.leaveLine(execution)
		case store.EventFileSeen:
			d.fileSeen(execution, store.TurnOf(e.GetRank(), execution))
		case store.EventWatchesChanged:
			d.watches.stale = true
		case store.EventJobPut:
			d.jobEdited(e.GetJob(), orrery.UID(e.GetUid()))
		case store.EventVersionRaised:
			d.version = uint32(e.GetVersion())
		case store.EventConfigSet:
			d.configSet()
		}
	}
}

// readWanted requests the executions of newly assigned attempts and of strays.
func (d *Dispatcher) readWanted() {
	if d.readRef != 0 || len(d.toRead) == 0 {
		return
	}
	ids := slices.Sorted(maps.Keys(d.toRead))
	ids = ids[:min(len(ids), pageSize)]
	for _, id := range ids {
		delete(d.toRead, id)
	}
	d.reading = ids
	d.readRef = d.query(func(ref uint64) any { return ReadExecutions{ReplyTo: DispatcherName, Ref: ref, IDs: ids} })
}

func (d *Dispatcher) executionsRead(m ExecutionsRead) {
	ids := d.reading
	d.readRef, d.reading = 0, nil
	read := make(map[orrery.ExecutionID]store.JobExecution, len(m.Executions))
	for _, je := range m.Executions {
		read[orrery.ExecutionID(je.Execution.GetId())] = je
	}
	for _, id := range ids {
		je := read[id]
		d.resolveStrays(id, je)
		d.retryRead(id, je)
		d.lineRead(id, je)
		d.unplacedRead(id, je)
		if je.Execution != nil {
			d.mirror(je)
		}
	}
}

// advanceAttempt takes the next step for an attempt, or repeats the last one.
func (d *Dispatcher) advanceAttempt(a *attempt) {
	m := d.member(a.member)
	if a.losing || a.ended || a.job == nil || m.unreconciled {
		return // it is ending, or too little is known yet
	}
	switch d.recordOrphan(a); {
	case a.maybeLost:
		d.markLost(a, orrery.ReasonSilent)
	case a.orphan:
		d.advanceOrphan(a)
	case m.session == 0 && a.unstarted() && d.env.Boot() >= m.deadline:
		d.markLost(a, orrery.ReasonSilent) // even if the job waits for its member
	case m.session == 0: // the timeout for silent members decides
	case !a.held && a.incarnation < m.incarnation && !d.env.Knob(KnobIgnoreIncarnation):
		d.env.Emit(ProbeMemberRestarted)
		if a.unstarted() {
			d.markLost(a, orrery.ReasonRestarted)
		} else {
			d.sendRun(a, m, nil) // the member refuses, and reports whether it ever started
		}
	case a.offer != 0 && m.offers.absent && a.unstarted():
		d.withdrawOffered(a)
	case a.cancelling != "":
		d.send(m, &orrerypb.CancelAttempt{Term: d.term, Attempt: a.ref(), Reason: string(a.cancelling), Incarnation: a.incarnation})
	case !a.held:
		d.run(a, m)
	case a.updated:
		d.send(m, &orrerypb.UpdateAttempt{Term: d.term, Attempt: a.ref(), Restartable: a.restartable})
	}
}

func (d *Dispatcher) advanceAttempts(m *member) {
	for _, a := range m.byFence() {
		d.advanceAttempt(a)
	}
	d.cancelStrays(m)
}

// run sends an attempt to its member, once the member has capacity for it.
func (d *Dispatcher) run(a *attempt, m *member) {
	switch {
	case !m.confirmed:
		return
	case a.job.StartDeadline != 0 && !d.clock.Known():
		return // startBy needs the time; the member's next heartbeat tries again
	case a.sent && d.env.Knob(KnobNeverRedeliver):
		return
	case a.sent:
		d.env.Emit(ProbeAttemptRepeated)
	case d.catalog != nil && !d.clock.Known():
		return // pauses need the time
	case d.paused(m, d.memberPauses(time.Time{})):
		if a.unstarted() { // otherwise an earlier leader may have sent it, and it waits for the end of the pause
			d.markLost(a, orrery.ReasonRefused)
		}
		return
	case !m.knowsParams && d.catalog.Scope(a.job.Scope()) != nil: // its scope was defined since, which this member would ignore
		d.send(m, &orrerypb.CancelAttempt{Term: d.term, Attempt: a.ref(), Reason: string(orrery.ReasonRefused), Incarnation: a.incarnation})
		return
	case a.offer != 0, a.id.N == 1 && d.offers.unanswered[a.id.Execution] > 0:
		return
	case m.full():
		m.enqueue(a.fence)
		return
	case d.wouldOverload(m, a):
		return
	default:
		a.sent = true
		m.busy += a.cost
		if m.name != d.env.Self() {
			d.resends.begin(d.env, a.fence)
		}
	}
	if names := a.record.GetSecrets(); len(names) > 0 {
		d.env.Send(Address{Actor: StoreName}, ReadSecrets{
			ReplyTo: DispatcherName, Ref: uint64(a.fence), Names: names, Admin: a.record.GetAdmin(), Scope: a.job.Scope(),
		})
		return
	}
	d.sendRun(a, m, nil)
}

// secretsRead sends an attempt that needs secrets. Each repetition uses their current values.
func (d *Dispatcher) secretsRead(read SecretsRead) {
	a := d.attempts[orrery.Fence(read.Ref)]
	if a == nil || !a.sent || a.held || a.cancelling != "" {
		return
	}
	if m := d.member(a.member); m.session != 0 {
		d.sendRun(a, m, read.Sealed)
	}
}

func (d *Dispatcher) sendRun(a *attempt, m *member, secrets map[string][]byte) {
	x, definition := a.execution, a.record.GetJob()
	values, err := store.ValuesOf(a.job, x)
	if err != nil { // every leader gets this error, so none has sent the attempt
		result := &orrerypb.Result{Reason: string(orrery.ReasonParameters), Output: []byte(err.Error())}
		d.attemptDone(&orrerypb.AttemptDone{Member: a.member, Attempt: a.ref(), Result: result})
		return
	}
	run := &orrerypb.RunAttempt{
		Term:           d.term,
		Session:        m.session,
		Incarnation:    a.incarnation,
		Attempt:        a.ref(),
		Job:            x.GetJobName(),
		Uid:            x.GetUid(),
		DueNs:          x.GetDueNs(),
		Date:           x.GetDate(),
		Cause:          x.GetCause(),
		Executor:       definition.GetExecutor(),
		ExecutorConfig: a.job.AttemptOptions(),
		Processors:     definition.GetProcessors(),
		Parents:        x.GetParents(),
		HandOver:       x.GetHandOver(),
		TimeoutNs:      int64(a.job.Timeout),
		KillGraceNs:    int64(a.job.KillGrace),
		Exclusive:      a.job.Delivery == orrery.DeliveryExclusive,
		Restartable:    a.restartable,
		Params:         wire.FromGiven(values.Given()),
		Secrets:        secrets,
		StartByNs:      d.startBy(a, m),
		Confinement:    wire.FromConfinement(d.catalog.Confinement(a.job).On(m.candidate())),
		Legacy:         a.job.Legacy,
		ArchivesOutput: d.archives && a.job.History != orrery.NoHistory,
	}
	if m.knowsParams { // 1.0.0 does not know Legacy; older members read the options as they were meant
		run = wire.TranslateLegacy(run)
	}
	d.send(m, run)
}

// startBy returns the deadline for starting a first attempt, by its member's boot-time clock, or 0
// if there is none. The clocks' offset comes from the fastest recent heartbeat, so it is off by
// that heartbeat's delay.
func (d *Dispatcher) startBy(a *attempt, m *member) int64 {
	limit := a.job.StartDeadline
	if limit == 0 || a.id.N > 1 || a.execution.GetBackfill() != 0 || !m.clock.known {
		return 0
	}
	from := wire.Time(a.execution.GetCreatedNs())
	switch orrery.CauseKind(a.execution.GetCause()) {
	case orrery.CauseScheduled, orrery.CauseCatchUp, orrery.CauseBooking:
		from = wire.Time(a.execution.GetDueNs())
	}
	left := from.Add(limit).Sub(d.clock.now())
	return max(1, int64(d.env.Boot()+left-min(m.clock.minOffset, m.clock.prevMinOffset)))
}

// runNext sends the attempts that waited for capacity on a member, oldest first.
func (d *Dispatcher) runNext(m *member) {
	for len(m.unsent) > 0 && !m.full() {
		a := m.attempts[m.unsent[0]]
		m.unsent = m.unsent[1:]
		if a != nil && !a.sent && !a.held {
			d.advanceAttempt(a)
		}
	}
}

// full reports whether a member has no capacity left.
func (m *member) full() bool { return m.capacity > 0 && m.busy >= m.capacity }

func (a *attempt) ref() *orrerypb.AttemptRef { return wire.FromAttempt(a.id, a.fence) }

// setHeld records whether the member reports that it has the attempt.
func (d *Dispatcher) setHeld(a *attempt, held bool) {
	m, was := d.member(a.member), a.sent || a.held
	a.held = held
	if is := a.sent || a.held; is && !was {
		m.busy += a.cost
	} else if was && !is {
		m.busy -= a.cost
	}
}

// reconcile compares the attempts that a member holds with those assigned to it.
func (d *Dispatcher) reconcile(m *member) {
	held := make(map[orrery.Fence]bool, len(m.inventory))
	d.forgetStrays(m)
	for _, h := range m.inventory {
		_, fence := wire.ToAttempt(h.GetAttempt())
		held[fence] = true
		if !h.GetEnded() && m.attempts[fence] == nil {
			d.addStray(m, h.GetAttempt())
		}
	}
	m.inventory, m.unreconciled = nil, false
	for _, a := range m.byFence() {
		d.setHeld(a, held[a.fence])
		d.checkOrphan(a, m)
	}
	d.advanceAttempts(m)
}

// unstarted reports whether an attempt certainly never started and never will.
func (a *attempt) unstarted() bool { return a.refused || a.assignedHere && !a.sent && !a.held }

// markLost declares an attempt lost.
func (d *Dispatcher) markLost(a *attempt, reason orrery.Reason) {
	if a.losing {
		return
	}
	a.losing = true
	d.losses = append(d.losses, loss{a, reason})
}

type loss struct {
	attempt *attempt
	reason  orrery.Reason
}

// proposeLosses proposes the lost attempts. If the proposal is refused, the next tick checks them
// again. If its outcome is unknown, it is repeated until applied: the attempt may already be lost
// in the state, and another one running elsewhere.
func (d *Dispatcher) proposeLosses() {
	losses := d.losses
	d.losses = nil
	for batch := range slices.Chunk(losses, d.batchSize()) {
		command := &orrerypb.Lost{}
		for _, l := range batch {
			command.Items = append(command.Items, &orrerypb.LostItem{Attempt: l.attempt.ref(), Reason: string(l.reason), Unstarted: l.attempt.unstarted()})
		}
		d.propose(&orrerypb.Command{Body: &orrerypb.Command_Lost{Lost: command}}, lossesProposed{batch})
	}
}

type lossesProposed struct{ batch []loss }

func (l lossesProposed) settle(d *Dispatcher, p Proposed) {
	for _, l := range l.batch {
		l.attempt.losing = tookEffect(p)
		l.attempt.maybeLost = l.attempt.maybeLost || p.Fate == FateUnknown
	}
	if p.Fate == FateUnknown {
		d.env.Emit(ProbeLossUnknown)
	}
}

func (d *Dispatcher) cancelling(execution orrery.ExecutionID, reason orrery.Reason) {
	for _, a := range d.executions[execution] {
		a.cancelling = reason
		d.advanceAttempt(a)
	}
}

func (d *Dispatcher) attemptStarted(m *orrerypb.AttemptStarted) {
	a := d.current(m.GetAttempt(), m.GetMember())
	if a == nil || a.held || m.GetIncarnation() != d.member(a.member).incarnation {
		return // a previous incarnation may have lost it since
	}
	d.setHeld(a, true)
	d.advanceAttempt(a)
}

// attemptRefused declares an attempt lost immediately: it does not run on the member and never
// will. It never started there either, unless the reason is ReasonRestarted.
func (d *Dispatcher) attemptRefused(m *orrerypb.AttemptRefused) {
	_, fence := wire.ToAttempt(m.GetAttempt())
	delete(d.strays, fence)
	a := d.current(m.GetAttempt(), m.GetMember())
	if a == nil || !d.speaksFor(a, m.GetIncarnation()) {
		return
	}
	d.env.Emit(ProbeAttemptRefused)
	if m.GetReason() == string(orrery.ReasonRestarted) {
		d.markLost(a, orrery.ReasonRestarted)
		return
	}
	a.refused = true
	if m := d.member(a.member); a.cancelling == "" && (a.job == nil || d.catalog.Confinement(a.job).Admits(m.candidate())) { // otherwise the refusal was justified
		m.refused, m.refusedAt = true, d.env.Boot()
	}
	d.markLost(a, orrery.ReasonRefused)
}

// current returns the attempt that a member's message is about, if it is assigned to that
// member.
func (d *Dispatcher) current(ref *orrerypb.AttemptRef, member string) *attempt {
	_, fence := wire.ToAttempt(ref)
	if a := d.attempts[fence]; a != nil && a.member == member {
		return a
	}
	return nil
}
