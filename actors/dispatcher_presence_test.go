package actors

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// setWorker changes what the Roster says about the first remote worker.
func (k *dispatcherHarness) setWorker(status MemberStatus, life workerLife) {
	k.roster[1].Status = status
	k.roster[1].life = life
	k.give(MemberChanged{k.roster[1]})
	k.settle()
}

// seenAfter lets time pass, and returns the latest that was proposed about a remote worker meanwhile, or nil.
func (k *dispatcherHarness) seenAfter(d time.Duration) (latest *orrerypb.SeenWorker) {
	before := len(k.decided)
	k.passing(d, "m1")
	for _, c := range k.decided[before:] {
		for _, seen := range c.GetWriteWorker().GetSeen().GetWorkers() {
			latest = seen
		}
	}
	return latest
}

func TestTheLeaderRecordsAnAbsenceOnce(t *testing.T) {
	k := remoteHarness(t, orrery.Job{}, "w1")
	life := workerLife{linked: presence{address: "192.0.2.7"}}
	began := wire.Nanos(k.wall)
	k.setWorker(MemberFailed, life)
	seen := k.seenAfter(3 * time.Second)
	if seen.GetAwaySinceNs() != began || seen.GetAddress() != "192.0.2.7" {
		t.Fatalf("proposed %v, want an absence since %d", seen, began)
	}
	life.recorded = presence{awaySinceNs: began, address: "192.0.2.7"}
	k.setWorker(MemberFailed, life)
	if again := k.seenAfter(time.Minute); again != nil {
		t.Errorf("proposed %v, which the state has", again)
	}
	k.setWorker(MemberAlive, life)
	if back := k.seenAfter(time.Second); back == nil || back.AwaySinceNs != 0 {
		t.Errorf("after its return: %v", back)
	}
}

func TestAWorkerIsForgottenOnlyWhenAwayAndIdle(t *testing.T) {
	for name, c := range map[string]struct {
		runs      bool
		onLost    orrery.OnLost
		stays     time.Duration
		forgotten bool
	}{
		"idle":                      {stays: 9 * time.Second, forgotten: true},
		"until its attempt is lost": {runs: true, stays: 29 * time.Second, forgotten: true},
		"its attempt waits":         {runs: true, onLost: orrery.OnLostWait, stays: 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			k := remoteHarness(t, orrery.Job{Tags: inBerlin, OnLost: c.onLost}, "w1")
			if c.runs {
				k.trigger()
				k.theRun("w1")
			}
			k.setWorker(MemberFailed, workerLife{forgetAfter: 10 * time.Second})
			if k.seenAfter(c.stays).GetForget() {
				t.Errorf("it was forgotten within %v", c.stays)
			}
			if got := k.seenAfter(4 * time.Second).GetForget(); got != c.forgotten {
				t.Errorf("forgotten after that: %v", got)
			}
		})
	}
}

func TestANewLeaderGivesAnOverdueWorkerTimeToReturn(t *testing.T) {
	k := remoteHarness(t, orrery.Job{}, "w1")
	yesterday := presence{awaySinceNs: wire.Nanos(k.wall.Add(-24 * time.Hour))}
	k.setWorker(MemberFailed, workerLife{recorded: yesterday, forgetAfter: time.Hour})
	k.term++
	k.lead()
	k.open("m1")
	if seen := k.seenAfter(returnGrace - time.Second); seen != nil {
		t.Errorf("proposed %v at once", seen)
	}
	if seen := k.seenAfter(2 * time.Second); !seen.GetForget() {
		t.Errorf("proposed %v: the absence began again with the election", seen)
	}
}

func TestADrainInTheStateNeedsNoHelpFromTheWorker(t *testing.T) {
	k := remoteHarness(t, orrery.Job{Tags: inBerlin}, "w1")
	k.setWorker(MemberAlive, workerLife{drained: true})
	k.trigger()
	k.passing(3*time.Second, "m1", "w1")
	if k.runs("w1") != nil {
		t.Fatalf("w1 was sent %v", k.runs("w1"))
	}
	k.setWorker(MemberAlive, workerLife{})
	k.passing(time.Second, "m1", "w1")
	if k.runs("w1") == nil {
		t.Error("the run still waits")
	}
}

func TestARunOnAllWaitsForTheWorkersThatReturnFromAnOutage(t *testing.T) {
	k := remoteHarness(t, orrery.Job{Tags: inBerlin, Targets: orrery.TargetsAll}, "w1", "w2", "w3")
	link := func(status MemberStatus, names ...string) {
		for _, name := range names {
			k.listed(name).Status = status
			k.give(MemberChanged{*k.listed(name)})
		}
	}
	link(MemberFailed, "w1", "w2", "w3")
	k.passing(20*time.Second, "m1")
	id := k.trigger()
	link(MemberAlive, "w1")
	k.passing(3*time.Second, "m1", "w1")
	link(MemberAlive, "w2")
	k.passing(3*time.Second, "m1", "w1", "w2")
	if x := k.execution(id); len(x.Slots) != 2 || x.AbsentCount != 1 {
		t.Errorf("it runs on %v, and has left out %v", x.Slots, x.Absent)
	}
}
