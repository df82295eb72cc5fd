//go:build linux

package livetest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// deleteForgotten deletes a member that gossip has forgotten, while an attempt of the job patient waits for it.
func deleteForgotten(t *testing.T, c *cluster) {
	c.put(api.Job{
		Name: "patient", Schedule: "@manually", Tags: map[string]string{"who": "m2"}, OnLost: "wait",
		Executor: "shell", ExecutorConfig: c.command("takes=1h"), KillGrace: api.DurationOrDefault(time.Second),
	})
	c.run("patient")
	c.began("patient", 1)
	for _, m := range c.Members() {
		if err := m.PowerLoss(); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Member("m1").Start(); err != nil {
		t.Fatal(err)
	}
	c.ready()
	var members []api.Member
	c.call("GET", "/v1/members", nil, &members)
	if len(members) != 1 {
		t.Fatalf("m2 is not forgotten: %+v", members)
	}
	c.call("DELETE", "/v1/members/m2", nil, nil)
}

func TestDeletingAForgottenMemberEndsTheWaitForIt_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newWorkshop(t, 1, 1, lostAfter)
	deleteForgotten(t, c)
	if x := c.ended("patient"); x.State != "lost" {
		t.Errorf("it ended as %s, want lost", x.State)
	}
}

func TestARestartedLeaderEndsTheWaitForADeletedMember_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newWorkshop(t, 1, 1, 15*time.Second) // the leader restarts sooner
	deleteForgotten(t, c)
	if err := c.Member("m1").PowerLoss(); err != nil {
		t.Fatal(err)
	}
	if err := c.Member("m1").Start(); err != nil {
		t.Fatal(err)
	}
	c.ready()
	if x := c.ended("patient"); x.State != "lost" {
		t.Errorf("it ended as %s, want lost", x.State)
	}
}

func TestTheNextLeaderEndsTheWaitForADeletedMember_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newWorkshop(t, 2, 1, 15*time.Second) // gossip notices the failure sooner
	c.put(api.Job{
		Name: "patient", Schedule: "@manually", Tags: map[string]string{"who": "m3"}, OnLost: "wait",
		Executor: "shell", ExecutorConfig: c.command("takes=1h"), KillGrace: api.DurationOrDefault(time.Second),
	})
	c.run("patient")
	c.began("patient", 1)
	if err := c.Member("m3").PowerLoss(); err != nil {
		t.Fatal(err)
	}
	c.eventually("the failure of m3", func() error {
		var members []api.Member
		c.call("GET", "/v1/members", nil, &members)
		if !slices.ContainsFunc(members, func(m api.Member) bool { return m.Name == "m3" && m.Status == api.MemberFailed }) {
			return fmt.Errorf("the members are %+v", members)
		}
		return nil
	})
	c.call("DELETE", "/v1/members/m3", nil, nil)
	c.call("POST", "/v1/raft/transfer-leader", nil, nil)
	if x := c.ended("patient"); x.State != "lost" {
		t.Errorf("it ended as %s, want lost", x.State)
	}
}
