package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// harnessWithLineages is like harnessWithSessions, with members that report their lineage, and answer offers only when
// told to.
func harnessWithLineages(t *testing.T, j job.Job, members ...string) *harness {
	k := newHarness(t, members...)
	k.lineage, k.holdsOffers = map[string][]uint64{}, true
	k.put(j)
	k.lead()
	for _, name := range members {
		k.lineage[name] = []uint64{1}
		k.open(name)
	}
	return k
}

// accept answers an offer.
func (k *harness) accept(name string, offer *orrerypb.OfferAttempts) {
	k.Give(&orrerypb.OfferAccepted{
		Term:    offer.GetTerm(),
		Session: offer.GetSession(),
		Member:  name,
		SentNs:  offer.GetSentNs(),
	})
	k.settle()
}

// answering lets time pass while some members answer their offers. All send heartbeats.
func (k *harness) answering(d time.Duration, names ...string) {
	for range d / (50 * time.Millisecond) {
		for _, name := range names {
			if offers := heardBy[*orrerypb.OfferAttempts](k, name); len(offers) > 0 {
				k.accept(name, offers[len(offers)-1])
			}
		}
		k.Pass(50 * time.Millisecond)
		for _, m := range k.roster {
			k.beat(m.Name)
		}
	}
}

func TestAnAttemptIsSentOnceItsMemberHasAnswered(t *testing.T) {
	k := harnessWithLineages(t, job.Job{}, "m1")
	k.trigger()
	first := heardBy[*orrerypb.OfferAttempts](k, "m1")
	if len(first) != 1 || len(k.runs("m1")) != 0 {
		t.Fatalf("m1 was sent %v and %v, want only an offer", first, k.runs("m1"))
	}
	k.accept("m1", first[0])
	k.theRun("m1")

	k.forget()
	k.Pass(time.Millisecond)
	k.trigger()
	k.accept("m1", first[0])
	if len(k.runs("m1")) != 0 {
		t.Fatal("the answer to an earlier offer counts for a later attempt")
	}
}

func TestAbsentMembersCostNoAttempt(t *testing.T) {
	for name, job := range map[string]job.Job{
		"on any member":  {},
		"on_lost wait":   {OnLost: job.OnLostWait},
		"on all members": {Targets: placement.TargetsAll},
	} {
		t.Run(name, func(t *testing.T) {
			for _, there := range []string{"m1", "m2", "m3"} {
				k := harnessWithLineages(t, job, "m1", "m2", "m3")
				id := k.trigger()
				k.answering(1600*time.Millisecond, there)
				k.wantSlot(id, 0, execution.StateRunning, 1, there)
				all := len(k.runs("m1")) + len(k.runs("m2")) + len(k.runs("m3"))
				if all != 1 || items.FirstAwaited(k.execution(id)) != 1 {
					t.Errorf("%d orders were sent for %v, want one to %s", all, k.execution(id), there)
				}
			}
		})
	}
}

func TestWithdrawalsInSeveralEntriesLoseNoMember(t *testing.T) {
	k := harnessWithLineages(t, job.Job{Targets: placement.TargetsAll}, "m1", "m2", "m3")
	id := k.trigger()
	k.held = true
	k.OnChance = func(what string) bool { return what == "dispatcher-batch-of-one" }
	k.answering(1600*time.Millisecond, "m1", "m2")
	withdrawals := k.waiting
	k.waiting = nil
	k.commit(withdrawals[0], actors.FateApplied)
	k.commit(withdrawals[1], actors.FateApplied)
	k.Give(actors.BackoffElapsed{Term: k.term, Execution: id, Slot: 0})
	k.settle()
	k.commit(withdrawals[2], actors.FateApplied)
	for k.settle(); len(k.waiting) > 0; k.settle() {
		next := k.waiting[0]
		k.waiting = k.waiting[1:]
		k.commit(next, actors.FateApplied)
	}
	k.wantSlot(id, 0, execution.StateRunning, 1, "m1")
	k.wantSlot(id, 1, execution.StateRunning, 1, "m2")
}

func TestAnAbsentMemberGetsWorkOnceItAnswers(t *testing.T) {
	k := harnessWithLineages(t, job.Job{}, "m1")
	id := k.trigger()
	k.answering(3 * time.Second)
	if len(k.execution(id).GetSlots()) != 0 {
		t.Fatalf("%v is still assigned", k.execution(id))
	}
	k.answering(200*time.Millisecond, "m1")
	k.theRun("m1")
}

func TestAMemberBehindASlowLinkGetsWork(t *testing.T) {
	const roundTrip = 2500 * time.Millisecond
	k := harnessWithLineages(t, job.Job{}, "m1")
	k.trigger()
	for answered, end := 0, k.Uptime+3*roundTrip; k.Uptime < end; k.answering(50 * time.Millisecond) {
		for offers := heardBy[*orrerypb.OfferAttempts](k, "m1"); answered < len(offers) &&
			time.Duration(offers[answered].GetSentNs())+roundTrip <= k.Uptime; answered++ {
			k.accept("m1", offers[answered])
		}
	}
	k.theRun("m1")
}

func TestAStalledLeaderBlamesNoMember(t *testing.T) {
	k := harnessWithLineages(t, job.Job{}, "m1")
	id := k.trigger()
	k.Uptime += 2 * time.Second
	k.answering(50 * time.Millisecond)
	k.answering(50*time.Millisecond, "m1")
	k.wantSlot(id, 0, execution.StateRunning, 1, "m1")
	if k.Probes[actors.ProbeOfferUnanswered] != 0 {
		t.Error("m1 counted as absent")
	}
}
