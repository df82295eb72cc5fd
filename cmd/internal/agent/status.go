package agent

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
)

// outlook is what a member without a leader knows about the servers it waits for.
type outlook struct {
	self    string
	server  bool
	expect  int               // bootstrap-expect
	voters  []string          // in its own log; nil: the log belongs to no cluster yet
	abstain map[string]string // why voters that are here do not vote
	out     bool              // it was removed from the log
	unbegun error             // why it could not start the cluster
	servers []raftlog.Server  // all in gossip, including this member
	silent  []string          // addresses to join that did not answer, with the reason
	mute    bool              // it has no addresses to join
}

// waits says what this member waits for while it knows no leader.
func (m *member) waits() string {
	if err := m.unheard(); err != nil {
		return err.Error()
	}
	o := outlook{self: m.name, server: m.raft != nil, expect: m.cfg.BootstrapExpect, servers: m.servers(), silent: m.gossip.Unanswered(), mute: len(m.cfg.Join)+len(m.cfg.RetryJoin) == 0}
	if o.server {
		o.voters, o.out, o.unbegun = m.raft.Servers(), m.raft.Removed(), m.raft.BootstrapError()
		o.abstain = m.raft.Abstainers()
	}
	return o.String()
}

// String returns a sentence for people.
func (o outlook) String() string {
	text := o.who()
	if others := foreign(o.servers, o.self); len(others) > 0 && len(o.voters) > 0 {
		text += "; " + names(others) + " of another cluster: to join that, start this server with an empty data-dir"
	}
	if len(o.silent) > 0 {
		text += "; asked " + strings.Join(o.silent[:min(len(o.silent), shownNames)], ", ")
	}
	return text
}

// foreign returns the alive servers that belong to another cluster than the member itself.
func foreign(servers []raftlog.Server, self string) (others []string) {
	i := slices.IndexFunc(servers, func(s raftlog.Server) bool { return s.Name == self })
	for _, s := range servers {
		if i >= 0 && s.Alive && s.Cluster != "" && servers[i].Cluster != "" && s.Cluster != servers[i].Cluster {
			others = append(others, s.Name)
		}
	}
	return others
}

// alone says why a member that knows no others does not ask any.
func (o outlook) alone() string {
	if !o.mute || slices.ContainsFunc(o.servers, func(s raftlog.Server) bool { return s.Name != o.self }) {
		return ""
	}
	return "; retry-join is empty: name a server there"
}

func (o outlook) who() string {
	var here, begun, differ []string
	for _, s := range o.servers {
		if !s.Alive || s.Retired {
			continue
		}
		if s.Bootstrapped {
			begun = append(begun, s.Name)
		}
		if s.Expect == o.expect {
			here = append(here, s.Name)
		} else if s.Expect > 0 {
			differ = append(differ, fmt.Sprintf("%s has %d", s.Name, s.Expect))
		}
	}
	switch {
	case !o.server && len(here)+len(differ) == 0:
		return "no server is known" + o.alone()
	case !o.server:
		return "no server has named a leader yet"
	case o.out:
		return "this server was removed from the log manually: restart it to bring it back"
	case len(o.voters) > 0:
		return o.quorum()
	case len(begun) > 0:
		return "waiting to be admitted to the cluster of " + names(begun)
	case o.expect == 0:
		return "waiting for a cluster to join: without bootstrap-expect, this server does not start one" + o.alone()
	}
	if len(here) >= o.expect {
		text := "all servers are here, and the cluster is starting: " + names(here)
		if o.unbegun != nil {
			text += "; the last try failed: " + o.unbegun.Error()
		}
		return text
	}
	text := fmt.Sprintf("%d of %d servers here: %s; waiting for %d more", len(here), o.expect, names(here), o.expect-len(here))
	if len(differ) > 0 {
		text += fmt.Sprintf("; bootstrap-expect is %d here and must be the same on all servers: %s", o.expect, names(differ))
	}
	return text + o.alone()
}

// quorum says which servers in the log are present.
func (o outlook) quorum() string {
	var here, missing, why []string
	for _, voter := range o.voters {
		if voter == o.self || slices.ContainsFunc(o.servers, func(s raftlog.Server) bool { return s.Name == voter && s.Alive }) {
			here = append(here, voter)
			if o.abstain[voter] != "" {
				why = append(why, voter+" "+o.abstain[voter])
			}
		} else {
			missing = append(missing, voter)
		}
	}
	switch wanted := len(o.voters)/2 + 1; {
	case len(here) < wanted:
		return fmt.Sprintf("%d of %d voting servers here, %d needed; missing: %s", len(here), len(o.voters), wanted, names(missing))
	case len(here)-len(why) < wanted:
		text := fmt.Sprintf("nothing is being scheduled: %d of %d servers can vote, %d needed; %s", len(here)-len(why), len(o.voters), wanted, strings.Join(why, "; "))
		if len(missing) > 0 {
			text += "; missing: " + names(missing)
		}
		return text
	}
	return "an election is under way among " + names(here)
}

// shownNames bounds the names in a sentence.
const shownNames = 5

func names(list []string) string {
	if more := len(list) - shownNames; more > 0 {
		list = append(slices.Clone(list[:shownNames]), fmt.Sprintf("%d more", more))
	}
	return strings.Join(list, ", ")
}
