package agent_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
)

// asInstalled starts a server with secrets and no token, and returns it with the header for the token in its file.
func asInstalled(t *testing.T, cfg config.Config, secrets ...string) (*running, string) {
	t.Helper()
	cfg.Dev, cfg.BootstrapExpect, cfg.Encrypt = false, 1, strings.Join(secrets, "\n")
	header := "Authorization: Bearer " + cfg.AdminToken()
	r := startWith(t, agent.Options{Config: cfg}, header)
	saved, err := os.ReadFile(filepath.Join(cfg.DataDir, config.AdminTokenFile))
	if err != nil || header != "Authorization: Bearer "+strings.TrimSpace(string(saved)) {
		t.Fatalf("the file has %q: %v", saved, err)
	}
	return r, header
}

func TestBeingOnTheMachineGivesNoRights(t *testing.T) {
	t.Parallel()
	cfg := devConfig(t)
	r, admin := asInstalled(t, cfg, clusterKey(1))
	if code, text := r.ask("GET", "/v1/jobs", nil); code != http.StatusUnauthorized {
		t.Errorf("without a token: %d %s", code, text)
	}
	if mode := succeed(os.Stat(filepath.Join(cfg.DataDir, config.AdminTokenFile))).Mode(); mode != 0o600 {
		t.Errorf("the token's file has the mode %s", mode)
	}
	r.until("a warning of the jobs' user", func() bool {
		_, text := r.ask("GET", "/v1/status", nil, admin)
		return strings.Contains(text, "whose jobs run as the agent's user")
	})
}

func TestSecretsSurviveAChangeOfTheClustersSecret(t *testing.T) {
	t.Parallel()
	cfg, out := devConfig(t), filepath.Join(t.TempDir(), "out")
	r, admin := asInstalled(t, cfg, clusterKey(1))
	must := func(method, path string, body any) (text string) {
		t.Helper()
		r.until("answer to "+path, func() bool {
			var code int
			code, text = r.ask(method, path, body, admin)
			return code < http.StatusMultipleChoices
		})
		return text
	}
	usesSecret := func() {
		t.Helper()
		_ = os.Remove(out)
		must("POST", "/v1/jobs/login/run?wait=1m", nil)
		if got, err := os.ReadFile(out); string(got) != "hunter2\n" {
			t.Fatalf("the job got %q: %v", got, err)
		}
	}
	must("PUT", "/v1/secrets/db", map[string]string{"value": "hunter2"})
	must("PUT", "/v1/jobs/login", map[string]any{"schedule": "@manually", "command": "echo $P >" + out, "env": "P=secret://db"})
	before := must("GET", "/v1/secrets", nil)

	r.stopCleanly()
	r, admin = asInstalled(t, cfg, clusterKey(2), clusterKey(1))
	usesSecret()
	r.until("the leader to seal it again", func() bool { return !strings.Contains(must("GET", "/v1/status", nil), "the former key") })

	r.stopCleanly()
	r, admin = asInstalled(t, cfg, clusterKey(2))
	usesSecret()
	if after := must("GET", "/v1/secrets", nil); after != before {
		t.Errorf("the secret was %s, and is %s", before, after)
	}
}
