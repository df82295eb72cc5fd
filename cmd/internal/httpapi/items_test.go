package httpapi_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// failedItems returns the path of an execution of the job "a", in which all of some items have failed.
func failedItems(w *world, list string) string {
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "false", `"each":{"x":`+list+`}`)).want(201, "")
	return "/v1/executions/" + w.a.ask("POST", "/v1/jobs/a?wait=1m", "").want(200, "").header.Get("X-Orrery-Execution")
}

func TestAWrongRequestForItemsNeverActsOnAll(t *testing.T) {
	w := newWorld(t)
	x := failedItems(w, `["p","q"]`)
	for _, route := range []string{x + "/items:retry", x + "/items:done", x + "/items:cancel", "/v1/jobs/a/items:run"} {
		w.b.ask("POST", route, "").want(400, "items: missing")
		w.b.ask("POST", route, `{"items":[]}`).want(400, "items: missing")
		w.b.ask("POST", route, `{"item":["p"]}`).want(400, "did you mean items?")
		w.b.ask("POST", route, `{"items":"p"}`).want(400, "expected a list")
		w.b.ask("POST", route, `{"items":["p"`+strings.Repeat(`,"p"`, 1024)+`]}`).want(400, "at most 1024")
	}
	w.b.ask("POST", x+".0/items:retry", `{"items":["q"]}`).want(400, "not both")
	w.b.ask("POST", x+".0/items:retry", `{"skip":true}`).want(400, "items:done")
	w.b.ask("POST", x+".0/items:done", `{"skip":true,"values":{"n":1}}`).want(400, "cannot be combined with results")
	w.b.ask("POST", x+".2/done", "").want(404, "has no part 2")
	w.b.ask("POST", x+".2/retry", "").want(404, "has no part 2")
	if all := as[[]api.Execution](w.a.ask("GET", "/v1/executions", "")); len(all) != 1 {
		t.Errorf("something was started: %+v", all)
	}
}

func TestAnIDMeansOneItemAmongEqualOnes(t *testing.T) {
	w := newWorld(t)
	x := failedItems(w, `[1,1,0]`)
	w.b.ask("POST", x+"/items:done", `{"items":["1"]}`).want(400, "listed 2 times")
	repair := as[[]api.Execution](w.b.ask("POST", x+".1/done", "", "Idempotency-Key: k").want(200, "incomplete"))[0]
	w.b.ask("POST", x+".1/done", "", "Idempotency-Key: k").want(200, `"id":"`+repair.ID+`"`)
	for part, state := range []string{"failed", "done", "failed"} {
		id := fmt.Sprint(repair.ID, ".", part)
		w.b.ask("GET", "/v1/jobs/a/executions/"+id, "").want(200, fmt.Sprintf(`"index":%d,"item_state":%q`, part, state))
		w.b.ask("GET", "/v1/jobs/a/executions/"+id+"/output", "").want(404, "did not run")
	}
	w.b.ask("GET", "/v1/executions/"+repair.ID+".0/why", "").want(200, "--item '#0'")
	marked := as[[]api.Execution](w.b.ask("POST", x+".2/items:done", `{"values":{"n":7}}`).want(200, ""))[0]
	w.b.ask("GET", "/v1/executions/"+marked.ID+"/items", "").want(200, `"results":{"n":"7"}`)
}

func TestARunWithoutItsParentsList(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	w.a.ask(
		"POST",
		"/v1/jobs",
		jobJSON("b", "true", `"needs":[{"job":"a"}],"each":{"x":{"from":"a.ids"}}`),
	).want(
		201,
		"",
	)
	w.b.ask("POST", "/v1/jobs/b/run", "").want(400, "takes its items from a.ids")
	w.b.ask("GET", "/v1/executions", "").want(200, "[]")
}

func TestAWaitingRunSaysWhetherItsReaderMayAnswer(t *testing.T) {
	w := newWorld(t, withTokens)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"approval":{"role":"write","second_person":true}`), boss).want(201, "")
	x := "/v1/executions/" + w.a.ask("POST", "/v1/jobs/a", "", boss).header.Get("X-Orrery-Execution")
	w.b.ask("POST", x+"/approve", "", bearer(secret+"write"), "X-Orrery-Read-Only: true").want(403, "") // an assistant
	for _, c := range []struct {
		role              string
		approves, rejects bool
		status            int
	}{{"run", false, false, 403}, {"admin", false, true, 403}, {"write", true, true, 200}} {
		a := as[[]api.Execution](w.b.ask("GET", x, "", bearer(secret+c.role)))[0].Approval
		if (a.CannotApprove == "") != c.approves || (a.CannotReject == "") != c.rejects {
			t.Errorf("%s sees %+v", c.role, a)
		}
		w.b.ask("POST", x+"/approve", `{"digest":"`+a.Digest+`"}`, bearer(secret+c.role)).want(c.status, "")
	}
}

func TestOnlyAnApproverSeesTheArgumentsOfAWaitingRun(t *testing.T) {
	w := newWorld(t, withTokens)
	approver := bearer(secret + "run")
	pay := jobJSON("a", "pay --to ACME-4711 --password hunter2", `"approval":{"second_person":true},"each":{"x":["p"]}`)
	w.a.ask("POST", "/v1/jobs", pay, boss).want(201, "")
	start := func(who string) string {
		return "/v1/executions/" + w.a.ask("POST", "/v1/jobs/a", "", who).header.Get("X-Orrery-Execution")
	}
	hides := func(path, who, text string) {
		t.Helper()
		if body := w.b.ask("GET", path, "", who).want(200, "").body; strings.Contains(body, text) {
			t.Errorf("%s shows %s: %s", path, text, body)
		}
	}
	x := start(boss)
	w.b.ask("GET", x, "", approver).want(200, "--to ACME-4711")
	w.b.ask("GET", x+"/items", "", approver).want(200, `"item":"p"`)
	hides(x, approver, "hunter2")
	hides(x, bearer(secret+"read"), "ACME")
	hides(start(approver), approver, "ACME")
	w.b.ask("POST", x+"/reject", "", approver).want(200, "")
	hides(x, approver, "ACME")
}

func TestTheGoClientHandlesItems(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "false", `"each":{"x":["p","q","r"]}`)).want(201, "")
	ctx := t.Context()
	c, err := public.New(w.b.outer.URL, public.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Run(ctx, "a", public.OnlyItems()); public.CodeOf(err) != public.Invalid {
		t.Errorf("a run of no items: %v", err)
	}
	var got []string
	await := func(run public.Run, err error) public.Run {
		x, unknown := c.Wait(ctx, run)
		if err := cmp.Or(err, unknown); err != nil {
			t.Fatal(err)
		}
		got = append(got, x.State+": "+x.Progress.Text)
		return run
	}
	run := await(c.Run(ctx, "a", public.OnlyItems("p", "r")))
	await(c.RetryItems(ctx, run, "p"))
	await(c.SkipItems(ctx, run, "p"))
	await(c.MarkItemsDone(ctx, run, nil, "#2"))
	want := []string{
		"failed: 0 of 2 items succeeded, 2 failed",
		"failed: 0 of 2 items succeeded, 1 failed, 1 left for a retry",
		"failed: 1 of 2 items done or skipped, 1 left for a retry",
		"succeeded: 2 of 2 items done or skipped",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
