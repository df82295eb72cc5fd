package status_test

import (
	"context"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func (c *cluster) GiveUp(name string)                       { c.givenUp = append(c.givenUp, name) }
func (c *cluster) Remove(context.Context, string) error     { return nil }
func (c *cluster) RemovePeer(context.Context, string) error { return nil }

// nextLeaderGivesUp reports whether the check of a new leader gives a member up.
func (c *cluster) nextLeaderGivesUp() bool {
	c.t.Helper()
	c.givenUp = nil
	c.failOver()
	if err := c.reporter.CheckOnce(c.client()); err != nil {
		c.t.Fatal(err)
	}
	return len(c.givenUp) > 0
}

func TestEachLeaderGivesUpADeletedMemberWhileItIsAwaited(t *testing.T) {
	for name, end := range map[string]func(*cluster){
		"the attempt ends":      func(c *cluster) { c.end("", execution.Result{ExitCode: 1, Reason: execution.ReasonExit}) },
		"the member comes back": func(c *cluster) { c.status["a"] = api.MemberAlive },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				c.put("patient", "hang", manual+`,"on_lost":"wait"`)
				c.ask("POST", "jobs/patient/run", "")
				time.Sleep(time.Second)
				delete(c.status, "a")
				if c.nextLeaderGivesUp() {
					c.t.Error("a member that nobody has deleted was given up")
				}
				c.ask("DELETE", "members/a", "")
				for range 2 {
					if !c.nextLeaderGivesUp() {
						c.t.Error("a new leader does not know of the deletion")
					}
				}
				end(c)
				if c.nextLeaderGivesUp() {
					c.t.Error("the member was given up again")
				}
				delete(c.status, "a")
				c.ask("POST", "jobs/patient/run", "")
				time.Sleep(time.Second)
				if c.nextLeaderGivesUp() {
					c.t.Error("the deletion still counts for a later absence")
				}
			})
		})
	}
}

func TestTheMonitorLeavesRefusalsToTheirSender(t *testing.T) {
	inCluster(t, func(c *cluster) {
		refusal := &orrerypb.Sighting{Id: gateway.RefusalPrefix + "1"}
		if err := c.client().RecordSightings([]*orrerypb.Sighting{refusal}, nil); err != nil {
			t.Fatal(err)
		}
		c.shows("")
		if known, err := c.client().KnownProblems(); known[refusal.Id] == nil {
			t.Errorf("the state keeps %v: %v", known, err)
		}
	})
}
