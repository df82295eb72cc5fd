package dispatch_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestTheReleaseOfAnOlderMemberIsInferred(t *testing.T) {
	for release, h := range map[placement.Release]*orrerypb.Heartbeat{
		placement.Release1879a41: {Executors: []string{"shell", "http"}},
		placement.Release48d6b2b: {Boot: "b"},
		placement.Release100:     {Boot: "b", KnowsParams: true},
		placement.Release110:     {Boot: "b", KnowsParams: true, KnowsItems: true},
		placement.ThisRelease:    {Features: uint64(placement.FeaturesOf(placement.ThisRelease))},
	} {
		if got := wire.OfferedFeatures(h); got != placement.FeaturesOf(release) {
			t.Errorf("%v offers %v", h, placement.FeatureNames(got))
		}
	}
}

// downgrade makes a member one of release 1.0.0, until its next heartbeat.
func (k *harness) downgrade(name string) {
	older := k.heartbeat(name)
	older.KnowsItems = false
	older.Features = 0
	k.Give(older)
}

func takesASecret() job.Job {
	return job.Job{Name: "child", Needs: []job.Need{{Job: "job"}}, Params: job.Params{"token": {Secret: true}}}
}

func TestASecretResultWaitsForAMemberThatSealsIt(t *testing.T) {
	for name, uses := range map[string]amounts{"at once": nil, "in line": {"db": 1}} {
		t.Run(name, func(t *testing.T) {
			k := resourceHarness(t, amounts{"db": 1}, "m1")
			k.downgrade("m1")
			k.put(job.Job{Uses: uses})
			k.put(takesASecret())
			id := k.trigger()
			if !k.execution(id).GetReady() || len(k.decidedAssigns()) > 0 {
				t.Fatalf("it was assigned: %v", k.execution(id))
			}
			k.passing(2*k.d.Lead().Config.HeartbeatEvery, "m1")
			k.wantRunning(id)
		})
	}
}

func (k *harness) decidedAssigns() (all []*orrerypb.Assign) {
	for _, c := range k.decided {
		if c.GetAssign() != nil {
			all = append(all, c.GetAssign())
		}
	}
	return all
}

func TestAnAttemptThatAnOlderLeaderMisplacedIsTakenBack(t *testing.T) {
	k := resourceHarness(t, nil, "m1")
	k.downgrade("m1")
	k.put(job.Job{})
	k.put(takesASecret())
	slot := &orrerypb.SlotAssignment{N: 1, Place: &orrerypb.Place{Member: "m1", Incarnation: k.incarnationOf("m1")}}
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_Assign{Assign: &orrerypb.Assign{Items: []*orrerypb.AssignItem{
		{Execution: uint64(k.trigger()), Slots: []*orrerypb.SlotAssignment{slot}},
	}}}})
	k.settle()
	if len(k.runs("m1")) > 0 || len(heardBy[*orrerypb.CancelAttempt](k, "m1")) == 0 {
		t.Errorf("the member got %v", k.said)
	}
}
