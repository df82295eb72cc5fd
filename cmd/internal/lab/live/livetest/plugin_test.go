//go:build linux

package livetest

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// A job whose executor is a plugin runs on the member that has it.
func TestAMemberOffersItsPlugins_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	folder := t.TempDir()
	program := filepath.Join(folder, "orrery-executor-greet")
	said, err := exec.Command(
		"go", "build", "-o", program, "github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin/example",
	).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	c := newCluster(t, live.Options{
		Servers: 1,
		Agents:  2,
		Own:     map[string]map[string]any{"m3": {"plugin-dir": folder}},
	})
	c.up()
	c.put(api.Job{
		Name:           "morning",
		Schedule:       "@manually",
		Executor:       "greet",
		ExecutorConfig: map[string]string{"name": "Ada"},
	})
	c.run("morning")
	x := c.ended("morning")
	if x.State != "succeeded" ||
		!slices.ContainsFunc(x.Attempts, func(a api.Attempt) bool { return a.NodeName == "m3" }) {
		t.Errorf("it ended as %s: %+v", x.State, x.Attempts)
	}
}
