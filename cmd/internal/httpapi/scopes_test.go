package httpapi_test

import (
	"bufio"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

const inYAML = "Content-Type: application/yaml"

// stream opens a stream, and returns a function that reads it up to a text, or for "" to its end.
func (m *member) stream(path, token string) (upTo func(text string) string) {
	r, _ := http.NewRequestWithContext(m.t.Context(), "GET", m.outer.URL+path, nil)
	r.Header.Set("Authorization", "Bearer "+token)
	response, err := noRedirects.Do(r)
	if err != nil || response.StatusCode != 200 {
		m.t.Fatal(path, response, err)
	}
	m.t.Cleanup(func() { response.Body.Close() })
	lines := bufio.NewScanner(response.Body)
	return func(text string) (all string) {
		m.t.Helper()
		for lines.Scan() {
			all += lines.Text() + "\n"
			if text != "" && strings.Contains(lines.Text(), text) {
				return all
			}
		}
		if text != "" || lines.Err() != nil {
			m.t.Fatalf("%s ended before %q, with %v:\n%s", path, text, lines.Err(), all)
		}
		return all
	}
}

func TestStreamsShowOnlyTheCallersScopes(t *testing.T) {
	w := newTeams(t)
	token := w.token("watcher", "shop", "read").Token
	var streams []func(string) string
	for _, m := range []*member{w.a, w.b} {
		streams = append(streams,
			m.stream("/v1/events", token),
			m.stream("/v1/events?digest", token),
			m.stream("/v1/events?scope=shop", secret+"admin"),
		)
	}
	for _, r := range rooms {
		w.apply(r.fill(`[{pause: "%-new", scope: "$scope", jobs: ["%-none"]}, ` + spareJob + "]"))
		w.a.ask("POST", "/v1/backfills", r.fill(`{"jobs":["%-spare"],"from":"2020-01-01","to":"2020-01-01"}`), boss).
			want(200, "")
		w.run(r.fill("%-job"), "?wait=1m")
	}
	w.apply(`{name: last, scope: shop, schedule: "@daily", command: "true"}`)
	for i, upTo := range streams {
		if got := upTo(`"last"`); strings.Contains(got, planted) || !strings.Contains(got, "shop-spare") {
			t.Errorf("stream %d has\n%s", i, got)
		}
	}
}

func TestLostRightsEndStreams(t *testing.T) {
	w := newTeams(t)
	token, person := w.token("watcher", "shop", "read"), w.login("carl", time.Hour, "shop-devs")
	byToken, byPerson := w.b.stream("/v1/events", token.Token), w.a.stream("/v1/events?digest", person)
	w.a.ask("DELETE", "/v1/tokens/"+token.ID, "", boss).want(200, "")
	byToken("")
	// The agent remembers the token, but the servers do not.
	w.b.ask("GET", "/v1/jobs", "", bearer(token.Token)).want(403, "revoked")
	w.a.ask("GET", "/v1/jobs", "", bearer(token.Token)).want(401, "")

	w.apply("{scope: shop, run_as: any, read: [others]}")
	byPerson("")
	w.a.ask("GET", "/v1/jobs", "", bearer(person)).want(403, `"carl" has no role`)
}

func TestAJobGetsItsScope(t *testing.T) {
	w := newTeams(t)
	ci := bearer(w.token("ci", "shop", "write").Token)
	both := bearer(w.login("carl", time.Hour, "shop-devs", "zebra-admins"))
	// Dkron's clients would see a difference in the metadata.
	w.b.ask("POST", "/v1/jobs", jobJSON("new", "true"), ci).want(201, `"scope":"shop"`).want(201, `"metadata":null`)
	w.a.ask("POST", "/v1/jobs", jobJSON("new", "changed"), boss).want(201, `"scope":"shop"`)
	w.a.ask("POST", "/v1/jobs:apply", "["+jobJSON("new", "changed")+"]", ci).want(200, `"action":"none"`)
	w.a.ask("POST", "/v1/jobs", jobJSON("other", "true"), both).want(400, "scope: missing: expected billing or shop")
	w.a.ask("POST", "/v1/jobs:apply?scope=billing", "["+jobJSON("other", "true")+"]", both).want(200, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("other", "true"), ci).want(409, "the name is taken")
	w.a.ask("POST", "/v1/jobs", jobJSON("odd", "true", `"scope":"shop","metadata":{"orrery/scope":"billing"}`), both).
		want(400, "disagree")

	w.a.ask("PUT", "/v1/pauses/night", "{}", ci).want(200, "all jobs in the scope shop")
	w.a.ask("PUT", "/v1/pauses/rack", `{"members":{"rack":"1"}}`, ci).want(403, "the whole cluster")
	w.a.ask("PUT", "/v1/secrets/mine", `{"value":"a long value"}`, ci).want(200, "")
	w.a.ask("GET", "/v1/secrets", "", ci).want(200, `"name":"mine","scope":"shop"`)
}

func TestAJobThatMovesLeavesItsPastBehind(t *testing.T) {
	w := newTeams(t)
	ofShop := bearer(w.token("ci", "shop", "write").Token)
	both := bearer(w.login("carl", time.Hour, "shop-devs", "zebra-admins"))
	w.apply(`{name: mover, scope: billing, schedule: "@daily", command: fail zebra}`)
	earlier := w.run("mover", "?wait=1m")
	w.a.ask("POST", "/v1/jobs", jobJSON("shop-fails", "true", `"scope":"billing"`), ofShop).
		want(403, `write in scope "billing"`)
	w.a.ask("POST", "/v1/jobs", jobJSON("mover", "true", `"scope":"shop"`), both).want(201, "")
	for _, path := range []string{
		"/v1/jobs/mover/executions",
		"/v1/jobs/mover/versions",
		"/v1/jobs/mover?fields=recent",
		"/v1/jobs/mover/why",
		"/v1/overview",
	} {
		got := w.a.ask("GET", path, "", ofShop).want(200, "").body
		if strings.Contains(got, planted) || strings.Contains(got, `"id":"`+earlier+`"`) {
			t.Errorf("%s: %s", path, got)
		}
	}
	w.a.ask("POST", "/v1/executions/"+earlier+"/retry", "", bearer(w.token("b", "billing", "run").Token)).
		want(403, `run in scope "shop"`)
}

func TestAChainAcrossScopes(t *testing.T) {
	w := newTeams(t)
	ofShop, ofBilling := bearer(w.token("ci", "shop", "write").Token), bearer(w.token("ci", "billing", "write").Token)
	w.a.ask("GET", "/v1/jobs/shop-job", "", ofShop).want(200, `"dependent_jobs":["a job of scope billing"]`)
	w.a.ask("POST", "/v1/jobs/shop-job/disable", "", ofShop).want(200, `["a job of scope billing"]`)
	w.a.ask("DELETE", "/v1/jobs/shop-job", "", ofShop, "Accept: application/problem+json").
		want(409, "has dependents: a job of scope billing")
	w.a.ask("POST", "/v1/jobs", jobJSON("spy", "true", `"parent_job":"shop-job"`), ofBilling).
		want(404, "parent job not found")
	w.a.ask("GET", "/v1/jobs/zebra-child/why", "", ofBilling).want(200, "")
}

func TestAScopeConfinesItsJobs(t *testing.T) {
	w := newTeams(t)
	w.apply("{scope: lab, members: {team: lab}, run_as: [lab], admin: [lab-admins]}")
	admin := bearer(w.login("carl", time.Hour, "lab-admins"))
	for definition, want := range map[string]string{
		`"tags":{"Team":"shop:2"}`:                                       "run on members with team=lab",
		`"executor_config":{"command":"id","su":"root"}`:                 "run as lab",
		`"executor_config":{"command":"id","env":"K=secret://shop-key"}`: `secret "shop-key" is not for this job`,
		`"days":{"only":"shop-days"}`:                                    `no such calendar`,
	} {
		body := jobJSON("wide", "true", `"scope":"lab"`, definition)
		if strings.Contains(definition, "executor_config") {
			body = `{"name":"wide","scope":"lab","schedule":"@daily","executor":"shell",` + definition + "}"
		}
		w.a.ask("POST", "/v1/jobs", body, admin).want(400, want)
		w.a.ask("POST", "/v1/jobs", body, boss).want(400, "")
	}
	w.a.ask(
		"POST",
		"/v1/jobs:plan",
		"["+jobJSON("wide", "true", `"tags":{"team":"shop"}`)+"]",
		admin,
	).want(
		400,
		"team=lab",
	)
	w.a.ask("POST", "/v1/jobs:test", jobJSON("wide", "true", `"tags":{"team":"shop"}`), admin).want(400, "team=lab")
	w.a.ask("POST", "/v1/jobs", jobJSON("narrow", "true", `"tags":{"team":"LAB:2"}`), admin).want(201, "")

	w.a.ask("PUT", "/v1/scopes/lab", "{members: {team: lab}, run_as: [root], admin: [lab-admins]}", admin).
		want(403, "admin in the whole cluster")
	w.a.ask("PUT", "/v1/scopes/lab", "{members: {team: other}, run_as: [lab]}", boss).
		want(409, "does not fit these jobs: narrow")
	w.a.ask("DELETE", "/v1/scopes/lab", "", boss).want(409, "still has job narrow")
	w.a.ask("DELETE", "/v1/jobs/narrow", "", admin).want(200, "")
	w.a.ask("DELETE", "/v1/scopes/lab", "", boss).want(200, "")
}

func TestWhyAndRehearsalsKnowAScopesMembers(t *testing.T) {
	w := &teams{world: newWorld(t, withTokens, withVault, rehearses)}
	w.apply(`[{scope: shop, run_as: any}, {scope: lab, members: {team: lab}, run_as: [lab]}, {name: far, scope: lab, schedule: "0 1 * * *", command: "true"}]`)
	w.a.ask("GET", "/v1/executions/"+w.run("far", "")+"/why", "", boss).want(200, "is not a member of scope lab")
	const path = "/v1/rehearsal?from=2100-03-09T00:00:00Z&to=2100-03-09T06:00:00Z"
	w.a.ask("POST", path, "", boss).want(200, "run-as=lab, team=lab")
	reader := bearer(w.token("ci", "shop", "read").Token)
	if answer := w.a.ask("POST", path, "", reader).want(200, ""); strings.Contains(answer.body, "=lab") {
		t.Error(answer.body)
	}
}

func TestOnlyAdminsSeeReceivers(t *testing.T) {
	w := newTeams(t)
	const scope = "{scope: shop, run_as: any, notify: [slack secret://shop-key, ntfy https://ntfy.example.com/hidden]}"
	w.apply(scope)
	for role, want := range map[string]string{"write": `"ntfy [redacted]"`, "admin": "/hidden"} {
		token := bearer(w.token(role, "shop", role).Token)
		w.a.ask("GET", "/v1/scopes/shop", "", token).want(200, want).want(200, "secret://shop-key")
		w.a.ask("POST", "/v1/jobs:apply", scope, token, inYAML).want(200, `"action":"none"`)
	}
	for role, status := range map[string]int{"read": 200, "write": 403} {
		token := bearer(w.token("plans-"+role, "shop", role).Token)
		plan := w.a.ask("POST", "/v1/jobs:plan", "{scope: shop, run_as: any}", token, inYAML).want(status, "")
		if strings.Contains(plan.body, "hidden") {
			t.Error(plan.body)
		}
	}
	w.a.ask("PUT", "/v1/scopes/shop", "{run_as: any, notify: [pigeon https://example.com]}", boss).
		want(400, "notify 1: expected")
}

func TestNobodyIsAnonymousOnceAScopeIsDefined(t *testing.T) {
	w := newWorld(t)
	w.b.ask("PUT", "/v1/scopes/shop", "run_as: any").want(403, "add an api-token")
	w.b.ask("POST", "/v1/tokens", `{"name":"ci","role":"admin"}`).want(403, "add an api-token")
	w.a.api.Auth.SetTokens(tokens(t, auth.TokenLine("boss", "admin", secret+"admin")))
	w.a.ask("PUT", "/v1/scopes/shop", "run_as: any", boss).want(200, "")
	for _, call := range []string{"GET /v1/jobs", "POST /v1/leave", "POST /v1/pause"} { // before b has heard of it
		method, path, _ := strings.Cut(call, " ")
		w.b.ask(method, path, "").want(403, "every request needs a token")
	}
	w.b.api.Auth.SetScoped(true)
	w.b.ask("GET", "/debug/pprof/", "").want(401, "no token")
	token := as[api.Token](
		w.a.ask("POST", "/v1/tokens", `{"name":"ci","role":"read","scope":"shop"}`, boss).want(201, ""),
	).Token
	w.b.ask("GET", "/v1/jobs", "", bearer(token)).want(200, "[]")
}

func TestTheLifeOfAToken(t *testing.T) {
	w := newTeams(t)
	carl := bearer(w.login("Carl@example.com", time.Hour, "shop-admins"))
	for body, want := range map[string]string{
		`{"name":"ci","role":"boss"}`:                  "expected read, run, write or admin",
		`{"name":"c i","role":"read"}`:                 "not allowed",
		`{"name":"ci","role":"read","expires":"400d"}`: "at most a year",
		`{"name":"ci","role":"proxy"}`:                 "takes no scope",
		`{"name":"ci","role":"read","hash":"abc"}`:     "64 hexadecimal digits",
	} {
		w.a.ask("POST", "/v1/tokens", body, carl).want(400, want)
	}
	w.a.ask("POST", "/v1/tokens", `{"name":"ci","role":"read","scope":"typo"}`, boss).want(400, "not defined")

	token, body := auth.NewToken(), `{"name":"ci","role":"run","hash":%q}`
	created := as[api.Token](
		w.b.ask("POST", "/v1/tokens", fmt.Sprintf(body, auth.HashOf(token)), carl, "Idempotency-Key: k").
			want(201, `"scope":"shop"`),
	)
	w.a.ask("POST", "/v1/tokens", fmt.Sprintf(body, auth.HashOf(token)), carl, "Idempotency-Key: k").
		want(201, `"id":"`+created.ID+`"`)
	w.a.ask("POST", "/v1/tokens", `{"name":"ci","role":"run"}`, carl).want(409, "already has a token")
	if left := time.Until(created.ExpiresAt); left < 89*24*time.Hour || left > 90*24*time.Hour || created.Token != "" {
		t.Errorf("created %+v", created)
	}

	w.b.ask("GET", "/v1/session", "", bearer(token)).
		want(
			200,
			`"name":"shop/ci","way":"token","scope":"run","roles":[{"scope":"shop","role":"run"}],"scopes":["shop"]`,
		)
	w.b.ask("GET", "/v1/session", "", carl).want(200, `{"scope":"shop","role":"admin","group":"shop-admins"}`)
	w.b.ask("POST", "/v1/jobs/shop-job", "", bearer(token)).want(200, "")
	w.a.ask("GET", "/v1/audit?_end=1", "", carl).want(200, `"who":"shop/ci","way":"token","scope":"shop"`)
	eventually(t, "the use is noted", func() bool {
		return slices.ContainsFunc(as[[]api.Token](w.a.ask("GET", "/v1/tokens", "", carl)), func(t api.Token) bool {
			return t.ID == created.ID && t.LastUsed != ""
		})
	})

	cookie, _, _ := strings.Cut(
		w.a.ask("POST", "/v1/session", `{"token":"`+token+`"}`).want(200, "").header.Get("Set-Cookie"), ";",
	)
	w.a.ask("GET", "/v1/jobs/shop-job", "", "Cookie: "+cookie).want(200, "")
	w.a.ask("DELETE", "/v1/tokens?by=carl@example.com", "", boss).want(200, created.ID)
	for _, header := range []string{bearer(token), carl, "Cookie: " + cookie} {
		w.a.ask("GET", "/v1/jobs", "", header).want(401, "")
	}
}

func TestAReaderChoosesAScope(t *testing.T) {
	w := newTeams(t)
	for _, path := range []string{
		"/v1/jobs", "/v1/executions", "/v1/overview", "/v1/upcoming",
		"/v1/audit", "/v1/pauses", "/v1/secrets", "/v1/tokens",
	} {
		for _, m := range []*member{w.a, w.b} {
			m.ask("GET", path, "", boss).want(200, planted+"-b")
			got := m.ask("GET", path+"?scope=shop", "", boss).want(200, "shop").body
			if strings.Contains(got, planted+"-b") {
				t.Errorf("%s: %s", path, got)
			}
		}
	}
	eventually(t, "the shop has one of each", func() bool {
		o := as[api.Overview](w.b.ask("GET", "/v1/overview?scope=shop", "", boss))
		return o.Jobs == 7 && o.Running == 1 && o.Waiting == 1 && o.Retrying == 0 &&
			o.AllFailed == 1 && o.LastHour.Failed == 1 && o.LastHour.Succeeded == 1
	})
	page := w.a.ask("GET", "/v1/jobs?scope=shop&_start=5&_end=6", "", boss).want(200, "shop-secret")
	if page.header.Get("X-Total-Count") != "7" {
		t.Error(page.header)
	}
	w.a.ask("GET", "/v1/jobs?scope=billing", "", bearer(w.token("ci", "shop", "read").Token)).
		want(403, `read in scope billing; "shop/ci" has read in shop`)
}

func TestAReadOnlyCallerIsAReader(t *testing.T) {
	w := newTeams(t)
	const readOnly = "X-Orrery-Read-Only: true"
	w.apply(`{name: dump, schedule: "@daily", command: "mysqldump --password=hunter2"}`)
	w.a.ask("GET", "/v1/jobs/dump", "", boss, readOnly).want(200, "[redacted]")
	w.a.ask("POST", "/v1/jobs/dump", "", boss, readOnly).want(403, "")
}

func TestAPingKeyIsForItsScope(t *testing.T) {
	w := newTeams(t)
	key := w.token("pings", "shop", "ping").Token
	w.b.ask("GET", "/ping/"+key+"/shop-elsewhere", "").want(200, "OK")
	w.b.ask("GET", "/ping/"+key+"/zebra-b-elsewhere", "").want(404, "no job has this name")
	w.b.ask("GET", "/ping/"+w.token("ci", "shop", "run").Token+"/shop-elsewhere", "").want(403, "not for pings")
}

// A retry is sent to the leader even if the member does not find the job.
func TestTheLeaderDoesNotDescribeAForeignJob(t *testing.T) {
	w := newTeams(t)
	w.a.ask("POST", "/v1/jobs/zebra-b-secret", "", bearer(w.token("ci", "shop", "run").Token), "Idempotency-Key: k").
		want(404, "no job")
}

func TestStatusWarnsOfWeakScopes(t *testing.T) {
	w := newWorld(t, withTokens)
	w.a.ask("POST", "/v1/jobs:apply", `[
		{scope: a, run_as: any}, {scope: b, run_as: [www]}, {scope: c, run_as: [c, "www:web"]},
		{scope: d, run_as: [app], members: {team: d}}, {scope: e, run_as: [app], members: {team: e}}]`, boss, inYAML).want(200, "")
	got := as[api.Status](w.b.ask("GET", "/v1/status", "", boss)).Warnings
	if len(got) != 2 || !strings.HasPrefix(got[0], "scope a has run_as: any") ||
		!strings.HasPrefix(got[1], "scopes b and c both run as www") {
		t.Errorf("the warnings are %q", got)
	}
}

func TestOtherScopesAreLoadInARehearsal(t *testing.T) {
	w := newTeams(t, rehearses)
	w.apply(`[{resource: lock, capacity: 1},
		{name: zebra-hog, scope: billing, schedule: "0 1 * * *", uses: {lock: 1}, priority: 9, command: "true"},
		{name: shop-late, scope: shop, schedule: "0 1 * * *", uses: {lock: 1}, command: "true"}]`)
	reader := bearer(w.token("ci", "shop", "read").Token)
	const path = "/v1/rehearsal?from=2100-03-09T00:00:00Z&to=2100-03-09T06:00:00Z&takes=10m"
	answer := w.a.ask("POST", path, "", reader).want(200, `"name":"shop-late","runs":1,"late":1`)
	if strings.Contains(answer.body, planted) {
		t.Error(answer.body)
	}
	w.a.ask("POST", path, "["+jobJSON("zebra-hog", "true")+"]", reader).want(409, "taken")
}
