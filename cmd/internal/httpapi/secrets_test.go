package httpapi_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
)

const sealedValue = "hunter2-and-more"

func withVault(o *httpapi.Options) { o.Vault = vault.New(bytes.Repeat([]byte{7}, 32)) }

// referring is a job that hangs, with a secret in its environment.
func referring(name, to string) string {
	return strings.Replace(jobJSON(name, "hang"), `"command"`, `"env":"PASSWORD=secret://`+to+`","command"`, 1)
}

// Only the member that runs a job gets its secret, and only sealed.
func TestSecretsAreNeverReturned(t *testing.T) {
	log := &witness.Log{}
	w := raisedWorld(t, withTokens, withVault, func(o *httpapi.Options) {
		o.Log = slog.New(slog.NewTextHandler(log, nil))
	})
	write := with("write")
	r := w.a.ask("POST", "/v1/jobs", referring("a", "db"), write).want(201, "")
	if !strings.Contains(strings.Join(r.header["Warning"], "\n"), "orrery secret set db") {
		t.Errorf("no warning about the missing secret: %v", r.header)
	}
	result := []reply{
		w.b.ask("PUT", "/v1/secrets/db", `{"value":"`+sealedValue+`"}`, write).want(200, "db is set"),
		w.a.ask("PUT", "/v1/secrets/db", `{"value":"`+sealedValue+`","admin":"x"}`, write).want(400, "expected"),
		w.a.ask("PUT", "/v1/secrets/db", sealedValue, write).want(400, "expected"),
		w.a.ask("GET", "/v1/secrets", "", write).want(200, `"jobs":["a"],"job_count":1`),
		w.a.ask("GET", "/v1/jobs", "", write).want(200, "secret://db"),
		w.a.ask("GET", "/v1/audit", "", with("admin")).want(200, `"about":"db"`),
		w.a.ask("POST", "/v1/jobs", referring("b", "db"), write).want(201, ""),
	}
	for _, r := range result {
		if strings.Contains(r.body, sealedValue) || len(r.header["Warning"]) > 0 {
			t.Errorf("the secret is in the response: %s %v", r.body, r.header)
		}
	}
	if strings.Contains(log.String(), sealedValue) {
		t.Error("it is logged")
	}
	sealed := w.running(w.a.ask("POST", "/v1/jobs/a/run", "", write).want(200, "").header.Get("X-Orrery-Execution")).
		GetSecrets()["db"]
	value, err := vault.New(bytes.Repeat([]byte{7}, 32)).Open("db", sealed)
	if err != nil || value != sealedValue || bytes.Contains(sealed, []byte(sealedValue)) {
		t.Errorf("it got %q: %q, %v", sealed, value, err)
	}
	w.a.ask("DELETE", "/v1/secrets/db", "", write).want(409, "a, b")
	w.a.ask("DELETE", "/v1/secrets/db?force", "", write).want(200, "db is removed")
	w.a.ask("DELETE", "/v1/secrets/db?force", "", write).want(404, "")
	if all := as[[]api.Secret](w.a.ask("GET", "/v1/secrets", "", write).want(200, "")); len(all) != 0 {
		t.Errorf("there are %v", all)
	}
}

// Access to a secret follows from the scope with which a job is written.
func TestSecretScopes(t *testing.T) {
	w := raisedWorld(t, withTokens, withVault)
	write, admin := with("write"), with("admin")
	w.a.ask("PUT", "/v1/secrets/root", `{"value":"x-long-enough","admin":true}`, write).want(403, "needs the role admin")
	w.a.ask("PUT", "/v1/secrets/root", `{"value":"x-long-enough","admin":true}`, admin).want(200, "")
	w.a.ask("PUT", "/v1/secrets/root", `{"value":"y-long-enough"}`, write).want(403, "needs the role admin")
	w.a.ask("DELETE", "/v1/secrets/root?force", "", write).want(403, "needs the role admin")
	w.a.ask("PUT", "/v1/secrets/mine", `{"value":"x-long-enough"}`, write).want(200, "") // regardless of other secrets
	w.a.ask("POST", "/v1/jobs", referring("a", "root"), write).want(400, "admins")
	w.a.ask("POST", "/v1/jobs", referring("a", "root"), admin).want(201, "")
	list := "[" + jobJSON("b", "true") + "," + referring("c", "root") + "]"
	for _, path := range []string{"/v1/jobs:plan", "/v1/jobs:apply"} {
		w.a.ask("POST", path, list, write).want(400, `job "c": secret "root" is reserved for jobs written by admins`)
		w.a.ask("POST", path, list, admin).want(200, "")
	}
	w.a.ask("POST", "/v1/jobs:plan", list, with("read")).want(200, "") // it may be for an admin
	for _, token := range []string{"read", "run"} {
		w.a.ask("GET", "/v1/secrets", "", with(token)).want(403, "")
		w.a.ask("PUT", "/v1/secrets/mine", `{"value":"x-long-enough"}`, with(token)).want(403, "")
	}
}

func TestInvalidSecrets(t *testing.T) {
	w := raisedWorld(t, withVault)
	w.a.ask("PUT", "/v1/secrets/pin", `{"value":"12345"}`).want(400, "too short to be masked")
	w.a.ask("PUT", "/v1/secrets/pin", `{"value":"12345","short":true}`).want(200, "")
	w.a.ask("PUT", "/v1/secrets/a%20b", `{"value":"x-long-enough"}`).want(400, "letters")
	w.a.ask("PUT", "/v1/secrets/a", `{}`).want(400, "expected")
	w.a.ask("PUT", "/v1/secrets/a", `{"value":"`+strings.Repeat("x", 64<<10+1)+`"}`).want(400, "at most 65536")
	w.a.ask("PUT", "/v1/secrets/a", `{"value":"`+strings.Repeat("x", 64<<10)+`"}`).want(200, "")
}

func TestSecretsNeedAClusterKey(t *testing.T) {
	w := newWorld(t)
	w.a.ask("PUT", "/v1/secrets/a", `{"value":"x-long-enough"}`).want(400, "orrery keygen")
}
