package actors

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func pauseWrites(paused bool) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{Paused: paused, Writes: true}}}
}

func TestPausesOfWrites(t *testing.T) {
	for _, paused := range []bool{true, false} {
		env, _ := newLeadingGateway()
		env.Give(ask(1, pauseWrites(paused)))
		want := &orrerypb.SetPaused{Paused: paused, Writes: true}
		if got := asked[Propose](t, env).Command.GetSetPaused(); !proto.Equal(got, want) {
			t.Errorf("proposed %v, want %v", got, want)
		}
	}
}

// A write during a pause is refused immediately, by the leader and by a forwarding member.
func TestAWriteDuringAPauseIsRefused(t *testing.T) {
	refused := &orrerypb.Answer{Code: string(check.Unavailable), Text: store.WritesPausedText, WritesPaused: true}
	wantPaused := func(t *testing.T, env *actortest.Env) {
		t.Helper()
		if r := answered(t, env); !r.GetAnswer().GetWritesPaused() {
			t.Fatalf("answered %v", r)
		}
	}
	t.Run("at the leader", func(t *testing.T) {
		env, _ := newLeadingGateway()
		env.Give(ask(1, putJob(shell("a", "@manually"))))
		env.Give(jobOf(asked[ReadJob](t, env), 1))
		env.Give(Proposed{Ref: asked[Propose](t, env).Ref, Fate: FateApplied, Answer: refused})
		wantPaused(t, env)
	})
	passedOn := func(t *testing.T) (*actortest.Env, *orrerypb.ClientReply) {
		env, _ := newTestGateway()
		env.Give(LeaderHeard{Term: 1, Leader: "m2"}, ask(1, putJob(shell("a", "@manually"))))
		answer := reply(sentRequest(t, env, "m2"), check.Unavailable)
		answer.Response.Answer = refused
		return env, answer
	}
	t.Run("at another member", func(t *testing.T) {
		env, answer := passedOn(t)
		env.Give(answer)
		wantPaused(t, env)
	})
	t.Run("but not while another copy may still be executed", func(t *testing.T) {
		env, first := passedOn(t)
		env.Pass(resendAfter)
		second := reply(sentRequest(t, env, "m2"), check.Unavailable)
		second.Response.Answer = refused
		env.Give(second)
		if sent := env.Taken(); len(sent) != 0 {
			t.Fatalf("sent without a pause: %v", sent)
		}
		env.Give(first)
		wantPaused(t, env)
	})
}

// written is a request to write a job, under an id.
func written(job, id string) *orrerypb.Request {
	request := putJob(shell(job, "@manually"))
	request.RequestId = id
	return request
}

// takeTurn answers the read and the proposal of the write whose turn it is, and returns its
// request id.
func takeTurn(t *testing.T, env *actortest.Env, read ReadJob) (id string) {
	t.Helper()
	env.Give(jobOf(read, 0))
	p := asked[Propose](t, env)
	env.Give(Proposed{Ref: p.Ref, Fate: FateApplied, Answer: &orrerypb.Answer{Uid: 4, Version: 1, Changed: true}})
	return p.Command.GetRequestId()
}

// Concurrent writes of a job would invalidate each other, so they are serialized. The newest goes
// next; other jobs are not delayed.
func TestWritesOfAJobAreSerialized(t *testing.T) {
	env, _ := newLeadingGateway()
	env.Give(ask(1, written("a", "first")))
	read := asked[ReadJob](t, env)
	env.Give(ask(2, written("a", "second")), ask(3, written("a", "third")), ask(4, written("a", "fourth")))
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("before the first is decided: %v", sent)
	}
	env.Give(ask(5, written("b", "other")))
	if other := asked[ReadJob](t, env); other.Name != "b" {
		t.Fatalf("of another job it read %v", other)
	}
	for i, want := range []string{"first", "fourth", "third", "second"} {
		if got := takeTurn(t, env, read); got != want {
			t.Fatalf("turn %d was that of %s, want %s", i, got, want)
		}
		sent := env.Taken()
		if answers := actortest.OfType[Answered](sent); len(answers) != 1 ||
			answers[0].Response.GetAnswer().GetVersion() != 1 {
			t.Fatalf("sent %v", answers)
		}
		if reads := actortest.OfType[ReadJob](sent); len(reads) == 1 {
			read = reads[0]
		} else if want != "second" {
			t.Fatalf("then it asked %v", sent)
		}
	}
	if g := env.Actor.(*Gateway); len(g.queues["a"]) != 0 || len(g.open) != 1 {
		t.Errorf("left are %v, %d open", g.queues, len(g.open))
	}
}

// An abandoned write leaves the queue, whether it was waiting or in progress.
func TestAnAbandonedWriteLeavesTheQueue(t *testing.T) {
	env, _ := newLeadingGateway()
	env.Give(ask(1, written("a", "first")), ask(2, written("a", "second")))
	env.Taken()
	env.Pass(requestDeadline)
	for _, reported := range actortest.OfType[Answered](env.Taken()) {
		if codeOf(reported.Response) != check.Unavailable {
			t.Errorf("sent %v", reported)
		}
	}
	if g := env.Actor.(*Gateway); len(g.queues) != 0 || len(g.open) != 0 {
		t.Fatalf("left are %v, %d open", g.queues, len(g.open))
	}
	env.Give(ask(3, written("a", "third")))
	asked[ReadJob](t, env)
}

// Copies from the same gateway are merged; those from different gateways are each answered.
func TestCopiesOfAWriteShareItsTurn(t *testing.T) {
	env, _ := newLeadingGateway()
	sending := func(id uint64, member string) *orrerypb.ClientRequest {
		return &orrerypb.ClientRequest{Id: id, Member: member, Incarnation: 6, Request: written("a", "same")}
	}
	env.Give(ask(1, written("a", "before")))
	read := asked[ReadJob](t, env)
	env.Give(sending(1, "m2"), sending(2, "m2"), sending(1, "m3"))
	if g := env.Actor.(*Gateway); len(g.queues["a"]) != 3 || len(g.open) != 3 {
		t.Fatalf("%d in line, %d open; want two of the copies", len(g.queues["a"]), len(g.open))
	}
	takeTurn(t, env, read)
	read = asked[ReadJob](t, env)
	if got := takeTurn(t, env, read); got != "same" {
		t.Fatalf("then it was the turn of %s", got)
	}
	sent := env.Taken()
	for _, member := range []string{"m2", "m3"} {
		got := actortest.SentTo(sent, member, GatewayName)
		if len(got) != 1 || got[0].(*orrerypb.ClientReply).GetResponse().GetAnswer().GetVersion() != 1 {
			t.Errorf("%s received %v", member, got)
		}
	}
	if len(sent) != 2 {
		t.Errorf("sent %v", sent)
	}
}

// Queued writes go to the next leader.
func TestWriteQueuesEndWithTheLeadership(t *testing.T) {
	env, _ := newLeadingGateway()
	env.Give(ask(1, written("a", "first")), ask(2, written("a", "second")))
	env.Taken()
	env.Give(LeadershipLost{Term: 1}, LeaderHeard{Term: 2, Leader: "m2"})
	if sent := actortest.SentTo(env.Taken(), "m2", GatewayName); len(sent) != 2 {
		t.Fatalf("passed on %v", sent)
	}
}

func TestARunWaitsOnlyForAnEditThatChangesItsDate(t *testing.T) {
	for forDate, waits := range map[schedule.ForDate]bool{schedule.ForSame: false, schedule.ForPrevious: true} {
		env, _ := newLeadingGateway()
		answerRead := func(read ReadJob) { env.Give(jobOf(read, 1)) }
		edit := written("a", "edit")
		edit.GetPutJob().Job.ForDate = uint32(forDate)
		env.Give(ask(1, edit))
		answerRead(asked[ReadJob](t, env))
		put := asked[Propose](t, env)
		env.Give(ask(2, &orrerypb.Request{Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: "a"}}}))
		answerRead(asked[ReadJob](t, env))
		if waits {
			if sent := env.Taken(); len(sent) != 0 {
				t.Fatalf("before the edit is applied: %v", sent)
			}
			env.Give(Proposed{Ref: put.Ref, Fate: FateApplied, Answer: &orrerypb.Answer{}})
			env.Taken()
			env.Pass(retryRefusedAfter)
			answerRead(asked[ReadJob](t, env))
		}
		asked[Propose](t, env)
	}
}

func TestAJobIsNotComputedFromSettingsThatAreBeingReplaced(t *testing.T) {
	config := &orrerypb.Request{Body: &orrerypb.Request_Config{
		Config: &orrerypb.SetClusterConfig{Config: wire.FromConfig(job.ClusterConfig{Zone: "Asia/Tokyo"}.WithDefaults())},
	}}
	for _, cause := range []string{"awaited", "pending", "written since the read"} {
		env, _ := newLeadingGateway()
		env.Give(ask(1, written("a", "put")))
		read := jobOf(asked[ReadJob](t, env), 1)
		var end any = message.AwaitSettings{}
		if cause == "awaited" {
			env.Give(message.AwaitSettings{Awaits: true})
		} else {
			env.Give(ask(2, config))
			end = Proposed{Ref: asked[Propose](t, env).Ref, Fate: FateApplied, Answer: &orrerypb.Answer{}}
		}
		if cause == "written since the read" {
			env.Give(end)
			env.Taken()
		}
		env.Give(read)
		if sent := env.Taken(); len(sent) != 0 {
			t.Fatalf("%s: %v", cause, sent)
		}
		env.Give(end)
		env.Taken()
		env.Pass(settingsDelay)
		read = jobOf(asked[ReadJob](t, env), 1)
		env.Give(read)
		asked[Propose](t, env)
	}
}
