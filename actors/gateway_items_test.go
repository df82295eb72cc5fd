package actors

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestARequestForItemsNeverActsOnAll(t *testing.T) {
	cancel := func(items ...string) *orrerypb.Request {
		request := &orrerypb.CancelRequest{Execution: 5, Items: items}
		return &orrerypb.Request{Body: &orrerypb.Request_CancelItems{CancelItems: request}}
	}
	env, _ := newLeadingGateway()
	env.Give(ask(1, cancel()))
	env.Give(VersionRead{Ref: asked[ReadVersion](t, env).Ref, Version: store.Version})
	if a := answered(t, env).GetAnswer(); check.Code(a.GetCode()) != check.Invalid {
		t.Errorf("without items: %v", a)
	}
	env.Give(ask(2, cancel("acme")))
	env.Give(VersionRead{Ref: asked[ReadVersion](t, env).Ref, Version: store.Version})
	want := &orrerypb.Cancel{Execution: 5, Reason: "user", Items: []string{"acme"}}
	if got := asked[Propose](t, env).Command.GetCancel(); !proto.Equal(got, want) {
		t.Errorf("proposed %v", got)
	}
}

func TestAWriteThroughAnOlderMemberKeepsTheKeysOfPipelines(t *testing.T) {
	sent := &orrerypb.Job{
		Name: "load", Needs: []*orrerypb.Need{{Job: "split"}}, Each: &orrerypb.Each{Shards: 9}, Parallel: 3,
	}
	stored := proto.CloneOf(sent)
	stored.Approval = &orrerypb.ApprovalRule{SecondPerson: true}
	stored.Canary = []*orrerypb.CanaryStep{{N: 1}}
	stored.StopAfterPercent = 10
	stored.MemberOf = "split"
	stored.LatestOnly = true
	stored.Notify = &orrerypb.Notify{AlertAfterFailures: 3, AlertAfterNs: int64(time.Hour)}
	var edit jobEdit
	edit.Definition = store.Define(&orrerypb.JobRecord{Job: stored}, job.ClusterConfig{})
	for name, c := range map[string]struct {
		request *orrerypb.PutJobRequest
		want    *orrerypb.Job
	}{
		"all of them": {&orrerypb.PutJobRequest{Job: sent}, stored},
		"those that still fit": {
			&orrerypb.PutJobRequest{Job: &orrerypb.Job{}},
			&orrerypb.Job{Approval: stored.Approval, LatestOnly: true, Notify: stored.Notify},
		},
		"one of 1.2.0 removes only what it knows": {
			&orrerypb.PutJobRequest{Job: &orrerypb.Job{}, KnowsRules: true},
			&orrerypb.Job{LatestOnly: true, Notify: stored.Notify},
		},
		"a newer one removes": {&orrerypb.PutJobRequest{Job: sent, KnowsRules: true, KnowsVersion9: true}, sent},
	} {
		if got := edit.withDroppedKeys(c.request, &orrerypb.Author{Member: "m1"}).Job; !proto.Equal(got, c.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}
