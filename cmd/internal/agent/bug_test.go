package agent_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
)

// A bug in a command only fails that command. Its client gets an error, and the agent's status reports
// it.
func TestPanicInCommandSparesAgent(t *testing.T) {
	t.Parallel()
	j := newObserver()
	j.knobs = []string{"apply-panics"}
	r := startWith(t, agent.Options{Config: devConfig(t), Simulation: j})
	r.must("POST", "/v1/jobs", shell("faulty", "@manually", "true"))
	r.must("POST", "/v1/jobs", shell("sound", "@every 1s", "true"))
	code, body := r.ask("POST", "/v1/jobs/faulty/run", nil)
	if code != http.StatusInternalServerError || !strings.Contains(body, "had no effect") {
		t.Errorf("the client is answered %d: %s", code, body)
	}
	r.until("runs of the other job", func() bool { return len(r.executions("sound")) > 1 })
	if _, page := r.ask("GET", "/metrics", nil); !strings.Contains(page, "\norrery_commands_panicked_total 1\n") {
		t.Error("it is not counted")
	}
	_, status := r.ask("GET", "/v1/status", nil)
	if !strings.Contains(status, "a bug in this release") || !strings.Contains(status, "job faulty") {
		t.Errorf("the status does not say so: %s", status)
	}
	r.stopCleanly()
}
