package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// cutOff starts the job on w1, which is then silent until its attempt is lost.
func (k *harness) cutOff() (execution.ID, *orrerypb.RunAttempt) {
	k.t.Helper()
	id := k.trigger()
	run := k.theRun("w1")
	k.starts("w1", run)
	k.passing(40*time.Second, "m1")
	k.wantLost(id, execution.ReasonSilent)
	k.forget()
	return id, run
}

func TestAReturningMemberGetsNoWorkBeforeItsResultIsApplied(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin, Retry: job.Retry{Max: 1}}, "w1")
	id, run := k.cutOff()
	k.elapsed(id, 0, 1)
	k.trigger() // the success withdraws the first manual run
	next := k.trigger()
	k.open("w1", &orrerypb.HeldAttempt{Attempt: run.Attempt, Ended: true})
	k.passing(3*time.Second, "m1", "w1")
	if runs := k.runs("w1"); len(runs) > 0 {
		t.Fatalf("before its result, it got %v", runs)
	}
	k.finishes("w1", run, execution.Result{Succeeded: true})
	k.passing(time.Second, "m1", "w1")
	if x := k.execution(
		id,
	); execution.Outcome(x.GetOutcome()) != execution.OutcomeSucceeded ||
		x.GetSlots()[0].GetN() != 1 {
		t.Errorf("the execution is %v", x)
	}
	k.wantSlot(next, 0, execution.StateRunning, 1, "w1")
}

// The acknowledgement may have crossed the inventory, so the member does not send the result again.
func TestAResultThatTheStateHasHoldsUpNoMember(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin}, "w1")
	_, run := k.cutOff()
	k.finishes("w1", run, execution.Result{Reason: execution.ReasonCutOff})
	k.open("w1", &orrerypb.HeldAttempt{Attempt: run.Attempt, Ended: true})
	next := k.trigger()
	k.wantSlot(next, 0, execution.StateRunning, 1, "w1")
}

func TestAReturningMembersAttemptHoldsItsLockAgain(t *testing.T) {
	job := job.Job{Tags: inBerlin, Delivery: job.DeliveryAtLeastOnce, Uses: amounts{"db": 1}}
	k := remoteHarness(t, job, "w1")
	k.setCapacity("db", 1)
	id, run := k.cutOff()
	next := k.trigger()
	k.fate = actors.FateRefused
	k.open("w1", &orrerypb.HeldAttempt{Attempt: run.Attempt})
	k.fate = actors.FateApplied
	k.passing(3*time.Second, "m1", "w1")
	k.wantRunning(id)

	k.cancels(id, execution.ReasonUser)
	if len(heardBy[*orrerypb.CancelAttempt](k, "w1")) == 0 {
		t.Error("it cannot be cancelled")
	}
	k.finishes("w1", run, execution.Result{Reason: execution.ReasonUser})
	k.passing(time.Second, "m1", "w1")
	k.wantRunning(next)
}

func TestAMemberThatReturnsDuringItsLossIsHeard(t *testing.T) {
	for name, isDeleted := range map[string]bool{"silent": false, "deleted": true} {
		t.Run(name, func(t *testing.T) {
			k := remoteHarness(t, job.Job{})
			id := k.trigger()
			run := k.theRun("m1")
			k.starts("m1", run)
			k.held = true
			if isDeleted {
				k.listed("m1").Status = placement.MemberLeft
				k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Status: placement.MemberLeft}})
			}
			k.passing(40 * time.Second)
			k.listed("m1").Status = placement.MemberAlive
			k.Give(actors.MemberChanged{Member: *k.listed("m1")})
			k.open("m1", &orrerypb.HeldAttempt{Attempt: run.Attempt})
			k.held = false
			for _, p := range k.waiting {
				k.commit(p, actors.FateApplied)
			}
			k.settle()
			k.wantSlot(id, 0, execution.StateRunning, 1, "m1")
			if a := k.execution(id).GetSlots()[0].GetAttempts()[0]; !a.GetResumed() {
				t.Errorf("it was never lost: %v", a)
			}
		})
	}
}

func TestARemoteWorkerThatReturnsDuringItsLossIsHeard(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin}, "w1")
	id := k.trigger()
	run := k.theRun("w1")
	k.starts("w1", run)
	k.held = true
	k.passing(40*time.Second, "m1")
	k.open("w1", &orrerypb.HeldAttempt{Attempt: run.Attempt})
	k.held = false
	for _, p := range k.waiting {
		k.commit(p, actors.FateApplied)
	}
	k.settle()
	k.wantSlot(id, 0, execution.StateRunning, 1, "w1")
	if a := k.execution(id).GetSlots()[0].GetAttempts()[0]; !a.GetResumed() {
		t.Errorf("it was never lost: %v", a)
	}
}

func TestAWorkerResumesOnlyItsOwnAttempts(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin}, "w1", "w2")
	k.passing(5*time.Second, "m1", "w1")
	id, run := k.cutOff()
	k.open("w2", &orrerypb.HeldAttempt{Attempt: run.Attempt})
	k.finishes("w2", run, execution.Result{Succeeded: true})
	k.wantLost(id, execution.ReasonSilent)
}

func (k *harness) repairs(r *orrerypb.Repair) execution.ID {
	k.t.Helper()
	return execution.ID(k.apply(&orrerypb.Command{Body: &orrerypb.Command_Repair{Repair: r}}).GetExecution())
}

func TestAnExclusiveAttemptEndsBeforeItsRepairStarts(t *testing.T) {
	for name, cancelled := range map[string]bool{"with other values": false, "after a cancellation": true} {
		t.Run(name, func(t *testing.T) {
			k := remoteHarness(t, job.Job{Tags: inBerlin, Params: job.Params{"x": {Default: new(string)}}}, "w1")
			id, run := k.cutOff()
			if cancelled {
				k.cancels(id, execution.ReasonUser)
			}
			repair := k.repairs(&orrerypb.Repair{
				Execution: uint64(id), Values: &orrerypb.Values{Plain: map[string]string{"x": "2"}},
			})
			k.open("w1", &orrerypb.HeldAttempt{Attempt: run.Attempt})
			k.passing(3*time.Second, "m1", "w1")
			if len(heardBy[*orrerypb.CancelAttempt](k, "w1")) == 0 || len(k.runs("w1")) > 0 {
				t.Fatalf("it was not stopped, or its member got %v beside it", k.runs("w1"))
			}
			k.finishes("w1", run, execution.Result{Reason: execution.ReasonSilent})
			k.passing(time.Second, "m1", "w1")
			k.wantLost(id, execution.ReasonSilent)
			k.wantSlot(repair, 0, execution.StateRunning, 1, "w1")
		})
	}
}

func TestDeliveryDecidesAboutAnAttemptWhoseLossIsFinal(t *testing.T) {
	for name, makeFinal := range map[string]func(*harness, uint64){
		"marked as done": func(k *harness, id uint64) { k.repairs(&orrerypb.Repair{Execution: id, Done: true}) },
		"its repair was cancelled": func(k *harness, id uint64) {
			k.cancels(k.repairs(&orrerypb.Repair{Execution: id}), execution.ReasonUser)
		},
	} {
		for _, delivery := range []job.Delivery{job.DeliveryExclusive, job.DeliveryAtLeastOnce} {
			t.Run(name+", "+delivery.String(), func(t *testing.T) {
				k := remoteHarness(t, job.Job{Tags: inBerlin, Delivery: delivery}, "w1")
				id, run := k.cutOff()
				makeFinal(k, uint64(id))
				k.open("w1", &orrerypb.HeldAttempt{Attempt: run.Attempt})
				k.passing(3*time.Second, "m1", "w1")
				stopped := len(heardBy[*orrerypb.CancelAttempt](k, "w1")) > 0
				if stopped != (delivery == job.DeliveryExclusive) {
					t.Errorf("stopped: %v", stopped)
				}
			})
		}
	}
}

func TestAnAttemptThatMayFinishHoldsUpNothingAndCanBeCancelled(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin, Delivery: job.DeliveryAtLeastOnce}, "w1")
	id, run := k.cutOff()
	k.repairs(&orrerypb.Repair{Execution: uint64(id), Done: true})
	next := k.trigger()
	k.open("w1", &orrerypb.HeldAttempt{Attempt: run.Attempt})
	k.passing(time.Second, "m1", "w1")
	k.wantSlot(next, 0, execution.StateRunning, 1, "w1")
	k.cancels(id, execution.ReasonUser)
	if len(heardBy[*orrerypb.CancelAttempt](k, "w1")) == 0 {
		t.Error("it was not stopped")
	}
}

func TestALostRunThatWasCancelledIsStoppedOnReturn(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin, Delivery: job.DeliveryAtLeastOnce}, "w1")
	id, run := k.cutOff()
	k.cancels(id, execution.ReasonUser)
	k.open("w1", &orrerypb.HeldAttempt{Attempt: run.Attempt})
	k.passing(time.Second, "m1", "w1")
	if len(heardBy[*orrerypb.CancelAttempt](k, "w1")) == 0 {
		t.Error("it was not stopped")
	}
	k.wantLost(id, execution.ReasonSilent)
}
