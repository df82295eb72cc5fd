//go:build linux

package livetest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// withTwoWorkers starts a server and the workers m2 and m3, and returns m2. Either worker may run the job "work", which
// has no retries. The tag "host" selects one of them.
func withTwoWorkers(t *testing.T, o live.Options) (c *cluster, m2 *live.Member) {
	t.Helper()
	o.Servers = 1
	o.Agents = 2
	o.Tags = map[string]map[string]string{"m2": {"pool": "w", "host": "m2"}, "m3": {"pool": "w", "host": "m3"}}
	c, _ = withOwnDisks(t, o)
	c.putManual("work", "pool", "w:1", c.command()["command"])
	for _, worker := range []string{"m2", "m3"} {
		c.putManual("on-"+worker, "host", worker, c.command()["command"])
		c.runsOn(worker, "on-"+worker, 1)
	}
	return c, c.Member("m2")
}

func (c *cluster) putManual(name, tag, value, script string) {
	c.t.Helper()
	c.put(api.Job{Name: name, Schedule: "@manually", Tags: map[string]string{tag: value}, Command: script})
}

// runsOn runs a job n times. It fails unless each execution starts once, on the given member, and succeeds.
func (c *cluster) runsOn(member, job string, n int) {
	c.t.Helper()
	before := len(of(c.lines(), job, proclog.Begin))
	for range n {
		c.run(job)
	}
	c.eventually("the executions of "+job, func() error {
		var j api.Job
		c.call("GET", "/v1/jobs/"+job, nil, &j)
		if j.ErrorCount > 0 {
			return live.Final{Err: fmt.Errorf("%d have failed or were lost", j.ErrorCount)}
		}
		if int(j.SuccessCount) < before+n {
			return fmt.Errorf("%d of %d have succeeded", j.SuccessCount, before+n)
		}
		return nil
	})
	c.began(job, before+n)
	c.startedOnce(job)
	for _, l := range of(c.lines(), job, proclog.Begin)[before:] {
		if l.Member != member {
			c.t.Errorf("execution %d ran on %s, want %s", l.Execution, l.Member, member)
		}
	}
}

func TestASickWorkersDiskHangs_soak(t *testing.T) {
	longtest.Only(t)
	c, sick := withTwoWorkers(t, live.Options{Freezable: true})
	for _, worker := range []string{"m3", "m2"} { // on both, so that the load does not decide where new runs go
		c.put(api.Job{
			Name: "long-" + worker, Schedule: "@manually", Tags: map[string]string{"host": worker}, OnLost: "wait",
			Executor: "shell", ExecutorConfig: c.command("takes=30s..30s"),
		})
		c.run("long-" + worker)
	}
	long := c.began("long-m2", 1)
	c.noError(sick.FreezeDisk())
	frozen := time.Now()
	c.runsOn("m3", "work", 10)
	t.Logf("all runs have succeeded elsewhere after %v", time.Since(frozen))
	c.reportsSick(sick, hangs)
	c.says(sick, "/v1/members?resources", `"sick":true`)
	for _, method := range []string{"POST", "DELETE"} { // the change takes effect, although it cannot be saved
		_, _, answer, err := sick.Exchange(t.Context(), method, "/v1/members/m2/drain", nil, nil)
		if !bytes.Contains(answer, []byte("the change is in force")) {
			t.Errorf("%s of a drain: %s, %v", method, answer, err)
		}
	}
	select {
	case <-live.Gone(long.PID):
	case <-time.After(patience):
	}
	if len(of(c.lines(), "long-m2", proclog.End)) != 1 {
		t.Error("the job that does not use the disk did not run to its end")
	}
	c.noError(sick.ThawDisk())
	if x := c.ended("long-m2"); x.State != "succeeded" {
		t.Errorf("that job is %s: %s", x.State, x.Reason)
	}
	c.runsOn("m2", "on-m2", 1)
	c.allReady()
	c.startedOnce("work") // also after the thaw
}

func TestASickWorkersDiskIsFull_soak(t *testing.T) {
	longtest.Only(t)
	c, sick := withTwoWorkers(t, live.Options{TempOnDisk: true})
	c.noError(sick.FillDisk())
	c.reportsSick(sick, " cannot write to its disk: no space left on device")

	t.Log("a result that could not be stored does not become a default")
	c.putManual("measure", "host", "m2", `echo n=5 >> "$ORRERY_RESULTS"; echo done`)
	c.call("POST", "/v1/jobs", map[string]any{
		"name": "announce", "needs": []api.Need{{Job: "measure"}}, "command": c.command("param=n")["command"],
		"params": map[string]any{"n": map[string]string{"default": "0"}},
	}, nil)
	c.run("measure")
	if x := c.ended("measure"); x.State == "succeeded" {
		if n := c.began("announce", 1).Pairs(proclog.Param)["n"]; n != "5" {
			t.Errorf("the next job got n=%s", n)
		}
	}

	t.Log("healthy members come first, once a heartbeat has brought the news to the leader")
	c.putManual("heartbeats", "host", "m3", c.command("takes=2s..2s")["command"])
	c.runsOn("m3", "heartbeats", 1)
	c.runsOn("m3", "work", 30)

	t.Log("a job that only the sick member may run can clean up")
	c.putManual("clean", "host", "m2", "rm "+filepath.Join(sick.Dir, "disk", "ballast")+" && "+c.command()["command"])
	c.runsOn("m2", "clean", 1)
	c.allReady()
}

func TestASickWorkersSupervisorIsOutOfDescriptors_soak(t *testing.T) {
	longtest.Only(t)
	c, sick := withTwoWorkers(t, live.Options{})
	supervisor := c.supervisorOf(sick)
	var usual unix.Rlimit
	c.noError(unix.Prlimit(supervisor, unix.RLIMIT_NOFILE, nil, &usual))
	c.noError(unix.Prlimit(supervisor, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 3, Max: usual.Max}, nil))
	c.runsOn("m3", "work", 30)
	c.reportsSick(sick, " cannot start jobs: ")
	c.noError(unix.Prlimit(supervisor, unix.RLIMIT_NOFILE, &usual, nil))
	c.runsOn("m2", "on-m2", 1)
	c.allReady()
}

// supervisorOf returns the process id of a member's supervisor.
func (c *cluster) supervisorOf(m *live.Member) int {
	c.t.Helper()
	for _, pid := range m.Processes() {
		args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // a job's process may have ended
		if bytes.Contains(args, []byte("\x00supervise\x00")) {
			return pid
		}
	}
	c.t.Fatalf("%s has no supervisor", m.Name)
	return 0
}
