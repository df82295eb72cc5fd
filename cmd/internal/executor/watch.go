package executor

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
)

// A supervisor that does not answer may hang for good, or only be short of processor time or memory. The agent cannot
// tell which, and killing a supervisor kills all of its jobs. So silence alone only makes the member sick. The agent
// kills a silent supervisor if a lease has expired, or if no attempt is left that may still run.

// process is the agent's access to a supervisor that does not answer.
type process interface {
	kill(pid int) error
	killJobs(pid int, fences []execution.Fence) (killed, exited []execution.Fence)
	recorded() (attempts map[execution.Fence]*supervisorpb.Held, pid int) // see supervisor.Recorded
}

// pingInterval is the interval of pings to a supervisor with attempts. A leased attempt must end
// LeaseMargin before the leader's deadline: enough to notice a dead supervisor.
const pingInterval = job.LeaseMargin / 4

// watch watches the peer's supervisors until stop is called. The lease has a goroutine of its own, because the other
// checks may block on the disk.
func (p *peer) watch() (stop func()) {
	ctx, cancel := context.WithCancel(p.c.ctx)
	var watchers sync.WaitGroup
	repeat := func(check func()) {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pingInterval):
				check()
			}
		}
	}
	checkHealth := func() {
		p.c.reportHealth()
		p.refuseUnsent()
		if p.process != nil && p.silence() >= health.Stall {
			p.withdrawStarts()
			p.killOverdue()
			p.replaceIfUseless()
		}
	}
	watchers.Go(func() { repeat(p.guardLease) })
	watchers.Go(func() { repeat(checkHealth) })
	return func() {
		cancel()
		watchers.Wait()
	}
}

// silence returns how long the supervisor has owed an answer. It counts pings instead of reading a clock, so that time
// in which the agent itself did not run is not held against the supervisor.
func (p *peer) silence() time.Duration {
	return time.Duration(max(0, p.unanswered.Load()-1)) * pingInterval
}

// setConnection notes the connection to the current supervisor. If there is none, err may say why.
func (p *peer) setConnection(conn *connection, err error) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	p.current = conn
	p.failure = ""
	if err != nil {
		p.failure = cmp.Or(task.MachineCause(err), "the supervisor cannot be started")
	}
	if conn != nil {
		p.unanswered.Store(0)
	}
}

// guardLease pings a supervisor that has attempts, and kills it if it is silent although the lease of one has expired.
func (p *peer) guardLease() {
	p.c.mu.Lock()
	conn := p.current
	if conn == nil || (conn.protocol >= supervisor.ProtocolPings && (p.count() > 0 || p.owesPong.Load())) {
		p.owesPong.Store(true)
		p.unanswered.Add(1)
		p.sendPing = true
		p.notify()
	}
	p.c.mu.Unlock()
	if conn != nil && p.process != nil && p.silence() >= 2*pingInterval && p.leaseExpired() {
		p.kill(conn, "a lease has expired")
	}
}

// leaseExpired reports whether the lease should have ended an attempt whose end was not reported.
func (p *peer) leaseExpired() bool {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	if p.c.boot() < p.c.lease {
		return false
	}
	if p.c.lease == 0 && p.current != nil && time.Since(p.current.unansweredSince) < p.c.cfg.HangTimeout {
		return false // the lease of the previous agent is unknown, and this agent needs time to get one
	}
	for _, a := range p.attempts {
		if a.running && a.leased {
			return true
		}
	}
	return false
}

// reportHealth sends the health of the member's supervisors to the Executor, if that health has changed. The trouble of
// the supervisor that gets new attempts comes first.
func (c *Client) reportHealth() {
	c.healthMu.Lock()
	defer c.healthMu.Unlock()
	c.mu.Lock()
	state := c.own().health()
	for _, p := range c.peers {
		state = cmp.Or(state, p.health())
	}
	c.mu.Unlock()
	if state != c.reported {
		c.reported = state
		c.deliver(message.HealthObserved{Source: health.Supervisor, State: state})
	}
}

// health returns the trouble of the peer's supervisor. A retiring supervisor starts nothing, but its silence counts
// too: otherwise a restart of the agent would hide jobs that nobody manages. mu must be held.
func (p *peer) health() health.State {
	silent := p.silence() >= health.Stall
	switch {
	case p.retiring && silent && p.current != nil:
		return health.State{Trouble: health.EarlierHangs, Cause: fmt.Sprint("process ", p.current.pid)}
	case p.retiring:
	case p.failure != "":
		return health.State{Trouble: health.StartsFail, Cause: p.failure}
	case silent:
		return health.State{Trouble: health.StartsHang}
	}
	return health.State{}
}

// refuseUnsent gives up the attempts that wait for a sick supervisor to be started, or to read from its socket.
func (p *peer) refuseUnsent() {
	var ends []*supervisorpb.Held
	p.c.mu.Lock()
	state := p.health()
	if p.retiring || !state.IsSick() {
		p.c.mu.Unlock()
		return
	}
	cause := cmp.Or(state.Cause, supervisor.ErrSilent.Error())
	for _, a := range p.attempts {
		if a.ordered && a.start != nil && (p.current == nil || a.isStalled()) {
			ends = append(ends, a.neverBegun(cause))
			*a = attempt{run: a.run, reported: true, queued: a.queued}
		}
	}
	p.c.mu.Unlock()
	for _, h := range ends {
		p.ended(h)
	}
}

// replaceIfUseless kills a supervisor that has been silent for HangTimeout, if that costs no work: each of its attempts
// is unsent, withdrawn or overdue. An attempt whose command has exited by itself is not overdue: without the
// supervisor, its result would be lost, and a retry would repeat its work.
func (p *peer) replaceIfUseless() {
	p.c.mu.Lock()
	conn := p.current
	p.c.mu.Unlock()
	if conn == nil || p.silence() < p.c.cfg.HangTimeout {
		return
	}
	needed := false
	p.c.mu.Lock()
	for _, a := range p.attempts {
		if a.running && a.start == nil && (!a.killTried || a.exited) {
			needed = true
		}
	}
	p.c.mu.Unlock()
	if !needed {
		p.kill(conn, "none of its attempts may still run")
	}
}

// limit notes the timeout of an attempt that starts now or has started; 0 is none.
func (a *attempt) limit(timeout, grace time.Duration) {
	a.timeout, a.grace = timeout, grace
	if timeout > 0 && a.end == "" {
		a.overdueAt = time.Now().Add(timeout).Add(grace)
	}
}

// stop notes that the attempt must end within its grace.
func (a *attempt) stop(reason execution.Reason) {
	a.end = reason
	by := time.Now().Add(a.grace)
	if a.overdueAt.IsZero() || by.Before(a.overdueAt) {
		a.overdueAt = by
	}
}

func (a *attempt) isOverdue() bool { return !a.overdueAt.IsZero() && time.Now().After(a.overdueAt) }

// kill kills the supervisor of conn and its attempts. It logs afterwards, since the log may be on a hanging disk.
func (p *peer) kill(conn *connection, why string) {
	silent := p.silence()
	if err := p.process.kill(conn.pid); err != nil {
		p.c.cfg.Log.Error("cannot kill the supervisor", "dir", p.c.cfg.Dir, "error", err)
		return
	}
	conn.Close()
	p.c.cfg.Log.Error("supervisor is not responding: killing it and its attempts",
		"dir", p.c.cfg.Dir, "silent", silent, "why", why)
}
