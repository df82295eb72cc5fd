package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// pauseMember gives a member the role web, and pauses that role for a time from now.
func (k *harness) pauseMember(name string, d time.Duration) {
	k.Give(actors.MemberChanged{Member: actors.Member{
		Name: name, Incarnation: 1, Tags: map[string]string{"role": "web"},
	}})
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_WriteNamed{WriteNamed: &orrerypb.WriteNamed{
		Named: wire.FromPause(pause.Pause{
			Name:    "patch",
			From:    k.Wall,
			Until:   k.Wall.Add(d),
			Members: map[string]string{"role": "web"},
		}),
	}}})
	k.Give(actors.CatalogChanged{Catalog: k.state.Catalog()})
}

func TestAPausedMemberGetsNoWork(t *testing.T) {
	for knob, want := range map[string]int{"": 0, actors.KnobPlaceOnPausedMember: 1} {
		k := harnessWithSessions(t, job.Job{}, "m1", "m2")
		k.Knobs[knob] = knob != ""
		k.pauseMember("m1", time.Minute)
		k.Give(actors.MemberChanged{Member: actors.Member{Name: "m2", Incarnation: 1, Tags: map[string]string{}}})
		k.trigger()
		k.trigger()
		if len(k.runs("m1")) != want || len(k.runs("m2")) != 2-want {
			t.Errorf("knob %q: m1 got %v, m2 got %v", knob, k.runs("m1"), k.runs("m2"))
		}
	}
}

func TestAMemberWithUnknownTagsMayBePaused(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1", "m2")
	k.pauseMember("m1", time.Minute)
	k.trigger()
	if len(k.runs("m2")) > 0 {
		t.Error("it got work before its tags were known")
	}
	k.Give(actors.MemberChanged{Member: actors.Member{Name: "m2", Incarnation: 1, Tags: map[string]string{}}})
	h := k.heartbeat("m2")
	h.Server = true
	k.Give(h)
	if !k.d.Attempts().Eligibility.Candidates()[1].Drains {
		t.Error("a server that gossip does not know as one has lost its tags")
	}
}

func TestARetryWaitsForAPausedMember(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1}}, "m1")
	id := k.trigger()
	k.pauseMember("m1", 5*time.Second)
	k.finishes("m1", k.theRun("m1"), execution.Result{Reason: execution.ReasonExit})
	k.Give(actors.BackoffElapsed{Term: k.term, Execution: id, N: 1})
	k.passing(4*time.Second, "m1")
	k.wantSlot(id, 0, execution.StateBackoff, 1, "m1")
	k.passing(2*time.Second, "m1")
	k.wantSlot(id, 0, execution.StateRunning, 2, "m1")
}

func TestAPlacementThatAPauseOvertakesIsRefused(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.held = true
	id := k.trigger()
	k.pauseMember("m1", time.Minute)
	k.held = false
	k.commit(k.waiting[0], actors.FateApplied)
	k.passing(3*time.Second, "m1")
	if len(k.execution(id).GetSlots()) > 0 {
		t.Errorf("it was placed: %v", k.execution(id))
	}
}

func TestBootJobsRunAfterThePauseOfTheirMember(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Schedule: "@reboot"}, "m1")
	k.pauseMember("m1", 5*time.Second)
	k.machine = map[string]string{"m1": "patched"}
	k.open("m1")
	k.passing(4*time.Second, "m1")
	if len(k.runs("m1")) > 0 {
		t.Fatal("it ran in the pause")
	}
	k.passing(2*time.Second, "m1")
	if len(k.runs("m1")) == 0 {
		t.Error("it did not run after the pause")
	}
}

func TestAPinnedRetryOutlastsThePauseOfItsMember(t *testing.T) {
	k := harnessWithSessions(t, job.Job{
		Targets: placement.TargetsAll,
		Retry:   job.Retry{Max: 1, Backoff: job.Backoff{Max: time.Second}},
	}, "m1")
	id := k.trigger()
	k.pauseMember("m1", time.Minute)
	k.finishes("m1", k.theRun("m1"), execution.Result{Reason: execution.ReasonExit})
	for range 62 {
		k.Give(actors.BackoffElapsed{Term: k.term, Execution: id, N: 1})
		k.passing(time.Second, "m1")
	}
	k.wantSlot(id, 0, execution.StateRunning, 2, "m1")
}

func TestMembersArePausedByTheStampOfAFire(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.Wall = k.Wall.Add(time.Millisecond) // the Dispatcher's time does not follow
	k.pauseMember("m1", time.Minute)
	eligible := k.d.Attempts().Eligibility
	if now, then := eligible.Candidates(), eligible.CandidatesAround(k.Wall); now[0].Drains || !then[0].Drains {
		t.Errorf("just before the pause: %+v; at its start: %+v", now, then)
	}
}

func TestAnUnsentAttemptIsWithdrawnFromAPausedMember(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Targets: placement.TargetsAll}, "m1")
	k.trigger()
	k.trigger()
	waits, runs := k.trigger(), k.runs("m1") // it has two slots
	k.pauseMember("m1", 5*time.Second)
	for _, run := range runs {
		k.finishes("m1", run, execution.Result{Succeeded: true})
	}
	k.forget()
	k.passing(4*time.Second, "m1")
	if len(k.runs("m1")) > 0 {
		t.Fatal("it was sent in the pause")
	}
	k.passing(2*time.Second, "m1")
	k.wantSlot(waits, 0, execution.StateRunning, 1, "m1")
}

func TestANewLeaderTakesAnAttemptBackFromAPausedMember(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	run := k.theRun("m1") // it never arrives
	k.pauseMember("m1", time.Hour)
	k.depose()
	k.Give(actors.CatalogChanged{Catalog: k.state.Catalog()})
	k.forget()
	k.open("m1")
	cancels := heardBy[*orrerypb.CancelAttempt](k, "m1")
	if len(cancels) == 0 || len(k.runs("m1")) > 0 {
		t.Fatalf("m1 got the cancellations %v and the orders %v", cancels, k.runs("m1"))
	}
	k.Give(&orrerypb.AttemptRefused{
		Term: k.term, Attempt: run.Attempt, Member: "m1", Incarnation: 1, Reason: cancels[0].Reason,
	})
	k.settle()
	if x := k.execution(id); !x.Ready {
		t.Errorf("it does not wait for another member: %v", x)
	}
}

func TestAJobForAllWaitsBrieflyForUnknownTags(t *testing.T) {
	web := map[string]string{"role": "web"}
	for _, arrive := range []bool{true, false} {
		k := harnessWithSessions(t, job.Job{Tags: web, Targets: placement.TargetsAll}, "m1", "m2")
		k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Incarnation: 1, Tags: web}})
		k.trigger()
		if arrive {
			k.Give(actors.MemberChanged{Member: actors.Member{Name: "m2", Incarnation: 1, Tags: web}})
			k.settle()
		} else {
			k.passing(members.FreshBeats*time.Second, "m1", "m2")
		}
		if len(k.runs("m1")) == 0 || (len(k.runs("m2")) > 0) != arrive {
			t.Errorf("the tags of m2 arrive: %v; m1 got %v, m2 got %v", arrive, k.runs("m1"), k.runs("m2"))
		}
	}
}

func TestBootJobsWaitForTheTagsOfAServer(t *testing.T) {
	web := map[string]string{"role": "web"}
	k := harnessWithSessions(t, job.Job{Schedule: "@reboot", Tags: web}, "m1")
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.machine = map[string]string{"m1": "booted"}
	for _, update := range []actors.Member{
		{Name: "m1", Incarnation: 1, Tags: map[string]string{"server": "true"}},
		{Name: "m1", Incarnation: 1, Tags: web, Server: true},
	} {
		k.Give(actors.MemberChanged{Member: update})
		h := k.heartbeat("m1")
		h.Server = true
		k.Give(h)
		k.passing(time.Second)
	}
	k.theRun("m1")
}
