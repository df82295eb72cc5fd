package httpapi_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/option"
)

const hidden = "s3cret"

// secretive is a job with the hidden text in every place where users put secrets.
const secretive = `{"name":"a","schedule":"@manually","executor":"shell",
	"executor_config":{"command":"TOKEN=s3cret true","env":"PGHOST=s3cret,DB={{secret \"db\"}}","payload":"czNjcmV0"},
	"processors":{"log":{"forward":"true"}},"metadata":{"api_key":"s3cret","team":"x"},"labels":{"link":"https://me:s3cret@h/"},
	"notify":{"after":{"url":"http://127.0.0.1:1/?k=s3cret","headers":{"Authorization":"Bearer s3cret"},"payload":"s3cret"}}}`

// Calls every operation below the role write, including any that are added.
func TestReadShowsNoSecret(t *testing.T) {
	w := newWorld(t, withTokens)
	with := func(token string) string { return "Authorization: Bearer " + secret + token }
	w.a.ask("POST", "/v1/jobs", secretive, with("write")).want(201, hidden)
	w.a.ask("POST", "/v1/jobs/a?wait=10s", "", with("write")).want(200, hidden)
	asked := 0
	for path, item := range httpapi.Document().Paths {
		if item.Get == nil || path == "/v1/events" || path == "/v1/snapshot" ||
			strings.HasPrefix(path, "/debug/pprof") {
			continue
		}
		path = strings.NewReplacer("{job}", "a", "{id}", "1", "{name}", "a").Replace(path)
		for _, m := range []*member{w.a, w.b} {
			for _, query := range []string{"", "?pretty", "?consistent"} {
				r := m.ask("GET", path+query, "", with("read"))
				if strings.Contains(r.body, hidden) || strings.Contains(r.body, "czNjcmV0") {
					t.Errorf("GET %s%s shows %s", path, query, r.body)
				}
				if r.status == 200 && strings.Contains(r.body, `{{secret \"db\"}}`) {
					asked++
				}
			}
		}
	}
	if asked < 2*2*3 { // the job and the list of jobs
		t.Errorf("the job was shown %d times, and its reference to a secret of the cluster with it", asked)
	}
	for _, r := range []reply{
		w.a.ask("POST", "/v1/jobs/a", "", with("run")).want(200, option.Redacted),
		w.b.ask("POST", "/v1/jobs/a/run?wait=10s", "", with("run")).want(200, option.Redacted),
	} {
		if strings.Contains(r.body, hidden) {
			t.Errorf("a caller with the role run gets %s", r.body)
		}
	}
	for _, path := range []string{"/v1/jobs", "/v1/jobs?pretty", "/v1/jobs/a"} {
		w.b.ask("GET", path, "", with("write")).want(200, "Bearer "+hidden)
	}
}

func TestEventsShowNoSecret(t *testing.T) {
	w := newWorld(t, withTokens)
	events := w.a.listen("/v1/events", "Authorization: Bearer "+secret+"read")
	w.a.next(events, "begin", "")
	w.a.ask("POST", "/v1/jobs", secretive, "Authorization: Bearer "+secret+"write").want(201, "")
	if e := w.a.next(events, "event", `"job_name":"a"`); strings.Contains(e.data, hidden) {
		t.Errorf("the event is %s", e.data)
	}
}

// Applying an export that was made with the role read would overwrite every password.
func TestRedactedExportIsRejected(t *testing.T) {
	w := newWorld(t, withTokens)
	read, write := "Authorization: Bearer "+secret+"read", "Authorization: Bearer "+secret+"write"
	w.a.ask("POST", "/v1/jobs", secretive, write).want(201, "")
	shown := w.a.ask("GET", "/v1/jobs/a", "", read).want(200, "").body
	const why = "instead of a secret, because the job was read without the write scope"
	w.a.ask("POST", "/v1/jobs", shown, write).want(400, why)
	w.a.ask("PUT", "/v1/jobs/a", shown, write).want(400, why)
	w.a.ask("POST", "/v1/jobs:apply", "["+shown+"]", write).want(400, why)
	w.a.ask("POST", "/v1/jobs:plan", "["+shown+"]", write).want(400, why)
	w.a.ask("POST", "/v1/jobs:plan", "["+shown+"]", read).want(200, "apply refuses [redacted]")
	restoreFile(w.a, "file", "["+shown+"]", write).want(200, why)
	w.a.ask("PUT", "/v1/jobs/a", w.a.ask("GET", "/v1/jobs/a", "", write).body, write).want(201, hidden)
}

// A caller that cannot see a secret cannot test guesses against it.
func TestSecretsCannotBeGuessed(t *testing.T) {
	w := newWorld(t, withTokens)
	read, write := "Authorization: Bearer "+secret+"read", "Authorization: Bearer "+secret+"write"
	w.a.ask("POST", "/v1/jobs", secretive, write).want(201, "")
	plan := func(definition, token string) api.Change {
		return as[api.Plan](w.a.ask("POST", "/v1/jobs:plan", "["+definition+"]", token).want(200, "")).Changes[0]
	}
	guess := strings.ReplaceAll(secretive, hidden, "guessed")
	right, wrong := plan(secretive, read), plan(guess, read)
	if diff := cmp.Diff(right, wrong); diff != "" {
		t.Errorf("a right guess gets a different response than a wrong one: %s", diff)
	}
	if len(wrong.Warnings) == 0 || !strings.Contains(strings.Join(wrong.Warnings, "\n"), "are not compared") {
		t.Errorf("the plan does not say what it leaves out: %q", wrong.Warnings)
	}
	if got := plan(guess, write); got.Action != api.ActionUpdate {
		t.Errorf("a caller with the role write gets %+v", got)
	}
	if got := plan(strings.Replace(secretive, `"team":"x"`, `"team":"y"`, 1), read); got.Action != api.ActionUpdate {
		t.Errorf("values that are not secret are not compared: %+v", got)
	}
	filter := "/v1/jobs?" + url.QueryEscape("metadata[api_key]") + "=" + hidden
	w.a.ask("GET", filter, "", read).want(403, `"api_key" may be a secret`)
	w.a.ask("GET", filter, "", write).want(200, `"name":"a"`)
}

// This password looks like any other argument.
func TestReadersSeeOnlyHarmlessArguments(t *testing.T) {
	w := newWorld(t, withTokens)
	job := func(password string) string {
		return `{"name":"a","schedule":"@manually","env":{"PASSWORD":"` + password + `"},` +
			`"command":"mytool --all ` + password + `"}`
	}
	const shown = "mytool --all " + option.Redacted
	w.a.ask("POST", "/v1/jobs", job("swordfish"), with("write")).want(201, "")
	for _, path := range []string{
		"/v1/jobs", "/v1/jobs/a", "/v1/jobs?fields=name,command", "/v1/jobs/a/versions", "/v1/jobs/a/definition",
		"/v1/jobs/a/definition?keys=orrery",
	} {
		if r := w.b.ask("GET", path, "", with("read")).want(200, shown); strings.Contains(r.body, "swordfish") {
			t.Errorf("%s shows %s", path, r.body)
		}
		w.b.ask("GET", path, "", with("write")).want(200, "swordfish")
	}
	w.a.ask("GET", "/v1/jobs/a/definition", "", with("read")).want(200, "# Your token may not write jobs")
	w.a.ask("GET", "/v1/jobs?fields=name&search=sword", "", with("read")).want(200, "[]")
	w.a.ask("GET", "/v1/jobs?fields=name&search=mytool", "", with("read")).want(200, `"a"`)
	w.a.ask("POST", "/v1/jobs", job(option.Redacted), with("write")).want(400, "instead of a secret")
	r := w.a.ask("POST", "/v1/jobs:plan", job("other"), with("read")).want(200, `"action":"update"`)
	if strings.Contains(r.body, "swordfish") {
		t.Errorf("a plan shows %s", r.body)
	}
	w.a.ask("POST", "/v1/jobs:plan", job("other"), with("write")).want(200, "swordfish")
}
