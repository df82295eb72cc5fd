package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// setWorker changes what the Roster says about the first remote worker.
func (k *harness) setWorker(status placement.MemberStatus, life actor.WorkerLife) {
	k.roster[1].Status = status
	*actor.LifeOf(&k.roster[1]) = life
	k.Give(actors.MemberChanged{Member: k.roster[1]})
	k.settle()
}

// lifeOf returns what the Roster makes of a worker's record.
func lifeOf(record *orrerypb.WorkerRecord) (life actor.WorkerLife) {
	life.Adopt(record)
	return life
}

// seenAfter lets time pass, and returns the latest that was proposed about a remote worker meanwhile, or nil.
func (k *harness) seenAfter(d time.Duration) (latest *orrerypb.SeenWorker) {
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
	k := remoteHarness(t, job.Job{}, "w1")
	var life actor.WorkerLife
	life.SetLink("192.0.2.7", time.Time{})
	began := wire.Nanos(k.Wall)
	k.setWorker(placement.MemberFailed, life)
	seen := k.seenAfter(3 * time.Second)
	if seen.GetAwaySinceNs() != began || seen.GetAddress() != "192.0.2.7" {
		t.Fatalf("proposed %v, want an absence since %d", seen, began)
	}
	life.Adopt(&orrerypb.WorkerRecord{AwaySinceNs: began, Address: "192.0.2.7"})
	k.setWorker(placement.MemberFailed, life)
	if again := k.seenAfter(time.Minute); again != nil {
		t.Errorf("proposed %v, which the state has", again)
	}
	k.setWorker(placement.MemberAlive, life)
	if back := k.seenAfter(time.Second); back == nil || back.AwaySinceNs != 0 {
		t.Errorf("after its return: %v", back)
	}
}

func TestAWorkerIsForgottenOnlyWhenAwayAndIdle(t *testing.T) {
	for name, c := range map[string]struct {
		runs      bool
		onLost    job.OnLost
		stays     time.Duration
		forgotten bool
	}{
		"idle":                      {stays: 9 * time.Second, forgotten: true},
		"until its attempt is lost": {runs: true, stays: 29 * time.Second, forgotten: true},
		"its attempt waits":         {runs: true, onLost: job.OnLostWait, stays: 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			k := remoteHarness(t, job.Job{Tags: inBerlin, OnLost: c.onLost}, "w1")
			if c.runs {
				k.trigger()
				k.theRun("w1")
			}
			k.setWorker(placement.MemberFailed, lifeOf(&orrerypb.WorkerRecord{ForgetAfterNs: int64(10 * time.Second)}))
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
	k := remoteHarness(t, job.Job{}, "w1")
	yesterday := wire.Nanos(k.Wall.Add(-24 * time.Hour))
	k.setWorker(
		placement.MemberFailed, lifeOf(&orrerypb.WorkerRecord{AwaySinceNs: yesterday, ForgetAfterNs: int64(time.Hour)}),
	)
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
	k := remoteHarness(t, job.Job{Tags: inBerlin}, "w1")
	k.setWorker(placement.MemberAlive, lifeOf(&orrerypb.WorkerRecord{Drained: true}))
	k.trigger()
	k.passing(3*time.Second, "m1", "w1")
	if k.runs("w1") != nil {
		t.Fatalf("w1 was sent %v", k.runs("w1"))
	}
	k.setWorker(placement.MemberAlive, actor.WorkerLife{})
	k.passing(time.Second, "m1", "w1")
	if k.runs("w1") == nil {
		t.Error("the run still waits")
	}
}

func TestARunOnAllWaitsForTheWorkersThatReturnFromAnOutage(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin, Targets: placement.TargetsAll}, "w1", "w2", "w3")
	link := func(status placement.MemberStatus, names ...string) {
		for _, name := range names {
			k.listed(name).Status = status
			k.Give(actors.MemberChanged{Member: *k.listed(name)})
		}
	}
	link(placement.MemberFailed, "w1", "w2", "w3")
	k.passing(20*time.Second, "m1")
	id := k.trigger()
	link(placement.MemberAlive, "w1")
	k.passing(3*time.Second, "m1", "w1")
	link(placement.MemberAlive, "w2")
	k.passing(3*time.Second, "m1", "w1", "w2")
	if x := k.execution(id); len(x.Slots) != 2 || x.AbsentCount != 1 {
		t.Errorf("it runs on %v, and has left out %v", x.Slots, x.Absent)
	}
}
