package agent

import (
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
)

func TestNoLeaderReason(t *testing.T) {
	one := raftlog.Server{Name: "s1", Expect: 3, Alive: true}
	two, gone := raftlog.Server{Name: "s2", Expect: 3, Alive: true}, raftlog.Server{Name: "s3", Expect: 3}
	five := raftlog.Server{Name: "s5", Expect: 5, Alive: true}
	bootstrapped := raftlog.Server{Name: "s9", Expect: 3, Alive: true, Bootstrapped: true}
	refused := []string{"10.0.0.2:8946: connection refused"}
	for want, v := range map[string]clusterView{
		"1 of 3 servers here: s1; waiting for 2 more; asked 10.0.0.2:8946: connection refused": {
			self: "s1", server: true, expect: 3, servers: []raftlog.Server{one, gone}, unanswered: refused,
		},
		"2 of 3 servers here: s1, s2; waiting for 1 more; bootstrap-expect is 3 here and must be the same on all servers: s5 has 5": {
			self: "s1", server: true, expect: 3, servers: []raftlog.Server{one, two, five},
		},
		"all servers are reachable, and the cluster is bootstrapping: s1, s2; the last try failed: no space left on device": {
			self:         "s1",
			server:       true,
			expect:       2,
			servers:      []raftlog.Server{{Name: "s1", Expect: 2, Alive: true}, {Name: "s2", Expect: 2, Alive: true}},
			bootstrapErr: syscall.ENOSPC,
		},
		"waiting to be admitted to the cluster of s9": {
			self:    "s1",
			server:  true,
			expect:  3,
			servers: []raftlog.Server{one, bootstrapped},
		},
		"waiting for a cluster to join: without bootstrap-expect, this server does not bootstrap one": {
			self: "s1", server: true, servers: []raftlog.Server{{Name: "s1", Alive: true}},
		},
		"1 of 3 voting servers here, 2 needed; missing: s2, s3": {
			self:    "s1",
			server:  true,
			expect:  3,
			voters:  []string{"s1", "s2", "s3"},
			servers: []raftlog.Server{one, gone},
		},
		"nothing is being scheduled: 1 of 3 servers can vote, 2 needed; s2 cannot write; missing: s3": {
			self:    "s1",
			server:  true,
			expect:  3,
			voters:  []string{"s1", "s2", "s3"},
			servers: []raftlog.Server{one, two, gone},
			abstain: map[string]string{"s2": "cannot write"},
		},
		"an election is under way among s1": {
			self:    "s1",
			server:  true,
			expect:  1,
			voters:  []string{"s1"},
			servers: []raftlog.Server{one},
			noJoin:  true,
		},
		"an election is under way among s1, s2": {
			self:    "s1",
			server:  true,
			expect:  3,
			voters:  []string{"s1", "s2", "s3"},
			servers: []raftlog.Server{one, two, gone},
		},
		"1 of 2 voting servers here, 2 needed; missing: s3; s2 in another cluster: to join it, start this server with an empty data-dir, and keep the old one for its jobs": {
			self: "s1", server: true, expect: 2, voters: []string{"s1", "s3"},
			servers: []raftlog.Server{
				{Name: "s1", Alive: true, Cluster: "one"},
				{Name: "s2", Alive: true, Cluster: "two"},
				{Name: "s4", Cluster: "two"},
			},
		},
		"no server is known; asked 10.0.0.2:8946: connection refused": {self: "a", unanswered: refused},
		// It was asked.
		"no server has named a leader yet": {
			self:    "a",
			servers: []raftlog.Server{one},
			noJoin:  true,
		},
		"no server is known; retry-join is empty: add a server's address": {self: "a", noJoin: true},
		"1 of 3 servers here: s1; waiting for 2 more; retry-join is empty: add a server's address": {
			self: "s1", server: true, expect: 3, servers: []raftlog.Server{one}, noJoin: true,
		},
	} {
		if got := v.String(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// A member may leave when nothing runs and the leader, if there is one, has all results.
func TestLeaveProgressDone(t *testing.T) {
	for name, c := range map[string]struct {
		leaveProgress
		over bool
	}{
		"all is done":                  {leaveProgress{0, "s1", true, 0, 0}, true},
		"something runs":               {leaveProgress{time.Hour, "s1", true, 1, 0}, false},
		"the leader lacks a result":    {leaveProgress{time.Hour, "s1", true, 0, 1}, false},
		"the leader does not know yet": {leaveProgress{time.Hour, "s1", false, 0, 0}, false},
		"briefly no leader":            {leaveProgress{drainTimeout, "", false, 0, 0}, false},
		"no leader":                    {leaveProgress{drainTimeout + 1, "", false, 0, 1}, true},
		"no leader, still running":     {leaveProgress{time.Hour, "", false, 1, 0}, false},
	} {
		if c.leaveProgress.done() != c.over {
			t.Errorf("%s: over is not %t", name, c.over)
		}
	}
}
