package agent_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// smallDisk returns a new disk, and functions that fill it and free it again.
func smallDisk(t *testing.T, size string) (dir string, fill, free func()) {
	t.Helper()
	dir = t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, "size="+size); err != nil {
		longtest.Missing(t, "root", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	filler := filepath.Join(dir, "filler")
	fill = func() {
		f, err := os.Create(filler)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		for page := bytes.Repeat([]byte{1}, 4<<10); err == nil; {
			_, err = f.Write(page)
		}
		if !errors.Is(err, unix.ENOSPC) {
			t.Fatal(err)
		}
	}
	return dir, fill, func() { _ = os.Remove(filler) }
}

// Jobs write their results to the temporary directory, which is often another file system than the data-dir.
func TestAFullTemporaryDirectoryMakesAMemberSick(t *testing.T) {
	cfg := devConfig(t, "--insecure", "--profile", "local")
	temp, fill, free := smallDisk(t, "48m")
	cfg.Dev = false
	cfg.Server = true
	cfg.BootstrapExpect = 1
	cfg.DataDir = newDataDir(t)
	t.Setenv("TMPDIR", temp)
	r := start(t, cfg)
	r.becomesReady()
	fill()
	const why = "n1 cannot write to its disk: its temporary directory is full"
	r.until("that it is sick", func() bool {
		ready, text := r.isReady()
		return !ready && strings.Contains(text, why)
	})
	if text := r.must("GET", "/v1/status", nil); !strings.Contains(text, why) {
		t.Errorf("status: %s", text)
	}
	free()
	r.becomesReady()
}

// A full disk shows in the log, the status and the metrics, until there is space again.
func TestFullDiskIsReported_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	disk, fill, free := smallDisk(t, "48m")
	cfg := devConfig(t, "--insecure", "--profile", "local")
	cfg.Dev = false
	cfg.Server = true
	cfg.BootstrapExpect = 1
	cfg.DataDir = filepath.Join(disk, "data")
	r := start(t, cfg)
	r.becomesReady()
	r.must("POST", "/v1/jobs", shell("loud", "@manually", "seq 100000; echo the end"))
	fill()
	r.must("POST", "/v1/jobs/loud/run?wait=1m", nil)
	text := r.must("GET", "/v1/jobs/loud/executions", nil)
	if !strings.Contains(text, `"output_truncated":true`) || !strings.Contains(text, "the end") {
		t.Errorf("an output that was lost: %s", text)
	}
	const why = "n1 cannot write to its disk: no space left on device"
	r.until("that it cannot write", func() bool {
		ready, text := r.isReady()
		return !ready && strings.Contains(text, why)
	})
	if text := r.must("GET", "/v1/status", nil); !strings.Contains(text, "server "+why) {
		t.Errorf("status: %s", text)
	}
	if code, _ := r.ask("GET", "/health/live", nil); code != http.StatusOK || r.metric("orrery_disk_unwritable") != 1 {
		t.Errorf("live: %d, unwritable: %v", code, r.metric("orrery_disk_unwritable"))
	}
	free()
	r.becomesReady()
	if r.metric("orrery_disk_unwritable") != 0 {
		t.Error("it still says that it cannot write")
	}
	fill()
	r.stop()
	r.stopCleanly()
	r = start(t, cfg)
	r.until("the clean-up job", func() bool {
		code, _ := r.ask("POST", "/v1/jobs", shell("clean", "@manually", "rm "+disk+"/filler"))
		return code < http.StatusMultipleChoices
	})
	r.must("POST", "/v1/jobs/clean/run?wait=1m", nil)
	r.becomesReady()
	r.stop()
	r.stopCleanly()

	fill()
	cfg.DataDir = filepath.Join(disk, "new")
	err := agent.Run(context.Background(), agent.Options{
		Config:  cfg,
		Version: "test",
		Log:     slog.New(slog.DiscardHandler),
	})
	if err == nil || !strings.Contains(err.Error(), "no space left on device: free some space") {
		t.Errorf("a first start on a full disk: %v", err)
	}
}
