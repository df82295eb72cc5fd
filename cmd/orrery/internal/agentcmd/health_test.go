//go:build !wasip1

package agentcmd

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/localagent"
)

func TestHealthOnAWorker(t *testing.T) {
	dir := t.TempDir()
	localagent.URLWriter(dir)("")
	local := localagent.Find([]string{"ORRERY_DATA_DIR=" + dir})
	c, err := client.New(local)
	if err != nil || local.Socket == "" {
		t.Fatalf("%+v, %v", local, err)
	}
	serve := healthServer(t.Context(), dir, slog.New(slog.DiscardHandler))
	serve(func() api.Health { return api.Health{Status: "unhealthy", Reason: "no link"} })
	if _, err := c.Live(t.Context()); err != nil {
		t.Errorf("liveness without a link: %v", err)
	}
	if _, err := c.Ready(t.Context()); !strings.Contains(fmt.Sprint(err), "no link") {
		t.Errorf("readiness without a link: %v", err)
	}
	serve(func() api.Health { return api.Health{Status: "healthy"} })
	if _, err := c.Ready(t.Context()); err != nil {
		t.Errorf("readiness of the next incarnation: %v", err)
	}
	if _, err := c.Members(t.Context()); !strings.Contains(fmt.Sprint(err), "--addr") {
		t.Errorf("another command: %v", err)
	}
}
