package actors

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARequestForItemsNeverActsOnAll(t *testing.T) {
	cancel := func(items ...string) *orrerypb.Request {
		request := &orrerypb.CancelRequest{Execution: 5, Items: items}
		return &orrerypb.Request{Body: &orrerypb.Request_CancelItems{CancelItems: request}}
	}
	env, _ := newLeadingGateway()
	env.Give(ask(1, cancel()))
	if a := answered(t, env).GetAnswer(); check.Code(a.GetCode()) != check.Invalid {
		t.Errorf("without items: %v", a)
	}
	env.Give(ask(2, cancel("acme")))
	want := &orrerypb.Cancel{Execution: 5, Reason: "user", Items: []string{"acme"}}
	if got := asked[Propose](t, env).Command.GetCancel(); !proto.Equal(got, want) {
		t.Errorf("proposed %v", got)
	}
}
