package orrerytest

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/localagent"
)

// The local agent's address, scheme and certificate come from its configuration.
func TestLocalAgentIsFound(t *testing.T) {
	agent := newFakeAgent(t)
	secure := httptest.NewTLSServer(agent.server.Config.Handler)
	t.Cleanup(secure.Close)
	cert := filepath.Join(t.TempDir(), "cert.pem")
	err := os.WriteFile(cert, pem.EncodeToMemory(&pem.Block{
		Type:  "CERTIFICATE",
		Bytes: secure.Certificate().Raw,
	}), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("ORRERY_ADDR", "")
	t.Setenv("HOME", t.TempDir())
	t.Setenv("ORRERY_DATA_DIR", t.TempDir())
	for name, c := range map[string]struct{ url, cert string }{
		"plain": {agent.server.URL, ""},
		"TLS":   {secure.URL, cert},
	} {
		_, address, _ := strings.Cut(c.url, "://")
		t.Setenv("ORRERY_HTTP_ADDR", address)
		t.Setenv("ORRERY_TLS_HTTP_CERT_FILE", c.cert)
		for _, command := range []string{"health", "health --live", "job list"} {
			if _, stderr, code := run(t, "", strings.Fields(command)...); code != 0 {
				t.Errorf("%s, %s: exit code %d, %s", name, command, code, stderr)
			}
		}
	}
	t.Setenv("ORRERY_HTTP_ADDR", "")
	t.Setenv("ORRERY_TLS_HTTP_CERT_FILE", "")
	localagent.URLWriter(os.Getenv("ORRERY_DATA_DIR"))(secure.URL) // as if the address came from flags
	if _, stderr, code := run(t, "", "health"); code != 0 {
		t.Errorf("address from flags: exit code %d, %s", code, stderr)
	}
}

// health retries for --patience, and prints why the check fails.
func TestHealthRetries(t *testing.T) {
	asked := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked++
		if r.URL.Path == "/health/ready" && asked%3 != 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
			w.Write([]byte(`{"status":"unhealthy","reason":"no leader is known"}`))
			return
		}
		w.Write([]byte(`{"status":"healthy"}`))
	}))
	defer server.Close()
	out, _, code := run(t, "", "health", "--addr", server.URL, "--patience", "1m")
	if code != 0 || out != "healthy\n" || asked != 3 {
		t.Errorf("exit code %d, %q after %d requests", code, out, asked)
	}
	if _, stderr, code := run(t, "", "health", "--addr", server.URL); code != exit.Unavailable ||
		stderr != "orrery: no leader is known\n" || asked != 4 {
		t.Errorf("exit code %d, %q after %d requests, want one more", code, stderr, asked)
	}
	if _, _, code := run(t, "", "health", "--live", "--addr", server.URL); code != 0 {
		t.Errorf("--live: exit code %d", code)
	}
}
