package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var inShop = map[string]string{job.ScopeKey: "shop"}

// defineShop defines the scope shop, whose jobs run as a user.
func (k *harness) defineShop(user string) {
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	write := &orrerypb.WriteNamed{Named: wire.FromScope(access.Scope{Name: "shop", RunAs: []string{user}})}
	if a := k.apply(&orrerypb.Command{Body: &orrerypb.Command_WriteNamed{WriteNamed: write}}); a.GetCode() != "" {
		k.t.Fatal(a)
	}
	k.Give(actors.CatalogChanged{Catalog: k.state.Catalog()})
}

func TestOnlyMembersWithTheScopesUserGetItsJobs(t *testing.T) {
	k := harnessWithSessions(
		t, job.Job{Metadata: inShop, Retry: job.Retry{Max: 1, Node: job.RetryDifferent}}, "m1", "m2",
	)
	k.runAs = map[string]string{"m1": "web", "m2": "web,shop"}
	k.passing(time.Second, "m1", "m2")
	k.defineShop("shop")
	id := k.trigger()
	run := k.theRun("m2")
	if run.GetConfinement().GetUser() != "shop" {
		t.Errorf("it is confined to %v", run.GetConfinement())
	}
	k.finishes("m2", run, execution.Result{Reason: execution.ReasonExit})
	k.Give(actors.BackoffElapsed{Term: k.term, Execution: id, N: 1})
	k.passing(time.Second, "m1", "m2")
	k.wantSlot(id, 0, execution.StateRunning, 2, "m2")
}

func TestWatchesFollowTheUserOfTheirScope(t *testing.T) {
	k := resourceHarness(t, nil, "m1", "m2")
	k.runAs = map[string]string{"m1": "shop,admin"}
	k.put(job.Job{Metadata: inShop, Triggers: []job.Trigger{{Kind: option.TriggerFile}}})
	var former uint64
	for _, user := range []string{"shop", "admin"} {
		k.defineShop(user)
		k.passing(2*time.Second, "m1", "m2")
		list := k.watches("m1")
		if list.Watches[0].GetConfinement().GetUser() != user ||
			list.Hash == former || len(k.watches("m2").Watches) > 0 {
			t.Errorf("%s: m1 watches %v, m2 %v", user, list, k.watches("m2"))
		}
		former = list.Hash
	}
}
