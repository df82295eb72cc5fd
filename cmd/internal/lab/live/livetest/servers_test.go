//go:build linux

package livetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestServersFailAndReturn_long kills the majority, then all servers, and then moves a server to another address. Jobs
// are due every second throughout, and no due time is lost or duplicated.
func TestServersFailAndReturn_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newCluster(t, live.Options{Servers: 3, Agents: 1, Tags: map[string]map[string]string{"m4": {"role": "work"}}})
	s := newSink(t)
	leader := c.up()
	jobs := []string{"one", "two", "three"}
	for _, name := range jobs {
		c.put(api.Job{
			Name:           name,
			Schedule:       "@every 1s",
			Executor:       "http",
			ExecutorConfig: map[string]string{"method": "POST", "url": s.URL},
			Tags:           map[string]string{"role": "work"},
			Metadata:       map[string]string{"kept": name},
			Misfire:        "all",
			Retries:        2,
			// For attempts that a killed agent had not started.
			Retry: &api.Retry{Backoff: &api.Backoff{Initial: api.DurationOrDefault(200 * time.Millisecond)}},
		})
	}
	begin := time.Now().Add(time.Second)
	c.fires(s, begin)

	// The majority.
	lost := []*live.Member{leader, c.other(leader)}
	for _, m := range lost {
		if err := m.PowerLoss(); err != nil {
			t.Fatal(err)
		}
	}
	left := c.other(lost...)
	var status live.StatusError
	err := left.Call(t.Context(), "POST", "/v1/jobs", api.Job{
		Name:           "never",
		Schedule:       "@manually",
		Executor:       "shell",
		ExecutorConfig: c.command(),
	}, nil)
	if err == nil {
		t.Error("a write was acknowledged without a majority")
	} else if errors.As(err, &status) && status.Status != 503 && status.Status != 504 {
		t.Errorf("a write without a majority was answered %v, want 503 or 504", err)
	}
	c.up()
	c.fires(s, time.Now())

	// Everything.
	for _, m := range c.Members() {
		m.Kill()
	}
	c.up()
	c.fires(s, time.Now())
	for _, name := range jobs {
		var j api.Job
		c.call("GET", "/v1/jobs/"+name, nil, &j)
		if j.Metadata["kept"] != name {
			t.Errorf("after a restart of all %s is %+v", name, j)
		}
	}

	// A new address. The others look for the server at its old address, and it returns from another.
	moved := c.ready()
	moved.Kill()
	if err := moved.Move(); err != nil {
		t.Fatal(err)
	}
	c.up()
	c.eventually("the servers know the new address", func() error {
		var peers []api.Peer
		if err := c.other(moved).Call(t.Context(), "GET", "/v1/raft/peers", nil, &peers); err != nil {
			return err
		}
		i := slices.IndexFunc(peers, func(p api.Peer) bool { return p.Node == moved.Name })
		if i < 0 || len(peers) != 3 || !strings.HasPrefix(peers[i].Address, moved.Advertised()+":") {
			return fmt.Errorf("they are %+v, want %s at %s", peers, moved.Name, moved.Advertised())
		}
		return nil
	})
	c.other(moved).Kill() // so that the moved one is needed
	c.ready()
	c.fires(s, time.Now())
	end := time.Now()
	c.up()
	c.complete(s, jobs, begin, end)
}

// fires waits for the call of a due time after an instant.
func (c *cluster) fires(s *sink, since time.Time) {
	c.t.Helper()
	c.eventually("a call", func() error {
		if _, ok := s.after(since); !ok {
			return fmt.Errorf("%d calls, all for earlier due times", len(s.all()))
		}
		return nil
	})
}

// other returns a server that is not among the given ones.
func (c *cluster) other(some ...*live.Member) *live.Member {
	for _, m := range c.Servers() {
		if !slices.Contains(some, m) {
			return m
		}
	}
	c.t.Fatal("there is no other server")
	return nil
}

// TestFullDiskOfAFollower_long checks that the cluster keeps working, and that the follower recovers once it
// has space again.
func TestFullDiskOfAFollower_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	longtest.NeedRoot(t) // for separate disks
	c := newCluster(t, live.Options{Servers: 3, Disk: 128 << 20})
	leader := c.up()
	c.put(api.Job{Name: "beat", Schedule: "@every 1s", Executor: "shell", ExecutorConfig: c.command()})
	follower := c.other(leader)
	if err := follower.FillDisk(); err != nil {
		t.Fatal(err)
	}
	for i := range 700 { // more than the log has preallocated
		c.callOn(leader, "POST", "/v1/jobs", api.Job{
			Name: fmt.Sprintf("job-%d", i%20), Schedule: "@manually", Executor: "shell", ExecutorConfig: c.command(),
			Description: strings.Repeat("x", 60_000) + fmt.Sprint(i),
		})
	}
	begun := len(of(c.lines(), "beat", proclog.Begin))
	c.began("beat", begun+3)
	if err := follower.FreeDisk(); err != nil {
		t.Fatal(err)
	}
	c.eventually("the follower has all", func() error {
		if err := follower.Died(); err != nil { // now, or once it has exited
			t.Logf("the follower did not live through it: %v", err)
			if err := follower.Start(); err != nil {
				return live.Final{Err: err}
			}
		}
		want, err := leader.Applied(t.Context())
		if err != nil {
			return err
		}
		if got, err := follower.Applied(t.Context()); err != nil || got+10 < want {
			return fmt.Errorf("it is at index %d (%v), the leader at %d", got, err, want)
		}
		return nil
	})
}

// callOn sends a request to one member, and retries until it succeeds.
func (c *cluster) callOn(m *live.Member, method, path string, body any) {
	c.t.Helper()
	c.eventually(method+" "+path, func() error { return m.Call(c.t.Context(), method, path, body, nil) })
}

// TestRollingRestartLosesNothing_long restarts each member gracefully, under jobs without retries. No attempt may be
// assigned to a member that is shutting down.
func TestRollingRestartLosesNothing_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newCluster(t, live.Options{Servers: 3, Agents: 2, Direct: true})
	s := newSink(t)
	c.up()
	jobs := make([]string, 50)
	for i := range jobs {
		jobs[i] = fmt.Sprintf("beat-%d", i)
		c.put(api.Job{
			Name:           jobs[i],
			Schedule:       "@every 1s",
			Executor:       "http",
			ExecutorConfig: map[string]string{"method": "POST", "url": s.URL},
			Misfire:        "all",
		})
	}
	begin := time.Now().Add(time.Second)
	c.fires(s, begin)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for _, m := range c.Members() {
		if err := m.Stop(ctx); err != nil {
			t.Errorf("%s ended with %v after SIGTERM", m.Name, err)
		}
		c.fires(s, time.Now().Add(time.Second)) // its downtime
		c.up()
	}
	c.complete(s, jobs, begin, time.Now())
}

// complete checks that each due time in a window was called exactly once, for jobs that are due every second.
func (c *cluster) complete(s *sink, jobs []string, begin, end time.Time) {
	c.t.Helper()
	var breaches []string
	c.eventuallyTrue(func() bool { // attempts lost with a member are retried after lost_after
		breaches = s.breaches(jobs, time.Second, begin, end)
		return len(breaches) == 0
	})
	if len(breaches) > 0 {
		c.t.Errorf("%d breaches:\n%s", len(breaches), strings.Join(breaches[:min(20, len(breaches))], "\n"))
	}
}
