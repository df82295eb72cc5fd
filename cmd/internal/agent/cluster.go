package agent

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
)

// knowCluster records the id of this server's cluster, and tells the others. A server whose log was emptied has none. If
// an earlier release has started the cluster, the one that its leader gave it counts until the log has one.
func (m *member) knowCluster() {
	was := m.memo.get().Cluster
	of := m.raft.Cluster()
	if of == "" && m.raft.Bootstrapped() {
		of = was
	}
	if of == was {
		return
	}
	m.note("traces have another id after a restart", func(n *noted) { n.Cluster = of })
	m.gossip.SetCluster(of)
}

// logs reports whether a member is a server in the log.
func (m *member) logs(name string) bool {
	return slices.ContainsFunc(m.raft.Peers(), func(p raftlog.Peer) bool { return p.Node == name })
}

// retired reports whether a member runs as an agent although the log has it as a server.
func (m *member) retired(info gossip.Info) bool {
	return m.raft != nil && !info.Server && info.Status == actors.MemberAlive && m.logs(info.Name)
}

// An agent without a log belongs to the cluster of the first leader that it hears of. Its servers may begin anew with
// empty data directories. That is another cluster: it counts terms, fences and executions from the start, so nothing that
// the agent remembers is true in it. Then the agent ends what it runs for the old one, and begins a new life.

// errMoved ends a life of an agent that is to begin another one at once.
var errMoved = errors.New("the servers belong to another cluster")

// lostFor is how long the servers of an agent's cluster must have been away before it moves to another one, unless they
// themselves belong to that: longer than a restart takes, as it ends what the agent runs.
const lostFor = time.Minute

// nextCluster returns the id of the cluster that an agent should belong to. away is how long no server of its own was
// alive.
func nextCluster(own string, members []gossip.Info, away time.Duration) string {
	next, listed := "", false
	for _, m := range members {
		switch {
		case m.Cluster == "" || m.Status == actors.MemberLeft:
		case m.Cluster == own:
			listed = true
		case m.Status == actors.MemberAlive && next == "":
			next = m.Cluster
		}
	}
	if next == "" || listed && away < lostFor {
		return own
	}
	return next
}

// serves reports whether a server of a cluster is alive.
func serves(cluster string, members []gossip.Info) bool {
	for _, m := range members {
		if m.Cluster == cluster && m.Status == actors.MemberAlive {
			return true
		}
	}
	return false
}

// continues reports whether a cluster is another one after a recovery from a lost quorum.
func continues(before, after string) bool {
	origin, _, _ := strings.Cut(before, "-")
	same, _, _ := strings.Cut(after, "-")
	return origin == same
}

// followCluster finds out which cluster an agent belongs to.
func (m *member) followCluster() {
	own, members := m.memo.get().Cluster, m.gossip.Members()
	if own == "" {
		leader, _ := m.gossip.Member(m.leader.get())
		m.belongTo(leader.Cluster)
		return
	}
	if serves(own, members) {
		m.served = time.Now()
	}
	switch next := nextCluster(own, members, time.Since(m.served)); {
	case next == own:
	case continues(own, next):
		m.belongTo(next)
	default:
		m.next = next
		m.fail(errMoved)
	}
}

func (m *member) belongTo(cluster string) {
	m.note("after a restart this agent follows any cluster", func(n *noted) { n.Cluster = cluster })
}

// move ends what an agent does for a cluster that is gone.
func (m *member) move() {
	m.log.Warn("the servers belong to another cluster now: this agent joins that, and ends what it runs for the old one",
		"attempts", m.executor.Count(), "was", m.memo.get().Cluster, "is", m.next)
	m.endAttempts()
	m.executor.ForgetEnded()
	m.belongTo(m.next)
}
