package orrerytest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// The write fails here, so a caution can only have been printed before it.
func TestApplyShowsCautionsFirst(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/jobs:plan" {
			http.Error(w, "refused", http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(api.Plan{
			Changes: []api.Change{{Name: "a", Action: api.ActionUpdate, Cautions: []string{"it deletes"}}},
		})
	}))
	defer server.Close()
	for field, want := range map[string]bool{
		"history: 0":                   true,
		"expires_at: 2100-01-01T08:00": false,
		"history: 5":                   true,
		"owner: anna":                  false,
	} {
		_, stderr, _ := run(
			t, "name: a\nschedule: '@daily'\ncommand: x\n"+field, "job", "apply", "-f", "-", "--addr", server.URL,
		)
		if strings.HasPrefix(stderr, "about to change job a: it deletes\n") != want ||
			!strings.Contains(stderr, "refused") {
			t.Errorf("%s: %s", field, stderr)
		}
	}
}

func TestValidateNamesVariablesThatJobsDoNotInherit(t *testing.T) {
	const job = "name: a\nschedule: '@daily'\ncommand: $JAVA_HOME/bin/java $HOME $AWS_REGION\n"
	_, stderr, code := run(t, job, "job", "validate", "-f", "-", "--job-env", "AWS_*")
	if code != 0 || !strings.Contains(stderr, "job a: uses $JAVA_HOME, which jobs do not inherit") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}
