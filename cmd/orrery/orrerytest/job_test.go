package orrerytest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// The server's description of the schedule and its warnings precede the due times.
func TestJobNextDescribesTheSchedule(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/jobs/odd", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.Job{
			Name:         "odd",
			Schedule:     "*/45 * * * *",
			Timezone:     "Europe/Berlin",
			ScheduleText: "as the server says",
		})
	})
	mux.HandleFunc("GET /v1/jobs/odd/next", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode([]api.Occurrence{{Due: noon}})
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	t.Setenv("ORRERY_ADDR", server.URL)
	stdout, stderr, code := run(t, "", "job", "next", "odd")
	if code != 0 || !strings.Contains(stdout, "2027-01-31 12:00:00Z") || strings.Contains(stdout, "server") {
		t.Errorf("exit code %d:\n%s", code, stdout)
	}
	lines := strings.Split(stderr, "\n")
	if lines[0] != "as the server says" || !strings.Contains(lines[1], "write \"@every 45m\"") {
		t.Errorf("said:\n%s", stderr)
	}
}
