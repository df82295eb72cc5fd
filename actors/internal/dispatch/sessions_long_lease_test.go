package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// runningOnTheOnlyServer returns a harness whose only server, s1, runs an attempt that a lease ends.
func runningOnTheOnlyServer(t *testing.T) (*harness, execution.ID) {
	k := harnessWithSessions(t, job.Job{Overlap: job.OverlapSkip}, "s1")
	k.unseen = []string{"s1"}
	id := k.trigger()
	k.starts("s1", k.theRun("s1"))
	return k, id
}

// renews sends a heartbeat that confirms the member's latest grant, and returns the length of the next lease.
func (k *harness) renews(name string) time.Duration {
	latest := func() *orrerypb.HeartbeatGranted {
		grants := heardBy[*orrerypb.HeartbeatGranted](k, name)
		return grants[len(grants)-1]
	}
	k.passing(time.Second)
	h := k.heartbeat(name)
	h.GrantedNs = latest().SentNs
	k.Give(h)
	k.settle()
	return time.Duration(latest().LostAfterNs)
}

func (k *harness) serversMayJoin() (allowed bool) {
	for _, event := range k.Emitted {
		if e, is := event.(message.ServersMayJoin); is {
			allowed = e.Allowed
		}
	}
	return allowed
}

var secondServer = actors.MemberChanged{Member: actors.Member{Name: "s2", Incarnation: 1, Server: true}}

func TestOnlyTheOnlyServerGetsALongLease(t *testing.T) {
	k, id := runningOnTheOnlyServer(t)
	k.roster = append(k.roster, actors.Member{Name: "m1", Incarnation: 1})
	k.Give(actors.MemberChanged{Member: *k.listed("m1")})
	k.open("m1")
	if server, worker := k.renews("s1"), k.renews("m1"); server != members.LongLease || worker != 30*time.Second {
		t.Errorf("the server's lease is %v, and the worker's %v", server, worker)
	}
	k.passing(time.Minute, "m1")
	k.wantLost(id, "")

	k.renews("s1")
	k.unseen = []string{"s1", "s2"}
	if lease := k.renews("s1"); lease != 30*time.Second {
		t.Errorf("the lease of one of two voters is %v", lease)
	}
}

func TestASecondServerJoinsOnlyAfterTheLongLease(t *testing.T) {
	k, _ := runningOnTheOnlyServer(t)
	want := func(lease time.Duration, mayJoin bool) {
		t.Helper()
		if got := k.renews("s1"); got != lease || k.serversMayJoin() != mayJoin {
			t.Fatalf("the lease is %v, and servers may join: %t", got, k.serversMayJoin())
		}
	}
	for range 2 {
		want(members.LongLease, false)
		k.Give(secondServer)
		want(30*time.Second, false)
		want(30*time.Second, true)
		k.Give(message.MemberForgotten{Name: "s2"})
	}
}

func TestAMovedServerWaitsForTheLongLeaseOfItsFormerMachine(t *testing.T) {
	k, id := runningOnTheOnlyServer(t)
	k.roster[0].Incarnation = 2
	k.lineage = map[string][]uint64{"s1": {2}}
	k.depose()
	k.open("s1")
	k.Give(secondServer)
	for range members.LongLease/time.Second - 1 {
		k.renews("s1")
	}
	k.wantLost(id, "")
	if k.serversMayJoin() {
		t.Error("a server may join, and would not wait for the long lease")
	}
	k.renews("s1")
	k.wantLost(id, execution.ReasonSilent)
	if !k.serversMayJoin() {
		t.Error("no server may join after the long lease")
	}
}
