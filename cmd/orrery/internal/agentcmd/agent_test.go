//go:build !wasip1

package agentcmd

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/clitest"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// patience only ends a test that hangs.
const patience = 10 * time.Minute

// The level can change at run time.
func TestLogFormatAndLevel(t *testing.T) {
	for format, want := range map[string]string{
		"json": `"level":"DEBUG","msg":"third"}`,
		"text": "level=DEBUG msg=third",
	} {
		var out strings.Builder
		level := new(slog.LevelVar)
		log := newLog(&out, format, level)
		log.Info("first")
		log.Debug("second")
		level.Set(slog.LevelDebug)
		log.Debug("third")
		got := out.String()
		if strings.Count(got, "\n") != 2 || strings.Contains(got, "second") || !strings.HasSuffix(got, want+"\n") {
			t.Errorf("%s: %s", format, got)
		}
	}
}

// The agent has left its cluster, so it needs no supervisor.
func TestReloadReportsTheOutcome(t *testing.T) {
	dir, err := os.MkdirTemp("", "reload") // socket paths must be short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, stderr, code := clitest.Run(t, ReloadCommand(), "", "reload", "--data-dir", dir, "--patience", "0s")
	if code != exit.Unavailable || !strings.Contains(stderr, "cannot reach the agent") {
		t.Errorf("without an agent: %d, %s", code, stderr)
	}

	good := "insecure: true\nhttp-addr: 127.0.0.1:0\ndata-dir: " + dir + "\n"
	write("member.json", `{"name": "n1", "left": "2026-01-01T00:00:00Z"}`)
	write("orrery.yml", good)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		ended <- runAgent(ctx, usage.Release(""), func() (config.Config, []string, error) {
			return config.Load(config.Source{Folders: []string{dir}})
		}, io.Discard)
	}()
	reload := func(want int, says string) {
		t.Helper()
		stdout, stderr, code := clitest.Run(t, ReloadCommand(), "", "reload", "--data-dir", dir, "--patience", "2m")
		if code != want || !strings.Contains(stdout+stderr, says) {
			t.Errorf("exit code %d: %s%s; want %d and %q", code, stdout, stderr, want, says)
		}
	}
	reload(exit.OK, "reloaded")
	write("orrery.yml", good+"log-level: loud\n")
	reload(exit.Usage, "orrery.yml:4:12")
	write("orrery.yml", good+"log-level: debug\n")
	reload(exit.OK, "changed: log-level")
	stop()
	if <-ended != nil {
		t.Error("the agent failed")
	}
}

// An early SIGHUP neither kills the agent nor gets lost. The agent has left its cluster, so it runs no jobs.
func TestSIGHUPDuringStartup(t *testing.T) {
	CatchHangups(t.Context()) // otherwise a bug in the agent would let the signal kill the test
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	dir, loaded := t.TempDir(), 0
	err := os.WriteFile(
		filepath.Join(dir, "member.json"),
		[]byte(`{"name": "n1", "left": "2026-01-01T00:00:00Z"}`),
		0o600,
	)
	if err != nil {
		t.Fatal(err)
	}
	load := func() (config.Config, []string, error) {
		loaded++
		if loaded == 1 {
			if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
				t.Error(err)
			}
		} else {
			stop()
		}
		return config.Config{DataDir: dir, NodeName: "n1", HTTPAddr: "127.0.0.1:0", Insecure: true}, nil, nil
	}
	if err := runAgent(ctx, usage.Release(""), load, io.Discard); err != nil || loaded != 2 {
		t.Errorf("the configuration was read %d times, want 2: %v", loaded, err)
	}
}
