package actors

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// newTestGateway is the Gateway of a server that knows no leader yet.
func newTestGateway() (*actortest.Env, *sinkLog) {
	env, log := newFakeEnv("m1"), &sinkLog{}
	env.Actor = NewGateway(env, true, log)
	env.Give(Start{})
	return env, log
}

func newLeadingGateway() (*actortest.Env, *sinkLog) {
	env, log := newTestGateway()
	env.Give(gained(env, 1, time.Time{}))
	return env, log
}

func newTestAgentGateway() *actortest.Env {
	env := newFakeEnv("a1")
	env.Actor = NewGateway(env, false, nil)
	env.Give(Start{})
	return env
}

func ask(ref uint64, request *orrerypb.Request) Ask {
	return Ask{ReplyTo: "client", Ref: ref, Request: request}
}

func getJob(name string, consistent bool) *orrerypb.Request {
	return &orrerypb.Request{
		Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: name, Consistent: consistent}},
	}
}

// answered is the one answer that the client got.
func answered(t *testing.T, env *actortest.Env) *orrerypb.Response {
	t.Helper()
	got := actortest.OfType[Answered](env.Taken())
	if len(got) != 1 {
		t.Fatalf("%d answers, want one", len(got))
	}
	return got[0].Response
}

func codeOf(r *orrerypb.Response) check.Code { return check.Code(r.GetAnswer().GetCode()) }

// sentRequest is the one request that was passed on to a member.
func sentRequest(t *testing.T, env *actortest.Env, member string) *orrerypb.ClientRequest {
	t.Helper()
	got := actortest.SentTo(env.Taken(), member, GatewayName)
	if len(got) != 1 {
		t.Fatalf("%d requests were sent to %s, want one", len(got), member)
	}
	return got[0].(*orrerypb.ClientRequest)
}

func reply(to *orrerypb.ClientRequest, code check.Code) *orrerypb.ClientReply {
	return &orrerypb.ClientReply{
		Id:          to.GetId(),
		Incarnation: to.GetIncarnation(),
		Response:    &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(code)}},
	}
}

// TestOnlyTheLeaderStamps: a follower passes a request on as it came; the leader's clock
// stamps the command, and says when the request was first sent.
func TestOnlyTheLeaderStamps(t *testing.T) {
	env, _ := newTestGateway()
	env.Give(LeaderHeard{Term: 1, Leader: "m2"}, ask(1, cancelRun()))
	sent := sentRequest(t, env, "m2")
	if sent.GetRequest().GetIssuedNs() != 0 || sent.GetActor() != "" ||
		sent.GetMember() != "m1" || sent.GetRequest().GetRequestId() == "" {
		t.Fatalf("sent %v", sent)
	}
	leader, _ := newLeadingGateway()
	leader.Name = "m2"
	sent.AgeNs = int64(3 * time.Second)
	leader.Wall = leader.Wall.Add(-time.Hour) // jumps
	leader.Give(sent)
	p := asked[Propose](t, leader)
	if p.Command.GetAtNs() != actortest.Epoch.UnixNano() ||
		p.Command.GetIssuedNs() != actortest.Epoch.Add(-3*time.Second).UnixNano() ||
		p.Command.GetRequestId() != sent.GetRequest().GetRequestId() || p.Term != 1 {
		t.Fatalf("proposed %v", p.Command)
	}
	t.Run("the client's own issue time is kept", func(t *testing.T) {
		leader.Give(ask(1, &orrerypb.Request{RequestId: "mine", IssuedNs: 77, Body: cancelRun().Body}))
		if p := asked[Propose](t, leader); p.Command.GetIssuedNs() != 77 || p.Command.GetRequestId() != "mine" {
			t.Fatalf("proposed %v", p.Command)
		}
	})
}

// A backup carries the answers of its cluster into another, whose members may have the same names and incarnations.
func TestNamesakesInTwoClustersGiveDifferentRequestIDs(t *testing.T) {
	idAfter := func(d time.Duration) string {
		env, _ := newTestGateway()
		env.Wall = env.Wall.Add(d)
		env.Give(LeaderHeard{Term: 1, Leader: "m2"}, ask(1, cancelRun()))
		return sentRequest(t, env, "m2").GetRequest().GetRequestId()
	}
	if id := idAfter(0); id == idAfter(time.Microsecond) {
		t.Errorf("both gave the id %s", id)
	}
}

// At the deadline, a write that was never sent or proposed is unavailable, and one that was is
// unknown. A read is always unavailable.
func TestUnavailableMeansNoEffect(t *testing.T) {
	sentTo2 := func(env *actortest.Env) { env.Give(LeaderHeard{Term: 1, Leader: "m2"}) }
	leading := func(env *actortest.Env) { env.Give(gained(env, 1, time.Time{})) }
	fate := func(fate Fate) func(*actortest.Env) {
		return func(env *actortest.Env) {
			leading(env)
			for range 30 {
				for _, p := range actortest.OfType[Propose](env.Taken()) {
					env.Give(Proposed{Ref: p.Ref, Fate: fate})
				}
				env.Pass(retryRefusedAfter)
			}
		}
	}
	for name, test := range map[string]struct {
		request *orrerypb.Request
		then    func(*actortest.Env)
		want    check.Code
	}{
		"no leader was known": {cancelRun(), func(*actortest.Env) {}, check.Unavailable},
		"the own member was about to lead": {
			cancelRun(), func(env *actortest.Env) { env.Give(LeaderHeard{Term: 1, Leader: "m1"}) }, check.Unavailable,
		},
		"it was sent": {cancelRun(), sentTo2, check.Unknown},
		"it was sent and turned away": {cancelRun(), func(env *actortest.Env) {
			sentTo2(env)
			for range 30 {
				for _, s := range env.Taken() {
					if sent, ok := s.Msg.(*orrerypb.ClientRequest); ok {
						env.Give(reply(sent, check.Unavailable))
					}
				}
				env.Pass(retryRefusedAfter)
			}
		}, check.Unavailable},
		"a read was sent":            {getJob("a", true), sentTo2, check.Unavailable},
		"it is proposed":             {cancelRun(), leading, check.Unknown},
		"its proposals were refused": {cancelRun(), fate(FateRefused), check.Unavailable},
		"one of them is unknown":     {cancelRun(), fate(FateUnknown), check.Unknown},
		"the job was not even read":  {putJob(shell("a", "@manually")), leading, check.Unavailable},
	} {
		t.Run(name, func(t *testing.T) {
			env, _ := newTestGateway()
			var answers []Answered
			env.OnSend = func(s actortest.Message) {
				if a, ok := s.Msg.(Answered); ok {
					answers = append(answers, a)
				} else {
					env.Sent = append(env.Sent, s)
				}
			}
			env.Give(ask(1, test.request))
			test.then(env)
			env.Pass(requestDeadline)
			if len(answers) != 1 || codeOf(answers[0].Response) != test.want {
				t.Fatalf("answered %v, want %s", answers, test.want)
			}
		})
	}
}

// TestARetryHasOneEffect: everything that may have been lost is sent again under the
// same request id, and never under the same sending.
func TestARetryHasOneEffect(t *testing.T) {
	env, _ := newTestGateway()
	env.Give(LeaderHeard{Term: 1, Leader: "m2"}, ask(1, runJob("a")))
	first := sentRequest(t, env, "m2")
	env.Pass(resendAfter)
	second := sentRequest(t, env, "m2")
	env.Give(reply(second, check.Unavailable)) // turned away
	env.Pass(retryRefusedAfter)
	third := sentRequest(t, env, "m2")
	env.Give(LeaderHeard{Term: 2, Leader: "m3"})
	fourth := sentRequest(t, env, "m3")
	env.Give(reply(fourth, check.Unknown)) // it lost its lead meanwhile
	env.Pass(retryRefusedAfter)
	fifth := sentRequest(t, env, "m3")
	ids := []uint64{first.GetId(), second.GetId(), third.GetId(), fourth.GetId(), fifth.GetId()}
	slices.Sort(ids)
	if len(slices.Compact(ids)) != 5 {
		t.Fatalf("sendings %v", ids)
	}
	for _, s := range []*orrerypb.ClientRequest{second, third, fourth, fifth} {
		if s.GetRequest().GetRequestId() != first.GetRequest().GetRequestId() {
			t.Fatalf("sent again as %v", s)
		}
	}
	if want := int64(resendAfter + 2*retryRefusedAfter); fifth.GetAgeNs() != want {
		t.Errorf("age %d, want %d", fifth.GetAgeNs(), want)
	}
	env.Give(reply(first, "")) // the first was done after all
	if code := codeOf(answered(t, env)); code != "" || len(env.Armed) != 0 {
		t.Fatalf("answered %s, %d timers are left", code, len(env.Armed))
	}
	env.Give(reply(second, check.NotFound))
	env.Pass(2 * requestDeadline)
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("after the answer: %v", sent)
	}
}

// The request id lets the next leader report the outcome.
func TestADeposedLeaderAsksTheNext(t *testing.T) {
	for name, fate := range map[string]Fate{"refused": FateRefused, "unknown": FateUnknown} {
		t.Run(name, func(t *testing.T) {
			env, _ := newLeadingGateway()
			env.Give(ask(1, cancelRun()))
			p := asked[Propose](t, env)
			env.Give(LeadershipLost{Term: 1}, Proposed{Ref: p.Ref, Fate: fate}, LeaderHeard{Term: 2, Leader: "m2"})
			sent := sentRequest(t, env, "m2")
			if sent.GetRequest().GetRequestId() != p.Command.GetRequestId() {
				t.Fatalf("sent %v", sent)
			}
			env.Give(reply(sent, ""))
			answered(t, env)
		})
	}
	t.Run("at once when it is known", func(t *testing.T) {
		env, _ := newLeadingGateway()
		env.Give(ask(1, cancelRun()))
		p := asked[Propose](t, env)
		env.Give(LeadershipLost{Term: 1}, LeaderHeard{Term: 2, Leader: "m2"})
		if sent := env.Taken(); len(sent) != 0 {
			t.Fatalf("before it is known: %v", sent)
		}
		env.Give(Proposed{Ref: p.Ref, Fate: FateRefused})
		sentRequest(t, env, "m2")
	})
	t.Run("or proposes again, while it leads", func(t *testing.T) {
		for _, fate := range []Fate{FateRefused, FateUnknown} {
			env, _ := newLeadingGateway()
			env.Give(ask(1, cancelRun()))
			first := asked[Propose](t, env)
			env.Give(Proposed{Ref: first.Ref, Fate: fate})
			env.Pass(retryRefusedAfter)
			second := asked[Propose](t, env)
			if second.Command.GetRequestId() != first.Command.GetRequestId() {
				t.Fatalf("proposed again as %v", second.Command)
			}
			env.Give(Proposed{Ref: second.Ref, Fate: fate})
			env.Sleep(requestDeadline)
			for key := range env.Actor.(*Gateway).open {
				env.Give(gatewayOverdue{key})
			}
			text := answered(t, env).GetAnswer().GetText()
			if (fate == FateRefused && text != "the leader did not take it") ||
				(fate == FateUnknown && !strings.Contains(text, "lost its lead")) {
				t.Fatalf("fate %d: answered %q", fate, text)
			}
		}
	})
	t.Run("a forwarded request is answered to its gateway", func(t *testing.T) {
		env, _ := newLeadingGateway()
		request := &orrerypb.ClientRequest{Id: 4, Member: "m3", Incarnation: 6, Request: cancelRun()}
		env.Give(request)
		p := asked[Propose](t, env)
		env.Give(LeadershipLost{Term: 1}, Proposed{Ref: p.Ref, Fate: FateUnknown}, LeaderHeard{Term: 2, Leader: "m2"})
		got := actortest.SentTo(env.Taken(), "m3", GatewayName)
		if len(got) != 1 {
			t.Fatalf("sent %v", got)
		}
		reported := got[0].(*orrerypb.ClientReply)
		if reported.GetId() != 4 || reported.GetIncarnation() != 6 || codeOf(reported.GetResponse()) != check.Unknown {
			t.Fatalf("sent %v", reported)
		}
	})
}

// Stopped, late or duplicated timers resend nothing.
func TestGatewayIgnoresStaleTimers(t *testing.T) {
	late := func(env *actortest.Env) {
		for _, timer := range slices.Clone(env.Spent) {
			if _, ok := timer.Msg.(gatewayAgain); ok {
				env.Fire(timer)
			}
		}
		if sent := env.Taken(); len(sent) != 0 {
			t.Helper()
			t.Fatalf("sent %v", sent)
		}
	}
	env, _ := newTestGateway()
	env.Give(ask(1, cancelRun())) // parked
	env.Give(LeaderHeard{Term: 1, Leader: "m2"})
	env.Taken()
	late(env)
	env.Give(gained(env, 2, time.Time{}), LeaderHeard{Term: 2, Leader: "m1"}) // proposed
	p := asked[Propose](t, env)
	late(env)
	env.Pass(2 * resendAfter)
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("while it is proposed: %v", sent)
	}
	env.Give(Proposed{Ref: p.Ref, Fate: FateApplied, Answer: &orrerypb.Answer{}})
	answered(t, env)
	late(env)
}

// Refusals give a reason that a client can act on.
func TestRefusalsGiveAReason(t *testing.T) {
	env, _ := newTestGateway()
	text := func() string {
		t.Helper()
		return answered(t, env).GetAnswer().GetText()
	}
	env.Give(ask(1, runJob("a")))
	env.Pass(requestDeadline)
	if got := text(); got != "no leader answered in time" {
		t.Errorf("unavailable: %q", got)
	}
	env.Give(&orrerypb.ClientRequest{Id: 1, Member: "m2", Request: runJob("a")})
	got := env.Taken()[0].Msg.(*orrerypb.ClientReply).GetResponse().GetAnswer().GetText()
	if got != "m1 does not lead" {
		t.Errorf("turned away: %q", got)
	}
	env.Give(LeaderHeard{Term: 1, Leader: "m2"})
	for ref, test := range []struct {
		code       check.Code // from the other member
		said, want string
	}{
		{check.Unavailable, "m2 does not lead", "m2 does not lead"},
		{check.Unknown, "m2 lost its lead", "it may or may not have happened: m2 lost its lead"},
	} {
		env.Give(ask(uint64(ref)+2, runJob("a")))
		answer := reply(sentRequest(t, env, "m2"), test.code)
		answer.Response.Answer.Text = test.said
		env.Give(answer)
		env.Sleep(requestDeadline)
		for key := range env.Actor.(*Gateway).open {
			env.Give(gatewayOverdue{key})
		}
		if got := text(); got != test.want {
			t.Errorf("%s: %q", test.code, got)
		}
	}
}

func TestARequestIsForwardedOnlyOnce(t *testing.T) {
	env, _ := newTestGateway()
	env.Give(
		LeaderHeard{Term: 1, Leader: "m2"},
		&orrerypb.ClientRequest{Id: 4, Member: "m3", Incarnation: 6, Request: runJob("a")},
	)
	sent := env.Taken()
	got := actortest.SentTo(sent, "m3", GatewayName)
	if len(sent) != 1 || len(got) != 1 || codeOf(got[0].(*orrerypb.ClientReply).GetResponse()) != check.Unavailable {
		t.Fatalf("sent %v", sent)
	}
	t.Run("a client's is, and answered where it came from", func(t *testing.T) {
		env.Give(&orrerypb.ClientRequest{Id: 4, Member: "c1", Actor: "client", Request: runJob("a")})
		env.Give(reply(sentRequest(t, env, "m2"), check.NotFound))
		got := actortest.SentTo(env.Taken(), "c1", "client")
		if len(got) != 1 || got[0].(*orrerypb.ClientReply).GetId() != 4 ||
			codeOf(got[0].(*orrerypb.ClientReply).GetResponse()) != check.NotFound {
			t.Fatalf("answered %v", got)
		}
	})
}

// TestADuplicateRequestIsAnsweredOnce: open, or answered already, or turned away.
func TestADuplicateRequestIsAnsweredOnce(t *testing.T) {
	request := &orrerypb.ClientRequest{Id: 4, Member: "m3", Incarnation: 6, Request: cancelRun()}
	env, _ := newTestGateway()
	env.Give(request, proto.Clone(request))
	if sent := env.Taken(); len(sent) != 1 {
		t.Fatalf("turned away: %v", sent)
	}
	env.Give(gained(env, 1, time.Time{}), proto.Clone(request))
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("a late double was taken for new: %v", sent)
	}
	for _, other := range []*orrerypb.ClientRequest{
		{Id: 5, Member: "m3", Incarnation: 6, Request: cancelRun()},
		{Id: 4, Member: "m2", Incarnation: 6, Request: cancelRun()},
		{Id: 4, Member: "m3", Incarnation: 7, Request: cancelRun()},
		{Id: 4, Member: "m3", Incarnation: 6, Actor: "client", Request: cancelRun()},
	} {
		env.Give(other)
		asked[Propose](t, env)
	}
	t.Run("while it is remembered", func(t *testing.T) {
		s := newDedupSet(2)
		for _, step := range []struct {
			id  uint64
			new bool
		}{{1, true}, {2, true}, {1, false}, {3, true}, {2, false}, {1, true}, {3, false}, {2, true}, {3, true}} {
			if got := s.add(origin{id: step.id}); got != step.new {
				t.Fatalf("sending %d: new is %v", step.id, got)
			}
		}
	})
}

func TestGatewayRefusesInvalidRequests(t *testing.T) {
	long := putJob(shell("a", "@manually"))
	long.GetPutJob().Job.ExecutorConfig["command"] = strings.Repeat("x", MaxRequest)
	for name, request := range map[string]*orrerypb.Request{
		"nothing":               {},
		"no UTF-8":              runJob("a\xff"),
		"too long":              long,
		"a job that is invalid": putJob(shell("a", "every now and then")),
		"settings that are": {
			Body: &orrerypb.Request_Config{
				Config: &orrerypb.SetClusterConfig{Config: &orrerypb.ClusterConfig{LostAfterNs: 1}},
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			env, _ := newLeadingGateway()
			env.Give(ask(1, request))
			sent := env.Taken()
			for _, read := range actortest.OfType[ReadJob](sent) {
				env.Give(JobRead{Ref: read.Ref})
				sent = env.Taken()
			}
			if len(sent) != 1 || codeOf(sent[0].Msg.(Answered).Response) != check.Invalid ||
				sent[0].Msg.(Answered).Response.GetAnswer().GetText() == "" {
				t.Fatalf("sent %v", sent)
			}
		})
	}
}

func TestALeaderDoesNotBeginAgainWhenItHearsOfItself(t *testing.T) {
	env, _ := newLeadingGateway()
	env.Give(ask(1, putJob(shell("a", "@manually"))), LeaderHeard{Term: 1, Leader: "m1"})
	asked[ReadJob](t, env)
}

func TestARequestWithoutAReplyAddressIsDropped(t *testing.T) {
	for name, request := range map[string]*orrerypb.ClientRequest{
		"no member":      {Id: 1, Request: runJob("a")},
		"the own member": {Id: 1, Member: "m1", Request: runJob("a")},
		"another actor":  {Id: 1, Member: "m2", Actor: StoreName, Request: runJob("a")},
	} {
		t.Run(name, func(t *testing.T) {
			env, _ := newLeadingGateway()
			env.Give(request)
			if sent := env.Taken(); len(sent) != 0 || len(env.Armed) != 0 {
				t.Fatalf("sent %v", sent)
			}
		})
	}
}

func TestGatewayBoundsOpenRequests(t *testing.T) {
	env, _ := newTestGateway()
	for ref := range uint64(maxOpen) {
		env.Give(ask(ref, runJob("a")))
	}
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("%d were answered before the bound", len(sent))
	}
	env.Give(ask(1<<20, runJob("a")))
	r := answered(t, env)
	if codeOf(r) != check.Unavailable || !strings.Contains(r.GetAnswer().GetText(), fmt.Sprint(maxOpen)) {
		t.Fatalf("answered %v", r)
	}
	env.Pass(requestDeadline)
	g := env.Actor.(*Gateway)
	if len(g.open) != 0 || len(g.refs) != 0 || len(env.Armed) != 0 {
		t.Fatalf("%d requests, %d questions, %d timers are left", len(g.open), len(g.refs), len(env.Armed))
	}
}

func TestReadsUseTheLocalState(t *testing.T) {
	env, _ := newTestGateway()
	env.Give(LeaderHeard{Term: 1, Leader: "m2"}, ask(1, getJob("a", false)))
	read := asked[Read](t, env)
	env.Give(ReadDone{Ref: read.Ref, Response: &orrerypb.Response{Index: 9}})
	if r := answered(t, env); r.GetIndex() != 9 || r.GetLeader() != "m2" {
		t.Fatalf("answered %v", r)
	}
	env.Give(ReadDone{Ref: read.Ref, Response: &orrerypb.Response{}})
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("answered again: %v", sent)
	}
}

// TestAnAgentAsksAServer: one after the other, the leader where it knows no server.
func TestAnAgentAsksAServer(t *testing.T) {
	env := newTestAgentGateway()
	env.Give(ask(1, getJob("a", false)))
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("without a known server it sent %v", sent)
	}
	env.Give(LeaderHeard{Term: 1, Leader: "s9"})
	env.Pass(resendAfter)
	sentRequest(t, env, "s9")
	for _, m := range []Member{
		{Name: "s2", Server: true},
		{Name: "s1", Server: true},
		{Name: "s1", Server: true},
		{Name: "a2"},
		{Name: "s3", Server: true},
		{Name: "s3", Server: true, Status: placement.MemberFailed},
		{Name: "s4", Server: true, Status: placement.MemberSuspect},
	} {
		env.Give(MemberChanged{Member: m})
	}
	var got []string
	var last *orrerypb.ClientRequest
	for range 3 {
		env.Pass(resendAfter)
		for _, s := range env.Taken() {
			if r, ok := s.Msg.(*orrerypb.ClientRequest); ok {
				got, last = append(got, s.To.Member), r
			}
		}
	}
	if len(got) != 3 || got[0] == got[1] || got[0] != got[2] || got[0] > "s2" || got[1] > "s2" {
		t.Fatalf("asked %v", got)
	}
	env.Give(reply(last, check.NotFound))
	if code := codeOf(answered(t, env)); code != check.NotFound {
		t.Fatalf("answered %s", code)
	}
}

// An answer for an earlier incarnation is dropped, as request numbers restart.
func TestAnAnswerForAnEarlierIncarnationIsDropped(t *testing.T) {
	env := newTestAgentGateway()
	env.Starts = 2
	env.Give(LeaderHeard{Term: 1, Leader: "s1"}, ask(1, runJob("a")))
	sent := sentRequest(t, env, "s1")
	stale := reply(sent, check.NotFound)
	stale.Incarnation = 1
	env.Give(stale)
	if got := env.Taken(); len(got) != 0 {
		t.Fatalf("it was believed: %v", got)
	}
	env.Give(reply(sent, ""))
	answered(t, env)
}

// TestConsistentReadsVerify: the state is read only after a quorum check that began
// after the read had come; reads that come together share one.
func TestConsistentReadsVerify(t *testing.T) {
	env, log := newLeadingGateway()
	env.Give(ask(1, getJob("a", true)))
	if reads := actortest.OfType[Read](env.Taken()); len(reads) != 0 || len(log.verified) != 1 {
		t.Fatalf("read %v, verified %v", reads, log.verified)
	}
	if store.VerifierOf(log.verified[0]) != store.VerifierGateway {
		t.Fatalf("check %x is of actor %d", log.verified[0], store.VerifierOf(log.verified[0]))
	}
	env.Give(ask(2, getJob("a", true)), ask(3, getJob("a", true)))
	if len(log.verified) != 1 {
		t.Fatal("two checks at once")
	}
	env.Give(store.Verified{Seq: log.verified[0], OK: true})
	if reads := actortest.OfType[Read](env.Taken()); len(reads) != 1 || len(log.verified) != 2 {
		t.Fatalf("the first check answered %d reads, %d checks", len(reads), len(log.verified))
	}
	env.Give(store.Verified{Seq: log.verified[0], OK: true}) // doubled
	if reads := actortest.OfType[Read](env.Taken()); len(reads) != 0 {
		t.Fatal("an older check answered a later read")
	}
	env.Give(store.Verified{Seq: log.verified[1], OK: true})
	reads := actortest.OfType[Read](env.Taken())
	if len(reads) != 2 || len(log.verified) != 2 {
		t.Fatalf("the second check answered %d reads, %d checks", len(reads), len(log.verified))
	}
	env.Give(ReadDone{Ref: reads[0].Ref, Response: &orrerypb.Response{}})
	answered(t, env)
}

func TestAConsistentReadThatCannotBeVerified(t *testing.T) {
	t.Run("goes to the next leader", func(t *testing.T) {
		env, log := newLeadingGateway()
		env.Give(ask(1, getJob("a", true)))
		env.Give(store.Verified{Seq: log.verified[0]}, LeadershipLost{Term: 1}, LeaderHeard{Term: 2, Leader: "m2"})
		env.Give(reply(sentRequest(t, env, "m2"), ""))
		answered(t, env)
	})
	t.Run("is checked again when the check hangs", func(t *testing.T) {
		env, log := newLeadingGateway()
		env.Give(ask(1, getJob("a", true)))
		env.Pass(resendAfter)
		if len(log.verified) != 2 {
			t.Fatalf("%d checks", len(log.verified))
		}
		env.Give(store.Verified{Seq: log.verified[0], OK: true})
		asked[Read](t, env)
	})
	t.Run("is checked again when the check failed", func(t *testing.T) {
		env, log := newLeadingGateway()
		env.Give(ask(1, getJob("a", true)))
		env.Give(store.Verified{Seq: log.verified[0]})
		env.Pass(retryRefusedAfter)
		if len(log.verified) != 2 {
			t.Fatalf("%d checks", len(log.verified))
		}
		env.Pass(requestDeadline)
		if text := answered(t, env).GetAnswer().GetText(); text != "m1 could not make sure that it leads" {
			t.Fatalf("answered %q", text)
		}
	})
	t.Run("of another gateway is turned away when the lead is lost", func(t *testing.T) {
		env, _ := newLeadingGateway()
		env.Give(&orrerypb.ClientRequest{Id: 1, Member: "m2", Request: getJob("a", true)}, LeadershipLost{Term: 1})
		if got := actortest.SentTo(env.Taken(), "m2", GatewayName); len(got) != 1 {
			t.Fatalf("answered %v", got)
		}
	})
	t.Run("is forgotten at the deadline", func(t *testing.T) {
		env, _ := newLeadingGateway()
		env.Give(ask(1, getJob("a", true)))
		env.Pass(requestDeadline)
		if r := answered(t, env); codeOf(r) != check.Unavailable || len(env.Actor.(*Gateway).checks.waiting) != 0 {
			t.Fatalf("answered %v", r)
		}
	})
	t.Run("a check of the leadership before proves nothing", func(t *testing.T) {
		env, log := newLeadingGateway()
		env.Give(ask(1, getJob("a", true)), LeadershipLost{Term: 1}, gained(env, 2, time.Time{}))
		env.Taken()
		if len(log.verified) != 2 {
			t.Fatalf("%d checks", len(log.verified))
		}
		env.Give(store.Verified{Seq: log.verified[0], OK: true})
		if reads := actortest.OfType[Read](env.Taken()); len(reads) != 0 || len(log.verified) != 2 {
			t.Fatalf("read %v, %d checks", reads, len(log.verified))
		}
	})
	t.Run("without a check it is a broken rule", func(t *testing.T) {
		env, _ := newLeadingGateway()
		env.Knobs[KnobReadWithoutQuorum] = true
		env.Give(ask(1, getJob("a", true)))
		asked[Read](t, env)
	})
}

func TestVerifySeqNamesTheActor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Uint64Range(0, 1<<56-2).Draw(t, "n")
		for _, actor := range []uint8{store.VerifierDispatcher, store.VerifierGateway} {
			seq := store.VerifySeq(actor, n)
			if store.VerifierOf(seq) != actor || store.VerifySeq(actor, n+1) != seq+1 {
				t.Fatalf("check %d of %d is %x", n, actor, seq)
			}
		}
	})
}

func TestAnAnswerTooLongForAMessageSaysSo(t *testing.T) {
	env, _ := newTestGateway()
	env.Give(&orrerypb.ClientRequest{Id: 1, Member: "a1", Request: getJob("a", false)})
	read := asked[Read](t, env)
	long := &orrerypb.Response{Executions: []*orrerypb.ExecutionRecord{{Reason: strings.Repeat("x", maxReplyBytes)}}}
	env.Give(ReadDone{Ref: read.Ref, Response: long})
	got := actortest.SentTo(env.Taken(), "a1", GatewayName)[0].(*orrerypb.ClientReply)
	if codeOf(got.GetResponse()) != check.Invalid || proto.Size(got) > 1<<10 {
		t.Fatalf("%d bytes, %v", proto.Size(got), got.GetResponse().GetAnswer())
	}
}
