//go:build linux

package livetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
)

// TestDuplicateMemberName_long starts a second agent with the leader's name, first without data and then as a clone of
// its machine. The agent does no harm, its health check says why it does not serve, and it exits.
func TestDuplicateMemberName_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newCluster(t, live.Options{Servers: 3, Direct: true, Settings: map[string]any{"log-level": "info"}})
	s := newSink(t)
	leader := c.up()
	jobs := []string{"beat"}
	c.put(api.Job{
		Name:           "beat",
		Schedule:       "@every 1s",
		Executor:       "http",
		ExecutorConfig: map[string]string{"method": "POST", "url": s.URL},
		Misfire:        "all",
	})
	begin := time.Now().Add(time.Second)
	c.fires(s, begin)
	for kind, another := range map[string]func(*live.Member) (*live.Member, error){
		"agent": c.Namesake,
		"clone": c.Clone,
	} {
		twin, err := another(leader)
		if err != nil {
			t.Fatal(err)
		}
		twin.Server = kind == "clone"
		if err := twin.Start(); err != nil {
			t.Fatal(err)
		}
		said := false
		c.eventually("the second of the name ends", func() error {
			if !twin.Up() {
				return nil
			}
			var status live.StatusError
			err := twin.Call(t.Context(), "GET", "/health", nil, nil)
			if errors.As(err, &status) && status.Status == 503 {
				said = said || strings.Contains(err.Error(), "has the name")
			}
			return fmt.Errorf("it runs")
		})
		if err := twin.Died(); err == nil || !strings.Contains(err.Error(), "names must be unique") ||
			!strings.Contains(err.Error(), leader.Address()) {
			t.Errorf("the second of the name ended with %v, want an error that names the first", err)
		}
		if !said {
			t.Error("its health check never reported the duplicate name")
		}
		for _, m := range c.Members() { // ask each one, because a write is forwarded to the leader
			name := fmt.Sprintf("of-%s-%s", m.Name, kind)
			c.eventually("a write by "+m.Name, func() error {
				return m.Call(t.Context(), "PUT", "/v1/jobs/"+name, api.Job{
					Name:           name,
					Schedule:       "@manually",
					Executor:       "shell",
					ExecutorConfig: c.command(),
				}, nil)
			})
			if err := m.Call(t.Context(), "GET", "/health", nil, nil); err != nil {
				t.Errorf("the health of %s: %v", m.Name, err)
			}
		}
		c.fires(s, time.Now())
	}
	c.complete(s, jobs, begin, time.Now())
}

// setIncarnation makes the next agent of a member follow one that started at a time.
func setIncarnation(t *testing.T, m *live.Member, at time.Time) {
	t.Helper()
	dir, err := disk.Open(m.DataDir())
	if err != nil {
		t.Fatal(err)
	}
	_, err = dir.Incarnation(at)
	if err = errors.Join(err, dir.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestAnotherMachineTakesTheName_long freezes a worker's agent while its jobs run, and starts an empty machine with its
// name. No second process of a job runs beside the first, although both agents start with the same incarnation, as they
// do within one second.
func TestAnotherMachineTakesTheName_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newWorkshop(t, 3, 1, lostAfter)
	ahead := time.Now().Add(time.Hour)
	if err := c.Member("m4").Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	setIncarnation(t, c.Member("m4"), ahead)
	if err := c.Member("m4").Start(); err != nil {
		t.Fatal(err)
	}
	c.long("leased", "who", "m4", 2, "20s")
	c.put(api.Job{
		Name:           "waits",
		Schedule:       "@manually",
		Tags:           map[string]string{"who": "m4"},
		Executor:       "shell",
		ExecutorConfig: c.command("takes=1h"),
		Delivery:       "at_least_once",
		OnLost:         "wait",
		Overlap:        "skip",
		KillGrace:      api.DurationOrDefault(time.Second),
	})
	id := c.run("waits")
	c.began("waits", 1)
	successor, err := c.Namesake(c.Member("m4"))
	if err != nil {
		t.Fatal(err)
	}
	setIncarnation(t, successor, ahead)
	// The successor changes its incarnation only while gossip lists m4 as alive, so it joins before m4 is frozen.
	if err := successor.Start(); err != nil {
		t.Fatal(err)
	}
	c.eventually("the successor is refused", func() error {
		if successor.Up() {
			return errors.New("it runs")
		}
		return nil
	})
	frozen, over := c.hit("leased")
	frozen.Pause()
	advice := fmt.Sprintf("make sure that machine is off, then run orrery execution cancel %d", id)
	c.eventually("status asks for a decision", func() error {
		if !successor.Up() { // it is refused until gossip has given the frozen one up
			if err := successor.Start(); err != nil {
				return live.Final{Err: err}
			}
		}
		var status json.RawMessage
		c.call("GET", "/v1/status", nil, &status)
		if !strings.Contains(string(status), advice) {
			return fmt.Errorf("it is %s", status)
		}
		return nil
	})
	c.twice("leased", over)

	if x, err := c.execution("waits"); err != nil || x.State != "running" ||
		len(of(c.lines(), "waits", proclog.Begin)) != 1 {
		t.Fatalf("the job that waits is %s (%v), want its first process to be still open", x.State, err)
	}
	c.call("POST", fmt.Sprintf("/v1/jobs/waits/executions/%d/cancel", id), nil, nil)
	c.ended("waits")
	c.run("waits")
	c.began("waits", 2)
}
