//go:build linux

package livetest

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// hangs follows the name of a member whose disk is frozen.
const hangs = " cannot write to its disk: a write does not return"

// withOwnDisks starts a cluster in which each member has a separate disk.
func withOwnDisks(t *testing.T, o live.Options) (c *cluster, leader *live.Member) {
	t.Helper()
	longtest.NeedRoot(t)
	if _, err := exec.LookPath("mkfs.ext4"); err != nil && o.Freezable {
		longtest.Missing(t, "e2fsprogs", err)
	}
	if _, err := os.Stat("/dev/loop-control"); err != nil && o.Freezable {
		longtest.Missing(t, "root", err)
	}
	o.Disk = 256 << 20
	o.Direct = true
	o.Settings = map[string]any{"log-level": "info", "http-rate": 0, "slots": 100}
	c = newCluster(t, o)
	c.up()
	c.allReady()
	return c, c.ready()
}

func (c *cluster) noError(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// says waits until a member's answer to a GET contains a text.
func (c *cluster) says(m *live.Member, path, want string) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%q in %s of %s", want, path, m.Name), func() error {
		_, _, text, err := m.Exchange(c.t.Context(), "GET", path, nil, nil)
		if err == nil && !strings.Contains(string(text), want) {
			err = fmt.Errorf("it says %s", text)
		}
		return err
	})
}

// reportsSick waits until a member is not ready for a reason, and the status of every running member names it.
func (c *cluster) reportsSick(sick *live.Member, reason string) {
	c.t.Helper()
	c.says(sick, "/health/ready", sick.Name+reason)
	for _, m := range c.Members() {
		if m.Up() {
			c.says(m, "/v1/status", sick.Name+reason)
		}
	}
}

func (c *cluster) allReady() {
	c.t.Helper()
	for _, m := range c.Members() {
		c.says(m, "/health/ready", `"status":"healthy"`)
	}
}

// startsDueAfter waits until a job's process has started for a due time after since, and returns when it did.
func (c *cluster) startsDueAfter(job string, since time.Time) (at time.Time) {
	c.t.Helper()
	c.eventually("a start of "+job, func() error {
		begun := of(c.lines(), job, proclog.Begin)
		i := slices.IndexFunc(begun, func(l proclog.Line) bool { return l.Due.After(since) })
		if i < 0 {
			return fmt.Errorf("none of %d was due after %v", len(begun), since)
		}
		at = begun[i].At
		return nil
	})
	return at
}

// startedOnce fails if two processes of a job have started for one execution, or for one due time.
func (c *cluster) startedOnce(job string) {
	c.t.Helper()
	begun := of(c.lines(), job, proclog.Begin)
	for i, l := range begun {
		for _, earlier := range begun[:i] {
			if l.Execution == earlier.Execution || (!l.Due.IsZero() && l.Due.Equal(earlier.Due)) {
				c.t.Errorf("started twice:\n%v\n%v", earlier, l)
			}
		}
	}
}

// elections returns how many leaders a member has logged.
func (c *cluster) elections(m *live.Member) int {
	c.t.Helper()
	text, err := os.ReadFile(m.LogFile())
	c.noError(err)
	return strings.Count(string(text), "the cluster has a leader")
}

func TestTheLeadersDiskHangs_soak(t *testing.T) {
	longtest.Only(t)
	c, hung := withOwnDisks(t, live.Options{Servers: 3, Agents: 1, Freezable: true})
	c.put(api.Job{Name: "tick", Schedule: "@every 1s", Executor: "shell", ExecutorConfig: c.command()})
	c.began("tick", 2)
	c.noError(hung.FreezeDisk())
	frozen := time.Now()
	gap := c.startsDueAfter("tick", frozen).Sub(frozen)
	t.Logf("jobs start again after %v", gap)
	if gap > floor {
		t.Errorf("want at most %v", floor)
	}
	second := c.ready()
	if second == hung {
		t.Fatalf("%s still leads", hung.Name)
	}
	c.reportsSick(hung, hangs+"; it does not count for the majority")
	c.says(hung, "/metrics", "orrery_disk_unwritable 1")

	t.Log("the hung server passes on writes and reads")
	for _, through := range []*live.Member{second, hung} {
		job := api.Job{Name: "through-" + through.Name, Schedule: "@manually", Command: "true"}
		c.noError(through.Call(t.Context(), "POST", "/v1/jobs", job, nil))
		c.noError(hung.Call(t.Context(), "GET", "/v1/jobs/"+job.Name, nil, nil))
	}

	t.Log("it follows another change of the leader")
	c.noError(hung.Call(t.Context(), "POST", "/v1/raft/transfer-leader", nil, nil))
	if third := c.ready(); third == second || third == hung {
		t.Errorf("%s leads after the transfer", third.Name)
	}

	t.Log("it follows changes of the members, although it cannot save their addresses")
	worker := c.Member("m4")
	worker.Kill()
	c.says(hung, "/metrics", "orrery_members_failed 1")
	c.noError(worker.Start())
	c.says(hung, "/metrics", "orrery_members_failed 0")

	t.Log("after the thaw it counts for the majority")
	c.noError(hung.ThawDisk())
	c.allReady()
	second.Kill()
	c.startsDueAfter("tick", time.Now())
	c.startedOnce("tick")
}

func TestAnIdleLeadersDiskHangs_soak(t *testing.T) {
	longtest.Only(t)
	c, hung := withOwnDisks(t, live.Options{Servers: 3, Freezable: true})
	c.noError(hung.FreezeDisk())
	frozen := time.Now()
	c.eventuallyTrue(func() bool { return c.ready() != hung })
	gap := time.Since(frozen)
	t.Logf("another server leads after %v", gap)
	if gap > floor {
		t.Errorf("want at most %v", floor)
	}
	c.noError(hung.ThawDisk())
	c.allReady()
}

func TestTheDisksOfAllServersHang_soak(t *testing.T) {
	longtest.Only(t)
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers), func(t *testing.T) {
			c, leader := withOwnDisks(t, live.Options{Servers: servers, Freezable: true})
			c.put(api.Job{Name: "tick", Schedule: "@every 1s", Executor: "shell", ExecutorConfig: c.command()})
			c.began("tick", 1)
			before := c.elections(leader)
			others := slices.DeleteFunc(c.Members(), func(m *live.Member) bool { return m == leader })
			leaderFirst := append([]*live.Member{leader}, others...)
			for _, m := range leaderFirst {
				c.noError(m.FreezeDisk())
			}
			for _, m := range leaderFirst {
				c.reportsSick(m, hangs)
			}
			c.says(leader, "/v1/status", "nothing is being scheduled")
			for _, m := range leaderFirst {
				c.noError(m.ThawDisk())
			}
			c.allReady()
			c.startsDueAfter("tick", time.Now())
			c.startedOnce("tick")
			if n := c.elections(leader) - before; n > 0 {
				t.Errorf("%d elections, want none", n)
			}
		})
	}
}
