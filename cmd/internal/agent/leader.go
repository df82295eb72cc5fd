package agent

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// leaderTracker holds the latest known leader. Later terms take precedence.
type leaderTracker struct {
	mu         sync.Mutex
	term       uint64
	name       string
	since      time.Time // when name last changed
	leaderTerm uint64    // the last term with a known leader
}

// update records a leader, and reports whether it is the first leader known for its term.
func (l *leaderTracker) update(term uint64, name string) (first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if term < l.term {
		return false
	}
	if name != l.name {
		l.since = time.Now()
	}
	l.term = term
	l.name = name
	first = name != "" && term != l.leaderTerm
	if first {
		l.leaderTerm = term
	}
	return first
}

func (l *leaderTracker) get() string {
	name, _ := l.current()
	return name
}

// current returns the leader, and since when it is known.
func (l *leaderTracker) current() (name string, since time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.name, l.since
}

// neverKnown reports whether this member has not known any leader since it started.
func (l *leaderTracker) neverKnown() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.leaderTerm == 0
}

// onLeader handles a report of the current leader.
func (m *member) onLeader(term uint64, name string) {
	if m.leader.update(term, name) {
		m.log.Info("the cluster has a leader", "leader", name, "term", term)
		if name == m.name {
			m.telemetry.Lead()
		}
	}
}

const (
	noLeaderGrace  = 3 * time.Second  // report a missing leader after this time: elections take less
	repeatInterval = 5 * time.Minute  // repeat the report this often
	changeInterval = 10 * time.Second // or this often, if the reason has changed
)

// warnNoLeader logs why the member knows no leader, and again when the reason changes.
func warnNoLeader(ctx context.Context, leader *leaderTracker, reason func() string, log *slog.Logger) {
	tick := time.Tick(time.Second)
	var logged string
	var at time.Time
	for {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		name, since := leader.current()
		grace := noLeaderGrace
		if leader.neverKnown() {
			grace = time.Second
		}
		if name != "" || time.Since(since) < grace {
			logged = ""
			continue
		}
		why := reason()
		quiet := time.Since(at)
		if logged == "" || (why != logged && quiet > changeInterval) || quiet > repeatInterval {
			log.Warn("no leader is known, so no jobs are started",
				"since", since.UTC().Truncate(time.Second), "why", why)
			logged, at = why, time.Now()
		}
	}
}

// bootstrappedTag is a gossip tag of servers whose log belongs to a cluster.
const bootstrappedTag = "b"

// removedTag is a gossip tag of servers that were removed from raft manually and wait for a restart.
const removedTag = "out"

// gossipChanged is called by gossip.
func (m *clusterMember) gossipChanged() { wake(m.membersChanged) }

// wake signals the waiter without blocking.
func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// serversForRaft returns the servers known to gossip, and marks those that raft must not admit yet. A cluster's only
// server admits none while its own attempts may run under a long lease.
func (m *clusterMember) serversForRaft() []raftlog.Server {
	voters := m.raft.Servers()
	servers := m.versions.markUnfit(m.knownServers(), voters, m.name, store.Version)
	if len(voters) == 1 && !m.serversMayJoin.Load() {
		for i := range servers {
			servers[i].Unfit = true
		}
	}
	return servers
}

// reconcile passes the servers known to gossip to raft, on every change and once a second.
func (m *clusterMember) reconcile(ctx context.Context) {
	tick := time.Tick(time.Second)
	removed := false
	reported := map[string]bool{}
	for {
		if m.raft != nil {
			bootstrapped := m.raft.Bootstrapped()
			if bootstrapped {
				m.gossip.SetInternal(bootstrappedTag, "1")
			}
			if !removed && m.raft.Removed() {
				removed = true
				m.gossip.SetInternal(removedTag, "1")
				m.log.Warn("this server was removed from raft manually: it does not vote until it is restarted")
			}
			if bootstrapped || m.gossip.Asked() {
				// Otherwise it might start a second cluster beside the one it should join.
				m.raft.Reconcile(m.serversForRaft())
			}
			m.syncClusterID()
			m.announceServers()
			for _, name := range foreign(m.servers(), m.name) {
				if !reported[name] {
					reported[name] = true
					m.log.Error(
						"ignoring a server of another cluster: to make it join, start it with an empty data-dir, and keep the old one for its jobs",
						"server", name,
					)
				}
			}
		} else {
			m.followCluster()
		}
		select {
		case <-m.membersChanged:
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

func (m *clusterMember) servers() []raftlog.Server {
	var servers []raftlog.Server
	for _, info := range m.gossip.Members() {
		if retired := m.retired(info); info.Server || retired {
			servers = append(servers, serverOf(info, retired))
		}
	}
	return servers
}

// serverOf converts a member for raftlog.
func serverOf(info gossip.Info, retired bool) raftlog.Server {
	return raftlog.Server{
		Name: info.Name, Incarnation: info.Incarnation, Address: info.RPC, Expect: info.Expect,
		Bootstrapped: info.Internal[bootstrappedTag] != "", Removed: info.Internal[removedTag] != "",
		Cluster: info.Cluster, Retired: retired,
		Alive: info.Status == placement.MemberAlive, Left: info.Status == placement.MemberLeft,
	}
}

// ask sends a request to the Gateway. A refusal is returned as an error.
func (m *clusterMember) ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	response, err := m.host.Ask(ctx, r)
	if err != nil {
		return nil, err
	}
	if a := response.GetAnswer(); a.GetCode() != "" {
		return nil, check.Errorf(check.Code(a.GetCode()), "%s", a.GetText())
	}
	if r.GetStatus().GetConsistent() && m.isRaftLeader() { // a new leader's first request
		m.versions.setState(response.GetVersion())
	}
	return response, nil
}

func (m *clusterMember) isRaftLeader() bool {
	if m.raft == nil {
		return false
	}
	leader, _ := m.raft.Leader()
	return leader == m.name
}

// latenessSupervisor is a Supervisor that measures how late first attempts start.
type latenessSupervisor struct {
	actors.Supervisor
	metrics *observe.Metrics
}

func (l latenessSupervisor) Start(p actors.StartProcess) {
	if due := p.Run.GetDueNs(); due != 0 && p.Run.GetAttempt().GetN() == 1 {
		l.metrics.Started(time.Unix(0, due), time.Now())
	}
	l.Supervisor.Start(p)
}
