package actors

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// executorHarness is an Executor with its supervisor, and a leader played by the test.
type executorHarness struct {
	*actortest.Env
	t   *testing.T
	sup *fakeSupervisor
	x   *Executor
}

const benchTerm, benchSession = 7, 70

func newExecutorHarness(t *testing.T) *executorHarness {
	env := newFakeEnv("m1")
	b := &executorHarness{Env: env, t: t, sup: newFakeSupervisor(env.Boot)}
	b.start(ExecutorBoot{Slots: 4, Executors: []string{"shell"}})
	return b
}

// start starts an agent.
func (b *executorHarness) start(boot ExecutorBoot) {
	b.x = NewExecutor(b.Env, b.sup, boot)
	b.Actor = b.x
	b.Give(Start{})
}

// again restarts the agent, keeping its supervisor.
func (b *executorHarness) again() {
	b.sup.crash()
	b.Reboot()
	b.start(ExecutorBoot{Slots: 4, Processes: b.sup.found()})
}

// lead makes a leader known and gives the member a session.
func (b *executorHarness) lead(term uint64) {
	b.Give(LeaderHeard{term, "s1"})
	h := b.lastHeartbeat()
	b.Give(grantFor(h, benchSession))
	b.Taken()
}

func (b *executorHarness) lastHeartbeat() *orrerypb.Heartbeat {
	b.t.Helper()
	beats := actortest.OfType[*orrerypb.Heartbeat](b.Taken())
	if len(beats) == 0 {
		b.t.Fatal("no heartbeat was sent")
	}
	return beats[len(beats)-1]
}

func grantFor(h *orrerypb.Heartbeat, session uint64) *orrerypb.HeartbeatGranted {
	return &orrerypb.HeartbeatGranted{
		Term: h.GetTerm(), Session: session, Incarnation: h.GetIncarnation(), Seq: h.GetSeq(), SentNs: h.GetSentNs(),
		LostAfterNs: int64(30 * time.Second), HeartbeatEveryNs: int64(time.Second),
	}
}

func runOf(fence uint64) *orrerypb.RunAttempt {
	return &orrerypb.RunAttempt{
		Term: benchTerm, Session: benchSession, Incarnation: 1, Attempt: actortest.AttemptRef(fence),
		Job: "backup", Executor: "shell", KillGraceNs: int64(10 * time.Second), Exclusive: true, Restartable: true,
	}
}

// supervised delivers what the supervisor has to say.
func (b *executorHarness) supervised() {
	for len(b.sup.answers) > 0 {
		msg := b.sup.answers[0]
		b.sup.answers = b.sup.answers[1:]
		b.Give(msg)
	}
}

func (b *executorHarness) run(fence uint64) {
	b.Give(runOf(fence))
	b.supervised()
}

// ends lets a process end by itself.
func (b *executorHarness) ends(fence uint64, r execution.Result) {
	b.sup.end(b.sup.processes[execution.Fence(fence)], r)
	b.supervised()
}

func (b *executorHarness) want(sent []actortest.Message, msgs ...proto.Message) {
	b.t.Helper()
	if len(sent) != len(msgs) {
		b.t.Fatalf("sent %v, want %v", sent, msgs)
	}
	for i, m := range msgs {
		if got := sent[i].Msg.(proto.Message); !proto.Equal(got, m) ||
			sent[i].To != (Address{Member: "s1", Actor: DispatcherName}) {
			b.t.Errorf("sent %v to %v, want %v", got, sent[i].To, m)
		}
	}
}

func startOf(fence uint64) *orrerypb.AttemptStarted {
	return &orrerypb.AttemptStarted{Term: benchTerm, Attempt: actortest.AttemptRef(fence), Member: "m1", Incarnation: 1}
}

func refusedOf(fence uint64, reason execution.Reason) *orrerypb.AttemptRefused {
	return &orrerypb.AttemptRefused{
		Term:        benchTerm,
		Attempt:     actortest.AttemptRef(fence),
		Member:      "m1",
		Incarnation: 1,
		Reason:      string(reason),
	}
}

func doneOf(fence, incarnation uint64, r execution.Result) *orrerypb.AttemptDone {
	return &orrerypb.AttemptDone{
		Member:      "m1",
		Incarnation: incarnation,
		Attempt:     actortest.AttemptRef(fence),
		Result:      wire.FromResult(r),
	}
}

func (b *executorHarness) wantBegun(n int) {
	b.t.Helper()
	if len(b.sup.every) != n {
		b.t.Errorf("%d processes were begun, want %d", len(b.sup.every), n)
	}
}

func TestAnExecutorAsksForASessionAsSoonAsALeaderIsHeardOf(t *testing.T) {
	b := newExecutorHarness(t)
	b.Pass(3 * time.Second)
	if sent := b.Taken(); len(sent) != 0 {
		t.Fatalf("without a leader it sent %v", sent)
	}
	b.Give(LeaderHeard{benchTerm, "s1"})
	h := b.lastHeartbeat()
	if h.GetSession() != 0 || !h.GetInventory() || h.GetTerm() != benchTerm ||
		h.GetIncarnation() != 1 || h.GetSentNs() != int64(b.Uptime) {
		t.Errorf("the first heartbeat is %v", h)
	}
	b.Give(grantFor(h, benchSession))
	if h := b.lastHeartbeat(); h.GetSession() != benchSession || h.GetInventory() {
		t.Errorf("the session was not confirmed at once: %v", h)
	}
	b.Pass(time.Second)
	if h := b.lastHeartbeat(); h.GetSession() != benchSession {
		t.Errorf("the next heartbeat is %v", h)
	}
}

func TestAMemberWhoseLeaseRanOutAsksForASessionAgain(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	b.Pass(29 * time.Second)
	h := b.lastHeartbeat()
	if h.GetSession() != 0 || !h.GetInventory() || len(h.GetHeld()) != 1 {
		t.Errorf("it says %v", h)
	}
	b.Give(grantFor(h, benchSession))
	if h := b.lastHeartbeat(); h.GetSession() != benchSession {
		t.Errorf("granted again, it says %v", h)
	}
}

func TestALeaseCountsFromTheMembersOwnSendTime(t *testing.T) {
	b := newExecutorHarness(t)
	b.Give(LeaderHeard{benchTerm, "s1"})
	h := b.lastHeartbeat()
	b.Sleep(5 * time.Second) // the grant is long on its way
	b.Give(grantFor(h, benchSession))
	if want := time.Duration(h.GetSentNs()) + 30*time.Second - job.LeaseMargin; b.sup.until != want {
		t.Errorf("the lease runs until %v, want %v", b.sup.until, want)
	}
}

func TestOfTwoGrantsTheOneForTheLaterHeartbeatCounts(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.Pass(time.Second)
	older := b.lastHeartbeat()
	b.Pass(time.Second)
	newer := b.lastHeartbeat()
	b.Give(grantFor(newer, benchSession))
	until := b.sup.until
	b.Give(grantFor(older, benchSession))
	if b.sup.until != until {
		t.Errorf("an older grant moved the lease from %v to %v", until, b.sup.until)
	}
}

func TestGrantsThatAreNotForThisAgentAndLeaderChangeNothing(t *testing.T) {
	for name, change := range map[string]func(*orrerypb.HeartbeatGranted){
		"of the leader before":      func(g *orrerypb.HeartbeatGranted) { g.Term-- },
		"to the agent before":       func(g *orrerypb.HeartbeatGranted) { g.Incarnation-- },
		"for an earlier heartbeat":  func(g *orrerypb.HeartbeatGranted) { g.SentNs -= int64(time.Minute) },
		"of a leader not heard yet": func(g *orrerypb.HeartbeatGranted) { g.Term++ },
	} {
		t.Run(name, func(t *testing.T) {
			b := newExecutorHarness(t)
			b.Starts = 5
			b.lead(benchTerm)
			until := b.sup.until
			b.Pass(time.Second)
			g := grantFor(b.lastHeartbeat(), benchSession)
			change(g)
			b.Give(g)
			if b.sup.until != until {
				t.Errorf("the lease moved from %v to %v", until, b.sup.until)
			}
		})
	}
}

func TestAnAttemptStartsOnceHoweverOftenItIsSent(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.Give(runOf(1), runOf(1))
	b.Taken()
	b.Give(runOf(1))
	b.want(b.Taken(), startOf(1))
	b.ends(1, execution.Result{Succeeded: true})
	b.Taken()
	b.Give(runOf(1))
	b.want(b.Taken(), doneOf(1, 1, execution.Result{Succeeded: true}))
	b.Give(&orrerypb.AttemptDoneAck{Fence: 1})
	b.Give(runOf(1))
	b.want(b.Taken(), refusedOf(1, execution.ReasonRestarted))
	b.wantBegun(1)
}

// A leader whose state predates the end of an attempt, after a restore, learns that it does not run.
func TestAFenceThatIsOverIsRefused(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	b.ends(1, execution.Result{Succeeded: true})
	b.Give(&orrerypb.AttemptDoneAck{Fence: 1})
	b.Taken()
	b.Give(&orrerypb.CancelAttempt{Term: benchTerm, Attempt: actortest.AttemptRef(1), Reason: "user"})
	b.want(b.Taken(), refusedOf(1, execution.ReasonRestarted))
	b.Pass(time.Second)
	g := grantFor(b.lastHeartbeat(), benchSession)
	g.FenceFloor = 9
	b.Give(g)
	b.Taken()
	b.Give(runOf(1))
	b.want(b.Taken(), refusedOf(1, execution.ReasonRestarted))
	b.wantBegun(1)
}

func TestAFenceIsRememberedUntilTheFloorHasPassedIt(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.Give(&orrerypb.CancelAttempt{Term: benchTerm, Attempt: actortest.AttemptRef(3), Reason: "user"})
	b.run(5)
	b.Pass(time.Second)
	g := grantFor(b.lastHeartbeat(), benchSession)
	g.FenceFloor = 4
	b.Give(g)
	if len(b.x.over) != 0 || b.x.floor != 4 {
		t.Errorf("it remembers %v above %d", b.x.over, b.x.floor)
	}
	b.Give(runOf(3))
	b.wantBegun(1)
	if len(b.x.attempts) != 1 {
		t.Errorf("it holds %v", b.x.attempts)
	}
}

func TestWithoutAnOpenSessionNothingStarts(t *testing.T) {
	for name, prepare := range map[string]func(b *executorHarness, m *orrerypb.RunAttempt){
		"no session yet": func(b *executorHarness, m *orrerypb.RunAttempt) {
			b.Give(LeaderHeard{benchTerm + 1, "s2"})
			m.Term++
		},
		"another session":       func(b *executorHarness, m *orrerypb.RunAttempt) { m.Session++ },
		"the leader before":     func(b *executorHarness, m *orrerypb.RunAttempt) { m.Term-- },
		"a leader not heard of": func(b *executorHarness, m *orrerypb.RunAttempt) { m.Term++ },
		"the lease ran out": func(b *executorHarness, m *orrerypb.RunAttempt) {
			b.Sleep(28 * time.Second)
		},
		"the machine slept past its end": func(b *executorHarness, m *orrerypb.RunAttempt) { b.Sleep(time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newExecutorHarness(t)
			b.lead(benchTerm)
			m := runOf(1)
			prepare(b, m)
			b.Taken()
			b.Give(m)
			b.wantBegun(0)
			b.want(b.Taken())
		})
	}
}

func TestAnAckWithoutAResultIsIgnored(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	b.Give(&orrerypb.AttemptDoneAck{Fence: 1}, &orrerypb.AttemptDoneAck{Fence: 2})
	b.sup.end(b.sup.processes[1], execution.Result{Succeeded: true})
	b.Taken()
	b.supervised()
	b.want(b.Taken(), doneOf(1, 1, execution.Result{Succeeded: true}))
}

func TestACommandForAnotherIncarnationIsRefused(t *testing.T) {
	b := newExecutorHarness(t)
	b.again()
	b.lead(benchTerm)
	b.Give(runOf(1))
	b.wantBegun(0)
	r := refusedOf(1, execution.ReasonRestarted)
	r.Incarnation = 2
	b.want(b.Taken(), r)
}

func TestACancelThatOvertakesItsAttemptBarsIt(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.Give(&orrerypb.CancelAttempt{Term: benchTerm, Attempt: actortest.AttemptRef(1), Reason: "user"})
	b.want(b.Taken(), refusedOf(1, execution.ReasonUser))
	b.Give(runOf(1))
	b.want(b.Taken(), refusedOf(1, execution.ReasonRefused))
	b.wantBegun(0)
}

// After a power loss the member cannot know whether the attempt ran, and must not say that it did not.
func TestACancelForAnotherIncarnationDoesNotDenyTheStart(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	cancel := &orrerypb.CancelAttempt{
		Term:        benchTerm,
		Attempt:     actortest.AttemptRef(1),
		Reason:      "user",
		Incarnation: runOf(1).GetIncarnation() + 1,
	}
	for range 2 {
		b.Give(cancel)
		b.want(b.Taken(), refusedOf(1, execution.ReasonRestarted))
	}
}

func TestACancelEndsTheProcessOnceAndForItsReason(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	b.Taken()
	cancel := &orrerypb.CancelAttempt{Term: benchTerm, Attempt: actortest.AttemptRef(1), Reason: "user"}
	b.Give(cancel, cancel)
	if b.sup.endCalls != 1 {
		t.Errorf("End was called %d times", b.sup.endCalls)
	}
	b.sup.keepLease()
	b.supervised()
	b.want(b.Taken(), doneOf(1, 1, execution.Result{Reason: execution.ReasonUser}))
}

func TestAResultIsRepeatedUntilAcknowledged(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	b.Taken()
	result := execution.Result{ExitCode: 3, Reason: execution.ReasonExit, Output: []byte("no")}
	b.sup.end(b.sup.processes[1], result)
	b.supervised()
	b.want(b.Taken(), doneOf(1, 1, result))
	for _, want := range []int{actor.EarlyTries + 1, 1, 1} {
		b.Pass(time.Second)
		got := actortest.OfType[*orrerypb.AttemptDone](b.Taken())
		if len(got) != want || !proto.Equal(got[0], doneOf(1, 1, result)) {
			t.Fatalf("a heartbeat later it received %v", got)
		}
	}
	b.Give(&orrerypb.AttemptDoneAck{Fence: 1})
	b.Pass(3 * time.Second)
	if got := actortest.OfType[*orrerypb.AttemptDone](b.Taken()); len(got) != 0 {
		t.Errorf("acknowledged, it received %v", got)
	}
	if len(b.sup.processes) != 0 {
		t.Errorf("left behind: %v", b.sup.processes)
	}
}

func TestANewLeaderGetsAllResultsImmediately(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	b.run(2)
	b.ends(1, execution.Result{Succeeded: true})
	b.Taken()
	b.Give(LeaderHeard{benchTerm + 1, "s1"})
	sent := b.Taken()
	if done := actortest.OfType[*orrerypb.AttemptDone](sent); len(done) != 1 || done[0].GetAttempt().GetFence() != 1 {
		t.Errorf("it received %v", done)
	}
	held := actortest.OfType[*orrerypb.Heartbeat](sent)[0].GetHeld()
	want := []*orrerypb.HeldAttempt{{Attempt: actortest.AttemptRef(1), Ended: true}, {Attempt: actortest.AttemptRef(2)}}
	if len(held) != 2 || !proto.Equal(held[0], want[0]) || !proto.Equal(held[1], want[1]) {
		t.Errorf("the inventory is %v, want %v", held, want)
	}
}

func TestAProcessOutlivesItsAgent(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	b.run(2)
	b.again()
	b.ends(1, execution.Result{Succeeded: true})
	b.lead(benchTerm)
	b.Give(runOf(2))
	s := startOf(2)
	s.Incarnation = 2
	b.want(b.Taken(), s)
	b.wantBegun(2)
	b.Pass(time.Second)
	done := actortest.OfType[*orrerypb.AttemptDone](b.Taken())
	if len(done) != actor.EarlyTries+1 || !proto.Equal(done[0], doneOf(1, 2, execution.Result{Succeeded: true})) {
		t.Errorf("it received %v", done)
	}
}

func TestAnExecutorRefusesWhatItCannotDo(t *testing.T) {
	for name, prepare := range map[string]func(b *executorHarness, m *orrerypb.RunAttempt){
		"a kind that it does not offer": func(b *executorHarness, m *orrerypb.RunAttempt) { m.Executor = "kafka" },
		"more than twice its slots": func(b *executorHarness, m *orrerypb.RunAttempt) {
			for fence := range uint64(8) {
				b.run(fence + 2)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newExecutorHarness(t)
			b.lead(benchTerm)
			m := runOf(1)
			prepare(b, m)
			b.Taken()
			b.Give(m, m)
			b.want(b.Taken(), refusedOf(1, execution.ReasonRefused), refusedOf(1, execution.ReasonRefused))
		})
	}
}

func TestAnEditChangesWhetherTheLeaseEndsAProcess(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	m := runOf(1)
	m.Restartable = false
	b.Give(m)
	b.Give(&orrerypb.UpdateAttempt{Term: benchTerm, Attempt: actortest.AttemptRef(1), Restartable: true})
	if !b.sup.every[0].leased {
		t.Error("the process is not leased")
	}
	b.Give(&orrerypb.UpdateAttempt{Term: benchTerm - 1, Attempt: actortest.AttemptRef(1), Restartable: false})
	if !b.sup.every[0].leased {
		t.Error("a message of the previous leader was obeyed")
	}
	m = runOf(2)
	m.Exclusive = false
	b.Give(m)
	b.Give(&orrerypb.UpdateAttempt{Term: benchTerm, Attempt: actortest.AttemptRef(2), Restartable: true})
	if b.sup.every[1].leased {
		t.Error("a process that need not be exclusive is leased")
	}
}

func TestStaleHeartbeatTimersAreIgnored(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	for range 3 {
		b.Fire(b.Spent[0])
	}
	if sent := b.Taken(); len(sent) != 0 {
		t.Errorf("it sent %v", sent)
	}
	if len(b.Armed) != 1 {
		t.Errorf("%d timers are armed", len(b.Armed))
	}
}

func TestALateProcessOfThePreviousAgentIsEnded(t *testing.T) {
	b := newExecutorHarness(t)
	b.again()
	b.lead(benchTerm)
	b.sup.Start(StartProcess{Run: runOf(1), Leased: true}) // what the former agent had handed over
	b.supervised()
	if b.sup.every[0].termAt == 0 {
		t.Error("it runs on")
	}
}

func TestAnUnexpectedMessageIsABug(t *testing.T) {
	b := newExecutorHarness(t)
	defer func() {
		if recover() == nil {
			t.Error("it was taken")
		}
	}()
	b.Give(Applied{}) // a message for another actor
}

// TestTheLeaderOfATermCanBeCorrected: the log may name the leader before for a new term.
func TestTheLeaderOfATermCanBeCorrected(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.Taken()
	b.Give(
		LeaderHeard{benchTerm + 1, "s1"},
		LeaderHeard{benchTerm + 1, ""},
		LeaderHeard{benchTerm + 1, "s2"},
		LeaderHeard{benchTerm + 1, "s2"},
	)
	var asked []string
	for _, s := range b.Taken() {
		if h, ok := s.Msg.(*orrerypb.Heartbeat); ok && h.GetInventory() && h.GetTerm() == benchTerm+1 {
			asked = append(asked, s.To.Member)
		}
	}
	if !slices.Equal(asked, []string{"s1", "s2"}) {
		t.Errorf("it asked %q for a session, want s1 and then s2", asked)
	}
	b.Give(LeaderHeard{benchTerm, "s3"})
	if sent := b.Taken(); len(sent) != 0 {
		t.Errorf("an older leader received %v", sent)
	}
}

func TestALeaderThatHasNotTakenOverIsSoonAskedAgain(t *testing.T) {
	b := newExecutorHarness(t)
	b.Give(LeaderHeard{benchTerm, "s1"})
	h := b.lastHeartbeat()
	b.Give(&orrerypb.NotLeader{Term: benchTerm})
	b.Pass(100 * time.Millisecond)
	again := b.lastHeartbeat()
	if !again.GetInventory() || again.GetSeq() <= h.GetSeq() {
		t.Errorf("a tenth of a heartbeat later it says %v, want the session asked for again", again)
	}
	b.Give(grantFor(again, benchSession))
	b.Taken()
	b.Give(&orrerypb.NotLeader{Term: benchTerm})
	b.Pass(500 * time.Millisecond)
	if beats := actortest.OfType[*orrerypb.Heartbeat](b.Taken()); len(beats) != 0 {
		t.Errorf("with a session, a stale NotLeader led to %v", beats)
	}
}

func TestADrainingMemberOffersNothingAndFinishesItsAttempts(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.Give(Drain{})
	if h := b.lastHeartbeat(); !slices.Equal(h.GetExecutors(), actor.NoExecutor) || h.GetSession() != benchSession {
		t.Errorf("it says %v, want no executor under the session that it has", h)
	}
	b.run(1)
	b.wantBegun(1)
}

func TestAMemberOffersOtherExecutors(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.Give(Offer{Executors: []string{"nats"}})
	if h := b.lastHeartbeat(); !slices.Equal(h.GetExecutors(), []string{"nats"}) || h.GetSession() != benchSession {
		t.Errorf("it says %v, want nats at once, under the session that it has", h)
	}
	b.run(1) // by the shell
	b.wantBegun(0)
	run := runOf(2)
	run.Executor = "nats"
	b.Give(run)
	b.wantBegun(1)
}

func TestAMemberHasDrainedWhenTheLeaderKnows(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	before := &orrerypb.Heartbeat{Term: benchTerm, Incarnation: b.Incarnation(), Seq: 1}
	b.Give(Drain{})
	drains := b.lastHeartbeat()
	drained := func() (n int) {
		for _, e := range b.Emitted {
			if e == (Drained{}) {
				n++
			}
		}
		return n
	}
	b.Give(grantFor(before, benchSession))
	if drained() != 0 {
		t.Error("it has drained by the answer to a heartbeat of before")
	}
	b.Give(grantFor(drains, benchSession))
	b.Pass(time.Second)
	for range 2 {
		b.Give(grantFor(b.lastHeartbeat(), benchSession))
		b.Pass(time.Second)
	}
	if drained() != 1 {
		t.Errorf("it has drained %d times, want once", drained())
	}
}

func TestUndoingADrainOffersAllExecutors(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.Give(Drain{})
	b.Give(Drain{Undo: true})
	undone := b.lastHeartbeat()
	if slices.Equal(undone.GetExecutors(), actor.NoExecutor) {
		t.Errorf("it says %v", undone)
	}
	b.Give(grantFor(undone, benchSession))
	for _, e := range b.Emitted {
		if e == (Drained{}) {
			t.Error("it has drained, though that was undone")
		}
	}
	b.Give(Drain{})
	b.Give(grantFor(b.lastHeartbeat(), benchSession))
	if b.Emitted[len(b.Emitted)-1] != (Drained{}) {
		t.Errorf("the second time it has not drained: %v", b.Emitted)
	}
}

func TestABusyMemberWaitsAHeartbeatBeforeItRepeatsResults(t *testing.T) {
	b := newExecutorHarness(t)
	b.start(ExecutorBoot{})
	b.lead(benchTerm)
	for fence := range uint64(manyHeld + 1) {
		b.run(fence + 1)
		b.ends(fence+1, execution.Result{Succeeded: true})
	}
	b.Taken()
	for _, want := range []int{actor.MaxEarly * actor.EarlyTries, manyHeld + 1} {
		b.Pass(time.Second)
		if got := len(actortest.OfType[*orrerypb.AttemptDone](b.Taken())); got != want {
			t.Errorf("%d results were repeated, want %d", got, want)
		}
	}
}

func TestAMemberExpectsOnlyCallsThatItWouldAccept(t *testing.T) {
	b := newExecutorHarness(t)
	b.start(ExecutorBoot{Executors: []string{"http"}, Tags: map[string]string{"team": "shop"}})
	b.lead(benchTerm)
	b.TakenEvents()
	calls := []*orrerypb.ExpectedCalls{
		{
			Executor:    "http",
			Count:       1,
			Confinement: &orrerypb.Confinement{Scope: "shop", Members: map[string]string{"team": "shop"}},
		},
		{
			Executor:    "http",
			Count:       2,
			Confinement: &orrerypb.Confinement{Scope: "bank", Members: map[string]string{"team": "bank"}},
		},
		{Executor: "grpc", Count: 3},
	}
	b.Give(
		&orrerypb.ExpectCalls{Term: benchTerm - 1, Session: benchSession, Calls: calls},
		&orrerypb.ExpectCalls{Term: benchTerm, Session: benchSession, InNs: 5, Calls: calls},
	)
	events := b.TakenEvents()
	if len(events) != 1 || events[0].(CallsExpected).In != 5 ||
		fmt.Sprint(events[0].(CallsExpected).Calls) != fmt.Sprint(calls[:1]) {
		t.Errorf("it emitted %v", events)
	}
}

func TestAMemberReportsItsRoundTrip(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.Pass(time.Second)
	grant := grantFor(b.lastHeartbeat(), benchSession)
	for range 2 { // a copy changes nothing
		b.Pass(300 * time.Millisecond)
		b.Give(grant)
	}
	b.Pass(time.Second)
	if got := time.Duration(b.lastHeartbeat().GetRoundTripNs()); got != 300*time.Millisecond {
		t.Errorf("it reported %v, want 300ms", got)
	}
}
