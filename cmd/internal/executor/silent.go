package executor

import (
	"cmp"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/internal/health"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// While a supervisor is silent, the agent takes back its starts and kills its overdue jobs. supervisor/permit.go
// explains why a start that was taken back never begins.

// permitFor is how long a permit lasts. The last one has expired when the supervisor's silence makes the member sick.
const permitFor = health.Stall - 2*pingInterval

// nextPermit returns the permit that must precede further orders, or nil if the supervisor has a recent one or is
// silent. mu must be held.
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

// isStalled reports whether the attempt has waited so long to begin that it should be placed again. The leader does
// that only a few times, so immediate refusals would fail a job that has no other member during a short silence.
func (a *attempt) isStalled() bool {
	return a.ordered && !a.recorded && time.Since(a.orderedAt) >= health.Stall
}

// withdrawStarts refuses the attempts that a silent supervisor has received and not begun.
func (p *peer) withdrawStarts() {
	var stalled []orrery.Fence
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

// withdrawUnrecorded withdraws the stalled attempts that the journal lacks, and returns their ends. conn and permit are
// from before the journal was read: if either has changed, an attempt may have begun since.
func (p *peer) withdrawUnrecorded(
	stalled []orrery.Fence, recorded map[orrery.Fence]*supervisorpb.Held, conn *connection, permit time.Duration,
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

// killOverdue kills the jobs that a silent supervisor should have killed by now. It sends no TERM, because the
// supervisor would take a clean exit for a success. The ends are reported only when this supervisor or the next has
// killed the rest of their cgroups, so that no retry runs beside a process that has left its group.
func (p *peer) killOverdue() {
	p.killing.Lock()
	defer p.killing.Unlock()
	var overdue []orrery.Fence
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
	killed := p.process.killJobs(conn.pid, overdue)
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	for _, fence := range killed {
		if a := p.attempts[fence]; a != nil {
			a.killedFor = cmp.Or(a.end, orrery.ReasonTimeout)
		}
	}
}

// awaitKill returns when it is known whether killOverdue has killed an attempt.
func (p *peer) awaitKill(fence orrery.Fence) {
	p.c.mu.Lock()
	a := p.attempts[fence]
	tried := a != nil && a.killTried
	p.c.mu.Unlock()
	if tried {
		p.killing.Lock()
		defer p.killing.Unlock()
	}
}

// reconcile compares conn.found, which came from the journal of a silent supervisor, with the attempts that the
// supervisor lists now that it answers.
func (p *peer) reconcile(conn *connection, listed map[orrery.Fence]*supervisorpb.Held) {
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
			a = &attempt{reported: true, withdrawn: true, forget: true, end: orrery.ReasonRestarted}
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
