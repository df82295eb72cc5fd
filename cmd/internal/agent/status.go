package agent

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
)

// clusterView is what a member without a leader knows about the servers.
type clusterView struct {
	self         string
	server       bool
	expect       int               // bootstrap-expect
	voters       []string          // in its own log; nil: the log belongs to no cluster yet
	abstain      map[string]string // why reachable voters do not vote
	removed      bool              // it was removed from raft
	bootstrapErr error             // why it could not bootstrap the cluster
	servers      []raftlog.Server  // all in gossip, including this member
	unanswered   []string          // addresses to join that did not answer, with the reason
	noJoin       bool              // it has no addresses to join
}

// noLeaderReason explains why this member knows no leader.
func (m *clusterMember) noLeaderReason() string {
	if err := m.rejection(); err != nil {
		return err.Error()
	}
	v := clusterView{
		self:       m.name,
		server:     m.raft != nil,
		expect:     m.cfg.BootstrapExpect,
		servers:    m.servers(),
		unanswered: m.gossip.Unanswered(),
		noJoin:     len(m.cfg.Join)+len(m.cfg.RetryJoin) == 0,
	}
	if v.server {
		v.voters = m.raft.Servers()
		v.removed = m.raft.Removed()
		v.bootstrapErr = m.raft.BootstrapError()
		v.abstain = m.raft.Abstainers()
	}
	return v.String()
}

// String explains the situation in a sentence.
func (v clusterView) String() string {
	text := v.summary()
	if others := foreign(v.servers, v.self); len(others) > 0 && len(v.voters) > 0 {
		text += "; " + joinNames(others) + " in another cluster: to join it, start this server with an empty data-dir" +
			", and keep the old one for its jobs"
	}
	if len(v.unanswered) > 0 {
		text += "; asked " + strings.Join(v.unanswered[:min(len(v.unanswered), maxNames)], ", ")
	}
	return text
}

// foreign returns the live servers that belong to a different cluster than self.
func foreign(servers []raftlog.Server, self string) (others []string) {
	i := slices.IndexFunc(servers, func(s raftlog.Server) bool { return s.Name == self })
	for _, s := range servers {
		if i >= 0 && s.Alive && s.Cluster != "" && servers[i].Cluster != "" && s.Cluster != servers[i].Cluster {
			others = append(others, s.Name)
		}
	}
	return others
}

// joinHint returns a hint if the member knows no others and has no address to join.
func (v clusterView) joinHint() string {
	if !v.noJoin || slices.ContainsFunc(v.servers, func(s raftlog.Server) bool { return s.Name != v.self }) {
		return ""
	}
	return "; retry-join is empty: add a server's address"
}

func (v clusterView) summary() string {
	var here, bootstrapped, differ []string
	for _, s := range v.servers {
		if !s.Alive || s.Retired {
			continue
		}
		if s.Bootstrapped {
			bootstrapped = append(bootstrapped, s.Name)
		}
		if s.Expect == v.expect {
			here = append(here, s.Name)
		} else if s.Expect > 0 {
			differ = append(differ, fmt.Sprintf("%s has %d", s.Name, s.Expect))
		}
	}
	switch {
	case !v.server && len(here)+len(differ) == 0:
		return "no server is known" + v.joinHint()
	case !v.server:
		return "no server has named a leader yet"
	case v.removed:
		return "this server was removed from raft manually: restart it to bring it back"
	case len(v.voters) > 0:
		return v.quorum()
	case len(bootstrapped) > 0:
		return "waiting to be admitted to the cluster of " + joinNames(bootstrapped)
	case v.expect == 0:
		return "waiting for a cluster to join: without bootstrap-expect, this server does not bootstrap one" +
			v.joinHint()
	}
	if len(here) >= v.expect {
		text := "all servers are reachable, and the cluster is bootstrapping: " + joinNames(here)
		if v.bootstrapErr != nil {
			text += "; the last try failed: " + v.bootstrapErr.Error()
		}
		return text
	}
	text := fmt.Sprintf("%d of %d servers here: %s; waiting for %d more",
		len(here), v.expect, joinNames(here), v.expect-len(here))
	if len(differ) > 0 {
		text += fmt.Sprintf("; bootstrap-expect is %d here and must be the same on all servers: %s",
			v.expect, joinNames(differ))
	}
	return text + v.joinHint()
}

// quorum says which voters are reachable.
func (v clusterView) quorum() string {
	var here, missing, why []string
	for _, voter := range v.voters {
		if voter == v.self ||
			slices.ContainsFunc(v.servers, func(s raftlog.Server) bool { return s.Name == voter && s.Alive }) {
			here = append(here, voter)
			if v.abstain[voter] != "" {
				why = append(why, voter+" "+v.abstain[voter])
			}
		} else {
			missing = append(missing, voter)
		}
	}
	switch wanted := len(v.voters)/2 + 1; {
	case len(here) < wanted:
		return fmt.Sprintf("%d of %d voting servers here, %d needed; missing: %s",
			len(here), len(v.voters), wanted, joinNames(missing))
	case len(here)-len(why) < wanted:
		text := fmt.Sprintf("nothing is being scheduled: %d of %d servers can vote, %d needed; %s",
			len(here)-len(why), len(v.voters), wanted, strings.Join(why, "; "))
		if len(missing) > 0 {
			text += "; missing: " + joinNames(missing)
		}
		return text
	}
	return "an election is under way among " + joinNames(here)
}

// maxNames bounds the names in a sentence.
const maxNames = 5

func joinNames(list []string) string {
	if more := len(list) - maxNames; more > 0 {
		list = append(slices.Clone(list[:maxNames]), fmt.Sprintf("%d more", more))
	}
	return strings.Join(list, ", ")
}
