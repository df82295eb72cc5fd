//go:build linux

package livetest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// The jobs take longer than lost_after, and finish while the agent is stopped.
func TestJobsOutliveTheAgentOfTheOnlyServer_soak(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newWorkshop(t, 1, 0, 30*time.Second)
	jobs := []api.Job{{Name: "alone", Overlap: "skip"}, {Name: "retried", Retries: 1}}
	for _, job := range jobs {
		job.Schedule = "@manually"
		job.Executor = "shell"
		job.ExecutorConfig = c.command("takes=35s")
		c.put(job)
		c.run(job.Name)
		c.began(job.Name, 1)
	}
	server := c.Member("m1")
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.eventually("the last job finishes", func() error {
		if len(of(c.lines(), "retried", proclog.End)) == 0 {
			return errors.New("it has not finished")
		}
		return nil
	})
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	c.ready()
	for _, job := range jobs {
		c.once(job.Name, c.ended(job.Name))
	}
}

// The job starts on the only server. Two more servers join, and retry the job when the first has failed.
func TestALongLeaseEndsWhenServersJoin_soak(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	anywhere := map[string]string{"pair": "a"}
	c := newCluster(t, live.Options{
		Servers: 3,
		Tags:    map[string]map[string]string{"m1": anywhere, "m2": anywhere, "m3": anywhere},
		Own:     map[string]map[string]any{"m1": {"bootstrap-expect": 1, "retry-join": []string{}}},
	})
	first := c.Member("m1")
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	c.eventually("the first server leads", func() error { return led(t, first) })
	c.call("PUT", "/v1/cluster/config", api.ClusterConfig{LostAfter: api.Duration(lostAfter)}, nil)
	c.long("grown", "pair", "a:1", 1, "40s")
	_, over := c.hit("grown")
	if err := errors.Join(c.Member("m2").Start(), c.Member("m3").Start()); err != nil {
		t.Fatal(err)
	}
	for _, m := range c.Servers() { // a server that knows only two voters cannot do without the first
		c.eventually(m.Name+" knows three voters", func() error {
			var peers []struct{ Voter bool }
			err := m.Call(t.Context(), "GET", "/v1/raft/peers", nil, &peers)
			if err == nil && (len(peers) < 3 || !peers[0].Voter || !peers[1].Voter || !peers[2].Voter) {
				return fmt.Errorf("the servers are %+v", peers)
			}
			return err
		})
	}
	first.Kill()
	c.twice("grown", over)
}
