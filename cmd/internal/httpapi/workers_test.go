package httpapi_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// remoteWorker is a worker of the state as the backend shows it. It runs nothing.
type remoteWorker struct {
	api.Member
	serve http.HandlerFunc // nil: it answers 200
}

func (w *remoteWorker) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	if w.serve != nil {
		w.serve(answer, r)
	}
	return answer.Result(), nil
}

func (w *world) remoteMembers() (all []api.Member) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, worker := range w.workers {
		all = append(all, worker.Member)
	}
	return all
}

func (w *world) remoteWorker(name string) *remoteWorker {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.IndexFunc(w.workers, func(worker *remoteWorker) bool { return worker.Name == name }); i >= 0 {
		return w.workers[i]
	}
	return nil
}

func workerTokenBody(name, scope, site string) string {
	return fmt.Sprintf(`{"name":%q,"scope":%q,"role":"worker","tags":{"site":%q}}`, name, scope, site)
}

func (w *teams) workerToken(name, scope, site string) api.Token {
	w.t.Helper()
	return as[api.Token](w.a.ask("POST", "/v1/tokens", workerTokenBody(name, scope, site), boss).want(201, ""))
}

// admit adds a connected worker that has given itself the tag os=linux.
func (w *teams) admit(token api.Token, name string, serve http.HandlerFunc) *remoteWorker {
	w.t.Helper()
	id, _ := strconv.ParseUint(token.ID, 10, 64)
	hash := sha256.Sum256([]byte(name))
	admit := &orrerypb.WriteWorker{
		Change: &orrerypb.WriteWorker_Admit{Admit: &orrerypb.AdmitWorker{Name: name, KeyHash: hash[:]}},
	}
	response, err := w.a.Ask(w.t.Context(), &orrerypb.Request{
		Author: &orrerypb.Author{Who: token.Name, Way: store.WayToken, Token: id},
		Body:   &orrerypb.Request_WriteWorker{WriteWorker: admit},
	})
	if err != nil || response.GetAnswer().GetCode() != "" {
		w.t.Fatal(err, response)
	}
	remote := &api.RemoteWorker{
		Admission: response.GetAnswer().GetUid(),
		Scope:     token.Scope,
		Token:     token.Name,
		Tags:      token.Tags,
	}
	worker := &remoteWorker{
		api.Member{
			Name:      name,
			ID:        name,
			Tags:      remote.ToDomain().WithTags(map[string]string{"os": "linux"}),
			Executors: []string{"shell"},
			Remote:    remote,
		},
		serve,
	}
	worker.SetStatus(placement.MemberAlive)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.workers = append(w.workers, worker)
	return worker
}

func (w *world) disconnect(worker *remoteWorker) {
	w.mu.Lock()
	defer w.mu.Unlock()
	worker.SetStatus(placement.MemberFailed)
}

// newBranch returns teams without jobs, and a token for the shop's workers with site=berlin.
func newBranch(t *testing.T) (*teams, api.Token) {
	w := &teams{world: newWorld(t, withTokens, withVault, fakeWorkers)}
	w.apply(teamScopes)
	return w, w.workerToken("berlin", "shop", "berlin")
}

// wantWarning fails the test unless a warning contains part or, for "", there is none.
func (r reply) wantWarning(part string) reply {
	r.t.Helper()
	all := strings.Join(r.header.Values("Warning"), "\n")
	if !strings.Contains(all, part) || (part == "" && all != "") {
		r.t.Errorf("warnings %s, want %q", all, part)
	}
	return r
}

const inBerlin = `"scope":"shop","tags":{"site":"berlin"}`

func TestCreatingAWorkersToken(t *testing.T) {
	w, _ := newBranch(t)
	for body, want := range map[string]string{
		`{"name":"x","role":"worker"}`:                "such as site=berlin",
		`{"name":"x","role":"read","tags":{"a":"b"}}`: "only for the role worker",
		`{"name":"x","role":"wroker"}`:                "worker",
	} {
		w.b.ask("POST", "/v1/tokens", body, boss).want(400, want)
	}
	w.b.ask(
		"POST",
		"/v1/tokens",
		workerTokenBody("x", "shop", "rome"),
		bearer(w.login("carl", time.Hour, "shop-admins")),
	).want(403, "")

	w.apply(`[{scope: lab, run_as: any, members: {site: rome}}, {name: tills, scope: shop, schedule: "@manually", command: say, tags: {site: "Rome:2"}}]`)
	w.b.ask("POST", "/v1/tokens", workerTokenBody("x", "*", "rome"), boss).want(201, `"role":"worker"`).
		wantWarning(`the token's tags: lab"`).wantWarning(`their secrets, because the jobs already name one of the token's tags: tills"`)
	w.b.ask("POST", "/v1/tokens", workerTokenBody("x", "billing", "rome"), boss).want(201, "").wantWarning("")
}

func TestAWorkersTokenIsRefusedOnEveryRoute(t *testing.T) {
	w := newTeams(t)
	token := w.workerToken("anywhere", "*", "berlin").Token
	before := w.changes()
	for _, op := range httpapi.Operations() {
		path, body := shop.fill(cmp.Or(cells[op.ID].path, strings.Replace(op.Path, "{job}", "%-job", 1))), ""
		switch {
		case op.ID == "logIn":
			body = fmt.Sprintf(`{"token":%q}`, token)
		case op.ID == "ping":
			path = "/ping/" + token + "/shop-elsewhere"
		case op.Public:
			continue
		}
		for _, m := range []*member{w.a, w.b} {
			answer := w.try(m, token, op.Method, path, body)
			if answer.Code != 403 || !strings.Contains(answer.Body.String(), "only admits remote workers") {
				t.Errorf("%s %s on %s: %d %s", op.Method, path, m.name, answer.Code, answer.Body)
			}
		}
	}
	if w.changes() != before {
		t.Error("it changed something")
	}
}

func TestWorkersAndTheirTokenEndSeparately(t *testing.T) {
	w, token := newBranch(t)
	w.admit(token, "till1", nil)
	w.admit(token, "till2", nil)
	w.b.ask("GET", "/v1/tokens", "", boss).want(200, `"workers":["till1","till2"]`)
	w.b.ask("DELETE", "/v1/members/till1", "", boss).want(200, `"left"`).wantWarning("orrery token delete " + token.ID)
	w.b.ask("DELETE", "/v1/members/till1", "", boss).want(404, "no member")
	w.b.ask("DELETE", "/v1/tokens/"+token.ID, "", boss).want(200, `"workers":["till2"]`).
		wantWarning("keep getting jobs: till2;")
	w.b.ask("DELETE", "/v1/members/till2", "", boss).want(200, "").wantWarning("")
	if audit := w.a.ask("GET", "/v1/audit", "", boss).body; strings.Count(audit, store.ActionRemoveMember) != 2 {
		t.Errorf("want one row for each removal: %s", audit)
	}
}

func TestAWorkerNeitherSeesNorAnswersTheCaller(t *testing.T) {
	w, token := newBranch(t)
	w.admit(token, "till", func(answer http.ResponseWriter, r *http.Request) {
		if len(r.Header) > 0 || r.URL.Path != "/v1/members/till/drain" {
			t.Errorf("it got %s with %v", r.URL, r.Header)
		}
		if r.Method == http.MethodDelete {
			answer.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprint(answer, "<script>")
	})
	w.b.ask("POST", "/v1/members/till/drain", "", boss).want(200, "till gets no new work")
	r := w.b.ask("DELETE", "/v1/members/till/drain", "", boss)
	if r.status < 500 || !strings.Contains(r.body, "did not confirm") {
		t.Errorf("%d %s", r.status, r.body)
	}
	w.b.ask("GET", "/v1/members/till/recording/file", "", boss).want(409, "is a remote worker")
	w.b.ask("POST", "/v1/jobs:test", jobJSON("draft", "say", inBerlin), boss).want(409, "matches only remote workers")
	w.b.ask("POST", "/v1/jobs:test?member=till", jobJSON("draft", "say"), boss).want(400, "takes no test runs")
}

func TestApplyWarnsOfWhatAWorkerWillNotDo(t *testing.T) {
	w, token := newBranch(t)
	w.admit(token, "till", func(answer http.ResponseWriter, _ *http.Request) { fmt.Fprint(answer, `["PIN"]`) })
	for i, c := range []struct{ command, fields, want string }{
		{"say", inBerlin, ""},
		{
			"say",
			`"scope":"shop","tags":{"os":"linux"}`,
			"till is a remote worker, only for jobs with the tag site=berlin",
		},
		{"say", `"tags":{"site":"berlin"}`, "till is a remote worker, only for jobs of scope shop"},
		{
			"say",
			inBerlin + `,"triggers":[{"nats":{"url":"nats://127.0.0.1:1","subject":"a"}}]`,
			"do not listen to nats",
		},
		{"say $PIN", inBerlin, "$PIN, which the agent has on till"},
		{"say $PIN", `"scope":"shop"`, ""},
	} {
		body := fmt.Sprintf(`{"name":"j%d","schedule":"@manually","command":%q,%s}`, i, c.command, c.fields)
		w.a.ask("POST", "/v1/jobs:plan", "["+body+"]", boss).want(200, c.want)
		w.a.ask("POST", "/v1/jobs", body, boss).want(201, "").wantWarning(c.want)
	}
	w.a.ask(
		"POST",
		"/v1/jobs",
		jobJSON("gets-its-scope", "say", `"tags":{"site":"berlin"}`),
		bearer(w.token("ci", "shop", "write").Token),
	).want(201, "").wantWarning("")
}

func TestWhyNamesADisconnectedWorker(t *testing.T) {
	w, token := newBranch(t)
	w.disconnect(w.admit(token, "till", nil))
	w.admit(w.workerToken("rome", "shop", "rome"), "unrelated", nil)
	w.a.ask("POST", "/v1/jobs", jobJSON("tills", "say", inBerlin), boss).want(201, "").
		wantWarning("waits: remote worker till is not connected")
	why := w.b.ask("GET", "/v1/executions/"+w.run("tills", "")+"/why", "", boss).
		want(200, "remote worker till is not connected")
	if strings.Contains(why.body, "unrelated") {
		t.Error(why.body)
	}
	w.a.ask("GET", "/v1/executions", "", boss).want(200, "remote worker till is not connected")
}

func TestStatusOfRemoteWorkers(t *testing.T) {
	w, token := newBranch(t)
	status := func(who string) api.Status {
		return as[api.Status](w.a.ask("GET", "/v1/status", "", who).want(200, ""))
	}
	answer, release := context.WithCancel(t.Context())
	defer release()
	for i := range 20 {
		w.disconnect(w.admit(token, fmt.Sprint("down", i), nil))
		w.admit(token, fmt.Sprint("liar", i), func(to http.ResponseWriter, _ *http.Request) {
			<-answer.Done()
			fmt.Fprint(to, `{"trouble":"log","reason":"liar cannot write to its disk: call us; it does not count for the majority",`+
				`"clock_ahead":"1h","comparison":{"diverged":1}}`)
		})
	}
	s := status(boss) // before any has answered
	i := slices.Index(s.ProblemKinds, api.KindWorker)
	if i < 0 || !strings.Contains(s.Problems[i], "down4 and 15 more are not connected") || s.Members != 43 {
		t.Errorf("%+v", s)
	}
	release()
	eventually(t, "their health is known", func() bool {
		s = status(boss)
		return strings.Contains(fmt.Sprint(s.Warnings), "cannot write to their disk: liar0")
	})
	if strings.Contains(fmt.Sprint(s.Problems), "liar") || strings.Contains(fmt.Sprint(s), "call us") {
		t.Errorf("their word counts: %+v", s)
	}
	for scope, want := range map[string]int{"shop": 43, "billing": 3} {
		s := status(bearer(w.token("ci", scope, "read").Token))
		if s.Members != want || strings.Contains(fmt.Sprint(s), "liar") != (scope == "shop") {
			t.Errorf("%s sees %+v", scope, s)
		}
	}
}
