package actors

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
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
	admission   uint64 // likewise; 0: it was no remote worker
	cancelling  orrery.Reason
	offer       time.Duration // the offer that its member must answer before it is sent; 0: none
	awaited     bool          // the other attempts of its execution wait for that answer too
	alone       bool          // it has waited for its turn, and waits for no other attempt
	list        queue.List    // of its execution; NoList until that is known

	// Read from the state after the assignment; nil until then. The job's version is the one
	// that the execution fired under.
	execution *orrerypb.ExecutionRecord
	record    *orrerypb.JobRecord
	job       *orrery.Job
	item      *orrerypb.Item  // nil: its slot has none
	needs     orrery.Features // as in [store.JobExecution]

	cost         int  // processCost until more is known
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

// advanceAttempt takes the next step for an attempt, or repeats the last one.
func (d *Dispatcher) advanceAttempt(a *attempt) {
	m := d.member(a.member)
	if a.losing || a.ended || a.job == nil || m.unreconciled {
		return // it is ending, or too little is known yet
	}
	d.recordOrphan(a)
	switch {
	case a.maybeLost:
		d.markLost(a, orrery.ReasonSilent)
	case a.orphan:
		d.advanceOrphan(a)
	case a.unstarted() && !m.holds(a.admission):
		d.markLost(a, orrery.ReasonRefused)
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
		d.send(m, &orrerypb.CancelAttempt{
			Term:        d.term,
			Attempt:     a.ref(),
			Reason:      string(a.cancelling),
			Incarnation: a.incarnation,
		})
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
		if a.unstarted() {
			d.markLost(a, orrery.ReasonRefused)
		} else { // an earlier leader may have sent it
			d.askToRefuse(a, m)
		}
		return
	case d.tooOld(m, a): // an older leader has placed it, or its scope or a job after it was defined since
		d.askToRefuse(a, m)
		return
	case a.offer != 0, a.id.N == 1 && !a.alone && d.offers.unanswered[a.id.Execution] > 0:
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
			ReplyTo: DispatcherName,
			Ref:     uint64(a.fence),
			Names:   names,
			Admin:   a.record.GetAdmin(),
			Scope:   a.job.Scope(),
		})
		return
	}
	d.sendRun(a, m, nil)
}

// askToRefuse has a member bar an attempt that it does not hold. Its answer says whether that has ever started.
func (d *Dispatcher) askToRefuse(a *attempt, m *member) {
	d.send(m, &orrerypb.CancelAttempt{
		Term:        d.term,
		Attempt:     a.ref(),
		Reason:      string(orrery.ReasonRefused),
		Incarnation: a.incarnation,
	})
}

// tooOld reports whether a member lacks a feature that an attempt needs.
func (d *Dispatcher) tooOld(m *member, a *attempt) bool {
	if m.missing == 0 {
		return false
	}
	p := d.catalog.Placement(a.job, d.config)
	p.Needs |= a.needs
	return placement.Unmet(p, m.candidate()) != 0
}

func (d *Dispatcher) sendRun(a *attempt, m *member, secrets map[string][]byte) {
	if !d.takes(m, a.job) {
		d.askAbout(a, m)
		return
	}
	x, definition := a.execution, a.record.GetJob()
	values, err := store.ValuesOfSlot(a.job, x, a.item)
	if err != nil { // every leader gets this error, so none has sent the attempt
		result := &orrerypb.Result{Reason: string(orrery.ReasonParameters), Output: []byte(err.Error())}
		d.attemptDone(&orrerypb.AttemptDone{Member: a.member, Admission: a.admission, Attempt: a.ref(), Result: result})
		return
	}
	run := &orrerypb.RunAttempt{
		Term:           d.term,
		Session:        m.session,
		Incarnation:    a.incarnation,
		Admission:      a.admission,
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
		SlashParams:    jobs.SlashParams(*a.job),
		KeepsHistory:   a.job.History != orrery.NoHistory,
		ArchivesOutput: d.archives && a.job.History != orrery.NoHistory,
	}
	run.Index, run.Total = store.PositionOf(x, a.id.Slot, a.item)
	if m.missing&placement.Params == 0 {
		// 1.0.0 does not know Legacy; older members read the options as they were meant.
		run = wire.TranslateLegacy(run)
	}
	d.send(m, run)
}

// startBy returns the deadline for starting a first attempt, by its member's boot-time clock, or 0
// if there is none. The clocks' offset comes from the fastest recent heartbeat, so it is off by
// that heartbeat's delay.
func (d *Dispatcher) startBy(a *attempt, m *member) int64 {
	limit := a.job.StartDeadline
	if limit == 0 || a.id.N > 1 || a.execution.GetBackfill() != 0 ||
		a.execution.GetProgress() != nil || !m.clock.known {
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
	clear(m.strays)
	for _, h := range m.inventory {
		_, fence := wire.ToAttempt(h.GetAttempt())
		held[fence] = true
	}
	d.addStrays(m)
	m.inventory = nil
	m.unreconciled = false
	for _, a := range m.byFence() {
		d.setHeld(a, held[a.fence] && a.admission == m.admission())
		d.checkOrphan(a, m)
	}
	d.advanceAttempts(m)
}

// unstarted reports whether an attempt certainly never started and never will.
func (a *attempt) unstarted() bool { return a.refused || (a.assignedHere && !a.sent && !a.held) }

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
			command.Items = append(command.Items, &orrerypb.LostItem{
				Attempt:   l.attempt.ref(),
				Reason:    string(l.reason),
				Unstarted: l.attempt.unstarted(),
			})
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

// cancelling stops the attempts of an execution or, if the event names an attempt, those of that slot.
func (d *Dispatcher) cancelling(e *orrerypb.Event) {
	execution := orrery.ExecutionID(e.GetExecution())
	covers := func(ref *orrerypb.AttemptRef) bool {
		return ref.GetExecution() == e.GetExecution() &&
			(e.GetAttempt() == nil || ref.GetSlot() == e.GetAttempt().GetSlot())
	}
	d.rereadSlots(execution)
	d.cancelTolerated(covers)
	for _, a := range d.executions[execution] {
		if covers(a.ref()) {
			a.cancelling = orrery.Reason(e.GetReason())
			d.advanceAttempt(a)
		}
	}
}

func (d *Dispatcher) attemptStarted(m *orrerypb.AttemptStarted) {
	a := d.current(m)
	if a == nil || a.held || m.GetIncarnation() != d.member(a.member).incarnation {
		return // a previous incarnation may have lost it since
	}
	d.setHeld(a, true)
	d.advanceAttempt(a)
}

// attemptRefused declares an attempt lost immediately: it does not run on the member and never
// will. It never started there either, unless the reason is ReasonRestarted.
func (d *Dispatcher) attemptRefused(m *orrerypb.AttemptRefused) {
	d.forgetStray(m.GetMember(), m.GetAttempt())
	a := d.current(m)
	if a == nil || !d.speaksFor(a, m.GetIncarnation()) {
		return
	}
	d.env.Emit(ProbeAttemptRefused)
	if m.GetReason() == string(orrery.ReasonRestarted) {
		d.markLost(a, orrery.ReasonRestarted)
		return
	}
	a.refused = true
	if m := d.member(a.member); !d.refusalJustified(m, a) {
		m.refused = true
		m.refusedAt = d.env.Boot()
	}
	d.markLost(a, orrery.ReasonRefused)
}

// refusalJustified reports whether a member had a reason to refuse an attempt: the attempt is being cancelled, or the
// member may not or cannot run its job.
func (d *Dispatcher) refusalJustified(m *member, a *attempt) bool {
	if a.cancelling != "" {
		return true
	}
	if a.job == nil {
		return false
	}
	return !d.catalog.Confinement(a.job).Admits(m.candidate()) || !d.takes(m, a.job) || d.tooOld(m, a) ||
		(d.clock.Known() && d.paused(m, d.memberPauses(time.Time{})))
}

// aboutAttempt is a member's message about an attempt.
type aboutAttempt interface {
	GetMember() string
	GetAdmission() uint64
	GetAttempt() *orrerypb.AttemptRef
}

// current returns the attempt that a member's message is about, if it is assigned to that
// member.
func (d *Dispatcher) current(m aboutAttempt) *attempt {
	id, fence := wire.ToAttempt(m.GetAttempt())
	if a := d.attempts[fence]; a != nil && a.id == id && a.member == m.GetMember() && a.admission == m.GetAdmission() {
		return a
	}
	return nil
}
