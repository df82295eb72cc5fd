package orrerytest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// Env files may leave quotes and Windows line endings in a value.
func TestVariablesAreUnquoted(t *testing.T) {
	var asked string
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = r.Header.Get("Authorization")
		_, _ = w.Write([]byte("[]"))
	}))
	defer agent.Close()
	t.Setenv("ORRERY_ADDR", `"`+agent.URL+`"`+"\r")
	t.Setenv("ORRERY_TOKEN", "'secret'\r")
	if _, stderr, code := run(t, "", "job", "list"); code != exit.OK || asked != "Bearer secret" {
		t.Errorf("exit code %d, %s; it showed %q", code, stderr, asked)
	}
}

// The first failure is reported immediately, and the final error has a hint.
func TestWithoutAnAgent(t *testing.T) {
	gone := "http://" + networktest.Address(t)
	_, stderr, code := run(t, "", "job", "list", "--addr", gone, "--patience", "300ms")
	nobody := "no agent answers at " + gone + ": connection refused"
	want := "retrying for up to 300ms: " + nobody + "\norrery: " + nobody + ": start one, or set --addr\n"
	if code != exit.Unavailable || stderr != want {
		t.Errorf("exit code %d, %q, want %q", code, stderr, want)
	}
}

func TestWithoutAToken(t *testing.T) {
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "not let in: "+r.Header.Get("Authorization"), http.StatusUnauthorized)
	}))
	defer agent.Close()
	t.Setenv("ORRERY_TOKEN", "")
	for _, c := range []struct{ ci, token, want string }{
		{want: agent.URL + " requires an API token: run orrery login, or set ORRERY_TOKEN or --token. " +
			"A member without api-token has one in the file admin-token of its data-dir, which sudo orrery finds there"},
		{
			ci: "true",
			want: agent.URL +
				" requires an API token: set ORRERY_TOKEN or, if a scope lists this CI pipeline, ORRERY_ID_TOKEN",
		},
		{token: "wrong", want: "not let in: Bearer wrong"},
	} {
		t.Setenv("CI", c.ci)
		_, stderr, code := run(t, "", "job", "list", "--addr", agent.URL, "--token", c.token)
		if code != exit.Denied || stderr != "orrery: "+c.want+"\n" {
			t.Errorf("%+v: exit code %d, %q", c, code, stderr)
		}
	}
}

func TestATokenCrossesNoNetworkInPlainText(t *testing.T) {
	t.Setenv("ORRERY_PLAIN_HTTP", "")
	for _, address := range []string{"http://orrery.invalid:8080", "orrery.invalid:8080"} {
		if _, stderr, code := run(t, "", "job", "list", "--addr", address, "--token", "x"); code != exit.Usage || !strings.Contains(stderr, "--plain-http") {
			t.Errorf("%s: exit code %d, %q", address, code, stderr)
		}
	}
}
