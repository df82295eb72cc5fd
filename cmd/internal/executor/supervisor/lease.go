package supervisor

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
)

// leaseCheckInterval is the maximum interval between checks of the lease: timers stop while the machine
// sleeps, but the lease does not.
const leaseCheckInterval = 500 * time.Millisecond

// leaseCatchUp is how long a supervisor that has stood still, as under SIGSTOP or in swap, reads orders before it judges
// the lease. The agent may have renewed the lease all along, and those renewals wait in the socket. If the lease has
// really expired, a running agent has already killed the silent supervisor.
const leaseCatchUp = leaseCheckInterval

// leaseExpired reports whether the lease no longer allows p to run, as TERM would be due.
func (s *Supervisor) leaseExpired(p *process) bool {
	return p.leased && s.boot() >= s.leaseEnd-p.grace
}

// setLease sets the time by which all leased processes must have ended. The latest call counts,
// whether earlier or later; a TERM already sent cannot be undone.
func (s *Supervisor) setLease(until time.Duration) {
	earlier := until < s.leaseEnd || s.leaseEnd == 0
	s.leaseEnd = until
	for _, fence := range s.fences() {
		p := s.processes[fence]
		if !p.leased {
			continue
		}
		s.recordChange(p)
		if earlier { // the existing checks will notice an extension
			s.enforceLease(p)
		}
	}
}

// setLeased changes whether the lease ends a process.
func (s *Supervisor) setLeased(fence execution.Fence, leased bool) {
	if p := s.processes[fence]; p != nil && p.leased != leased {
		p.leased = leased
		s.recordChange(p)
		s.enforceLease(p)
	}
}

// enforceLease applies the lease to p: TERM at its grace before the end, and KILL at the end, even if
// another order allowed more time. It schedules the next check.
func (s *Supervisor) enforceLease(p *process) {
	p.stopLeaseTimer()
	if !p.leased || p.step != running {
		return
	}
	if p.remote != nil && s.leaseEnd == 0 { // after a reboot: the next lease, or the leader, decides
		return
	}
	left := s.leaseEnd - s.boot()
	switch {
	case left <= 0:
		s.stop(p, execution.ReasonCutOff)
		p.task.Kill()
		return
	case left <= p.grace:
		s.stop(p, execution.ReasonCutOff)
	default:
		left -= p.grace
	}
	wait := min(left, leaseCheckInterval)
	due := time.Now().Add(wait)
	s.setLeaseTimer(p, wait, func() {
		if time.Since(due) >= health.Stall && s.agent != nil {
			s.setLeaseTimer(p, leaseCatchUp, func() { s.enforceLease(p) })
			return
		}
		s.enforceLease(p)
	})
}

// setLeaseTimer replaces the timer of p's lease with one that calls check, with mu held.
func (s *Supervisor) setLeaseTimer(p *process, wait time.Duration, check func()) {
	p.stopLeaseTimer()
	p.leaseTimer = time.AfterFunc(wait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		check()
	})
}

func (p *process) stopLeaseTimer() {
	if p.leaseTimer != nil {
		p.leaseTimer.Stop()
		p.leaseTimer = nil
	}
}
