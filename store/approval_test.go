package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// approvals is a script about the job deploy, which needs an approval. It checks the invariants at each expectation.
type approvals struct {
	*script
	t *testing.T
}

// newApprovals runs lines that create the job, and then gives it the key and the parameter version.
func newApprovals(t *testing.T, lines ...string) approvals {
	s := approvals{scripted(t, append([]string{"config notify_after=all"}, lines...)...), t}
	s.edit(nil, func(j *orrerypb.Job) {
		j.Approval = &orrerypb.ApprovalRule{}
		j.Params = wire.FromJob(job.Job{Params: job.Params{"version": {Default: new("1")}}}).Params
	})
	return s
}

func (s approvals) edit(author *orrerypb.Author, change func(*orrerypb.Job)) {
	s.t.Helper()
	def, _ := s.state.InForce("deploy")
	command := s.command(parseLine("put deploy"))
	command.GetPutJob().Job = proto.CloneOf(def.Record.Job)
	change(command.GetPutJob().Job)
	begins(s.t, s.send(author, command), "done")
}

func (s approvals) do(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		if printed := s.run(line); printed != "" {
			begins(s.t, printed, "done")
		}
	}
}

func (s approvals) answer(author *orrerypb.Author, a *orrerypb.Approve) string {
	return s.send(author, &orrerypb.Command{Body: &orrerypb.Command_Approve{Approve: a}})
}

func (s approvals) approve(id uint64) {
	s.t.Helper()
	begins(s.t, s.answer(nil, &orrerypb.Approve{Execution: id}), "done")
}

func (s approvals) record(id uint64) (x *orrerypb.ExecutionRecord) {
	s.state.data.KV.View(func(t *kv.Tx) { x = load.Execution(t, id) })
	return x
}

// expect checks why an execution waits, or how it has ended.
func (s approvals) expect(id uint64, want string) {
	s.t.Helper()
	x := s.record(id)
	got := string(gate.WaitOf(x))
	if x.Outcome != 0 {
		got = execution.Outcome(x.Outcome).String() + " " + x.Reason
	}
	if got != want {
		s.t.Errorf("execution %d: %q, want %q", id, got, want)
	}
	if err := s.state.CheckInvariants(); err != nil {
		s.t.Fatal(err)
	}
}

// pass moves the time, and ends the waits whose timers have expired, as the Scheduler does.
func (s approvals) pass(until time.Duration) {
	s.now = until
	timers, _ := s.state.Timers(LeaderTime{Now: epoch.Add(until), Term: s.term, Gained: epoch}, 100)
	for _, timer := range timers {
		s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{
			Execution: uint64(timer.Execution),
			Reason:    pick.If(timer.Kind == TimerDeadline, "deadline", "start_deadline"),
			Revision:  uint32(timer.N),
		}}})
	}
}

func (s approvals) questionsSent() (n int) {
	s.state.data.KV.View(func(t *kv.Tx) {
		for _, r := range load.Records(t, records.Notifications.Prefix) {
			n += pick.If(records.Load[orrerypb.Notification](t, r.Key).Kind == gate.NotificationAsked, 1, 0)
		}
	})
	return n
}

// audited returns the rows of the audit log, without edits and marks.
func (s approvals) audited() (got []string) {
	s.state.data.KV.View(func(t *kv.Tx) {
		for _, r := range load.Records(t, records.Audit.Prefix) {
			row := records.Load[orrerypb.AuditRecord](t, r.Key)
			if row.Action != ActionUpdateJob && row.Action != ActionMarkDone {
				got = append(got, fmt.Sprintf("%s %d %s", row.Action, row.Execution, row.About))
			}
		}
	})
	return got
}

func personNamed(name string) *orrerypb.Author { return &orrerypb.Author{Who: name} }

func demandSecondPerson(j *orrerypb.Job) { j.Approval.SecondPerson = true }

func changeCommand(j *orrerypb.Job) { j.ExecutorConfig = map[string]string{"command": "other"} }

func TestARunWaitsForItsOwnApproval(t *testing.T) {
	s := newApprovals(t, "put deploy overlap=skip")
	s.do("run deploy", "run deploy", "run deploy")
	s.run("assign 1 on=m1")
	begins(t, s.run("release 1"), "conflict: execution 1 waits for an approval")
	s.expect(1, "approval")

	s.approve(2)
	s.approve(1)
	s.expect(2, "member")
	s.expect(1, "overlap")
	begins(t, s.answer(nil, &orrerypb.Approve{Execution: 1, Reject: true}), "conflict: execution 1 was already approved")
	begins(t, s.answer(nil, &orrerypb.Approve{Execution: 3, Note: strings.Repeat("x", 501)}), "invalid: note")
	s.answer(nil, &orrerypb.Approve{Execution: 3, Reject: true})
	s.expect(3, "cancelled rejected")

	s.do("work 2 fail", "retry 2")
	s.expect(4, "approval")
	s.do("delete deploy")
	s.expect(4, "cancelled deleted")
}

func TestWhichEditsAskAgain(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*orrerypb.Job)
		want   string
	}{
		"command":       {changeCommand, "approval"},
		"tags":          {func(j *orrerypb.Job) { j.Tags = map[string]string{"env": "prod"} }, "approval"},
		"a value":       {func(j *orrerypb.Job) { j.Params = nil }, "approval"},
		"role":          {func(j *orrerypb.Job) { j.Approval.Role++ }, "approval"},
		"second person": {demandSecondPerson, "approval"},
		"description":   {func(j *orrerypb.Job) { j.Description = "other" }, "member"},
		"within":        {func(j *orrerypb.Job) { j.Approval.WithinNs = 1 }, "member"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newApprovals(t, "put deploy")
			s.do("run deploy", "run deploy")
			s.approve(1)
			seen := s.record(2).Approval.Digest
			s.edit(nil, c.change)
			s.expect(1, c.want)
			answer := s.answer(nil, &orrerypb.Approve{Execution: 2, Digest: seen})
			begins(t, answer, pick.If(c.want == "member", "done", "conflict: execution 2 has changed"))
		})
	}
}

func TestAWithdrawnAttemptAsksForTheEditThatItFollows(t *testing.T) {
	s := newApprovals(t, "put deploy")
	s.do("run deploy")
	s.approve(1)
	s.do("assign 1 on=m1")
	s.edit(nil, changeCommand)
	s.expect(1, "")
	s.do("lost 1 unstarted")
	s.expect(1, "approval")
}

func TestARenameKeepsAnApprovalAndAParentsRepairVoidsIt(t *testing.T) {
	s := newApprovals(t, "put build", "put deploy needs=build:always")
	s.do("run build", "work 1 fail", "chain 1 deploy")
	s.approve(2)
	begins(t, s.rename(t, nil, "build", "make"), "done")
	begins(t, s.rename(t, nil, "deploy", "ship"), "done")
	s.expect(2, "member")
	s.do("mark-done 1 results=version:2")
	s.expect(2, "approval")
}

func TestAQuestionExpires(t *testing.T) {
	s := newApprovals(t, "put deploy deadline=1h")
	s.do("run deploy", "run deploy")
	s.pass(23 * time.Hour)
	s.edit(nil, changeCommand)
	s.pass(46*time.Hour + time.Minute)
	s.approve(2)
	s.pass(47 * time.Hour)
	s.expect(1, "skipped unapproved")
	s.expect(2, "member")

	s.edit(nil, func(j *orrerypb.Job) { j.StartDeadlineNs = int64(time.Hour) })
	s.do("retry 1")
	s.pass(gate.ApprovalEnds(s.record(3).Approval).Sub(epoch))
	s.expect(3, "skipped unapproved")
	if s.now != 48*time.Hour || !s.record(3).Missed {
		t.Errorf("at %v: %v", s.now, s.record(3))
	}
}

func TestWhoIsASecondPerson(t *testing.T) {
	s := newApprovals(t, "put build", "put deploy needs=build")
	s.edit(personNamed("editor"), func(j *orrerypb.Job) {
		demandSecondPerson(j)
		j.Tags = map[string]string{"role": "web"}
	})
	s.as(personNamed("other"), "disable deploy")
	s.as(personNamed("other"), "enable deploy")
	s.as(&orrerypb.Author{Who: "booker", Person: "idp#1"}, "book build k")
	s.do("work 1 fail")
	s.as(personNamed("marker"), "mark-done 1 results=version:2")
	s.do("chain 2 deploy")
	begins(t, s.answer(personNamed("booker"), &orrerypb.Approve{Execution: 3, Reject: true}), "done")
	s.as(personNamed("retrier"), "retry 3")
	s.edit(personNamed("describer"), func(j *orrerypb.Job) { j.Description = "other" })

	for _, who := range []*orrerypb.Author{
		personNamed("Editor"), personNamed("marker"), personNamed("retrier"),
		{Who: "renamed", Person: "idp#1"},
		{Who: "anonymous", Way: WayAnonymous, Role: uint32(access.RoleAdmin)},
	} {
		begins(t, s.answer(who, &orrerypb.Approve{Execution: 4}), "forbidden: this run needs a second person")
	}
	begins(t, s.answer(personNamed("describer"), &orrerypb.Approve{Execution: 4}), "done")
}

// The record of a chain is deleted once all has succeeded. A redo must still know who has had a hand in it.
func TestARedoKnowsWhoStartedItsChain(t *testing.T) {
	s := newApprovals(t, "put build", "put test needs=build", "put deploy needs=test")
	s.edit(personNamed("editor"), demandSecondPerson)
	approveAndRun := func(id uint64) {
		t.Helper()
		begins(t, s.answer(personNamed("approver"), &orrerypb.Approve{Execution: id}), "done")
		s.do(fmt.Sprintf("work %d ok", id))
	}
	s.as(personNamed("starter"), "run build")
	s.do("work 1 ok", "chain 1 test", "work 2 fail")
	s.as(personNamed("retrier"), "retry 2")
	s.do("work 3 ok", "chain 3 deploy")
	approveAndRun(4)
	s.as(personNamed("first"), "retry 4 redo")
	approveAndRun(5)
	s.as(personNamed("second"), "retry 5 redo")
	approveAndRun(6)
	s.as(personNamed("third"), "retry 6 redo")

	for _, name := range []string{"starter", "retrier", "first", "second", "third"} {
		answer := s.answer(personNamed(name), &orrerypb.Approve{Execution: 7})
		begins(t, answer, "forbidden: this run needs a second person: "+name)
	}
	approveAndRun(7)
}

func TestARedoKnowsWhoRetriedASideBranch(t *testing.T) {
	s := newApprovals(t, "put build", "put docs needs=build", "put publish needs=docs", "put deploy needs=build")
	s.edit(personNamed("editor"), demandSecondPerson)
	s.do("run build", "work 1 ok", "chain 1 docs", "work 2 ok", "chain 2 publish", "work 3 fail")
	s.as(personNamed("retrier"), "retry 3")
	s.do("work 4 ok", "chain 1 deploy")
	const refusal = "forbidden: this run needs a second person: retrier"
	begins(t, s.answer(personNamed("retrier"), &orrerypb.Approve{Execution: 5}), refusal)
	begins(t, s.answer(personNamed("approver"), &orrerypb.Approve{Execution: 5}), "done")
	s.do("work 5 ok")

	s.as(personNamed("other"), "retry 5 redo")
	begins(t, s.answer(personNamed("retrier"), &orrerypb.Approve{Execution: 6}), refusal)
	begins(t, s.answer(personNamed("approver"), &orrerypb.Approve{Execution: 6}), "done")
}

func TestOnlyAnApproverMarksARejectedRunAsDone(t *testing.T) {
	s := newApprovals(t, "put deploy")
	s.edit(personNamed("editor"), demandSecondPerson)
	s.as(personNamed("requester"), "run deploy")
	begins(t, s.answer(personNamed("other"), &orrerypb.Approve{Execution: 1, Reject: true}), "done")
	begins(t, s.as(personNamed("requester"), "mark-done 1"), "forbidden: this run needs a second person")
	begins(t, s.as(personNamed("other"), "mark-done 1"), "done")
}

func TestAnAnswerNeedsTheRoleAndATokenCountsAsItsMaker(t *testing.T) {
	s := newApprovals(t, "put deploy scope=shop")
	s.edit(nil, func(j *orrerypb.Job) {
		j.Approval = &orrerypb.ApprovalRule{Role: uint32(job.ApproverWrite), SecondPerson: true}
	})
	s.define("other")
	scope := access.Scope{Name: "shop", Roles: map[access.Role][]string{access.RoleAdmin: {"leads"}}, RunAs: []string{"shop"}}
	s.send(nil, writeNamed(options{}, wire.FromScope(scope), &orrerypb.WriteNamed{}))
	lead := s.logIn("idp#1", "lead", "leads")
	token := func(name string, role access.Role) *orrerypb.Author {
		return s.admitBy(lead, &orrerypb.TokenRecord{Name: name, Scope: "shop", Role: uint32(role)})
	}
	starter, approve := token("ci", access.RoleRun), &orrerypb.Approve{Execution: 1}
	s.as(starter, "run deploy")
	begins(t, s.answer(starter, approve), "forbidden: this needs the role write")
	s.revoke(starter)
	begins(t, s.answer(lead, approve), "forbidden: this run needs a second person: lead has")
	begins(t, s.answer(token("cd", access.RoleWrite), approve), "forbidden: this run needs a second person: lead, who")
	begins(t, s.answer(s.writer("stranger", "other"), approve), "not_found")
	begins(t, s.answer(s.writer("colleague", "shop"), approve), "done")
}

func TestWhatGetsAroundAnApprovalIsAudited(t *testing.T) {
	s, user := newApprovals(t, "put deploy"), personNamed("user")
	s.edit(nil, demandSecondPerson)
	s.do("run deploy", "run deploy", "run deploy")
	s.answer(user, &orrerypb.Approve{Execution: 1, Note: "tested"})
	s.answer(user, &orrerypb.Approve{Execution: 2, Reject: true})
	s.do("work 1 fail")
	s.as(user, "mark-done 1")
	s.as(user, "mark-done 2")
	s.edit(user, func(j *orrerypb.Job) { j.Approval.SecondPerson = false })
	s.edit(user, func(j *orrerypb.Job) { j.Approval = nil })
	s.expect(3, "member")
	s.edit(user, func(j *orrerypb.Job) { j.Approval = &orrerypb.ApprovalRule{} })
	s.expect(3, "approval")

	got := s.audited()
	want := []string{
		"approve_execution 1 tested",
		"reject_execution 2 ",
		"bypass_approval 2 marked as done",
		"weaken_approval 0 second_person removed; waiting runs: 1",
		"weaken_approval 0 approval removed; waiting runs: 1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAMarkOfAnItemIsABypassOnlyWithoutAnApproval(t *testing.T) {
	s := newApprovals(t, "put deploy shards=4 parallel=1 stop_after=1")
	mark := func(item string) {
		repair := &orrerypb.Repair{Execution: 1, Done: true, Items: []string{item}}
		begins(t, s.send(personNamed("user"), &orrerypb.Command{Body: &orrerypb.Command_Repair{Repair: repair}}), "done")
	}
	s.do("run deploy")
	s.approve(1)
	s.do("work 1 fail")
	mark("0")
	mark("1")
	s.do("retry 3")
	if asked := s.record(4).Approval.GetItems(); !slices.Equal(asked, []string{"2", "3"}) {
		t.Errorf("the retry asks for %q", asked)
	}
	s.answer(nil, &orrerypb.Approve{Execution: 4, Reject: true})
	mark("2")
	if got := s.audited(); !slices.Equal(got, []string{"bypass_approval 4 marked as done"}) {
		t.Errorf("got %q", got)
	}
}

func TestQuestionsAreBounded(t *testing.T) {
	const dates = 3
	s := newApprovals(t, "put deploy")
	s.do("at 1h", "backfill deploy 1s 2s 3s")
	s.do(slices.Repeat([]string{"run deploy"}, gate.MaxUnapproved+1)...)
	s.do("book deploy k")
	s.expect(dates+gate.MaxUnapproved, "approval")
	s.expect(dates+gate.MaxUnapproved+1, "skipped piled_up")
	s.expect(dates+gate.MaxUnapproved+2, "approval")
	if got, want := s.questionsSent(), gate.MaxUnapproved+2; got != want {
		t.Errorf("%d notifications, want %d: one for the backfill", got, want)
	}
}

func TestEachQuestionNeedsAttention(t *testing.T) {
	s := newApprovals(t, "put deploy")
	s.do("run deploy", "acknowledge deploy approval for=1h", "at 1m")
	s.do(slices.Repeat([]string{"run deploy"}, attention.FewUndone+1)...)
	request := &orrerypb.AttentionRequest{NowNs: ns(s.now)}
	all := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Attention{Attention: request}}).Concerns
	if len(all) != attention.FewUndone || all[0].Execution != 1 || all[0].More != 2 {
		t.Fatalf("got %v", all)
	}
	if now := epoch.Add(s.now); !attention.IsAcknowledged(all[0], now) || attention.IsAcknowledged(all[1], now) {
		t.Error("the acknowledgement must cover only the question before it")
	}
}

func TestARunForABootAsksAndKeepsItsMember(t *testing.T) {
	s := newApprovals(t, "put deploy")
	s.do("boot m1 a deploy", "boot m2 a deploy", "boot m1 b deploy")
	s.expect(1, "skipped replaced")
	s.expect(3, "approval")
	s.approve(2)
	s.expect(2, "member")
	if slots := s.record(2).Slots; len(slots) != 1 || slots[0].Member != "m2" {
		t.Errorf("slots: %v", slots)
	}
}

func TestARestoreKeepsARejectionAndAsksAgainForAnApproval(t *testing.T) {
	s := newApprovals(t, "put deploy")
	s.do("run deploy", "run deploy", "back-up", "at 1m")
	s.answer(nil, &orrerypb.Approve{Execution: 1, Reject: true})
	s.approve(2)
	s.do("roll-back")
	s.expect(1, "cancelled rejected")
	s.expect(2, "approval")
}

func TestARejectedRetryHandsOnNoValues(t *testing.T) {
	s := newApprovals(t, "put deploy")
	s.do("run deploy p=version:2", "approve 1", "work 1 fail", "retry 1 values=version:3")
	begins(t, s.answer(nil, &orrerypb.Approve{Execution: 2, Reject: true}), "done")
	s.do("retry 2")
	if got := s.record(3).Given.GetPlain()["version"]; got != "2" {
		t.Errorf("the next retry has version %q, want 2", got)
	}
}
