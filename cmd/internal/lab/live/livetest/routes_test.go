//go:build linux

package livetest

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestTheOnlyServerThatReachesTheWorkerTakesTheLead_soak(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	tags := map[string]string{"role": "worker"}
	c := newCluster(t, live.Options{Servers: 3, Agents: 1, Tags: map[string]map[string]string{"m4": tags}})
	leader := c.up()
	followers := slices.DeleteFunc(c.Servers(), func(m *live.Member) bool { return m == leader })
	cutOff, worker := []string{leader.Name, followers[0].Name}, []string{"m4"}
	c.Links.Cut("firewall", slices.Concat(live.Pairs(cutOff, worker), live.Pairs(worker, cutOff))...)
	cutAt := time.Now()
	c.put(api.Job{Name: "beat", Schedule: "@every 1s", Executor: "shell", ExecutorConfig: c.command(), Tags: tags})
	c.awaitProblem(leader, "links:"+leader.Name)
	c.began("beat", 1)
	t.Logf("the first start came %v after the cut", time.Since(cutAt))
	for _, name := range cutOff {
		c.awaitProblem(leader, "links:"+name)
	}
	if leads, err := followers[1].Leads(t.Context()); !leads {
		t.Errorf("%s does not lead: %v", followers[1].Name, err)
	}
	c.Links.HealAll()
	c.awaitProblem(leader, "")
	t.Logf("%d starts in %v", len(of(c.lines(), "beat", proclog.Begin)), time.Since(cutAt))
}
