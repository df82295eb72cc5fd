package actors

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func listAllJobs() *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}}
}

// storeOfJobs is a Store whose jobs take many steps to list.
func storeOfJobs(t *testing.T, jobs int) (*actortest.Env, *store.State) {
	env, _, state := newTestStore(t)
	var puts []*orrerypb.Command
	for i := range jobs {
		put := &orrerypb.PutJob{Job: &orrerypb.Job{Name: fmt.Sprint("job-", i)}}
		puts = append(
			puts, &orrerypb.Command{AtNs: actortest.Epoch.UnixNano(), Body: &orrerypb.Command_PutJob{PutJob: put}},
		)
	}
	env.Give(committed(1, 1, nil, puts...))
	env.Taken()
	return env, state
}

// readsDone lets the Store take all its steps, and returns the refs of its answers in order.
func readsDone(env *actortest.Env) (refs []uint64) {
	env.Pass(0)
	for _, done := range actortest.OfType[ReadDone](env.Taken()) {
		refs = append(refs, done.Ref)
	}
	return refs
}

func TestALongReadDelaysNothing(t *testing.T) {
	env, state := storeOfJobs(t, 2000)
	env.Give(Read{ReplyTo: GatewayName, Ref: 1, Request: listAllJobs()})
	env.Give(committed(2, 1, nil, pauseCommand(true)), ReadDue{ReplyTo: SchedulerName})
	if sent := env.Taken(); state.Index() != 2 || len(sent) != 1 || len(actortest.OfType[DueRead](sent)) != 1 {
		t.Fatalf("at index %d, the Store has sent %d messages, want only the due jobs", state.Index(), len(sent))
	}
	env.Pass(0)
	if r := asked[ReadDone](t, env).Response; len(r.Jobs) != 2000 || r.Index != 1 {
		t.Errorf("%d jobs as of index %d", len(r.Jobs), r.Index)
	}
}

func TestShortReadsPassLongOnes(t *testing.T) {
	env, _ := storeOfJobs(t, 5000)
	short := listAllJobs()
	short.GetListJobs().Limit = 300
	for ref, request := range []*orrerypb.Request{listAllJobs(), listAllJobs(), listAllJobs(), short} {
		env.Give(Read{ReplyTo: GatewayName, Ref: uint64(ref), Request: request})
	}
	if order := fmt.Sprint(readsDone(env)); order != "[3 0 1 2]" {
		t.Errorf("they end in the order %s", order)
	}
}

func TestAnAbandonedReadEnds(t *testing.T) {
	env, _ := storeOfJobs(t, 2000)
	env.Give(
		Read{ReplyTo: GatewayName, Ref: 1, Request: listAllJobs()},
		Read{ReplyTo: GatewayName, Ref: 2, Request: listAllJobs()},
	)
	env.Give(AbandonRead{ReplyTo: GatewayName, Ref: 1}, AbandonRead{ReplyTo: GatewayName, Ref: 7})
	if done := fmt.Sprint(readsDone(env)); done != "[2]" || len(env.Armed) > 0 {
		t.Errorf("%s are answered, and %d timers are left", done, len(env.Armed))
	}
}

func TestLongReadsAreBounded(t *testing.T) {
	env, _ := storeOfJobs(t, 2000)
	for ref := range uint64(maxReadings + 1) {
		env.Give(Read{ReplyTo: GatewayName, Ref: ref, Request: listAllJobs()})
	}
	refused := asked[ReadDone](t, env)
	if refused.Ref != maxReadings || codeOf(refused.Response) != check.Unavailable {
		t.Errorf("answered %v", refused)
	}
	env.Give(Read{ReplyTo: GatewayName, Request: getJob("job-1", false)})
	if r := asked[ReadDone](t, env).Response; len(r.Jobs) != 1 {
		t.Errorf("a short read is answered %v", r)
	}
}

func TestAReadEndsWhenItsCallerHasGone(t *testing.T) {
	for name, leave := range map[string]func(*actortest.Env){
		"withdrawn": func(env *actortest.Env) { env.Give(Withdraw{ReplyTo: "client", Ref: 1}) },
		"overdue":   func(env *actortest.Env) { env.Pass(requestDeadline) },
	} {
		env, _ := newTestGateway()
		env.Give(ask(1, listAllJobs()))
		read := asked[Read](t, env)
		leave(env)
		sent := env.Taken()
		got := actortest.OfType[AbandonRead](sent)
		if len(got) != 1 || got[0] != (AbandonRead{read.ReplyTo, read.Ref}) || len(env.Armed) > 0 {
			t.Errorf("%s: sent %v; %d timers are left", name, sent, len(env.Armed))
		}
		for _, a := range actortest.OfType[Answered](sent) {
			if !strings.Contains(a.Response.GetAnswer().GetText(), "could not finish the read") {
				t.Errorf("%s: answered %v", name, a.Response)
			}
		}
	}
}

func TestAForwardedReadEndsWhenItsCallerHasGone(t *testing.T) {
	worker := newTestAgentGateway()
	server, _ := newTestGateway()
	worker.Give(LeaderHeard{Term: 1, Leader: "m1"}, ask(1, listAllJobs()))
	server.Give(asked[*orrerypb.ClientRequest](t, worker))
	read := asked[Read](t, server)
	worker.Give(Withdraw{ReplyTo: "client", Ref: 1})
	server.Give(asked[*orrerypb.ClientRequest](t, worker))
	if got := asked[AbandonRead](t, server); got.Ref != read.Ref || len(worker.Armed)+len(server.Armed) > 0 {
		t.Errorf("%v ends %v; %d timers are left", got, read, len(worker.Armed)+len(server.Armed))
	}
}

func TestAWriteGoesOnWhenItsCallerHasGone(t *testing.T) {
	env, _ := newTestGateway()
	env.Give(ask(1, runJob("a")), Withdraw{ReplyTo: "client", Ref: 1}, LeaderHeard{Term: 1, Leader: "m2"})
	asked[*orrerypb.ClientRequest](t, env)
}
