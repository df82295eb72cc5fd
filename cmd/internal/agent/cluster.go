package agent

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// syncClusterID records the id of this server's cluster and gossips it. A server whose log was wiped
// has none. If an earlier release bootstrapped the cluster, the id from its leader counts until the
// log has an id.
func (m *clusterMember) syncClusterID() {
	was := m.file.get().Cluster
	id := m.raft.Cluster()
	if id == "" && m.raft.Bootstrapped() {
		id = was
	}
	if id == was {
		return
	}
	m.save("trace ids will change after a restart", func(n *memberState) { n.Cluster = id })
	m.gossip.SetCluster(id)
}

// clusterID asks the log first: a leader starts attempts before syncClusterID has run.
func (m *clusterMember) clusterID() string {
	if m.raft == nil {
		return m.file.get().Cluster
	}
	return cmp.Or(m.raft.Cluster(), m.file.get().Cluster)
}

func (m *remoteWorker) clusterID() string { return m.file.get().Cluster }

// isRaftServer reports whether a member is in the raft configuration.
func (m *clusterMember) isRaftServer(name string) bool {
	return slices.ContainsFunc(m.raft.Peers(), func(p raftlog.Peer) bool { return p.Node == name })
}

// retired reports whether a member runs as an agent although it is still in the raft configuration.
func (m *clusterMember) retired(info gossip.Info) bool {
	return m.raft != nil && !info.Server && info.Status == placement.MemberAlive && m.isRaftServer(info.Name)
}

// An agent without a log belongs to the cluster of the first leader that it sees. If the servers
// bootstrap again with empty data directories, that is another cluster: terms, fences and executions
// count from the start, so the agent's state is invalid there. The agent then ends the attempts of
// the old cluster and restarts as a new incarnation.

// movedError ends an incarnation of the agent and makes Run start the next, in another cluster.
type movedError struct{ cluster string }

func (movedError) Error() string { return "the servers belong to another cluster" }

// moveDelay is how long an agent's servers must be unreachable before the agent moves to another
// cluster. It moves at once if the servers have moved there themselves, or have recovered from a
// lost quorum. It is longer than a restart, as moving ends all attempts.
const moveDelay = time.Minute

// nextCluster returns the id of the cluster that an agent should belong to. away is how long its
// current cluster has had no live server.
func nextCluster(own string, members []gossip.Info, away time.Duration) string {
	next, listed := "", false
	for _, m := range members {
		switch {
		case m.Cluster == "" || m.Status == placement.MemberLeft:
		case m.Cluster == own:
			listed = true
		case m.Status == placement.MemberAlive && isRecoveryOf(own, m.Cluster) && !hasLiveServer(own, members):
			return m.Cluster // no attempt ends, but a delay would let their leases run out
		case m.Status == placement.MemberAlive && next == "":
			next = m.Cluster
		}
	}
	if next == "" || (listed && away < moveDelay) {
		return own
	}
	return next
}

// isRecoveryOf reports whether a recovery of the cluster own may have yielded id. No recovery yields the original id:
// a server that has it was lost, and has returned.
func isRecoveryOf(own, id string) bool {
	return clusterid.SameCluster(own, id) && id != clusterid.Origin(id)
}

// hasLiveServer reports whether a server of a cluster is alive.
func hasLiveServer(cluster string, members []gossip.Info) bool {
	for _, m := range members {
		if m.Cluster == cluster && m.Status == placement.MemberAlive {
			return true
		}
	}
	return false
}

// followCluster determines which cluster an agent belongs to.
func (m *clusterMember) followCluster() {
	own, members := m.file.get().Cluster, m.gossip.Members()
	if own == "" {
		if leader, _ := m.gossip.Member(m.leader.get()); leader.Cluster != "" {
			m.setCluster(leader.Cluster)
		}
		return
	}
	if hasLiveServer(own, members) {
		m.serverSeen = time.Now()
	}
	switch next := nextCluster(own, members, time.Since(m.serverSeen)); {
	case next == own:
	case clusterid.SameCluster(own, next):
		m.setCluster(next)
	default:
		m.fail(movedError{next})
	}
}

func (m *member) setCluster(cluster string) {
	m.save("after a restart this agent will follow any cluster", func(n *memberState) { n.Cluster = cluster })
}

// leaveFormerCluster ends and forgets the attempts of a cluster that is gone.
func (m *member) leaveFormerCluster(next string) {
	m.log.Warn("the servers now belong to another cluster: joining it and ending the attempts of the old one",
		"attempts", m.executor.Count(), "was", m.file.get().Cluster, "is", next)
	m.endAttempts()
	m.executor.ForgetEnded()
	m.discardOutput()
	m.save("this agent may take itself for a removed worker", func(n *memberState) { n.Admission = 0 })
	m.setCluster(next)
}
