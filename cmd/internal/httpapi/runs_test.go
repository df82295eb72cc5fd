package httpapi_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// awaitRuns waits until a job has these states, oldest first, and returns its executions.
func (m *member) awaitRuns(job, states string, headers ...string) (all []api.Execution) {
	m.t.Helper()
	eventually(m.t, job+" has the runs "+states, func() bool {
		all = as[[]api.Execution](
			m.ask("GET", "/v1/jobs/"+job+"/executions?_order=ASC&waiting=true", "", headers...).want(200, ""),
		)
		var got []string
		for _, x := range all {
			got = append(got, x.State)
		}
		return strings.Join(got, " ") == states
	})
	return all
}

func (m *member) valuesOf(id string, headers ...string) (all []string) {
	m.t.Helper()
	for _, v := range as[[]api.Execution](m.ask("GET", "/v1/executions/"+id, "", headers...).want(200, ""))[0].Values {
		all = append(all, strings.TrimSpace(v.Name+"="+v.Text+" "+v.Source+" "+v.Job))
	}
	return all
}

// A request that is accepted must not lead to a run that fails for its values.
func TestWrongValuesAreRefusedAndNothingRuns(t *testing.T) {
	w := newWorld(t, withVault)
	w.a.ask("PUT", "/v1/jobs/a", "command: \"true\"\nparams:\n  customer: {type: number}\n  format: {choices: [pdf, xml], default: pdf}\n  pin: {type: number, secret: true, default: ''}").want(201, "")
	for body, want := range map[string]string{
		``:                               "customer: missing",
		`{"customer":"x"}`:               "expected a number",
		`{"customer":1,"formt":"xml"}`:   "did you mean format",
		`customer=1`:                     "expected a JSON object",
		`{"customer":1,"format":"doc"}`:  "pdf or xml",
		`{"customer":1,"pin":"hunter2"}`: "pin: expected a number",
	} {
		w.a.ask("POST", "/v1/jobs/a/run", body).want(400, want)
		w.a.ask("POST", "/v1/jobs/a/bookings", body).want(400, want)
	}
	w.a.ask("POST", "/v1/jobs/a/run?at=2h", `{"customer":1}`).want(400, "/v1/jobs/a/bookings")
	w.a.awaitRuns("a", "")
	id := w.b.ask("POST", "/v1/jobs/a/run", `{"customer":42}`).want(200, "").header.Get("X-Orrery-Execution")
	wantList(t, "values", w.a.valuesOf(id), "customer=42 given", "format=pdf default", "pin=[redacted] default")

	w.a.ask("POST", "/v1/jobs", jobJSON("plain", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs/plain/run", `{"x":1}`).want(400, "has no params")
	w.a.ask("POST", "/v1/jobs", jobJSON("plain", "true", `"compat":"dkron"`)).want(201, "")
	w.a.ask("POST", "/v1/jobs/plain/run", "\xff not JSON").want(200, "")
}

func TestSecretValuesAreInNoAnswer(t *testing.T) {
	w := newWorld(t, withVault)
	const params, body = `"params":{"pin":{"secret":true,"default":""}}`, `{"pin":"hunter2"}`
	w.a.ask("POST", "/v1/jobs", scheduled("a", halfADayAway(), params)).want(201, "")
	w.a.ask("POST", "/v1/jobs", scheduled("b", "", `"needs":[{"job":"a"}]`, `"params":{"pin":{}}`)).want(201, "")
	answers := w.a.ask("POST", "/v1/jobs/a/run", body).want(200, "").body +
		w.a.ask("POST", "/v1/jobs/a/bookings?at=2h&key=k", body).want(200, "[redacted]").body +
		w.a.ask("POST", "/v1/backfills", `{"jobs":["a"],"from":"2021-03-01","to":"2021-03-01","params":`+body+`}`).
			want(200, "").body
	w.a.ask("POST", "/v1/backfills", `{"jobs":["a"],"from":"2021-03-01","to":"2021-03-01","params":{"pun":1}}`).
		want(400, "did you mean pin")
	for _, x := range append(w.a.awaitRuns("a", "succeeded succeeded"), w.a.awaitRuns("b", "succeeded succeeded")...) {
		answers += w.a.ask("GET", "/v1/executions/"+x.ID, "").want(200, `"text":"[redacted]"`).body +
			w.a.ask("GET", "/v1/executions/"+x.ID+"/why", "").want(200, "").body
	}
	for _, path := range []string{
		"/v1/executions", "/v1/jobs/a/bookings", "/v1/jobs/a/bookings/k", "/v1/audit", "/v1/overview",
	} {
		answers += w.a.ask("GET", path, "").want(200, "").body
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, run := range w.started {
		answers += run.String()
		if run.GetParams().GetSealed()["pin"] == nil {
			t.Errorf("%s did not get the sealed value", run.GetJob())
		}
	}
	if strings.Contains(answers, "hunter2") {
		t.Errorf("the secret is in %s", answers)
	}
}

func TestAKeyMakesOneExecution(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"timezone":"Asia/Tokyo"`, `"params":{"n":{}}`)).want(201, "")
	book := func(query, n string) api.Booking {
		return as[api.Booking](w.b.ask("POST", "/v1/jobs/a/bookings?"+query, `{"n":`+n+`}`).want(200, ""))
	}
	book("key=later&at=2150-03-03T09:00", "1")
	book("key=later&at=2150-03-04T09:00", "2")
	book("key="+url.QueryEscape("/in/a b.csv")+"&at=1h", "3")
	w.a.ask("GET", "/v1/jobs/a/bookings/later", "").
		want(200, `"at":"2150-03-04T00:00:00Z","state":"waiting","values":[{"name":"n","text":"2"`)
	r := w.a.ask("GET", "/v1/jobs/a/bookings?limit=1", "").want(200, "a b.csv")
	if r.header.Get("X-Total-Count") != "2" || strings.Contains(r.body, "later") {
		t.Errorf("the first of %s bookings: %s", r.header.Get("X-Total-Count"), r.body)
	}
	w.a.ask("GET", "/v1/jobs/a/outlook", "").want(200, `"bookings":2`)
	w.a.ask("DELETE", "/v1/jobs/a/bookings/"+url.PathEscape("/in/a b.csv"), "").want(200, `"state":"cancelled"`)
	w.a.ask("DELETE", "/v1/jobs/a/bookings/none", "").want(404, "")
	for _, at := range []string{"soon", "9999-01-01T00:00"} {
		w.a.ask("POST", "/v1/jobs/a/bookings?at="+at, `{"n":1}`).want(400, "expected a time")
	}

	first := book("key=now", "4")
	x := w.a.awaitRuns("a", "succeeded")[0]
	again := book("key=now", "5")
	if again.Execution != first.Execution || again.State != "succeeded" ||
		x.ID != first.Execution || x.Booking != "now" || x.Cause != "booking" {
		t.Errorf("booked %+v, again %+v, and ran %+v", first, again, x)
	}
	for range 2 {
		w.a.ask("POST", "/v1/jobs/a/bookings?at=1h", `{"n":1}`, "Idempotency-Key: k").want(200, "")
	}
	w.a.ask("GET", "/v1/jobs/a/outlook", "").want(200, `"bookings":2`)
}

func TestRepairKeepsValuesAndReleasesChildren(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("import", "false", `"params":{"path":{}}`)).want(201, "")
	w.a.ask(
		"POST", "/v1/jobs", scheduled("report", "", `"needs":[{"job":"import"}]`, `"params":{"rows":{},"path":{}}`),
	).want(201, "")
	w.a.ask("POST", "/v1/jobs/import/run", `{"path":"a.csv"}`).want(200, "")
	failed := w.a.awaitRuns("import", "failed")[0].ID
	w.a.ask("POST", "/v1/executions/"+failed+".0/retry", "").want(400, "as a whole")
	again := as[[]api.Execution](
		w.b.ask("POST", "/v1/executions/"+failed+"/retry", "").want(200, `"repairs":"`+failed+`"`),
	)[0].ID
	w.a.ask("POST", "/v1/executions/"+failed+"/retry", "").want(409, again)
	w.a.awaitRuns("import", "failed failed")
	wantList(t, "values of the retry", w.a.valuesOf(again), "path=a.csv given")

	w.a.ask("POST", "/v1/executions/"+again+"/done", `{"no name":1}`).want(400, "result")
	w.a.ask("POST", "/v1/executions/"+again+"/done", `{"rows":0}`).want(200, `"success":true`).
		want(200, `"results":{"rows":"0"}`).want(200, `"marked":true,"by":"anonymous"`)
	wantList(t,
		"values of the child",
		w.a.valuesOf(w.a.awaitRuns("report", "succeeded")[0].ID),
		"path=a.csv root",
		"rows=0 result import",
	)
}

func TestResourcesShowWhoHoldsAndWhoWaits(t *testing.T) {
	w := newWorld(t)
	w.a.ask("PUT", "/v1/resources/db1", "description: x").want(400, "capacity: missing")
	w.a.ask(
		"POST",
		"/v1/jobs:plan",
		"- {name: a, schedule: '@manually', command: x, uses: {db2: 1, memory: 2GB}}\n- {resource: db1, capacity: 3}",
	).want(200, "did you mean db1?")
	w.a.ask("POST", "/v1/jobs:apply", `[`+jobJSON("a", "hang", `"uses":{"db1":2}`)+`,{"resource":"db1","capacity":3}]`).
		want(200, `"kind":"resource"`)
	w.a.ask("GET", "/v1/jobs/a/definition", "").want(200, "uses:\n  db1: 2\n")
	holder, waiter := w.a.run("a"), w.a.run("a")
	w.a.awaitRuns("a", "running queued")
	w.b.ask("GET", "/v1/resources/db1", "").want(200, "2 of 3 used, 1 waiting").
		want(200, fmt.Sprintf(
			`"holders":[{"job":"a","execution":%q,"amount":2}],"waiting":[{"job":"a","execution":%q,"amount":2}]`,
			holder, waiter,
		))
	w.a.ask("GET", "/v1/executions/"+waiter, "").want(200, "it is in line for db1")
	w.a.ask("DELETE", "/v1/resources/db1", "", wantsProblems).want(409, `"dependents":["a"]`)
	w.a.ask("PUT", "/v1/resources/db1", "capacity: 0").want(200, `"fields":["capacity"]`)
	w.a.ask("GET", "/v1/status", "").want(200, "job a needs 2 units of resource db1, but its capacity is 0")
}

// callWorld returns a world with tokens, in which the key k starts the job deploy.
func callWorld(t *testing.T) *world {
	w := raisedWorld(t, withTokens, withVault)
	w.a.ask("PUT", "/v1/secrets/hook", `{"value":"k","short":true}`, with("write")).want(200, "")
	w.a.ask(
		"POST",
		"/v1/jobs",
		jobJSON(
			"deploy", "true", `"triggers":[{"call":"secret://hook"}]`, `"params":{"commit":{"from":"head_commit.id"}}`,
		),
		with("write"),
	).want(201, "by webhook")
	w.a.ask("POST", "/v1/jobs", jobJSON("other", "true"), with("write")).want(201, "")
	return w
}

func signedByGitHub(key, body string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(body))
	return fmt.Sprintf("X-Hub-Signature-256: sha256=%x", mac.Sum(nil))
}

const push = `{"ref":"main","head_commit":{"id":"abc"}}`

func TestADeliveryRunsOnce(t *testing.T) {
	w := callWorld(t)
	deliver := func(m *member, id, body string, more ...string) reply {
		return m.ask(
			"POST", "/v1/jobs/deploy/run", body, append(more, signedByGitHub("k", body), "X-GitHub-Delivery: "+id)...,
		)
	}
	deliver(w.a, "0", `{"zen":"hello"}`, "X-GitHub-Event: ping").want(202, "")
	w.a.ask("POST", "/v1/jobs/deploy", `{"ref":"main"}`, "Authorization: Bearer k").want(400, "head_commit.id")
	first := deliver(w.a, "2", push).want(202, `{"execution":"`).body
	x := w.a.awaitRuns("deploy", "succeeded", with("read"))[0]
	again := deliver(w.b, "2", push).want(202, "").body
	if again != first || first != `{"execution":"`+x.ID+`"}` || x.By != "call:hook" || x.Source != "call" {
		t.Errorf("answered %s, then %s, and ran %+v", first, again, x)
	}
	deliver(w.a, strings.Repeat("3", 300), "payload="+url.QueryEscape(push)).want(202, "")
	for range 2 { // without an id, each counts
		w.a.ask("POST", "/v1/jobs/deploy", push, "Authorization: Bearer k").want(202, "")
	}
	for _, x := range w.a.awaitRuns("deploy", "succeeded succeeded succeeded succeeded", with("read")) {
		wantList(t, "values", w.a.valuesOf(x.ID, with("read")), "commit=abc given")
	}
}

func TestOtherSendersStartAJobAsTheyAre(t *testing.T) {
	w := callWorld(t)
	const path = "/v1/jobs/deploy/run"
	large := `{"head_commit":{"id":"abc","message":"` + strings.Repeat("long ", 20_000) + `"}}`
	for range 2 {
		w.a.ask("POST", path, large, "X-Gitlab-Token: k", "Idempotency-Key: 1").want(202, "")
	}
	w.a.ask("POST", path, push, "X-Gitlab-Token: "+strings.TrimPrefix(with("run"), "Authorization: Bearer ")).
		want(401, "")
	w.a.ask(
		"POST",
		path,
		`{"test":true}`,
		strings.Replace(signedByGitHub("k", `{"test":true}`), "-256", "", 1),
		"X-Event-Key: diagnostics:ping",
	).want(202, "")

	w.a.ask("POST", path, `{"test":true}`, "Authorization: Bearer k", "X-Event-Key: diagnostics:ping").
		want(202, `{"execution":""}`)

	slack := func(body string) string {
		at := fmt.Sprint(time.Now().Unix())
		_, sum, _ := strings.Cut(signedByGitHub("k", "v0:"+at+":"+body), "=")
		return w.a.ask("POST", path, body, "X-Slack-Signature: v0="+sum, "X-Slack-Request-Timestamp: "+at).
			want(200, "").body
	}
	slack(`{"type":"app_rate_limited","head_commit":{"id":"other"}}`)
	if got := slack(`{"type":"url_verification","challenge":"say this"}`); got != "say this" {
		t.Errorf("the challenge got %q", got)
	}
	for range 2 {
		if got := slack("command=%2Fdeploy&head_commit.id=abc&trigger_id=2"); got != "" {
			t.Errorf("the command got %q", got)
		}
	}
	for _, x := range w.a.awaitRuns("deploy", "succeeded succeeded", with("read")) {
		wantList(t, "values", w.a.valuesOf(x.ID, with("read")), "commit=abc given")
	}
}

func TestTheKeyOfAJobPermitsNothingElse(t *testing.T) {
	w := callWorld(t)
	const key = "Authorization: Bearer k"
	refused := w.a.ask("POST", "/v1/jobs/deploy/run", push, signedByGitHub("wrong", push)).want(401, "").body
	for _, job := range []string{"other", "none"} {
		w.a.ask("POST", "/v1/jobs/"+job+"/run", push, key).want(401, refused)
	}
	for _, r := range [][2]string{
		{"GET", "/v1/jobs/deploy"},
		{"POST", "/v1/jobs/deploy/bookings"},
		{"DELETE", "/v1/jobs/deploy"},
	} {
		w.a.ask(r[0], r[1], "", key).want(401, "")
	}
	w.a.ask("POST", "/v1/jobs/deploy/run", push).want(401, "no token")
	w.a.ask("POST", "/v1/jobs/deploy/run", `{"commit":"x"}`, with("read")).want(403, "")
	w.a.awaitRuns("deploy", "", with("read"))
	w.a.ask("POST", "/v1/jobs/deploy/run", `{"commit":"x"}`, with("run")).want(200, "")

	w.a.ask("PUT", "/v1/secrets/hook", `{"value":"a new key"}`, with("write")).want(200, "")
	w.a.ask("POST", "/v1/jobs/deploy/run", push, key).want(401, "")
}

func TestWrongKeysCountAsWrongTokens(t *testing.T) {
	w := callWorld(t)
	w.a.ask("POST", "/v1/jobs/deploy/run", push, signedByGitHub("wrong", push)).want(401, "")
	statuses, cancel := w.a.flood(40, "POST /v1/jobs/deploy/run", signedByGitHub("wrong", ""))
	defer cancel()
	awaitStatus(t, statuses, 429)
	w.a.ask("GET", "/v1/jobs", "", with("run")).want(429, "too many unknown tokens")
}

func TestStatusNamesTriggersThatDoNotWork(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("import", "true")).want(201, "")
	for _, member := range []string{"b", "gone"} {
		w.Report(actors.MemberReported{
			Member:        member,
			Resources:     map[string]int64{"gpu": 2},
			WatchProblems: map[string]string{"import": "no such folder"},
		})
	}
	r := w.b.ask("GET", "/v1/status", "").want(200, "job import has a trigger that does not work: on b: no such folder")
	if strings.Contains(r.body, "on gone") {
		t.Errorf("the report of a failed member counts: %s", r.body)
	}
	w.b.ask("GET", "/v1/members?resources", "").want(200, `"resources":{"gpu":2}`)
}

func TestARunSaysThatItsMembersArePaused(t *testing.T) {
	w := newWorld(t)
	w.a.tags = map[string]string{"role": "db"}
	w.a.ask("PUT", "/v1/pauses/patch", "members: {role: db}").want(200, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", `"tags":{"role":"db"}`)).want(201, "")
	w.a.ask("GET", "/v1/executions/"+w.a.run("a"), "").want(200, "every matching member is paused (patch)")
}

func TestATestRunGetsValues(t *testing.T) {
	w := newWorld(t, func(o *httpapi.Options) {
		o.TestRun = func(
			_ context.Context, run *orrerypb.RunAttempt, _ func(spool.Record) error,
		) (execution.Result, error) {
			return execution.Result{
				Succeeded: fmt.Sprint(run.GetParams().GetPlain()) == "map[a:1 b:2]" && run.GetDate() != 0,
			}, nil
		}
	})
	draft := jobJSON("a", "true", `"params":{"a":{},"b":{"default":2}}`)
	w.a.ask("POST", "/v1/jobs:test", draft).want(400, "parameter a: missing")
	w.a.ask("POST", "/v1/jobs:test?params[a]=1&params[c]=1", draft).want(400, "no such parameter")
	w.a.ask("POST", "/v1/jobs:test?params[a]=1", draft).want(200, `"state":"succeeded"`)
}
