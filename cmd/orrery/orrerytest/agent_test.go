package orrerytest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// The agent reads secrets from the environment, but its child processes do not inherit them.
func TestAgentUnsetsSecretVariables(t *testing.T) {
	for _, name := range []string{"ORRERY_ENCRYPT", "ORRERY_API_TOKEN", "ORRERY_TOKEN"} {
		t.Setenv(name, "x")
	}
	t.Setenv("GOGC", "400") // otherwise the agent paces the garbage collector, and slows all later tests
	_, stderr, code := run(t, "", "agent", "--config", "/dev/null")
	if code != exit.Usage || !strings.Contains(stderr, "(ORRERY_ENCRYPT)") {
		t.Errorf("%d: %s", code, stderr)
	}
	for _, name := range []string{"ORRERY_ENCRYPT", "ORRERY_API_TOKEN", "ORRERY_TOKEN"} {
		if value, there := os.LookupEnv(name); there {
			t.Errorf("%s=%s", name, value)
		}
	}
}

func TestATokenIsAddedToAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tokens")
	for _, name := range []string{"ops", "ci"} {
		if _, stderr, code := run(t, "", "token", "create", name, "--role", "read", "--file", file); code != exit.OK {
			t.Fatal(stderr)
		}
		text, _ := os.ReadFile(file)
		if err := os.WriteFile(file, []byte(strings.TrimSpace(string(text))), 0o600); err != nil {
			// As some editors save it.
			t.Fatal(err)
		}
	}
	tokens, err := (config.Config{APITokenFile: file}).Tokens()
	if err != nil || len(tokens) != 2 || !strings.HasPrefix(tokens[1], "ci:read:") {
		t.Errorf("%q, %v", tokens, err)
	}
}
