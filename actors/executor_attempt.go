package actors

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// runAttempt starts an attempt, or repeats the answer for a known one. It ignores other
// sessions: the leader repeats the message once both agree on a session.
func (x *Executor) runAttempt(m *orrerypb.RunAttempt) {
	_, fence := wire.ToAttempt(m.GetAttempt())
	if h := x.attempts[fence]; h != nil {
		x.runAgain(h)
		return
	}
	if x.isOver(fence) && !x.env.Knob(KnobIgnoreFence) {
		x.answerOver(m.GetAttempt())
		return
	}
	if m.GetIncarnation() != x.env.Incarnation() && !x.env.Knob(KnobIgnoreIncarnation) {
		x.env.Emit(ProbeForeignIncarnation)
		x.refuseForeign(m.GetAttempt(), m.GetIncarnation())
		return
	}
	if !x.mayStart(m) {
		x.env.Emit(ProbeStartWithoutLease)
		return
	}
	if !x.canAccept(m.GetExecutor()) || !x.inScope(m) {
		x.bar(m.GetAttempt(), execution.ReasonRefused)
		return
	}
	x.start(m)
}

// refuseForeign refuses an attempt that was assigned to another incarnation and that the supervisor
// does not have. It never started if the supervisor has outlived that incarnation; otherwise it may have.
func (x *Executor) refuseForeign(ref *orrerypb.AttemptRef, incarnation uint64) {
	if slices.Contains(x.boot.Former, incarnation) {
		x.refuse(ref, execution.ReasonRefused)
	} else {
		x.refuse(ref, execution.ReasonRestarted)
	}
}

// runAgain answers for a held attempt.
func (x *Executor) runAgain(h *held) {
	x.env.Emit(ProbeToldToRunAgain)
	if h.ended {
		x.reportDone(h)
	} else {
		x.reportStarted(h)
	}
}

// isOver reports whether a fence that is not held is over.
func (x *Executor) isOver(fence execution.Fence) bool {
	_, remembered := x.over[fence]
	return remembered || fence < x.floor
}

// answerOver replies that a fence is over. Unless the fence is barred, the state once had the
// attempt's result, so the leader only asks again after an older state was restored.
func (x *Executor) answerOver(ref *orrerypb.AttemptRef) {
	x.env.Emit(ProbeFenceOver)
	if how, remembered := x.over[execution.Fence(ref.GetFence())]; remembered && how == barred {
		x.refuse(ref, execution.ReasonRefused)
	} else {
		x.refuse(ref, execution.ReasonRestarted)
	}
}

// canAccept reports whether the member can accept another attempt for an executor.
func (x *Executor) canAccept(executor string) bool {
	return x.offers(executor) && (x.boot.Slots == 0 || x.busy < overload*queue.SlotCost*x.boot.Slots)
}

func (x *Executor) offers(executor string) bool {
	return x.boot.Executors == nil || slices.Contains(x.boot.Executors, executor)
}

func (x *Executor) costOf(h *held) int {
	return actor.ChargedCost(job.CostOf(h.run.GetExecutor()), x.boot.DenseCalls)
}

// admits reports whether a scope lets its jobs run on this member.
func (x *Executor) admits(c *orrerypb.Confinement) bool {
	return wire.ToConfinement(c).Admits(placement.Candidate{Tags: x.boot.Tags, RunAs: x.boot.RunAs})
}

// expectCalls passes on the calls of a burst that this member would accept.
func (x *Executor) expectCalls(m *orrerypb.ExpectCalls) {
	calls := slices.DeleteFunc(slices.Clone(m.GetCalls()), func(c *orrerypb.ExpectedCalls) bool {
		return !x.offers(c.GetExecutor()) || !x.admits(c.GetConfinement())
	})
	if len(calls) > 0 {
		x.env.Emit(CallsExpected{In: time.Duration(m.GetInNs()), Calls: calls})
	}
}

// inScope reports whether the scope of an attempt admits this member. The scope admitted it when the attempt
// was placed, but the scope or the member's tags may have changed since.
func (x *Executor) inScope(m *orrerypb.RunAttempt) bool {
	if x.admits(m.GetConfinement()) {
		return true
	}
	x.env.Emit(ProbeOutsideScope)
	return x.env.Knob(KnobStartOutsideScope)
}

// start passes an attempt to the supervisor.
func (x *Executor) start(m *orrerypb.RunAttempt) {
	id, fence := wire.ToAttempt(m.GetAttempt())
	h := &held{run: m, leased: m.GetExclusive() && m.GetRestartable()}
	x.attempts[fence] = h
	x.busy += x.costOf(h)
	x.sup.Start(StartProcess{
		Run:     m,
		Leased:  h.leased,
		Timeout: time.Duration(m.GetTimeoutNs()),
		Grace:   time.Duration(m.GetKillGraceNs()),
	})
	x.env.Emit(AttemptBegun{id, fence, m.GetJob()})
	x.reportStarted(h)
}

// cancelAttempt ends an attempt, or ensures that it never starts if its RunAttempt is still on
// the way.
func (x *Executor) cancelAttempt(m *orrerypb.CancelAttempt) {
	_, fence := wire.ToAttempt(m.GetAttempt())
	h := x.attempts[fence]
	switch {
	case h == nil && x.isOver(fence):
		x.answerOver(m.GetAttempt())
	case h == nil && m.GetIncarnation() != 0 && m.GetIncarnation() != x.env.Incarnation():
		x.refuseForeign(m.GetAttempt(), m.GetIncarnation())
	case h == nil:
		x.env.Emit(ProbeCancelBeforeRun)
		x.bar(m.GetAttempt(), execution.Reason(m.GetReason()))
	case h.ended:
		x.reportDone(h)
	case !h.ending:
		h.ending = true
		x.sup.End(fence, execution.Reason(m.GetReason()))
	}
}

// bar ensures that a fence never starts here, and reports that.
func (x *Executor) bar(ref *orrerypb.AttemptRef, reason execution.Reason) {
	x.over[execution.Fence(ref.GetFence())] = barred
	x.refuse(ref, reason)
}

func (x *Executor) refuse(ref *orrerypb.AttemptRef, reason execution.Reason) {
	x.send(&orrerypb.AttemptRefused{
		Term: x.term, Attempt: ref, Member: x.env.Self(), Incarnation: x.env.Incarnation(), Reason: string(reason),
	})
}

// updateAttempt records whether another start could happen elsewhere, after an edit. The leader
// repeats the message while the attempt runs, so an unknown attempt can be ignored.
func (x *Executor) updateAttempt(m *orrerypb.UpdateAttempt) {
	_, fence := wire.ToAttempt(m.GetAttempt())
	h := x.attempts[fence]
	if h == nil {
		return
	}
	h.leased = h.run.GetExclusive() && m.GetRestartable()
	if !h.ended {
		x.sup.SetLeased(fence, h.leased)
	}
}

// processStarted only matters for a start that the previous agent requested and that was still
// pending when this one booted: the attempt has since been declared over.
func (x *Executor) processStarted(fence execution.Fence) {
	if h := x.attempts[fence]; h == nil || h.ended {
		x.sup.End(fence, execution.ReasonRestarted)
	}
}

func (x *Executor) processEnded(m ProcessEnded) {
	h := x.attempts[m.Fence]
	if h == nil {
		x.sup.Forget(m.Fence) // its result is in the state: an earlier Forget was lost in a crash
		return
	}
	if h.ended {
		return
	}
	id, _ := wire.ToAttempt(h.run.GetAttempt())
	h.ended = true
	h.fresh = true
	h.result = m.Result
	x.busy -= x.costOf(h)
	x.env.Emit(AttemptEnded{id, m.Fence, h.run.GetJob(), m.Result})
	// The leader must learn of the sickness before it places the attempt again. After End, the reason refused may be
	// the leader's own, such as for a member in a pause, and says nothing about the machine.
	if isRefusal(m.Result) && !h.ending {
		x.noteRefusal(m.Result)
	}
	x.reportDone(h)
	if x.leader != x.env.Self() {
		x.resends.Begin(x.env, m.Fence)
	}
}

// acknowledged forgets a result that is in the state. Only the fence is remembered.
func (x *Executor) acknowledged(fence execution.Fence) {
	if h := x.attempts[fence]; h != nil && h.ended {
		x.forget(fence)
	}
}

func (x *Executor) forget(fence execution.Fence) {
	delete(x.attempts, fence)
	x.sup.Forget(fence)
	if fence >= x.floor {
		x.over[fence] = acked
	}
}

func (x *Executor) reportStarted(h *held) {
	x.send(&orrerypb.AttemptStarted{
		Term: x.term, Attempt: h.run.GetAttempt(), Member: x.env.Self(), Incarnation: x.env.Incarnation(),
	})
}

func (x *Executor) reportDone(h *held) {
	if x.leader == "" {
		return
	}
	if h.reported {
		x.env.Emit(ProbeResultRepeated)
	}
	h.reported = true
	result, refused := h.result, isRefusal(h.result)
	if refused {
		result = x.asFailedStart(result)
	}
	x.send(&orrerypb.AttemptDone{
		Member:      x.env.Self(),
		Incarnation: x.env.Incarnation(),
		Attempt:     h.run.GetAttempt(),
		Result:      wire.FromResult(result),
		Refused:     refused,
	})
	if x.env.Knob(KnobDropResult) {
		x.forget(execution.Fence(h.run.GetAttempt().GetFence()))
	}
}

// recover takes over the processes that were passed to the supervisor before.
func (x *Executor) recover() {
	for _, p := range x.boot.Processes {
		x.env.Emit(ProbeProcessFound)
		h := &held{run: p.Run}
		if p.Ended != nil {
			h.ended, h.result = true, *p.Ended
		} else {
			x.busy += x.costOf(h)
		}
		x.attempts[execution.Fence(p.Run.GetAttempt().GetFence())] = h
	}
	x.boot.Processes = nil
}

// resendResult repeats an AttemptDone before the next heartbeat, unless the leader has acknowledged it.
func (x *Executor) resendResult(t actor.Resend) {
	h := x.attempts[t.Fence()]
	answered := h == nil || !h.ended
	x.resends.Fired(x.env, t, answered)
	if !answered {
		x.reportDone(h)
	}
}
