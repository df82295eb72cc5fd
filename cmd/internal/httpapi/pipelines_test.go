package httpapi_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/idtoken/idtokentest"
)

const audience = "https://orrery.example.com"

// pipelines are teams whose shop trusts a CI system.
type pipelines struct {
	*teams
	ci  *idtokentest.Issuer
	log *logLines
}

const shopPipelines = `
scope: shop
run_as: any
admin: [shop-admins]
pipelines:
- {name: deploy, issuer: $issuer, audience: $audience, role: write, claims: {repository: acme/shop, ref: refs/heads/main}}
- {name: review, issuer: $issuer, audience: $audience, role: read, claims: {repository: acme/shop, ref: "refs/heads/review-*"}}
- {name: lab, issuer: $issuer, audience: $audience, role: admin, claims: {project_id: 20, ref_protected: true}}
`

var onMain = idtokentest.GitHub("acme/shop", "main")

func newPipelines(t *testing.T) pipelines {
	w := pipelines{ci: idtokentest.Start(t), log: &logLines{}}
	w.teams = newTeams(t, func(o *httpapi.Options) {
		o.Key = []byte("the cluster's secret")
		o.Log = slog.New(slog.NewJSONHandler(w.log, nil))
	})
	w.apply(w.fill(shopPipelines))
	return w
}

func (w pipelines) fill(template string) string {
	return strings.NewReplacer("$issuer", w.ci.URL, "$audience", audience).Replace(template)
}

func (w pipelines) exchange(id string) reply {
	w.t.Helper()
	return w.b.ask("POST", "/v1/tokens:exchange", fmt.Sprintf(`{"id_token":%q}`, id))
}

// runOf returns the header of a run.
func (w pipelines) runOf(claims idtokentest.Claims) string {
	w.t.Helper()
	return bearer(as[api.Exchanged](w.exchange(w.ci.Sign(audience, claims)).want(200, "")).Token)
}

func TestAPipelineHasItsRoleInItsScope(t *testing.T) {
	w := newPipelines(t)
	tokens := w.a.ask("GET", "/v1/tokens", "", boss).body
	deploy := w.runOf(onMain)
	review := w.runOf(idtokentest.GitHub("acme/shop", "review-7"))
	lab := w.runOf(idtokentest.GitLab("acme/lab", "main"))
	for _, m := range []*member{w.a, w.b} {
		m.ask("POST", "/v1/jobs:apply", "["+jobJSON("from-"+m.name, "true")+"]", deploy).want(200, `"create"`)
		m.ask("POST", "/v1/jobs:plan", "["+jobJSON("other", "true")+"]", review).want(200, `"create"`)
		m.ask("POST", "/v1/jobs:apply", "["+jobJSON("other", "true")+"]", review).want(403, "needs the role write")
		m.ask("GET", "/v1/jobs/zebra-b-job", "", deploy).want(404, "")
		// Not taken for the job's key.
		m.ask("POST", "/v1/jobs/shop-secret/run?p.id=1", "", review).want(403, "needs the role run")
		m.ask("GET", "/v1/jobs/shop-fails/executions/"+w.failed[shop]+"/output", "", review).want(200, "")
	}
	w.a.ask("GET", "/v1/audit?job=from-a", "", lab).want(200, `"who":"shop/deploy (acme/shop@refs/heads/main)"`).
		want(200, `"way":"pipeline"`)
	w.a.ask("GET", "/v1/session", "", lab).want(200, "shop/lab (acme/lab@refs/heads/main)")
	w.a.ask("POST", "/v1/tokens", `{"name":"forever","role":"write"}`, lab).want(403, "cannot create others")
	if now := w.a.ask("GET", "/v1/tokens", "", boss).body; now != tokens {
		t.Errorf("the table of tokens has changed: %s", now)
	}
}

func TestAPipelinesAuditRowNamesItsRun(t *testing.T) {
	w := newPipelines(t)
	for want, claims := range map[api.PipelineRun]idtokentest.Claims{
		{Actor: "anna", ID: "4711", Commit: idtokentest.Commit}: onMain,
		{Actor: "ben", ID: "815", Commit: idtokentest.Commit}:   idtokentest.GitLab("acme/lab", "main"),
	} {
		w.a.ask("POST", "/v1/jobs:apply", "["+jobJSON(want.Actor, "true")+"]", w.runOf(claims)).want(200, "")
		rows := as[[]api.AuditRow](w.a.ask("GET", "/v1/audit?job="+want.Actor, "", boss))
		if len(rows) != 1 || rows[0].Run != want {
			t.Errorf("got %+v, want one row with %+v", rows, want)
		}
		logged := fmt.Sprintf(`"actor":%q,"run":%q,"commit":%q`, want.Actor, want.ID, want.Commit)
		for _, path := range []string{"/v1/tokens:exchange", "/v1/jobs:apply"} {
			eventually(t, path+" is logged with "+logged, func() bool {
				return strings.Contains(w.log.last(path), logged)
			})
		}
	}
}

func TestIDTokensThatAreRefused(t *testing.T) {
	w := newPipelines(t)
	other, hour := idtokentest.Start(t), time.Hour
	valid := strings.Split(w.ci.Sign(audience, onMain), ".")
	for _, c := range []struct {
		name, token string
		status      int
		text        string
	}{
		{"no JWT", "hello", 400, "expected a JWT"},
		{"no expiry", w.ci.Sign(audience, onMain, idtokentest.Claims{"exp": nil}), 400, "expected a JWT"},
		{"another issuer", other.Sign(audience, onMain), 403, "no scope has a pipeline with the issuer"},
		{
			"another audience",
			w.ci.Sign("https://vault.example.com", onMain),
			403,
			`the audience "https://vault.example.com"`,
		},
		{"another key", other.Sign(audience, onMain, idtokentest.Claims{"iss": w.ci.URL}), 403, "is not signed by"},
		{"no signature", "eyJhbGciOiJub25lIn0." + valid[1] + ".", 403, "is not signed by"},
		{
			"expired",
			w.ci.Sign(audience, onMain, idtokentest.Claims{"exp": time.Now().Add(-hour).Unix()}),
			403,
			"clock shows",
		},
		{
			"not yet valid",
			w.ci.Sign(audience, onMain, idtokentest.Claims{"nbf": time.Now().Add(hour).Unix()}),
			403,
			"clock shows",
		},
		{
			"another repository",
			w.ci.Sign(audience, idtokentest.GitHub("acme/shop-fork", "main")),
			403,
			"no pipeline names the token's repository",
		},
		{
			"another branch",
			w.ci.Sign(audience, idtokentest.GitHub("acme/shop", "main2")),
			403,
			`shop/deploy expects another ref than "refs/heads/main2"`,
		},
		{
			"an unprotected branch",
			w.ci.Sign(audience, idtokentest.GitLab("acme/lab", "try")),
			403,
			`another ref_protected than "false"`,
		},
		{
			"one of several audiences",
			w.ci.Sign("", onMain, idtokentest.Claims{"aud": []string{"other", audience}}),
			200,
			"shop/deploy",
		},
	} {
		if got := w.exchange(c.token); got.status != c.status || !strings.Contains(got.body, c.text) {
			t.Errorf("%s: %d %s", c.name, got.status, got.body)
		}
	}
	if n := other.Requests.Load(); n > 0 {
		t.Errorf("%d requests to an issuer that no scope names", n)
	}
	w.a.ask("GET", "/v1/jobs", "", strings.Replace(w.runOf(onMain), "ci.ey", "ci.ez", 1)).
		want(401, "does not know the token")
	w.a.ask("GET", "/v1/jobs", "", bearer(w.a.api.ExpiredPass())).want(401, "exchange an ID token again")

	other.Close()
	w.apply(strings.ReplaceAll(w.fill(shopPipelines), w.ci.URL, other.URL))
	w.exchange(other.Sign(audience, onMain)).want(503, "cannot fetch the keys")
}

func TestChangingAPipelineEndsItsTokens(t *testing.T) {
	w := newPipelines(t)
	deploy, review := w.runOf(onMain), w.runOf(idtokentest.GitHub("acme/shop", "review-7"))
	w.apply(w.fill(strings.Replace(shopPipelines, "role: write", "role: run", 1)))
	w.b.ask("POST", "/v1/jobs", jobJSON("new", "true"), deploy).want(403, "needs the role write")
	w.apply(w.fill(strings.Replace(shopPipelines, "heads/main", "heads/live", 1)))
	w.b.ask("GET", "/v1/jobs", "", deploy).want(401, "changed or removed")
	w.b.ask("GET", "/v1/jobs", "", review).want(200, "")

	w.apply(w.fill(shopPipelines))
	w.a.before = func() { w.apply("{scope: shop, run_as: any}") } // after the caller is admitted
	w.a.ask("POST", "/v1/jobs/shop-job/disable", "", deploy).want(403, "changed or removed")
	w.b.ask("GET", "/v1/jobs", "", review).want(401, "changed or removed")
}

func TestWhoMayTrustWhom(t *testing.T) {
	w := newPipelines(t)
	admin := bearer(w.login("ada", time.Hour, "shop-admins"))
	put := func(old, new string) reply {
		t.Helper()
		return w.a.ask("PUT", "/v1/scopes/shop", w.fill(strings.Replace(shopPipelines, old, new, 1)), admin)
	}
	for _, claims := range []string{
		"",
		"repository: acme/*, ",
		"repository_owner: acme, ",
		"sub: 'repo:acme/shop:ref:refs/heads/main', ",
	} {
		put("repository: acme/shop, ", claims).want(400, "anyone with an account at the issuer")
	}
	put("$issuer", w.ci.URL+"/other").want(403, "new to this scope")
	put("$issuer", "http://ci.invalid").want(400, "expected a URL with https://")
	put("audience: $audience, ", "").want(400, "audience: missing")
	put("role: write", "role: ping").want(400, "expected read, run, write or admin")
	put("name: review", "name: deploy").want(400, "listed twice")
	put("heads/main", "*/main").want(400, "only be at the end")
	put("refs/heads/main", "main").want(200, "did you mean refs/heads/main")
	put("ref_protected: true", "ref: main").want(200, "ref_protected: true")
	put(", ref: refs/heads/main", "").want(200, "or open a pull request, may get the role write")
	w.a.ask("GET", "/v1/status", "", admin).want(200, "pipeline shop/deploy: anyone who can push")
}

func TestAScopeLetsOtherTokensRead(t *testing.T) {
	w := newPipelines(t)
	ci := bearer(w.token("ci", "shop", "write").Token)
	other := bearer(w.token("other", "shop", "write").Token)
	ping := bearer(w.token("ping", "shop", "ping").Token)
	w.apply("{scope: billing, run_as: any, read_tokens: [shop/ci, shop/deploy, shop/ping]}")
	for i, token := range []string{ci, w.runOf(onMain)} {
		w.b.ask(
			"POST",
			"/v1/jobs:apply",
			fmt.Sprintf(`[{"name":"after-%d","parent_job":"zebra-b-job","command":"x"}]`, i),
			token,
		).want(200, `"create"`)
		w.b.ask("POST", "/v1/jobs/zebra-b-job/disable", "", token).want(403, `write in scope "billing"`)
	}
	w.a.ask("GET", "/v1/jobs/zebra-b-job", "", other).want(404, "")
	w.a.ask("GET", "/v1/jobs/zebra-b-job", "", ping).want(403, "")
	w.apply("{scope: billing, run_as: any, read_tokens: [shop/*]}")
	w.a.ask("GET", "/v1/jobs/zebra-b-job", "", other).want(200, "")
	review := w.runOf(idtokentest.GitHub("acme/shop", "review-7"))
	w.a.ask("POST", "/v1/jobs:plan?scope=billing", "["+jobJSON("new", "true")+"]", review).
		want(403, `write in scope "billing"`)
	w.apply("{scope: billing, run_as: any}")
	w.a.ask("GET", "/v1/jobs/zebra-b-job", "", ci).want(404, "")
	w.a.ask("PUT", "/v1/scopes/billing", "{run_as: any, read_tokens: [ci]}", boss).want(400, "such as shop/ci")
}

func TestTheTeamOfAParentDetachesIt(t *testing.T) {
	w := newTeams(t)
	w.apply(`
- {name: parent, scope: shop, schedule: "0 3 * * *", command: x, tags: {rack: none}}
- {name: own, scope: shop, parent_job: parent, command: x}
- {name: zebra-needs, scope: billing, parent_job: parent, command: x}
- {name: zebra-either, scope: billing, needs: [{job: parent}, {job: own}], join: any, command: x}
- {name: zebra-waits, scope: billing, schedule: "0 4 * * *", wait_for: [{job: parent}], command: x}
- {name: zebra-loose, parent_job: parent, command: x}
`)
	w.a.ask("POST", "/v1/backfills", `{"jobs":["zebra-waits","parent"],"from":"2020-01-01","to":"2020-01-01"}`, boss).
		want(200, "")
	ofShop, ofBilling := bearer(w.token("ci", "shop", "admin").Token), bearer(w.token("ci", "billing", "admin").Token)
	w.a.ask("DELETE", "/v1/jobs/parent/dependents", "", ofBilling).want(404, "")
	w.b.ask("DELETE", "/v1/jobs/parent/dependents?of=billing", "", ofShop).
		want(200, `"dependent_jobs":["a job without a scope","own"]`)
	w.b.ask("DELETE", "/v1/jobs/parent/dependents?of=billing", "", ofShop).want(409, "no job of scope billing depends")
	for name, disabled := range map[string]bool{"zebra-needs": true, "zebra-either": false, "zebra-waits": true} {
		definition := w.a.ask("GET", "/v1/jobs/"+name+"/definition", "", ofBilling).want(200, "").body
		if strings.Contains(definition, "disabled: true") != disabled || strings.Contains(definition, ": parent") {
			t.Errorf("%s is\n%s", name, definition)
		}
		// It is still valid.
		w.a.ask("POST", "/v1/jobs:plan", definition, ofBilling, inYAML).want(200, `"action":"none"`)
	}
	w.a.ask("GET", "/v1/jobs/zebra-waits/executions?skipped=true", "", ofBilling).want(200, "skipped")
	w.a.ask("GET", "/v1/audit?job=zebra-needs", "", ofBilling).want(200, `"detach_job"`).want(200, "from job parent")
	own := w.a.ask("GET", "/v1/audit", "", ofShop).want(200, "from scope billing").body
	if strings.Contains(own, planted) {
		t.Error(own)
	}
	w.a.ask("POST", "/v1/jobs", `{"name":"zebra-needs","parent_job":"parent","command":"x"}`, ofBilling).
		want(404, "parent job not found")
	w.a.ask("DELETE", "/v1/jobs/parent/dependents", "", ofShop).want(200, `"dependent_jobs":["own"]`)
}
