package httpapi_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// testsInto makes members report their test runs, each of which writes one character in two parts and fails.
func testsInto(runs chan<- *orrerypb.RunAttempt) func(*httpapi.Options) {
	return func(o *httpapi.Options) {
		o.TestRun = func(
			_ context.Context, run *orrerypb.RunAttempt, each func(spool.Record) error,
		) (execution.Result, error) {
			runs <- run
			for _, part := range []string{"caf\xc3", "\xa9\n"} {
				_ = each(spool.Record{Stream: spool.Stdout, Data: []byte(part)})
			}
			return execution.Result{Reason: execution.ReasonExit, ExitCode: 3}, nil
		}
	}
}

func TestATestRunChangesNothing(t *testing.T) {
	runs := make(chan *orrerypb.RunAttempt, 8)
	w := newWorld(t, testsInto(runs))
	draft := jobJSON("report", "make report", `"processors":{"log":{}}`, `"timeout":"5h"`)
	for _, m := range []*member{w.a, w.b} { // b has no shell, and forwards
		m.ask("POST", "/v1/jobs:test", draft, "Idempotency-Key: same").
			want(200, `"member":"a"`).want(200, `"data":"é\n"`).want(
			200, `{"state":"failed","reason":"exit","exit_code":3`,
		)
		run := <-runs
		if run.Job != "report" || run.ExecutorConfig["command"] != "make report" ||
			len(run.Processors) > 0 || time.Duration(run.TimeoutNs) != time.Hour {
			t.Errorf("ran %v", run)
		}
	}
	w.a.ask("GET", "/v1/jobs", "").want(200, "[]")
	w.a.ask("GET", "/v1/executions", "").want(200, "[]")
	rows := as[[]api.AuditRow](w.a.ask("GET", "/v1/audit", ""))
	if len(rows) != 2 ||
		slices.ContainsFunc(rows, func(r api.AuditRow) bool { return r.Action != "test_job" || r.About != "report" }) {
		t.Errorf("the audit log has %+v", rows)
	}
}

func TestATestRunStaysInItsScope(t *testing.T) {
	runs := make(chan *orrerypb.RunAttempt, 8)
	w := newTeams(t, testsInto(runs))
	draft := jobJSON("report", "id", `"scope":"lab"`)
	w.apply("{scope: lab, members: {dc: dc1}, run_as: [lab]}")
	w.a.ask("POST", "/v1/jobs:test", draft, boss).want(409, "in scope lab, no member has")

	w.a.tags = map[string]string{"dc": "dc1"}
	w.Report(actors.MemberReported{Member: "a", RunAs: "www"})
	w.a.ask("POST", "/v1/jobs:test", draft, boss).want(409, "a lacks the user lab")
	w.Report(actors.MemberReported{Member: "a", RunAs: "lab", Outdated: true})
	w.a.ask("POST", "/v1/jobs:test", draft, boss).want(409, "upgraded")
	w.Report(actors.MemberReported{Member: "a", RunAs: "www,lab"})
	w.a.ask("POST", "/v1/jobs:test", draft, boss).want(200, `"member":"a"`)
	if run := <-runs; run.GetConfinement().GetUser() != "lab" {
		t.Errorf("ran %v", run)
	}

	w.a.tags = map[string]string{"dc": "dc2"} // in the list of members, but not its own
	w.apply("{scope: lab, members: {dc: dc2}, run_as: [lab]}")
	w.a.ask("POST", "/v1/jobs:test", draft, boss).want(409, "cannot run here: a is not a member of scope lab")
}

func TestInvalidTestRuns(t *testing.T) {
	runs := make(chan *orrerypb.RunAttempt, 8)
	w := newWorld(t, testsInto(runs))
	w.a.ask("POST", "/v1/jobs:test", due("x", "61 * * * *")).want(400, "61")
	w.a.ask("POST", "/v1/jobs:test", jobJSON("x", "true", `"tags":{"gpu":"yes"}`)).want(409, "gpu")
	w.a.ask("POST", "/v1/jobs:test?member=b", jobJSON("x", "true")).want(400, "such as a")

	alone := jobJSON("alone", "true", `"concurrency":"forbid"`)
	w.a.ask(
		"POST",
		"/v1/jobs",
		jobJSON("alone", "true", `"concurrency":"forbid"`, `"tags":{"gpu":"yes"}`),
	).want(
		201,
		"",
	)
	w.a.ask("POST", "/v1/jobs/alone/run", "") // it waits for a member
	w.a.ask("POST", "/v1/jobs:test", alone).want(409, "does not allow overlap")

	w.a.ask("POST", "/v1/pause", "").want(200, "")
	w.a.ask("POST", "/v1/jobs:test", jobJSON("x", "true")).want(503, "paused")
	if len(runs) > 0 {
		t.Errorf("ran %v", <-runs)
	}
}

func TestATestRunGetsTheSecretsThatItsAuthorMayUse(t *testing.T) {
	runs, safe := make(chan *orrerypb.RunAttempt, 8), vault.New([]byte(strings.Repeat("k", 32)))
	w := newWorld(t, withTokens, testsInto(runs), func(o *httpapi.Options) { o.Vault = safe })
	admin, writer := "Authorization: Bearer "+secret+"admin", "Authorization: Bearer "+secret+"write"
	w.a.ask("PUT", "/v1/secrets/root", `{"value":"hidden-word","admin":true}`, admin).want(200, "")
	const draft = `{"name":"x","schedule":"@manually","executor":"shell","executor_config":{"command":"true","env":"KEY=secret://root"}}`
	w.b.ask("POST", "/v1/jobs:test", draft, writer).want(400, "admins")
	w.b.ask("POST", "/v1/jobs:test", draft, admin).want(200, "event: end")
	if value, err := safe.Open("root", (<-runs).Secrets["root"]); value != "hidden-word" || len(runs) > 0 {
		t.Errorf("the run got %q, %v; %d more ran", value, err, len(runs))
	}
}

func TestTestRunsAreLimited(t *testing.T) {
	begun, over := make(chan struct{}), make(chan struct{})
	w := newWorld(t, func(o *httpapi.Options) {
		o.TestRun = func(context.Context, *orrerypb.RunAttempt, func(spool.Record) error) (execution.Result, error) {
			begun <- struct{}{}
			<-over
			return execution.Result{Succeeded: true}, nil
		}
	})
	const most = 4
	replies := make(chan reply)
	for range most {
		go func() { replies <- w.a.ask("POST", "/v1/jobs:test?member=a", jobJSON("x", "true")) }()
		<-begun
	}
	refused := w.a.ask("POST", "/v1/jobs:test?member=a", jobJSON("x", "true"))
	close(over)
	for range most {
		(<-replies).want(200, `"state":"succeeded"`)
	}
	refused.want(429, "4 test runs")
}

// The other rows are run by TestEachCellOfTheGate_golden in package sim. A test run ends with its request, so no
// edit meets it.
func TestATestRunFollowsTheTable(t *testing.T) {
	rules := gate.Of(gate.TestRun)
	for name, cell := range map[string]struct {
		want        gate.Effect
		draft, post string
	}{
		"pause":           {rules.Pause, `"scope":"resting"`, ""},
		"schedule paused": {rules.SchedulePaused, `"timeout":"1m"`, "/v1/schedule/pause"},
		"disabled":        {rules.Disabled, `"disabled":true`, ""},
		"wait_for":        {rules.WaitFor, `"wait_for":[{"job":"import"}]`, ""},
		"approval":        {rules.Approval, `"approval":true`, ""},
		"overlap":         {rules.Overlap, `"overlap":"skip"`, "/v1/jobs/report"},
		"resources":       {rules.Resources, `"uses":{"db":1}`, ""},
		"scope":           {rules.Scope, `"scope":"lab"`, ""},
		"member":          {rules.Member, `"tags":{"rack":"none"}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, withTokens, testsInto(make(chan *orrerypb.RunAttempt, 1)))
			w.a.ask("POST", "/v1/jobs:apply", `[{"pause":"rest","scope":"resting"}, {"resource":"db","capacity":0}, {"scope":"lab","members":{"dc":"none"},"run_as":["any"]},
				{"name":"import","schedule":"@daily","command":"true"}, {"name":"report","schedule":"@daily","command":"true","tags":{"rack":"none"}}]`, boss).want(200, "")
			if cell.post != "" {
				w.a.ask("POST", cell.post, "", boss).want(200, "")
			}
			w.a.ask("POST", "/v1/jobs:test", jobJSON("report", "true", cell.draft), boss).
				want(map[gate.Effect]int{gate.Passes: 200, gate.Refused: 409}[cell.want], "")
		})
	}
}

func TestADraftCannotLeaveOutTheApproval(t *testing.T) {
	w := newWorld(t, testsInto(make(chan *orrerypb.RunAttempt, 1)))
	w.a.ask("POST", "/v1/jobs:apply", "["+jobJSON("deploy", "true", `"approval":true`)+"]").want(200, "")
	w.a.ask("POST", "/v1/jobs:test", jobJSON("deploy", "true", `"timeout":"1m"`)).want(409, "needs an approval")
}

func TestATestRunHoldsAFreeResource(t *testing.T) {
	var w *world
	draft := jobJSON("report", "true", `"uses":{"db":1}`)
	w = newWorld(t, func(o *httpapi.Options) {
		o.TestRun = func(
			_ context.Context, run *orrerypb.RunAttempt, _ func(spool.Record) error,
		) (execution.Result, error) {
			w.a.ask("GET", "/v1/resources/db", "").
				want(200, `"holders":[{"job":"report","execution":"","amount":1,"test":true}]`)
			w.a.ask("POST", "/v1/jobs:test", draft).want(409, "1 of 1 are in use")
			return execution.Result{Succeeded: run.GetExclusive() && run.GetRestartable()}, nil
		}
	})
	w.a.ask("POST", "/v1/jobs:apply", `[{"resource":"db","capacity":1}]`).want(200, "")
	w.a.ask("POST", "/v1/jobs:test", draft).want(200, `"state":"succeeded"`)
	w.a.ask("GET", "/v1/resources/db", "").want(200, `"holders":[]`)
}
