package agent_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// A member keeps its name under another host name, also with data from a release that did not store
// it, and refuses a different name.
func TestNameBelongsToData(t *testing.T) {
	t.Parallel()
	for name, old := range map[string]bool{"this release": false, "a release without notes": true} {
		t.Run(name, func(t *testing.T) {
			cfg := persistentConfig(t, "--node-name", "old-container")
			r := start(t, cfg)
			r.must("POST", "/v1/jobs", shell("job", "@manually", "true"))
			r.stopCleanly()
			if old {
				if err := os.Remove(filepath.Join(cfg.DataDir, "member.json")); err != nil {
					t.Fatal(err)
				}
			}
			cfg.NodeName = "" // the host's, which is another one
			r = start(t, cfg)
			if text := r.must("GET", "/v1/leader", nil); !strings.Contains(text, "old-container") {
				t.Errorf("the leader is %s", text)
			}
			r.must("GET", "/v1/jobs/job", nil)
			r.stopCleanly()

			cfg.NodeName = "other"
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			err := agent.Run(ctx, agent.Options{Config: cfg, Version: "test", Log: slog.New(slog.DiscardHandler)})
			if err == nil ||
				!strings.Contains(err.Error(), `"other"`) ||
				!strings.Contains(err.Error(), `"old-container"`) ||
				!strings.Contains(err.Error(), "expected that name") {
				t.Errorf("under a name that is not that of the data: %v", err)
			}
		})
	}
}

// A member that has left may rejoin under another name, unless it is the only server in its log.
func TestRejoinUnderAnotherName_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	one, two := persistentConfig(t), persistentConfig(t, "--node-name", "n2")
	two.Server = false
	two.BootstrapExpect = 0
	two.RetryJoin = []string{one.BindAddr}
	server, other := start(t, one), start(t, two)
	other.must("POST", "/v1/leave?now", nil)
	if err := other.awaitExit(); err != nil {
		t.Fatal(err)
	}
	server.until("word that it has left", func() bool {
		return strings.Contains(server.must("GET", "/v1/members", nil), `"statusText":"left"`)
	})
	if page := server.must("GET", "/metrics", nil); strings.Contains(page, `orrery_member_failed{member="n2"}`) {
		t.Error("there are metrics of a member that has left")
	}
	two.NodeName = "n3"
	other = begin(t, agent.Options{Config: two})
	other.opens()
	other.must("POST", "/v1/join", nil)
	other.answers()
	server.until("new name", func() bool {
		return strings.Contains(server.must("GET", "/v1/members", nil), `"Name":"n3"`)
	})
	other.stopCleanly()

	server.must("POST", "/v1/leave?now", nil)
	if err := server.awaitExit(); err != nil {
		t.Fatal(err)
	}
	one.NodeName = "n4"
	server = begin(t, agent.Options{Config: one})
	server.opens()
	server.must("POST", "/v1/join", nil)
	if err := server.awaitExit(); err == nil || !strings.Contains(err.Error(), `has only one server, "n1"`) {
		t.Errorf("it ended with %v", err)
	}
}
