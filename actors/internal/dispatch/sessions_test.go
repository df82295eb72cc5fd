package dispatch_test

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestADispatcherThatDoesNotLeadSaysSo(t *testing.T) {
	k := newHarness(t, "m1")
	k.Give(k.heartbeat("m1"))
	if n := heardBy[*orrerypb.NotLeader](k, "m1"); len(n) != 1 || n[0].GetLeader() != "" {
		t.Errorf("m1 heard %v", k.said)
	}
	k.Give(actors.FireDue{Ref: 4, Term: 1}, actors.BackoffElapsed{Term: 1},
		actors.MemberChanged{Member: actors.Member{Name: "m1"}}, actors.Proposed{Ref: 1}, store.Verified{},
		&orrerypb.AttemptDone{}, &orrerypb.AttemptStarted{},
		&orrerypb.AttemptRefused{}, actors.Happened{}, actors.RosterRead{}, actors.LeadershipLost{Term: 1})
	if len(k.toSched) != 1 || k.toSched[0] != (actors.Proposed{Ref: 4, Fate: actors.FateRefused}) || len(k.Sent) != 0 {
		t.Errorf("the scheduler heard %v, others %v", k.toSched, k.Sent)
	}
}

func TestALeaderMakesItselfKnownUntilASessionIsOpen(t *testing.T) {
	k := newHarness(t, "m1", "m2")
	k.lead()
	k.open("m1")
	k.forget()
	k.Pass(2 * time.Second)
	k.settle()
	known := heardBy[*orrerypb.LeaderKnown](k, "m2")
	if len(known) != 2 || known[0].GetTerm() != 1 || known[0].GetLeader() != "s1" {
		t.Errorf("m2 heard %v", known)
	}
	if known := heardBy[*orrerypb.LeaderKnown](k, "m1"); len(known) != 0 {
		t.Errorf("m1 heard %v in its session", known)
	}
	h := k.heartbeat("m2")
	h.Term = 0
	k.forget()
	k.Give(h)
	if known := heardBy[*orrerypb.LeaderKnown](k, "m2"); len(known) != 1 {
		t.Error("a heartbeat for an older leader was not answered with LeaderKnown")
	}
}

// A member that appears or reappears learns of the leader before the next tick.
func TestALeaderAnnouncesItselfToNewMembers(t *testing.T) {
	k := newHarness(t, "m1")
	k.lead()
	k.open("m1")
	for name, c := range map[string]struct {
		update   actors.Member
		reported int
	}{
		"a new one":             {actors.Member{Name: "m9", Incarnation: 1, Status: placement.MemberAlive}, 1},
		"a new one that failed": {actors.Member{Name: "m8", Incarnation: 1, Status: placement.MemberFailed}, 0},
		"one in its session":    {actors.Member{Name: "m1", Incarnation: 1, Status: placement.MemberAlive}, 0},
		"a new incarnation": {
			actors.Member{Name: "m1", Incarnation: 1 << 40, Status: placement.MemberAlive}, 1,
		},
		"a new incarnation that has left": {
			actors.Member{Name: "m1", Incarnation: 1 << 40, Status: placement.MemberLeft}, 0,
		},
	} {
		k.forget()
		k.Give(actors.MemberChanged{Member: c.update})
		known := heardBy[*orrerypb.LeaderKnown](k, c.update.Name)
		if len(known) != c.reported || (c.reported > 0 && known[0].GetLeader() != "s1") {
			t.Errorf("%s: %s heard %v", name, c.update.Name, known)
		}
	}
}

func TestALeaseIsRenewedOnlyByAQuorumCheckBegunAfterReceipt(t *testing.T) {
	k := newHarness(t, "m1", "m2")
	k.lead()
	k.slow = true
	k.Give(k.heartbeat("m1")) // begins a check
	k.Give(k.heartbeat("m2")) // comes while that is under way
	if len(k.checks) != 1 || len(heardBy[*orrerypb.HeartbeatGranted](k, "m1")) != 0 {
		t.Fatalf("checks under way %v, said %v", k.checks, k.said)
	}
	k.verify(true)
	g := heardBy[*orrerypb.HeartbeatGranted](k, "m1")
	if len(g) != 1 || g[0].GetSentNs() != int64(k.Uptime)-5 || g[0].GetLostAfterNs() != int64(30*time.Second) {
		t.Errorf("m1 was granted %v", g)
	}
	if len(heardBy[*orrerypb.HeartbeatGranted](k, "m2")) != 0 {
		t.Error("m2 was granted by a check that began before its heartbeat had come")
	}
	k.verify(false)
	if len(heardBy[*orrerypb.HeartbeatGranted](k, "m2")) != 0 {
		t.Error("m2 was granted without a quorum")
	}
}

func TestHeartbeatsThatComeDuringACheckShareTheNext(t *testing.T) {
	k := newHarness(t, "m1", "m2", "m3")
	k.lead()
	k.slow = true
	for _, name := range []string{"m1", "m2", "m3"} {
		k.Give(k.heartbeat(name))
	}
	k.verify(true)
	if len(k.checks) != 1 {
		t.Fatalf("%d checks are under way", len(k.checks))
	}
	k.verify(true)
	if len(heardBy[*orrerypb.HeartbeatGranted](k, "m2"))+len(heardBy[*orrerypb.HeartbeatGranted](k, "m3")) != 2 ||
		len(k.checks) != 0 {
		t.Errorf("said %v, checks %v", k.said, k.checks)
	}
}

func TestAQuorumCheckThatIsNeverAnsweredIsBegunAgain(t *testing.T) {
	k := newHarness(t, "m1")
	k.lead()
	k.slow = true
	k.Give(k.heartbeat("m1"))
	k.checks = nil // it is never answered
	k.passing(4*time.Second, "m1")
	if len(k.checks) != 1 {
		t.Fatalf("%d checks are under way", len(k.checks))
	}
	k.verify(true)
	if len(heardBy[*orrerypb.HeartbeatGranted](k, "m1")) != 1 {
		t.Error("nothing was granted")
	}
}

func TestASlowQuorumCheckStillGrants(t *testing.T) {
	k := newHarness(t, "m1")
	k.lead()
	k.slow = true
	k.Give(k.heartbeat("m1"))
	k.passing(2*time.Second, "m1")
	k.verify(true)
	if len(heardBy[*orrerypb.HeartbeatGranted](k, "m1")) != 1 {
		t.Error("later heartbeats took the grant of the one that was checked")
	}
}

func TestAnOldOrForeignHeartbeatRenewsNothing(t *testing.T) {
	for name, change := range map[string]func(*orrerypb.Heartbeat){
		"doubled":                    func(h *orrerypb.Heartbeat) { h.Seq-- },
		"of the agent before":        func(h *orrerypb.Heartbeat) { h.Incarnation-- },
		"of another session":         func(h *orrerypb.Heartbeat) { h.Session++ },
		"for a leader to come":       func(h *orrerypb.Heartbeat) { h.Term++ },
		"new agent in the old lease": func(h *orrerypb.Heartbeat) { h.Incarnation++ },
		"without a member":           func(h *orrerypb.Heartbeat) { h.Member = "" },
	} {
		t.Run(name, func(t *testing.T) {
			k := harnessWithSessions(t, job.Job{}, "m1")
			k.forget()
			h := k.heartbeat("m1")
			change(h)
			k.Give(h)
			k.settle()
			if granted := heardBy[*orrerypb.HeartbeatGranted](k, "m1"); len(granted) != 0 {
				t.Errorf("it was granted %v", granted)
			}
		})
	}
}

func TestSilenceCountsFromTheLastHeartbeatReceived(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	k.starts("m1", k.theRun("m1"))
	k.passing(20*time.Second, "m1")
	k.passing(28 * time.Second)
	k.wantLost(id, "")
	k.passing(3 * time.Second)
	k.wantLost(id, execution.ReasonSilent)
}

func TestANewLeaderCountsTheWholeOfLostAfterFromItsBarrier(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	k.passing(25 * time.Second)
	k.term++ // another server has led in between
	k.depose()
	k.passing(29 * time.Second)
	k.wantLost(id, "")
	k.passing(2 * time.Second)
	k.wantLost(id, execution.ReasonSilent)
}

func TestAPausedLeaderSkipsOneSilenceCheck(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	k.starts("m1", k.theRun("m1"))
	k.Sleep(time.Minute)
	k.Pass(0)
	k.settle()
	k.wantLost(id, "")
	k.beat("m1") // it lay in the mailbox
	k.passing(5*time.Second, "m1")
	k.wantLost(id, "")
}

func TestOnLostDecidesAfterASilence(t *testing.T) {
	for name, tt := range map[string]struct {
		onLost job.OnLost
		state  execution.State
		reason execution.Reason
	}{
		"wait": {job.OnLostWait, execution.StateRunning, ""},
		"fail": {job.OnLostFail, execution.StateClosed, execution.ReasonSilent},
	} {
		t.Run(name, func(t *testing.T) {
			k := harnessWithSessions(t, job.Job{OnLost: tt.onLost, Retry: job.Retry{Max: 3}}, "m1")
			id := k.trigger()
			k.passing(time.Minute)
			k.wantSlot(id, 0, tt.state, 1, "m1")
			k.wantLost(id, tt.reason)
		})
	}
}

func TestOnLostWaitEndsWhenTheMemberLeaves(t *testing.T) {
	k := harnessWithSessions(t, job.Job{OnLost: job.OnLostWait}, "m1")
	id := k.trigger()
	k.starts("m1", k.theRun("m1"))
	k.passing(time.Minute)
	k.wantLost(id, "")
	k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Incarnation: 1, Status: placement.MemberLeft}})
	k.passing(time.Second)
	k.wantLost(id, execution.ReasonShutdown)
}

func TestOnlyRestartableAttemptsAreLeased(t *testing.T) {
	retry := job.Retry{Max: 1}
	for name, tt := range map[string]struct {
		job                    job.Job
		exclusive, restartable bool
	}{
		"no attempts remain, overlap allows": {job.Job{}, true, false},
		"an attempt remains":                 {job.Job{Retry: retry}, true, true},
		"it remains for failures only": {
			job.Job{Retry: job.Retry{Max: 1, On: job.RetryOnFailure}}, true, false,
		},
		"it is not given after a loss": {job.Job{Retry: retry, OnLost: job.OnLostFail}, true, false},
		"the next execution may begin": {
			job.Job{Overlap: job.OverlapSkip, OnLost: job.OnLostFail}, true, true,
		},
		"max_parallel lets the next begin": {job.Job{MaxParallel: 1}, true, true},
		"the job waits for its member": {
			job.Job{Overlap: job.OverlapSkip, Retry: retry, OnLost: job.OnLostWait}, true, false,
		},
		"two at once do no harm": {
			job.Job{Retry: retry, Delivery: job.DeliveryAtLeastOnce}, false, true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := harnessWithSessions(t, tt.job, "m1")
			k.trigger()
			if r := k.theRun("m1"); r.GetExclusive() != tt.exclusive || r.GetRestartable() != tt.restartable {
				t.Errorf("exclusive %v, restartable %v", r.GetExclusive(), r.GetRestartable())
			}
		})
	}
}

func TestUpdateAttemptIsRepeated(t *testing.T) {
	for name, takeover := range map[string]bool{"by the leader that saw it": false, "by the next": true} {
		t.Run(name, func(t *testing.T) {
			k := harnessWithSessions(t, job.Job{}, "m1")
			k.trigger()
			r := k.theRun("m1")
			k.starts("m1", r)
			k.put(job.Job{Overlap: job.OverlapSkip})
			if takeover {
				k.depose()
				k.open("m1", &orrerypb.HeldAttempt{Attempt: r.GetAttempt()})
			}
			k.forget()
			k.passing(3*time.Second, "m1")
			reported := heardBy[*orrerypb.UpdateAttempt](k, "m1")
			if len(reported) < 3 || !reported[0].GetRestartable() ||
				!proto.Equal(reported[0].GetAttempt(), r.GetAttempt()) {
				t.Errorf("it received %v", reported)
			}
			k.put(job.Job{})
			k.forget()
			k.passing(time.Second, "m1")
			if reported := heardBy[*orrerypb.UpdateAttempt](k, "m1"); len(reported) == 0 ||
				reported[0].GetRestartable() {
				t.Errorf("taken back, it received %v", reported)
			}
		})
	}
}

func TestNothingIsPlacedOnAMemberWithoutASession(t *testing.T) {
	for name, prepare := range map[string]func(k *harness){
		"it never spoke": func(*harness) {},
		"it asked and was not granted": func(k *harness) {
			k.slow = true
			k.Give(k.heartbeat("m1"))
			k.settle()
		},
		"it does not hear the grants": func(k *harness) { k.Give(k.heartbeat("m1")); k.settle() },
		"it missed three heartbeats":  func(k *harness) { k.open("m1"); k.passing(3 * time.Second) },
		"it missed three grants": func(k *harness) {
			k.open("m1")
			granted := int64(k.Uptime) - 5
			for range 4 {
				k.Pass(time.Second)
				h := k.heartbeat("m1")
				h.GrantedNs = granted
				k.Give(h)
				k.settle()
			}
		},
		"the gossip does not know it": func(k *harness) {
			k.roster = nil
			k.depose()
			k.roster = []actors.Member{{Name: "m1", Incarnation: 1}}
			k.open("m1")
		},
		"gossip reports the previous incarnation": func(k *harness) {
			k.roster[0].Incarnation = 2
			k.open("m1")
			k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Incarnation: 1}})
		},
		"it left": func(k *harness) {
			k.open("m1")
			k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Incarnation: 1, Status: placement.MemberLeft}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newHarness(t, "m1")
			k.put(job.Job{})
			k.lead()
			k.Pass(time.Second)
			k.settle()
			prepare(k)
			id := k.trigger()
			if slots := k.execution(id).GetSlots(); len(slots) != 0 {
				t.Errorf("it was assigned: %v", slots)
			}
		})
	}
}

func TestTheGossipMayCallALivingMemberFailed(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Incarnation: 1, Status: placement.MemberFailed}})
	k.wantSlot(k.trigger(), 0, execution.StateRunning, 1, "m1")
}

func TestANewLeaderCollectsSessionsForOneHeartbeat(t *testing.T) {
	k := newHarness(t, "m1", "m2")
	k.put(job.Job{})
	k.lead()
	k.open("m1")
	id := k.trigger()
	k.Give(actors.FireDue{Ref: 9, Term: 1})
	if slots := k.execution(id).GetSlots(); len(slots) != 0 {
		t.Fatalf("assigned before all had the time to open a session: %v", slots)
	}
	k.Pass(time.Second)
	k.settle()
	k.wantSlot(id, 0, execution.StateRunning, 1, "m1")
}

func TestWhenAllMembersHaveASessionNothingIsWaitedFor(t *testing.T) {
	k := newHarness(t, "m1", "m2", "m3")
	k.roster[2].Status = placement.MemberFailed
	k.put(job.Job{})
	id := k.trigger()
	k.lead()
	k.open("m1")
	k.open("m2")
	if len(k.execution(id).GetSlots()) != 1 {
		t.Error("it waits for a member that failed")
	}
}

func TestThePreviousLeadersSessionIsNotAwaited(t *testing.T) {
	k := newHarness(t, "m1", "m2")
	k.led = "m2" // killed, and the gossip calls it alive
	k.put(job.Job{})
	id := k.trigger()
	k.lead()
	k.open("m1")
	if len(k.execution(id).GetSlots()) != 1 {
		t.Error("it waits for the leader that died")
	}
}

// After a transfer the previous leader is alive, and jobs that run everywhere must not leave it out.
func TestThePreviousLeadersSessionIsAwaitedOnceItWasHeard(t *testing.T) {
	k := newHarness(t, "m1", "m2")
	k.led = "m2"
	k.put(job.Job{Targets: placement.TargetsAll})
	id := k.trigger()
	k.Give(k.heartbeat("m2")) // before the Dispatcher knows that it leads
	k.lead()
	k.open("m1")
	k.open("m2")
	if n := len(k.execution(id).GetSlots()); n != 2 {
		t.Errorf("it runs on %d of 2 members", n)
	}
}

func TestFiresBeforeTheSessionsAreCollectedGoWithoutMembers(t *testing.T) {
	due := func(k *harness) actors.FireDue {
		def, _ := k.state.InForce("job")
		item := &orrerypb.FireItem{
			Uid:      def.Record.GetUid(),
			Version:  def.Record.GetVersion(),
			Decision: &orrerypb.Decision{DueNs: 1},
		}
		return actors.FireDue{
			Ref: 9, Term: k.term, Items: []actors.DueItem{{Item: item, Placement: placement.Placement{}, Start: true}},
		}
	}
	for name, ready := range map[string]bool{"collecting": false, "placing": true} {
		t.Run(name, func(t *testing.T) {
			k := newHarness(t, "m1")
			k.put(job.Job{})
			k.lead()
			if ready {
				k.open("m1")
			}
			k.Give(due(k))
			k.settle()
			fire := k.decided[len(k.decided)-1].GetFire()
			if got := len(fire.GetItems()[0].GetMembers()) == 1; got != ready {
				t.Errorf("proposed %v", fire)
			}
			if len(k.toSched) != 1 || k.toSched[0].(actors.Proposed).Ref != 9 {
				t.Errorf("the scheduler heard %v", k.toSched)
			}
		})
	}
}

func TestTheFloorStopsAtUnconfirmedAttempts(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.trigger()
	k.trigger()
	runs := k.runs("m1")
	floor := func() uint64 {
		k.forget()
		k.beat("m1")
		g := heardBy[*orrerypb.HeartbeatGranted](k, "m1")
		return g[len(g)-1].GetFenceFloor()
	}
	first, second := runs[0].GetAttempt().GetFence(), runs[1].GetAttempt().GetFence()
	if got := floor(); got != first {
		t.Errorf("both unreported, it is %d, want %d", got, first)
	}
	k.starts("m1", runs[0])
	if got := floor(); got != second {
		t.Errorf("the first started, it is %d, want %d", got, second)
	}
	k.starts("m1", runs[1])
	if got := floor(); got != second+1 {
		t.Errorf("both started, it is %d, want %d", got, second+1)
	}
}

func TestADeafMemberCountsAsSilent(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1}}, "m1")
	heard, unheard := k.trigger(), k.trigger()
	k.starts("m1", k.runs("m1")[0])
	held := &orrerypb.HeldAttempt{Attempt: k.runs("m1")[0].GetAttempt()}
	for range 75 { // its lease has run out: it asks for a session, again and again
		k.session["m1"] = 0
		h := k.heartbeat("m1")
		h.Held = []*orrerypb.HeldAttempt{held}
		k.Give(h)
		k.settle()
		k.Pass(time.Second)
		k.settle()
	}
	k.wantLost(unheard, execution.ReasonSilent)
	k.wantLost(heard, "")
	k.open("m1", held)
	k.wantSlot(k.trigger(), 0, execution.StateRunning, 1, "m1")
}

func (k *harness) configure(c job.ClusterConfig) {
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_SetClusterConfig{
			SetClusterConfig: &orrerypb.SetClusterConfig{Config: wire.FromConfig(c)},
		},
	})
	k.settle()
}

func TestShorterSettingsDoNotShortenALeaseThatWasGranted(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	k.configure(job.ClusterConfig{LostAfter: 10 * time.Second})
	k.passing(time.Second, "m1")
	k.passing(25 * time.Second)
	k.wantLost(id, "")
	k.passing(5 * time.Second)
	k.wantLost(id, execution.ReasonSilent)
}

func TestShorterSettingsDoNotShortenALeaseThatALeaderBeforeGranted(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	k.configure(job.ClusterConfig{LostAfter: 10 * time.Second, MaxClockSkew: time.Second})
	k.passing(time.Second)
	k.depose()
	k.passing(28 * time.Second)
	k.wantLost(id, "")
	k.passing(3 * time.Second)
	k.wantLost(id, execution.ReasonSilent)
}

func TestSilenceIsNoShorterThanTheLeaseHoweverLateItWasGranted(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	k.slow = true
	k.beat("m1")
	k.configure(job.ClusterConfig{LostAfter: time.Minute})
	k.verify(true)
	k.slow = false
	k.passing(50 * time.Second)
	k.wantLost(id, "")
}

func TestAHeartbeatIsNotGrantedToTheNextIncarnation(t *testing.T) {
	k := newHarness(t, "m1")
	k.lead()
	k.slow = true
	k.Give(k.heartbeat("m1"))
	k.roster[0].Incarnation = 2
	k.Give(k.heartbeat("m1"))
	k.verify(true)
	if g := heardBy[*orrerypb.HeartbeatGranted](k, "m1"); len(g) != 0 {
		t.Fatalf("granted %v", g)
	}
	k.verify(true)
	g := heardBy[*orrerypb.HeartbeatGranted](k, "m1")
	if len(g) != 1 || g[0].GetIncarnation() != 2 || g[0].GetSeq() != 2 {
		t.Errorf("granted %v", g)
	}
}

func TestALateCheckGrantsOnlyWhatCameBeforeIt(t *testing.T) {
	k := newHarness(t, "m1")
	k.lead()
	k.slow = true
	k.Give(k.heartbeat("m1"))
	first := k.checks
	k.checks = nil
	k.passing(4*time.Second, "m1") // it is begun again
	k.checks, first = first, k.checks
	k.verify(true)
	if g := heardBy[*orrerypb.HeartbeatGranted](k, "m1"); len(g) != 0 {
		t.Errorf("granted %v", g)
	}
	k.checks = first
	k.verify(true)
	if g := heardBy[*orrerypb.HeartbeatGranted](k, "m1"); len(g) != 1 {
		t.Errorf("granted %v", g)
	}
}

func TestASessionThatOpensBeforeTheStateWasReadIsReconciledAfter(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.trigger()
	r := k.theRun("m1")
	k.Give(actors.LeadershipLost{Term: k.term})
	k.term++
	k.session["m1"] = 0
	k.said = nil
	k.Give(actors.LeadershipGained{Term: k.term, Wall: k.Wall, Boot: k.Uptime, Config: k.state.Config()})
	h := k.heartbeat("m1")
	h.Held = []*orrerypb.HeldAttempt{{Attempt: r.GetAttempt()}}
	k.Give(h) // before the Store has answered
	k.verify(true)
	if g := heardBy[*orrerypb.HeartbeatGranted](k, "m1"); len(g) != 1 || g[0].GetFenceFloor() != 0 {
		t.Errorf("granted %v, with nothing known of the state", g)
	}
	k.settle()
	k.passing(2*time.Second, "m1")
	if reported := heardBy[*orrerypb.CancelAttempt](k, "m1"); len(reported) != 0 || len(k.runs("m1")) != 0 {
		t.Errorf("it received %v and the attempts %v", reported, k.runs("m1"))
	}
}

func TestChangedSettingsCountFromTheNextGrant(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.configure(job.ClusterConfig{LostAfter: time.Minute})
	k.forget()
	k.beat("m1")
	if g := heardBy[*orrerypb.HeartbeatGranted](k, "m1"); g[0].GetLostAfterNs() != int64(time.Minute) {
		t.Errorf("granted %v", g)
	}
	id := k.trigger()
	k.passing(50 * time.Second)
	k.wantLost(id, "")
}

func TestTheVersionOfApplyIsRaisedWhenEveryServerOffersIt(t *testing.T) {
	const now = store.Version
	for name, tt := range map[string]struct {
		offers map[string]uint32 // 0: never heard; of s9, never seen
		want   uint32            // 0: it is not raised
	}{
		"all offer it":          {map[string]uint32{"s2": now + 2, "s3": now + 2}, now + 2},
		"the least offered":     {map[string]uint32{"s2": now + 2, "s3": now + 1}, now + 1},
		"one does not offer it": {map[string]uint32{"s2": now + 2, "s3": now}, now},
		"one was not heard":     {map[string]uint32{"s2": now + 2, "s3": 0}, 0},
		"one was never seen":    {map[string]uint32{"s2": now + 2, "s9": 0}, 0},
		"agents have no say":    {map[string]uint32{"s2": now + 2, "m1": now}, now + 2},
		"agents do not count":   {map[string]uint32{"m1": now + 2}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			k := newHarness(t)
			for name := range tt.offers {
				if name == "s9" {
					k.unseen = []string{name}
					continue
				}
				k.roster = append(k.roster, actors.Member{Name: name, Incarnation: 1, Server: name[0] == 's'})
			}
			k.lead()
			k.held = true
			for range 4 {
				for name, version := range tt.offers {
					if version == 0 {
						continue
					}
					for _, g := range heardBy[*orrerypb.HeartbeatGranted](k, name) {
						k.session[name] = g.GetSession()
					}
					h := k.heartbeat(name)
					h.ApplyVersion = version
					k.Give(h)
					k.settle()
				}
				k.Pass(time.Second)
				k.settle()
			}
			got, times := uint32(0), 0
			for _, p := range k.waiting {
				if r := p.Command.GetRaiseVersion(); r != nil {
					got, times = r.GetVersion(), times+1
				}
			}
			if got != tt.want || times > 1 {
				t.Errorf("raised to %d, %d times, want %d once", got, times, tt.want)
			}
		})
	}
}

// harnessWithBootJob is a harness with a @reboot job for role web, which m1 has, and members that report boot ids.
func harnessWithBootJob(t *testing.T) *harness {
	k := newHarness(t, "m1", "m2")
	k.roster[0].Tags, k.roster[1].Tags = map[string]string{"role": "web"}, map[string]string{"role": "db"}
	k.machine = map[string]string{"m1": "one", "m2": "one"}
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: 3}}})
	k.put(job.Job{Schedule: "@reboot", Tags: map[string]string{"role": "web"}})
	k.lead()
	k.open("m1")
	k.open("m2")
	k.passing(2*time.Second, "m1", "m2")
	return k
}

// wantRuns says on which members the executions of the job began so far.
func (k *harness) wantRuns(when string, want ...string) {
	k.t.Helper()
	var members []string
	for id := range execution.ID(k.state.Meta().GetLastExecution()) {
		members = append(members, k.execution(id + 1).GetSlots()[0].GetMember())
	}
	if !slices.Equal(members, want) {
		k.t.Errorf("%s the job ran on %v, want %v", when, members, want)
	}
}

func TestAJobRunsOnceForEachStartOfAMachineThatMatches(t *testing.T) {
	k := harnessWithBootJob(t)
	k.wantRuns("after the first start", "m1")
	k.passing(5*time.Second, "m1", "m2")
	k.depose()
	k.open("m1")
	k.open("m2")
	k.passing(5*time.Second, "m1", "m2")
	k.wantRuns("under the next leader", "m1")
	k.machine["m1"] = "two"
	k.machine["m2"] = "two"
	k.passing(3*time.Second, "m1", "m2")
	k.wantRuns("after the next start", "m1", "m1")
}

func TestNoJobRunsForAStartWhileTheScheduleIsPaused(t *testing.T) {
	k := harnessWithBootJob(t)
	k.apply(&orrerypb.Command{Body: setPaused(true)})
	k.machine["m1"] = "two"
	k.passing(2*time.Second, "m1", "m2")
	k.forget()
	k.passing(5*time.Second, "m1", "m2")
	k.wantRuns("while the schedule is paused", "m1")
	if len(k.decided) != 0 {
		t.Errorf("the log was given %v", k.decided)
	}
	k.apply(&orrerypb.Command{Body: setPaused(false)})
	k.passing(2*time.Second, "m1", "m2")
	k.wantRuns("after the pause", "m1", "m1")
}

func TestAMemberThatLeavesIsForgottenWithItsStart(t *testing.T) {
	k := harnessWithBootJob(t)
	k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Incarnation: 1, Status: placement.MemberLeft}})
	k.passing(2*time.Second, "m2")
	if _, _, noted := k.state.NewStarts(nil); !slices.Equal(noted, []string{"m2"}) {
		t.Errorf("the state has noted starts of %v, want that of m2 alone", noted)
	}
	k.forget()
	k.passing(5*time.Second, "m2")
	if len(k.decided) != 0 {
		t.Errorf("the log was given %v", k.decided)
	}
}
