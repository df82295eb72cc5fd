package orrerytest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// A job that is refused does not keep the others from being repeated.
func TestRerunEarlyOfAllJobs(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/jobs", func(w http.ResponseWriter, r *http.Request) {
		if status := r.URL.Query().Get("status"); status != "early" {
			t.Errorf("it lists the jobs with the status %q", status)
		}
		_ = json.NewEncoder(w).Encode([]api.Job{{Name: "gone"}, {Name: "billing"}})
	})
	mux.HandleFunc("POST /v1/jobs/billing/rerun-early", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.Rerun{Job: "billing", Backfill: "7", Next: noon})
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	t.Setenv("ORRERY_ADDR", server.URL)

	stdout, stderr, code := run(t, "", "job", "rerun-early", "--all")
	want := "billing is next due at 2027-01-31T12:00:00Z; backfill 7 repeats the due times that have passed\n"
	if code == exit.OK || stdout != want {
		t.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
	}
	for _, args := range [][]string{nil, {"billing", "--all"}} {
		_, stderr, code := run(t, "", append([]string{"job", "rerun-early"}, args...)...)
		if code != exit.Usage || !strings.Contains(stderr, "or --all") {
			t.Errorf("%q: exit code %d: %s", args, code, stderr)
		}
	}
}
