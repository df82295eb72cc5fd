package httpapi_test

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestStatusNamesOldClientsThatFail(t *testing.T) {
	const old, accept = "User-Agent: orrery", "Accept: application/octet-stream, application/problem+json"
	w := newWorld(t)
	named := func(m *member, headers ...string) string {
		warnings := strings.Join(as[api.Status](m.ask("GET", "/v1/status", "", headers...)).Warnings, "\n")
		_, after, _ := strings.Cut(warnings, "old client ")
		return after
	}
	w.a.ask("GET", "/v1/jobs/none", "", old).want(404, "")
	w.a.ask("POST", "/v1/jobs", `{"name":"a b"}`, old).want(400, "")
	w.a.ask("GET", "/v1/snapshot", "", old).want(200, "the state") // a program with the Go client
	w.a.ask("GET", "/v1/snapshot", "", "User-Agent: orrery/1.1.9", accept).want(200, "the state")
	if got := named(w.a); got != "" {
		t.Fatalf("an ordinary answer counts as a failure: %s", got)
	}

	// This backend's is no snapshot, and cannot be converted.
	w.b.ask("GET", "/v1/snapshot", "", old, accept).want(400, "")
	for _, m := range []*member{w.a, w.b} {
		got := named(m)
		if !strings.Contains(got, "(release 1.1.0 or earlier, address 127.0.0.1)") ||
			!strings.Contains(got, "GET /v1/snapshot failed") ||
			strings.Contains(got, "\nold") {
			t.Errorf("%s says %q, want the client once", m.name, got)
		}
	}
	if got := named(w.b, "X-Orrery-Read-Only: true"); got != "" {
		t.Errorf("a caller who is no admin sees %s", got)
	}
	w.a.ask("GET", "/v1/snapshot", "", "User-Agent: orrery/1.2.0", accept).want(200, "the state")
	if got := named(w.b); got != "" {
		t.Errorf("after its upgrade and a success: %s", got)
	}
}

func TestSnapshotsStayAsTheyAreWhileARollBackIsPossible(t *testing.T) {
	w := newWorldOf(t, 7)
	w.b.ask(
		"GET", "/v1/snapshot", "", "User-Agent: orrery", "Accept: application/octet-stream, application/problem+json",
	).want(200, "the state")
	w.b.ask("GET", "/v1/status", "").want(200, "may have failed: 1.0.0 discards the snapshot")
}
