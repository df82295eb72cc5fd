package executor

import (
	"cmp"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// A supervisor is silent while it does not answer the agent's pings, for example because it is suspended. The agent
// then does two things itself. It withdraws the attempts that the supervisor has received but not begun, so that the
// leader can place them again. And it kills the overdue attempts: those that still run although their timeout, or an
// order to end them, is older than the grace period.
//
// A supervisor begins attempts only while it has a permit, which the agent renews and which soon expires.
// supervisor/permit.go explains why a withdrawn attempt therefore never begins.

// permitFor is how long a permit lasts. It is shorter than health.Stall, so that the last permit has expired by the
// time the supervisor's silence makes the member count as sick.
const permitFor = health.Stall - 2*pingInterval

// nextPermit returns the permit to send before further orders, and records it as sent. The permit also lists the
// attempts that were withdrawn since the previous one. The result is nil if the supervisor's release has no permits, or
// if there are no withdrawals and no renewal is due. The first permit of a connection is always due; later ones are not
// while the current permit is recent or the supervisor is silent. mu must be held.
func (p *peer) nextPermit(conn *connection) *supervisorpb.Permit {
	if conn.protocol < supervisor.ProtocolPermits {
		return nil
	}
	until := p.c.boot() + permitFor
	renew := !conn.permitted || (p.silence() < 2*pingInterval && until-p.permit > pingInterval/2)
	if !renew && len(p.withdrawn) == 0 {
		return nil
	}
	if renew {
		p.permit = until
	}
	permit := &supervisorpb.Permit{UntilBootNs: int64(p.permit), Withdrawn: p.withdrawn}
	p.withdrawn = nil
	conn.permitted = true
	return permit
}

// isStalled reports whether the attempt has waited so long to begin that the agent should refuse it, so that the leader
// places it again. The agent waits first because the leader places a refused attempt only a few times: with immediate
// refusals, a short silence would fail a job that can run on no other member.
func (a *attempt) isStalled() bool {
	return a.ordered && !a.recorded && time.Since(a.orderedAt) >= health.Stall
}

// withdrawStarts withdraws the stalled attempts that a silent supervisor has received but not begun, and reports them
// to the Executor as ended: see [attempt.neverBegun]. It does nothing until the supervisor's last permit has expired,
// or if the journal may lack the record of a start.
func (p *peer) withdrawStarts() {
	var stalled []execution.Fence
	p.c.mu.Lock()
	conn, permit := p.current, p.permit
	for fence, a := range p.attempts {
		if a.start == nil && a.isStalled() {
			stalled = append(stalled, fence)
		}
	}
	p.c.mu.Unlock()
	if len(stalled) == 0 || conn == nil || p.c.boot() < permit {
		return
	}
	recorded, pid := p.process.recorded()
	if pid != conn.pid || !p.recordsAllStarts(conn) {
		return
	}
	for _, h := range p.withdrawUnrecorded(stalled, recorded, conn, permit) {
		r := wire.ToResult(h.GetEnded())
		p.c.runProcessors(h.GetRun(), r)
		p.c.deliver(actors.ProcessEnded{Fence: supervisor.FenceOf(h), Result: r})
	}
}

// withdrawUnrecorded marks as withdrawn the stalled attempts that are missing from recorded, the content of the
// journal, and returns a result for each of them. conn and permit are the connection and the permit's expiry from
// before the journal was read. If either has changed, an attempt may have begun since, and nothing is withdrawn.
func (p *peer) withdrawUnrecorded(
	stalled []execution.Fence, recorded map[execution.Fence]*supervisorpb.Held, conn *connection, permit time.Duration,
) (ends []*supervisorpb.Held) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	if p.current != conn || p.permit != permit {
		return nil
	}
	for _, fence := range stalled {
		a := p.attempts[fence]
		switch {
		case a == nil || !a.ordered: // it has ended meanwhile
		case recorded[fence] != nil:
			a.recorded = true
		default:
			ends = append(ends, a.neverBegun(supervisor.ErrSilent.Error()))
			*a = attempt{run: a.run, reported: true, withdrawn: true, queued: a.queued}
			p.withdrawn = append(p.withdrawn, uint64(fence))
		}
	}
	p.notify()
	return ends
}

// killOverdue sends KILL to the attempts that a silent supervisor should have killed by now, and records the reason in
// killedFor. It sends no TERM, because the supervisor would take a clean exit for a success. killOverdue does not
// report the attempts as ended. That happens only when this supervisor or the next has killed the rest of their
// cgroups, so that no retry runs beside a process that has left its process group.
func (p *peer) killOverdue() {
	p.killing.Lock()
	defer p.killing.Unlock()
	var overdue []execution.Fence
	p.c.mu.Lock()
	conn := p.current
	for fence, a := range p.attempts {
		if a.running && a.isOverdue() && !a.killTried {
			a.killTried = true
			overdue = append(overdue, fence)
		}
	}
	p.c.mu.Unlock()
	if conn == nil || len(overdue) == 0 {
		return
	}
	killed, exited := p.process.killJobs(conn.pid, overdue)
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	for _, fence := range killed {
		if a := p.attempts[fence]; a != nil {
			a.killedFor = cmp.Or(a.end, execution.ReasonTimeout)
		}
	}
	for _, fence := range exited {
		if a := p.attempts[fence]; a != nil {
			a.exited = true
		}
	}
}

// awaitKill waits for a running call of killOverdue, if killOverdue has picked the attempt with this fence. Afterwards,
// the attempt's killedFor shows whether the agent has killed it.
func (p *peer) awaitKill(fence execution.Fence) {
	p.c.mu.Lock()
	a := p.attempts[fence]
	tried := a != nil && a.killTried
	p.c.mu.Unlock()
	if tried {
		p.killing.Lock()
		defer p.killing.Unlock()
	}
}

// reconcile updates the peer's attempts when a silent supervisor finally answers the Hello. Until then, the agent has
// relied on conn.found, which it read from the supervisor's journal. listed has the attempts that the supervisor really
// holds.
//
// An attempt that was running according to the journal, but is not listed, is added to listed as lost. For a listed
// attempt that the agent does not know, reconcile schedules the orders to end and forget it. Each attempt in listed
// that has ended is passed to [peer.ended], if the agent considered it running or withdrawn.
func (p *peer) reconcile(conn *connection, listed map[execution.Fence]*supervisorpb.Held) {
	for _, h := range conn.found {
		fence := supervisor.FenceOf(h)
		if h.GetEnded() == nil && listed[fence] == nil {
			listed[fence] = lostNow(h.GetRun())
		}
	}
	var ends []*supervisorpb.Held
	p.c.mu.Lock()
	for fence, h := range listed {
		a := p.attempts[fence]
		if a == nil { // the Executor does not know it, so the leader may run it elsewhere
			a = &attempt{reported: true, withdrawn: true, forget: true, end: execution.ReasonRestarted}
			p.attempts[fence] = a
			p.markDirty(fence)
		}
		if h.GetEnded() != nil && (a.running || a.withdrawn) {
			ends = append(ends, h)
		}
	}
	p.c.mu.Unlock()
	for _, h := range ends {
		p.ended(h)
	}
}
