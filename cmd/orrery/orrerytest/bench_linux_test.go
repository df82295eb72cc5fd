package orrerytest

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// Flags are checked before any request is sent.
func TestBenchFlagErrors(t *testing.T) {
	file := filepath.Join(t.TempDir(), "former")
	if err := os.WriteFile(file, []byte(`{"measurement": "writes"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	agent := newFakeAgent(t)
	for flags, want := range map[string]string{
		"chaos --addr " + agent.server.URL:                                         "--kill",
		"chaos --addr " + agent.server.URL + " --kill {{.Member}}":                 "heal: missing",
		"chaos --addr " + agent.server.URL + " --kill x --heal {{.Member}}":        "expected {{.Member}}",
		"chaos --addr " + agent.server.URL + " --containers x{{.Member}} --heal x": "cannot be combined with --kill, --pause",
		"chaos --kill {{.Member}}":                                                 "need --addr",
		"chaos --for 10m":                                                          "--duration",
		"chaos --every 1s --for 1s --duration 2s --rate 1000 --compare " + file:    "earlier orrery bench chaos",
		"chaos --rate 1001":                                                        "expected 1 to 1000",
		"chaos --every 1ms":                                                        "expected at least 1s each",
		"chaos --rate 0":                                                           "expected 1 to 1000",
		"chaos --compare " + file:                                                  "earlier orrery bench chaos",
		"chaos -o yaml":                                                            `--output "yaml": expected table or json`,
		"chaos --set x":                                                            `--set "x": expected key=value`,
		"speed":                                                                    `measurement "speed": expected one of writes, executions`,
		"failover --addr " + agent.server.URL:                                      "cannot be combined with --addr",
		"writes --set x":                                                           `--set "x": expected key=value`,
		"writes -o yaml":                                                           `--output "yaml": expected table or json`,
		"writes --clients 0":                                                       "expected at least 1 for --servers, --clients and --kills",
		"scale --jobs 1000001":                                                     "expected at most 1000000",
		"scale --program " + file:                                                  "expected the path of an orrery program",
		"writes --program x --addr " + agent.server.URL:                            "cannot be combined with --addr",
		"burst --call post":                                                        "expected http-get, https-post, keep-alive-post or h2-post",
		"burst shell --call h2-post":                                               "shell makes no calls",
		"executions --call https-post --addr " + agent.server.URL:                  "trust its certificate",
		"writes --rounds 0":                                                        "--rounds 0: expected at least 1",
		"writes --beside " + file:                                                  "--beside: expected the path",
		"writes --beside x --addr " + agent.server.URL:                             "--beside is for the members",
		"executions --rate 0":                                                      "expected numbers from 1",
	} {
		_, stderr, code := run(t, "", append([]string{"bench"}, strings.Fields(flags)...)...)
		if code != exit.Usage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d, %s; want %d and %q", flags, code, stderr, exit.Usage, want)
		}
	}
}

// A dry run changes nothing, and an interrupted run shows its partial results.
func TestBenchOfARunningCluster(t *testing.T) {
	members := []api.Member{}
	for _, name := range []string{"one", "two", "three"} {
		members = append(members, api.Member{Name: name, Status: api.MemberAlive, Server: true, Incarnation: 1})
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/members", func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(members)
	})
	mux.HandleFunc("GET /v1/leader", func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(members[0])
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	host := strings.TrimPrefix(server.URL, "http://") + "/"
	stdout, stderr, code := run(
		t, "", "bench", "chaos", "--addr", host, "--kill", "x {{.Member}}", "--heal",
		"y {{.Member}}", "--members", "two", "--dry-run",
	)
	if code != exit.OK || stdout != "" || !strings.Contains(stderr, "one of two at a time is broken for 10s") ||
		!strings.Contains(stderr, "x two") {
		t.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
	}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for format, want := range map[string]string{"json": `"measurement": "writes"`, "table": "interrupted"} {
		var out, stderr strings.Builder
		code := runWith(
			stopped, []string{"bench", "writes", "--addr", host, "-o", format}, strings.NewReader(""), &out, &stderr,
		)
		if code != exit.OK || !strings.Contains(out.String(), want) ||
			!strings.Contains(stderr.String(), "writing jobs 0 to 1000 with 32 clients\n") {
			t.Errorf("%s: exit code %d:\n%s%s", format, code, &out, &stderr)
		}
	}
}
