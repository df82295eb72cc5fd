//go:build linux

package livetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// upgradeLostAfter is the lost_after of the clusters that are upgraded.
const upgradeLostAfter = 20 * time.Second

// upgrades has the ways to upgrade the servers of a cluster.
var upgrades = map[string]func(c *cluster, former, present string){
	"together": func(c *cluster, _, present string) { c.restartServers(present) },
	"in turn": func(c *cluster, former, present string) {
		first := c.Member("m1")
		for _, program := range []string{present, former, present} { // a minority can return
			c.restart(first, program)
			if program == present {
				c.converterOf(first)
			} else {
				c.ready()
			}
		}
		c.restart(c.Member("m2"), present)
		c.awaitLog(first, "converted the state")
		c.restart(c.Member("m3"), present)
	},
	"with a kill": func(c *cluster, _, present string) {
		c.restartServers(present)
		for _, m := range c.Servers() {
			c.awaitLog(m, "converting the state")
		}
		for _, m := range c.Servers() {
			m.Kill()
		}
		c.noError(c.Start())
	},
	"for longer than lost_after": func(c *cluster, _, present string) {
		c.restartServers(present)
		for _, m := range c.Servers() {
			pid := c.converterOf(m)
			c.noError(syscall.Kill(pid, syscall.SIGSTOP))
			defer func() { c.noError(syscall.Kill(pid, syscall.SIGCONT)) }()
		}
		time.Sleep(2 * upgradeLostAfter) // the length of the fault
	},
}

// Three servers and a worker of release 1.3.0 are upgraded while jobs run and others are written. LIVE_FORMER is that
// release's executable, as `make upgrade-test` builds it.
func TestNothingIsLostOrDoubledByTheConversion_upgrade(t *testing.T) {
	former := longtest.Former(t)
	for name, upgradeServers := range upgrades {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, live.Options{
				Servers: 3,
				Agents:  1,
				Tags:    map[string]map[string]string{"m1": {"who": "m1"}, "m4": {"who": "m4"}},
			})
			present, worker := build(t).Agent, c.Member("m4")
			for _, m := range c.Members() {
				m.Upgrade(former)
			}
			s := newSink(t)
			c.up()
			c.call("PUT", "/v1/cluster/config", api.ClusterConfig{LostAfter: api.Duration(upgradeLostAfter)}, nil)
			beats, past := c.putBeats(s), c.putPast()
			held := []string{c.hold("on-a-worker", "m4"), c.hold("on-a-server", "m1")}
			begin := time.Now().Add(time.Second)
			c.fires(s, begin)
			written := c.writes()

			upgradeServers(c, former, present)
			c.awaitProblem(c.ready(), "outdated:m4")
			c.fires(s, time.Now())
			end := time.Now()

			c.putManual("later", "who", "m4", "true")
			c.call("POST", "/v1/jobs/later/run", nil, nil)
			c.noError(os.WriteFile(c.ProcessLog+".release", nil, 0o600))
			for _, job := range held {
				if x := c.ended(job); x.State != "succeeded" || x.Attempt != 1 || c.starts(job) != 1 {
					t.Errorf("%s started %d times and is %s, want one success: %+v", job, c.starts(job), x.State, x.Attempts)
				}
			}
			if x, err := c.execution("later"); err == nil { // an execution is listed from its first attempt on
				t.Errorf("the worker of the former release has got a new job: it is %s", x.State)
			}
			c.restart(worker, present)
			if x := c.ended("later"); !x.Success {
				t.Errorf("after the upgrade of its worker, the job is %s", x.State)
			}

			for _, job := range written() {
				c.call("GET", "/v1/jobs/"+job, nil, nil)
			}
			c.complete(s, beats, begin, end)
			if repeats := s.repeats(begin, end); len(repeats) > 0 {
				t.Errorf("due times were called again:\n%s", strings.Join(repeats, "\n"))
			}
			if now := c.executions("past"); now != past {
				t.Errorf("the history was\n%s\nand is\n%s", past, now)
			}
			c.awaitProblem(c.ready(), "") // the states of the servers are equal too
		})
	}
}

// putPast runs the job past three times, and returns its history.
func (c *cluster) putPast() (history string) {
	c.put(api.Job{Name: "past", Schedule: "@manually", Executor: "shell", ExecutorConfig: c.command("output=1000")})
	for range 3 {
		c.run("past")
		c.ended("past")
	}
	c.eventually("three runs have ended", func() error {
		history = c.executions("past")
		if strings.Count(history, " succeeded ") != 3 {
			return fmt.Errorf("the history is %s", history)
		}
		return nil
	})
	return history
}

// putBeats writes jobs that call the sink every second, and returns their names.
func (c *cluster) putBeats(s *sink) []string {
	c.t.Helper()
	job := api.Job{
		Schedule:       "@every 1s",
		Executor:       "http",
		ExecutorConfig: map[string]string{"method": "POST", "url": s.URL},
		Misfire:        "all",
	}
	names := make([]string, 20)
	for i := range names {
		names[i] = fmt.Sprintf("beat-%d", i)
		job.Name = names[i]
		c.put(job)
	}
	return names
}

// hold starts a job on a member that runs until the test releases it. It is retried if it is lost.
func (c *cluster) hold(job, member string) string {
	c.t.Helper()
	command := fmt.Sprintf("echo >> %[1]s.%[2]s; until [ -e %[1]s.release ]; do sleep 0.5; done", c.ProcessLog, job)
	c.put(api.Job{
		Name: job, Schedule: "@manually", Tags: map[string]string{"who": member}, Concurrency: "forbid", Retries: 1,
		Retry:    &api.Retry{Backoff: &api.Backoff{Initial: api.DurationOrDefault(100 * time.Millisecond)}},
		Executor: "shell", ExecutorConfig: map[string]string{"command": command, "shell": "true"},
	})
	c.run(job)
	c.eventually("the start of "+job, func() error {
		_, err := os.Stat(c.ProcessLog + "." + job)
		return err
	})
	return job
}

// starts returns how often a held job has started.
func (c *cluster) starts(job string) int {
	lines, _ := os.ReadFile(c.ProcessLog + "." + job)
	return len(lines)
}

// restart stops a member gracefully, and starts it with another executable.
func (c *cluster) restart(m *live.Member, program string) {
	c.t.Helper()
	c.stop(m)
	m.Upgrade(program)
	c.noError(m.Start())
}

func (c *cluster) stop(m *live.Member) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	if err := m.Stop(ctx); err != nil {
		c.t.Errorf("%s ended with %v after SIGTERM", m.Name, err)
	}
}

// restartServers stops all servers, and then starts them with another executable.
func (c *cluster) restartServers(program string) {
	var all sync.WaitGroup
	for _, m := range c.Servers() {
		all.Go(func() { c.stop(m) })
	}
	all.Wait()
	for _, m := range c.Servers() {
		m.Upgrade(program)
	}
	c.noError(c.Start())
}

// awaitLog waits until the log of a member has a text.
func (c *cluster) awaitLog(m *live.Member, text string) {
	c.t.Helper()
	c.eventually(m.Name+" logs "+text, func() error {
		if log, err := os.ReadFile(m.LogFile()); !bytes.Contains(log, []byte(text)) {
			return fmt.Errorf("it has not (%v)", err)
		}
		return nil
	})
}

// converterOf waits for the process in which a server converts.
func (c *cluster) converterOf(m *live.Member) (pid int) {
	c.t.Helper()
	c.eventually("the converter of "+m.Name, func() error {
		for _, pid = range m.Processes() {
			if args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); string(args) == "orrery-converter\x00" {
				return nil
			}
		}
		return errors.New("it has none")
	})
	return pid
}

// writes keeps writing jobs until it is asked which ones were acknowledged.
func (c *cluster) writes() (acknowledged func() []string) {
	var names []string
	ctx, stop := context.WithCancel(c.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			job := api.Job{
				Name:           fmt.Sprintf("written-%d", n),
				Schedule:       "@manually",
				Executor:       "shell",
				ExecutorConfig: c.command(),
			}
			m := c.Members()[n%len(c.Members())]
			if m.Up() && m.Call(ctx, "POST", "/v1/jobs", job, nil) == nil {
				names = append(names, job.Name)
			}
			time.Sleep(20 * time.Millisecond) // a load, not a flood
		}
	})
	return func() []string {
		stop()
		writer.Wait()
		if len(names) == 0 {
			c.t.Error("no write was acknowledged")
		}
		return names
	}
}

// executions describes the executions of a job.
func (c *cluster) executions(job string) string {
	c.t.Helper()
	var list []api.Execution
	c.call("GET", "/v1/jobs/"+job+"/executions?consistent=true", nil, &list)
	var b strings.Builder
	for _, x := range list {
		fmt.Fprintf(&b, "%d %s on %s from %v to %v: %s\n",
			x.Group, x.State, x.NodeName, x.StartedAt, x.FinishedAt, x.Output)
	}
	return b.String()
}
