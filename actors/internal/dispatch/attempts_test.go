package dispatch_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestRunAttemptIsRepeatedUntilAnswered(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Timeout: time.Minute}, "m1")
	k.trigger()
	r := k.theRun("m1")
	if r.GetSession() != k.session["m1"] || r.GetTerm() != 1 || r.GetIncarnation() != 1 ||
		r.GetTimeoutNs() != int64(time.Minute) || r.GetKillGraceNs() != int64(10*time.Second) {
		t.Errorf("it received %v", r)
	}
	k.forget()
	k.passing(3*time.Second, "m1")
	if n := len(heardBy[*orrerypb.RunAttempt](k, "m1")); n != actor.EarlyTries+3 {
		t.Errorf("in three heartbeats it was sent %d times", n)
	}
	k.starts("m1", r)
	k.forget()
	k.passing(3*time.Second, "m1")
	if n := len(heardBy[*orrerypb.RunAttempt](k, "m1")); n != 0 {
		t.Errorf("started, it was sent %d times", n)
	}
}

func TestTheNextLeaderResumesAssignedAttempts(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.trigger()
	k.trigger()
	runs := k.runs("m1")
	k.starts("m1", runs[0])
	k.depose()
	k.open("m1", &orrerypb.HeldAttempt{Attempt: runs[0].GetAttempt()})
	r := k.theRun("m1")
	if r.GetAttempt().GetFence() != runs[1].GetAttempt().GetFence() ||
		r.GetTerm() != 2 || r.GetSession() != k.session["m1"] {
		t.Errorf("it received %v", r)
	}
}

// refuses makes a member refuse the attempt that it received last.
func (k *harness) refuses(name string, reason execution.Reason) {
	k.t.Helper()
	runs := heardBy[*orrerypb.RunAttempt](k, name)
	if len(runs) == 0 {
		k.t.Fatalf("%s received no attempt", name)
	}
	k.Give(&orrerypb.AttemptRefused{
		Term:        k.term,
		Attempt:     runs[len(runs)-1].GetAttempt(),
		Member:      name,
		Incarnation: k.incarnationOf(name),
		Reason:      string(reason),
	})
	k.settle()
}

func TestAnAttemptOfAnotherIncarnationIsLostAndNotRestarted(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	kept, gone := k.trigger(), k.trigger()
	runs := k.runs("m1")
	k.starts("m1", runs[0])
	k.starts("m1", runs[1])
	k.roster[0].Incarnation = 2
	k.forget()
	k.open("m1", &orrerypb.HeldAttempt{Attempt: runs[0].GetAttempt()})
	reported := k.theRun("m1")
	if reported.GetIncarnation() != 1 || reported.GetAttempt().GetExecution() != uint64(gone) {
		t.Errorf("it received %v, which it could start", reported)
	}
	k.refuses("m1", execution.ReasonRestarted)
	k.wantLost(kept, "")
	k.wantLost(gone, execution.ReasonRestarted)
}

func TestAttemptStartedOfAPreviousIncarnationIsIgnored(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	r := k.theRun("m1")
	late := &orrerypb.AttemptStarted{Term: 1, Attempt: r.GetAttempt(), Member: "m1", Incarnation: 1}
	k.roster[0].Incarnation = 2
	k.fate = actors.FateRefused // of the loss
	k.open("m1")
	k.refuses("m1", execution.ReasonRestarted)
	k.Give(late)
	k.fate = actors.FateApplied
	k.passing(2*time.Second, "m1")
	k.refuses("m1", execution.ReasonRestarted)
	k.wantLost(id, execution.ReasonRestarted)
}

func TestARefusedAttemptIsWithdrawnImmediately(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1}}, "m1")
	id := k.trigger()
	r := k.theRun("m1")
	for _, member := range []string{"m2", "m1"} { // it is not m2's to refuse
		k.Give(&orrerypb.AttemptRefused{Term: 1, Attempt: r.GetAttempt(), Member: member, Incarnation: 1, Reason: "refused"})
		k.settle()
		isAssigned := slices.ContainsFunc(k.execution(id).GetSlots(), func(s *orrerypb.SlotRecord) bool {
			return s.GetFence() == r.GetAttempt().GetFence() && execution.State(s.GetState()) == execution.StateRunning
		})
		if isAssigned != (member == "m2") {
			t.Errorf("after a refusal by %s, the execution is %v", member, k.execution(id))
		}
	}
}

// An attempt that certainly never started is placed again, and uses no retry.
func TestUnstartedAttemptsArePlacedAgain(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(k *harness) // what happens to the attempt on m1
		lost   execution.Reason // "": it is placed again
	}{
		"its member refuses it": {before: func(k *harness) { k.refuses("m1", execution.ReasonRefused) }},
		"its member has restarted, and knows that it never began": {before: func(k *harness) {
			k.restart("m1")
			k.refuses("m1", execution.ReasonRefused)
		}},
		"its member has restarted, and does not know": {
			lost: execution.ReasonRestarted,
			before: func(k *harness) {
				k.restart("m1")
				k.refuses("m1", execution.ReasonRestarted)
			},
		},
		"it was sent, and its member is silent": {
			lost:   execution.ReasonSilent,
			before: func(k *harness) { k.passing(31*time.Second, "m2") },
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := upToDate(t, job.Job{}, "m1")
			id := k.trigger()
			k.theRun("m1")
			k.roster = append(k.roster, actors.Member{Name: "m2", Incarnation: 1})
			k.Give(actors.MemberChanged{Member: k.roster[1]})
			k.open("m2")
			tt.before(k)
			if tt.lost != "" {
				k.wantLost(id, tt.lost)
				return
			}
			k.wantSlot(id, 0, execution.StateRunning, 1, "m2")
		})
	}
}

func (k *harness) restart(name string) {
	for i := range k.roster {
		if k.roster[i].Name == name {
			k.roster[i].Incarnation++
		}
	}
	k.forget()
	k.open(name)
}

// An attempt that this leader assigned and never sent needs no confirmation from its member.
func TestUnsentAttemptsArePlacedAgain(t *testing.T) {
	for _, onLost := range []job.OnLost{job.OnLostRetry, job.OnLostWait} {
		k := upToDate(t, job.Job{Targets: placement.TargetsAll, OnLost: onLost}, "m1")
		for range 2 {
			k.trigger()
		}
		id := k.trigger() // it has two slots
		if n := len(k.runs("m1")); n != 2 {
			t.Fatalf("m1 received %d attempts", n)
		}
		k.roster = append(k.roster, actors.Member{Name: "m2", Incarnation: 1})
		k.Give(actors.MemberChanged{Member: k.roster[1]})
		k.open("m2")
		k.passing(32*time.Second, "m2")
		k.wantSlot(id, 0, execution.StateRunning, 1, "m2")
	}
}

func TestALossThatWasNotDecidedIsProposedAgain(t *testing.T) {
	for name, fate := range map[string]actors.Fate{"refused": actors.FateRefused, "unknown": actors.FateUnknown} {
		t.Run(name, func(t *testing.T) {
			k := harnessWithSessions(t, job.Job{}, "m1")
			id := k.trigger()
			k.fate = fate
			k.passing(40 * time.Second)
			k.wantLost(id, "")
			k.fate = actors.FateApplied
			k.passing(time.Second)
			k.wantLost(id, execution.ReasonSilent)
		})
	}
}

func TestALossOfUnknownFateIsNeverTakenBack(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1}}, "m1")
	id := k.trigger()
	k.fate = actors.FateUnknown
	k.passing(32 * time.Second)
	k.forget()
	k.open("m1")
	k.passing(3*time.Second, "m1")
	if runs := k.runs("m1"); len(runs) != 0 {
		t.Errorf("while the loss may be decided, it was sent %v", runs)
	}
	k.fate = actors.FateRefused // what was proposed again; the first may be decided still
	k.passing(2*time.Second, "m1")
	k.fate = actors.FateApplied
	k.passing(2*time.Second, "m1")
	k.wantLost(id, execution.ReasonSilent)
	if runs := k.runs("m1"); len(runs) != 0 {
		t.Errorf("it was sent %v", runs)
	}
}

func TestAResultIsAcknowledgedOnlyFromACommittedFinish(t *testing.T) {
	for name, tt := range map[string]struct {
		outcome actors.Proposed
		acked   bool
	}{
		"it changed the state": {
			actors.Proposed{Fate: actors.FateApplied, Answer: &orrerypb.Answer{Changed: true}}, true,
		},
		"it changed nothing": {actors.Proposed{Fate: actors.FateApplied, Answer: &orrerypb.Answer{}}, true},
		"the entry was of another leadership": {
			actors.Proposed{
				Fate: actors.FateApplied, Answer: &orrerypb.Answer{Code: string(check.Unavailable)},
			}, false,
		},
		"it was refused":                     {actors.Proposed{Fate: actors.FateRefused}, false},
		"the outcome is unknown":             {actors.Proposed{Fate: actors.FateUnknown}, false},
		"it was proposed and is not decided": {actors.Proposed{Ref: 1 << 40}, false},
	} {
		t.Run(name, func(t *testing.T) {
			k := harnessWithSessions(t, job.Job{}, "m1")
			k.trigger()
			r := k.theRun("m1")
			k.held = true
			k.finishes("m1", r, execution.Result{Succeeded: true})
			k.finishes("m1", r, execution.Result{Succeeded: true})
			if len(k.waiting) != 1 {
				t.Fatalf("proposed %v", k.waiting)
			}
			p := tt.outcome
			if p.Ref == 0 {
				p.Ref = k.waiting[0].Ref
			}
			k.Give(p)
			acks := heardBy[*orrerypb.AttemptDoneAck](k, "m1")
			if (len(acks) == 1 && acks[0].GetFence() == r.GetAttempt().GetFence()) != tt.acked {
				t.Errorf("acknowledged: %v", acks)
			}
			k.waiting = nil
			k.held = false
			if p.Ref != 1<<40 && !tt.acked {
				k.passing(time.Second, "m1")
				if len(heardBy[*orrerypb.AttemptDoneAck](k, "m1")) != 1 {
					t.Error("it was not proposed again")
				}
			}
		})
	}
}

func TestALateResultIsAttachedAndAcknowledged(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	r := k.theRun("m1")
	k.passing(40 * time.Second)
	k.repairs(&orrerypb.Repair{Execution: uint64(id), Done: true}) // so the loss is final
	k.finishes("m1", r, execution.Result{Succeeded: true})
	x := k.execution(id)
	a := x.GetSlots()[0].GetAttempts()[0]
	if !a.GetLate() || !a.GetResult().GetSucceeded() || execution.Outcome(x.GetOutcome()) != execution.OutcomeLost {
		t.Errorf("the execution is %v", x)
	}
	if len(heardBy[*orrerypb.AttemptDoneAck](k, "m1")) != 1 {
		t.Error("it was not acknowledged")
	}
}

func TestResultsDuringAFinishShareTheNext(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1", "m2")
	for range 3 {
		k.trigger()
	}
	runs := append(k.runs("m1"), k.runs("m2")...)
	k.held = true
	for _, r := range runs {
		k.finishes("m1", r, execution.Result{Succeeded: true})
	}
	if len(k.waiting) != 1 || len(k.waiting[0].Command.GetFinish().GetItems()) != 1 {
		t.Fatalf("proposed %v", k.waiting)
	}
	first := k.waiting[0]
	k.waiting = nil
	k.commit(first, actors.FateApplied)
	k.settle()
	if len(k.waiting) != 1 || len(k.waiting[0].Command.GetFinish().GetItems()) != 2 {
		t.Errorf("then proposed %v", k.waiting)
	}
}

func TestAWaitingResultTravelsWithTheNextFire(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.trigger()
	k.trigger()
	for _, r := range k.runs("m1") {
		k.Give(&orrerypb.AttemptDone{
			Member:      "m1",
			Incarnation: k.incarnationOf("m1"),
			Attempt:     r.GetAttempt(),
			Result:      &orrerypb.Result{},
		})
		k.settle()
		k.held = true
	}
	if len(k.waiting) != 0 {
		t.Fatalf("the second result did not wait: %v", k.waiting)
	}
	k.Give(actors.FireDue{Ref: 9, Term: k.term})
	k.settle()

	env, log := actortest.NewEnv(k.Name, actors.Knobs), &entrySink{}
	env.Actor = actors.NewProposer(env, log)
	env.Give(actors.LeadershipGained{Term: k.term})
	for _, m := range k.waiting {
		env.Give(m)
	}
	if len(log.proposed) != 1 || len(log.proposed[0].GetCommands()) != 2 {
		t.Errorf("got %v, want one entry with the result and the fire", log.proposed)
	}
}

// entrySink is a log that only collects the entries that are proposed to it.
type entrySink struct {
	store.LocalLog
	proposed []*orrerypb.Entry
}

func (l *entrySink) ProposeLocal(_, _ uint64, entry *orrerypb.Entry) {
	l.proposed = append(l.proposed, entry)
}

func TestAResultTravelsWithTheNextAssign(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.member("m1").Report.Capacity = 2 * queue.SlotCost
	for range 4 {
		k.trigger()
	}
	k.held = true
	for _, r := range k.runs("m1") {
		k.Give(&orrerypb.AttemptDone{
			Member:      "m1",
			Incarnation: k.incarnationOf("m1"),
			Attempt:     r.GetAttempt(),
			Result:      &orrerypb.Result{},
		})
	}
	k.settle()
	first := k.waiting[0]
	k.waiting = nil
	k.commit(first, actors.FateApplied)
	k.settle()
	if len(k.waiting) != 2 || k.waiting[0].Command.GetFinish() == nil ||
		!k.waiting[0].More || k.waiting[1].Command.GetAssign() == nil {
		t.Errorf("got %v, want the second result, and in its entry the attempt for the first one's slot", k.waiting)
	}
}

func TestACancelIsRepeatedUntilTheAttemptEnds(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	r := k.theRun("m1")
	k.starts("m1", r)
	k.forget()
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{Execution: uint64(id), Reason: "user"}},
	})
	k.settle()
	k.passing(2*time.Second, "m1")
	if reported := heardBy[*orrerypb.CancelAttempt](k, "m1"); len(reported) != 3 || reported[0].GetReason() != "user" {
		t.Errorf("it received %v", reported)
	}
	k.depose()
	k.open("m1", &orrerypb.HeldAttempt{Attempt: r.GetAttempt()})
	if reported := heardBy[*orrerypb.CancelAttempt](k, "m1"); len(reported) == 0 || reported[0].GetReason() != "user" {
		t.Errorf("by the next leader it received %v", reported)
	}
	k.finishes("m1", r, execution.Result{Reason: execution.ReasonUser})
	k.forget()
	k.passing(2*time.Second, "m1")
	if reported := heardBy[*orrerypb.CancelAttempt](k, "m1"); len(reported) != 0 {
		t.Errorf("ended, it received %v", reported)
	}
	if o := k.execution(id).GetOutcome(); execution.Outcome(o) != execution.OutcomeCancelled {
		t.Errorf("the outcome is %d", o)
	}
}

func TestStraysAreCancelledIfTheyCouldOverlap(t *testing.T) {
	atLeastOnce := job.Job{Retry: job.Retry{Max: 1}, Delivery: job.DeliveryAtLeastOnce}
	for name, tt := range map[string]struct {
		job       job.Job
		then      func(k *harness, id execution.ID)
		cancelled bool
	}{
		"a retry follows":              {job.Job{Retry: job.Retry{Max: 1}}, nil, true},
		"the next execution may begin": {job.Job{Overlap: job.OverlapSkip}, nil, true},
		"no other start can follow":    {job.Job{}, nil, false},
		"two at once do no harm":       {atLeastOnce, nil, false},
		"its execution was cancelled": {atLeastOnce, func(k *harness, id execution.ID) {
			k.apply(&orrerypb.Command{
				Body: &orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{Execution: uint64(id), Reason: "user"}},
			})
		}, true},
		"its version is forgotten": {
			job.Job{},
			func(k *harness, id execution.ID) {
				for i := range 30 { // more than are kept
					k.put(job.Job{DisplayName: fmt.Sprint(i)})
				}
			},
			true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := harnessWithSessions(t, tt.job, "m1")
			id := k.trigger()
			r := k.theRun("m1")
			k.starts("m1", r)
			k.passing(40 * time.Second)
			if tt.then != nil {
				tt.then(k, id)
			}
			k.forget()
			k.open("m1", &orrerypb.HeldAttempt{Attempt: r.GetAttempt()})
			k.passing(2*time.Second, "m1")
			reported := heardBy[*orrerypb.CancelAttempt](k, "m1")
			if got := len(reported) >= 2; got != tt.cancelled {
				t.Errorf("it received %v", reported)
			}
			k.finishes("m1", r, execution.Result{Reason: execution.ReasonSilent})
			k.forget()
			k.passing(2*time.Second, "m1")
			if reported := heardBy[*orrerypb.CancelAttempt](k, "m1"); len(reported) != 0 {
				t.Errorf("ended, it received %v", reported)
			}
		})
	}
}

// An attempt gets the current values of its job's secrets, and of no others.
func TestAnAttemptGetsCurrentSecrets(t *testing.T) {
	ann := &orrerypb.Author{Who: "ann", From: "10.0.0.9", Member: "m1"}
	k := harnessWithSessions(t, job.Job{}, "m1")
	admin := &orrerypb.Author{Who: "eve", Admin: true}
	set := func(name, sealed string, forAdmins bool) {
		a := k.apply(&orrerypb.Command{
			Author: admin,
			Body: &orrerypb.Command_PutSecret{
				PutSecret: &orrerypb.PutSecret{Name: name, Sealed: []byte(sealed), Admin: forAdmins},
			},
		})
		if a.GetCode() != "" {
			t.Fatal(a)
		}
	}
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	def, _ := k.state.InForce("job")
	a := k.apply(&orrerypb.Command{Author: ann, Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
		Job: def.Record.GetJob(), Base: def.Base(), Secrets: []string{"db", "later", "root"},
	}}})
	if a.GetCode() != "" {
		t.Fatal(a)
	}
	set("db", "old", false)
	set("other", "x", false)
	set("root", "x", true)
	k.trigger()
	if got := k.theRun("m1").GetSecrets(); len(got) != 2 || string(got["db"]) != "old" || len(got["root"]) != 0 {
		t.Errorf("it received %q", got)
	}
	set("db", "new", false)
	set("later", "y", false)
	k.forget()
	k.passing(time.Second, "m1")
	if got := k.theRun("m1").GetSecrets(); len(got) != 3 || string(got["db"]) != "new" || string(got["later"]) != "y" {
		t.Errorf("on repetition it received %q", got)
	}
}
