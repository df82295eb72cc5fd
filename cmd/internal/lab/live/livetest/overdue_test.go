//go:build linux

package livetest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// awaitProblem waits until the status of a member has the problem with an id or, for "", has no problem.
func (c *cluster) awaitProblem(m *live.Member, id string) {
	c.t.Helper()
	var s api.Status
	c.eventually(fmt.Sprintf("the problem %q on %s", id, m.Name), func() error {
		s = api.Status{}
		err := m.Call(c.t.Context(), "GET", "/v1/status", nil, &s)
		if (id == "" && s.Well) || slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return f.ID == id }) {
			return nil
		}
		return fmt.Errorf("it has %q (%v)", s.Problems, err)
	})
	c.t.Logf("%s: %q", m.Name, s.Problems)
}

// With two servers, no other can take over from the frozen leader.
func TestEveryMemberReportsAnOverdueSchedule_soak(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newCluster(t, live.Options{Servers: 2, Agents: 1, Direct: true})
	leader := c.up()
	c.put(api.Job{Name: "beat", Schedule: "@every 1s", Executor: "shell", ExecutorConfig: c.command(), Retries: 1})
	c.began("beat", 1)
	leader.Pause()
	for _, m := range c.Members() {
		if m != leader {
			c.awaitProblem(m, "overdue")
		}
	}
	leader.Resume()
	c.awaitProblem(leader, "")
}
