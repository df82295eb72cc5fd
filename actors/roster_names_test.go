package actors

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestANamePassesBetweenMembersAndWorkers(t *testing.T) {
	member := func(status placement.MemberStatus) any {
		return MemberChanged{Member: Member{Name: "x", Incarnation: 7, Status: status}}
	}
	worker := WorkersChanged{Workers: []*orrerypb.WorkerRecord{{Name: "x", Admission: 1}}}
	removed := WorkersChanged{Workers: []*orrerypb.WorkerRecord{{Name: "x", Admission: 1, RemovedNs: 1}}}
	unlisted, forgotten := WorkersChanged{All: true}, message.MemberForgotten{Name: "x"}
	for name, test := range map[string]struct {
		updates []any
		want    string // the holder, as the Dispatcher has last heard
	}{
		"a failed member keeps it":           {[]any{member(placement.MemberFailed), worker}, "member"},
		"one that has left does not":         {[]any{member(placement.MemberLeft), worker}, "worker"},
		"a deleted one frees it":             {[]any{member(placement.MemberFailed), forgotten}, "nobody"},
		"for a worker":                       {[]any{member(placement.MemberFailed), forgotten, worker}, "worker"},
		"also if this server learns it late": {[]any{member(placement.MemberFailed), worker, forgotten}, "worker"},
		"but it may return":                  {[]any{member(placement.MemberFailed), forgotten, member(placement.MemberAlive)}, "member"},
		"a member displaces a worker":        {[]any{worker, member(placement.MemberAlive)}, "member"},
		"and outlasts its record":            {[]any{worker, member(placement.MemberAlive), removed, unlisted}, "member"},
		"a worker outlasts a tombstone":      {[]any{member(placement.MemberLeft), worker, forgotten}, "worker"},
		"a removed worker does not return":   {[]any{removed, member(placement.MemberFailed), forgotten}, "nobody"},
	} {
		env := newTestRoster(true)
		gateway, _ := newLeadingGateway()
		for _, update := range test.updates {
			env.Give(update)
		}
		got := "nobody"
		for _, sent := range env.Taken() {
			switch m, changed := sent.Msg.(MemberChanged); {
			case sent.To.Actor == GatewayName:
				gateway.Give(sent.Msg)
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
			command := gateway.Actor.(*Gateway).writeWorker(&orrerypb.WriteWorker{Change: admit})
			if taken := command.WriteWorker.GetAdmit().NameTaken; taken != (test.want == "member") {
				t.Errorf("%s: %s is taken by a member: %t", name, spelling, taken)
			}
		}
	}
}

func TestAnAgentAsksForTheLeaderOnceThatIsForgotten(t *testing.T) {
	env := newTestRoster(false)
	env.Give(MemberChanged{Member: Member{Name: "s1", Incarnation: 1, Server: true, Status: placement.MemberFailed}})
	env.Give(MemberChanged{Member: Member{Name: "s2", Incarnation: 1, Server: true}})
	env.Give(&orrerypb.LeaderKnown{Term: 1, Leader: "s1"})
	env.Give(message.MemberForgotten{Name: "s1"})
	env.Pass(askEvery)
	if len(actortest.SentTo(env.Taken(), "s2", RosterName)) != 1 {
		t.Error("it has not asked s2")
	}
}

func TestTheRosterKeepsNoNameThatIsNoLongerListed(t *testing.T) {
	env := newTestRoster(true)
	for i := range uint64(10) {
		name := fmt.Sprint("g", i)
		env.Give(MemberChanged{Member: Member{Name: name, Incarnation: 1, Status: placement.MemberFailed}})
		env.Give(message.MemberForgotten{Name: name})
		record := &orrerypb.WorkerRecord{Name: fmt.Sprint("w", i), Admission: i + 1, RemovedNs: 1}
		env.Give(WorkersChanged{Workers: []*orrerypb.WorkerRecord{record}, All: true})
	}
	if all := roster(env); len(all) != 2 || len(env.TakenEvents()) != 19 {
		t.Errorf("it lists %v, want m1 and w9, and an event for each of the others", all)
	}
}
