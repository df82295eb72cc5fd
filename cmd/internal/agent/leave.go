package agent

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// drainTag is a gossip tag of members that get no new work. Its value says what the member does
// once its attempts have ended.
const (
	drainTag    = "drain"
	tagDraining = "1"
	tagLeaving  = "2"
	tagStopping = "3"
)

// leavePollInterval is how often a leaving member checks whether its attempts have ended.
const leavePollInterval = 100 * time.Millisecond

// setDrain starts or ends a drain, which survives restarts.
func (m *member) setDrain(yes bool) error {
	err := m.file.update(func(n *memberState) { n.Drains = yes })
	m.announceDrain()
	return err
}

// resumeRequests resumes what an operator requested before a restart.
func (m *member) resumeRequests() {
	switch was := m.file.get(); {
	case was.Leaves:
		m.requestLeave(false)
	case was.Drains:
		m.log.Warn("this member is draining and gets no new work; to undo: orrery member drain --undo " + m.name)
		m.announceDrain()
	}
}

// requestLeave makes the member leave as soon as `stop` allows. With now, its attempts are ended.
func (m *member) requestLeave(now bool) {
	m.save("a restart forgets the request to leave", func(n *memberState) { n.Leaves = true })
	m.mu.Lock()
	m.leaveNow = m.leaveNow || now
	if m.leaving.IsZero() {
		m.leaving = time.Now()
		m.log.Info("this member gets no new work and will leave the cluster when its attempts have ended",
			"attempts", m.executor.Count(), "stop", m.cfg.Stop)
	}
	m.mu.Unlock()
	m.announceDrain()
	wake(m.leaveChanged)
}

// cancelLeave cancels a request to leave, and reports whether there was one.
func (m *member) cancelLeave() bool {
	m.mu.Lock()
	was := !m.leaving.IsZero()
	m.leaving = time.Time{}
	m.leaveNow = false
	m.mu.Unlock()
	m.save("a restart forgets the request to stay", func(n *memberState) { n.Leaves = false })
	m.announceDrain()
	wake(m.leaveChanged)
	return was
}

// isDraining reports whether the member should get no new work.
func (m *member) isDraining() bool {
	n := m.file.get()
	return n.Drains || n.Leaves
}

// announceDrain sends the drain state to the leader and all other members.
func (m *member) announceDrain() {
	yes, tag := m.isDraining(), ""
	switch {
	case m.file.get().Leaves:
		tag = tagLeaving
	case yes:
		tag = tagDraining
	default:
		m.drained.Store(false)
	}
	m.peers.setDrainTag(tag)
	m.host.Post(actors.ExecutorName, actors.Drain{Undo: !yes})
}

// mayLeave reports whether a leaving member can stop waiting for its attempts: its leader knows
// that it drains and has all results, and the archive has their output; or `stop` allows it.
func (m *member) mayLeave() bool {
	m.mu.Lock()
	now := m.leaveNow
	asked := m.leaving
	since := time.Since(m.leaving)
	m.mu.Unlock()
	if now || m.cfg.Stop == "end" || (m.cfg.Stop == "wait" && since > m.cfg.StopTimeout) {
		return true
	}
	progress := leaveProgress{since, m.leader.get(), m.drained.Load(), m.executor.Count(), m.executor.Held()}
	if !progress.done() {
		return false
	}
	return m.mayLeaveOutput(asked)
}

// leaveProgress is the state of a leaving member.
type leaveProgress struct {
	since   time.Duration // since the request
	leader  string        // "": none is known
	drained bool          // the leader has confirmed the drain
	running int           // running attempts
	held    int           // results that the leader has not confirmed
}

func (f leaveProgress) done() bool {
	return f.running == 0 && ((f.drained && f.held == 0) || (f.leader == "" && f.since > drainTimeout))
}

// leave leaves the cluster until an operator makes the member join again.
func (m *member) leave() {
	m.log.Info("leaving the cluster")
	m.drain()
	m.endAttempts()
	m.awaitOutput(lastOutputTimeout)
	m.kind.handOver()
	m.kind.depart()
	m.save("after a restart this member will leave again", func(n *memberState) {
		*n = memberState{
			Name:      n.Name,
			Cluster:   n.Cluster,
			Admission: n.Admission,
			Told:      n.Told, // it resolves those alerts if it joins again
			Left:      time.Now().UTC().Truncate(time.Second),
		}
	})
	m.log.Info("this member has left the cluster; to bring it back: orrery member join")
}

// drainTimeout is how long a stopping member waits until the leader knows: a round trip, and
// possibly an election.
const drainTimeout = 3 * time.Second

// drain stops new attempts for this member, and waits until the leader knows. A member that
// never knew a leader has no attempts.
func (m *member) drain() {
	m.host.Post(actors.ExecutorName, actors.Drain{})
	if m.leader.neverKnown() {
		return
	}
	for end := time.Now().Add(drainTimeout); !m.drained.Load(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			m.log.Warn(
				"no leader confirmed that this member is stopping: attempts that are still assigned to it will be lost",
			)
			return
		}
	}
}

// endAttempts ends all attempts on this member and waits for them.
func (m *member) endAttempts() {
	m.await("attempts to end", m.cfg.StopTimeout, func() bool {
		m.executor.EndAll(execution.ReasonShutdown)
		return m.executor.Count() == 0
	})
}
