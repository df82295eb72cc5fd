package actors

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestANamePassesBetweenMembersAndWorkers(t *testing.T) {
	member := func(status MemberStatus) any { return MemberChanged{Member{Name: "x", Incarnation: 7, Status: status}} }
	worker := WorkersChanged{Workers: []*orrerypb.WorkerRecord{{Name: "x", Admission: 1}}}
	removed := WorkersChanged{Workers: []*orrerypb.WorkerRecord{{Name: "x", Admission: 1, RemovedNs: 1}}}
	unlisted, forgotten := WorkersChanged{All: true}, message.MemberForgotten{Name: "x"}
	for name, test := range map[string]struct {
		updates []any
		want    string // the holder, as the Dispatcher has last heard
	}{
		"a failed member keeps it":           {[]any{member(MemberFailed), worker}, "member"},
		"one that has left does not":         {[]any{member(MemberLeft), worker}, "worker"},
		"a deleted one frees it":             {[]any{member(MemberFailed), forgotten}, "nobody"},
		"for a worker":                       {[]any{member(MemberFailed), forgotten, worker}, "worker"},
		"also if this server learns it late": {[]any{member(MemberFailed), worker, forgotten}, "worker"},
		"but it may return":                  {[]any{member(MemberFailed), forgotten, member(MemberAlive)}, "member"},
		"a member displaces a worker":        {[]any{worker, member(MemberAlive)}, "member"},
		"and outlasts its record":            {[]any{worker, member(MemberAlive), removed, unlisted}, "member"},
		"a worker outlasts a tombstone":      {[]any{member(MemberLeft), worker, forgotten}, "worker"},
		"a removed worker does not return":   {[]any{removed, member(MemberFailed), forgotten}, "nobody"},
	} {
		env := newTestRoster(true)
		gateway, _ := newLeadingGateway()
		for _, update := range test.updates {
			env.give(update)
		}
		got := "nobody"
		for _, sent := range env.taken() {
			switch m, changed := sent.Msg.(MemberChanged); {
			case sent.To.Actor == GatewayName:
				gateway.give(sent.Msg)
			case sent.To.Actor != DispatcherName:
			case !changed:
				got = "nobody"
			case m.Member.Remote.IsZero():
				got = "member"
			default:
				got = "worker"
			}
		}
		if got != test.want {
			t.Errorf("%s: the holder is %s, want %s", name, got, test.want)
		}
		for _, spelling := range []string{"x", "X"} {
			admit := &orrerypb.WriteWorker_Admit{Admit: &orrerypb.AdmitWorker{Name: spelling}}
			command := gateway.actor.(*Gateway).writeWorker(&orrerypb.WriteWorker{Change: admit})
			if taken := command.WriteWorker.GetAdmit().NameTaken; taken != (test.want == "member") {
				t.Errorf("%s: %s is taken by a member: %t", name, spelling, taken)
			}
		}
	}
}

func TestAnAgentAsksForTheLeaderOnceThatIsForgotten(t *testing.T) {
	env := newTestRoster(false)
	env.give(MemberChanged{Member{Name: "s1", Incarnation: 1, Server: true, Status: MemberFailed}})
	env.give(MemberChanged{Member{Name: "s2", Incarnation: 1, Server: true}})
	env.give(&orrerypb.LeaderKnown{Term: 1, Leader: "s1"})
	env.give(message.MemberForgotten{Name: "s1"})
	env.pass(askEvery)
	if len(sentTo(env.taken(), "s2", RosterName)) != 1 {
		t.Error("it has not asked s2")
	}
}

func TestTheRosterKeepsNoNameThatIsNoLongerListed(t *testing.T) {
	env := newTestRoster(true)
	for i := range uint64(10) {
		name := fmt.Sprint("g", i)
		env.give(MemberChanged{Member{Name: name, Incarnation: 1, Status: MemberFailed}})
		env.give(message.MemberForgotten{Name: name})
		record := &orrerypb.WorkerRecord{Name: fmt.Sprint("w", i), Admission: i + 1, RemovedNs: 1}
		env.give(WorkersChanged{Workers: []*orrerypb.WorkerRecord{record}, All: true})
	}
	if all := roster(env); len(all) != 2 || len(env.takenEvents()) != 19 {
		t.Errorf("it lists %v, want m1 and w9, and an event for each of the others", all)
	}
}

func TestNothingRemainsOfAWorkerThatIsRemovedWhileAway(t *testing.T) {
	k := remoteHarness(t, orrery.Job{}, "w1")
	beat := k.heartbeat("w1")
	beat.Boot = "first"
	beat.RunAs = "shop"
	k.give(beat)
	k.passing(2*k.d.config.LostAfter, "m1")
	if _, _, noted := k.state.NewStarts(nil); !slices.Contains(noted, "w1") {
		t.Fatal("its boot was not recorded")
	}
	k.takenEvents()
	k.listed("w1").Status = MemberLeft
	k.give(MemberChanged{*k.listed("w1")})
	k.passing(5*time.Second, "m1")
	if _, _, noted := k.state.NewStarts(nil); slices.Contains(noted, "w1") || k.d.members["w1"] != nil {
		t.Errorf("the state has the boots of %v, and the leader %d members", noted, len(k.d.members))
	}
	withdrawn := slices.ContainsFunc(k.takenEvents(), func(e any) bool {
		report, _ := e.(MemberReported)
		return report.Member == "w1" && report.RunAs == ""
	})
	if !withdrawn {
		t.Error("its report was not withdrawn")
	}
}

func TestAForgottenMemberHasNotLeft(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{Targets: orrery.TargetsAll, OnLost: orrery.OnLostWait}, "m1", "busy")
	id := k.trigger()
	k.starts("busy", k.theRun("busy"))
	for _, name := range []string{"busy", "idle"} {
		k.give(MemberChanged{Member{Name: name, Incarnation: k.incarnationOf("busy"), Status: MemberFailed}})
		k.give(message.MemberForgotten{Name: name})
	}
	k.passing(2*k.d.config.LostAfter, "m1")
	k.wantSlot(id, 0, orrery.StateRunning, 1, "busy")
	if k.d.members["idle"] != nil {
		t.Error("the leader keeps a forgotten member without attempts")
	}
}
