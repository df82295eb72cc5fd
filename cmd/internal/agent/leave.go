package agent

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
)

// drainTag tells other members that this one gets no new work, and whether it leaves after that, so that they can
// show it.
const (
	drainTag = "drain"
	stays    = "1"
	departs  = "2"
)

// lookEvery is how often a leaving member checks whether its attempts have ended.
const lookEvery = 100 * time.Millisecond

// wantDrained starts or ends a drain, which survives restarts.
func (m *member) wantDrained(yes bool) error {
	err := m.memo.note(func(n *noted) { n.Drains = yes })
	m.tellDrains()
	return err
}

// goOn resumes what an operator requested before a restart.
func (m *member) goOn() {
	switch was := m.memo.get(); {
	case was.Leaves:
		m.wantOut(false)
	case was.Drains:
		m.log.Warn("this member is draining and gets no new work; to undo: orrery member drain --undo " + m.name)
		m.tellDrains()
	}
}

// wantOut makes the member leave as soon as `stop` allows; now ends its attempts first.
func (m *member) wantOut(now bool) {
	m.note("a restart forgets the request to leave", func(n *noted) { n.Leaves = true })
	m.mu.Lock()
	m.hurry = m.hurry || now
	if m.leaving.IsZero() {
		m.leaving = time.Now()
		m.log.Info("this member gets no new work, and leaves the cluster when its attempts have ended", "attempts", m.executor.Count(), "stop", m.cfg.Stop)
	}
	m.mu.Unlock()
	m.tellDrains()
	wake(m.minded)
}

// wantIn cancels a request to leave, and reports whether there was one.
func (m *member) wantIn() bool {
	m.mu.Lock()
	was := !m.leaving.IsZero()
	m.leaving, m.hurry = time.Time{}, false
	m.mu.Unlock()
	m.note("a restart forgets the request to stay", func(n *noted) { n.Leaves = false })
	m.tellDrains()
	wake(m.minded)
	return was
}

// drains reports whether the member should get no new work.
func (m *member) drains() bool {
	n := m.memo.get()
	return n.Drains || n.Leaves
}

// tellDrains informs the leader and all other members.
func (m *member) tellDrains() {
	yes, tag := m.drains(), ""
	switch {
	case m.memo.get().Leaves:
		tag = departs
	case yes:
		tag = stays
	default:
		m.drained.Store(false)
	}
	m.gossip.SetInternal(drainTag, tag)
	m.host.Post(actors.ExecutorName, actors.Drain{Undo: !yes})
}

// mayLeave reports whether a leaving member need not wait for its attempts any longer: its
// leader knows that it drains and has all results, or `stop` allows it.
func (m *member) mayLeave() bool {
	m.mu.Lock()
	hurry, since := m.hurry, time.Since(m.leaving)
	m.mu.Unlock()
	if hurry || m.cfg.Stop == "end" || m.cfg.Stop == "wait" && since > m.cfg.StopTimeout {
		return true
	}
	return farewell{since, m.leader.get(), m.drained.Load(), m.executor.Count(), m.executor.Held()}.over()
}

// farewell is how far a member is that leaves.
type farewell struct {
	since   time.Duration // it was told to
	leader  string        // "": none is known
	drained bool          // the leader knows
	runs    int           // attempts
	held    int           // results that the leader does not have
}

func (f farewell) over() bool {
	return f.runs == 0 && (f.drained && f.held == 0 || f.leader == "" && f.since > drainTakes)
}

// leave leaves the cluster for good, until the member is told to join again.
func (m *member) leave() {
	m.log.Info("leaving the cluster")
	m.drain()
	m.endAttempts()
	m.handOver()
	m.gossip.Leave()
	if m.raft != nil && !m.alone() {
		m.await("removal from the log", handoverTakes, func() bool { return !m.votes() })
	}
	m.note("after a restart this member leaves again", func(n *noted) {
		*n = noted{Name: n.Name, Cluster: n.Cluster, Left: time.Now().UTC().Truncate(time.Second)}
	})
	m.log.Info("this member has left the cluster; to bring it back: orrery member join")
}

// drainTakes is how long a stopping member waits until the leader knows: a round trip, and
// possibly an election.
const drainTakes = 3 * time.Second

// drain stops new attempts for this member, and waits until the leader knows. A member that
// never knew a leader has no attempts.
func (m *member) drain() {
	m.host.Post(actors.ExecutorName, actors.Drain{})
	if m.leader.never() {
		return
	}
	for end := time.Now().Add(drainTakes); !m.drained.Load(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			m.log.Warn("no leader knows that this member is stopping: attempts it is still given are lost")
			return
		}
	}
}

// endAttempts ends all attempts on this member and waits for them.
func (m *member) endAttempts() {
	m.await("attempts to end", m.cfg.StopTimeout, func() bool {
		m.executor.EndAll(orrery.ReasonShutdown)
		return m.executor.Count() == 0
	})
}
