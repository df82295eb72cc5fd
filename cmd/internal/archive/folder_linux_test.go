package archive_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func TestAFullFolderIsRefused(t *testing.T) {
	longtest.NeedRoot(t)
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=4k"); err != nil {
		longtest.Missing(t, "root", err)
	}
	defer syscall.Unmount(dir, syscall.MNT_DETACH)
	b := openFolder(t, dir)
	put(t, b, "ballast", "takes the only page")
	_, err := archive.Check(t.Context(), b, "s1")
	wantError(t, err, check.Unavailable, "checks/s1: no space left on device")
	if left, _ := os.ReadDir(filepath.Join(dir, "checks")); len(left) > 0 {
		t.Errorf("%v was left behind", left)
	}
}

func TestAFolderThatOnlyGrowsIsWritten(t *testing.T) {
	longtest.NeedRoot(t)
	dir := t.TempDir()
	if err := exec.Command("chattr", "+a", dir).Run(); err != nil {
		longtest.Missing(t, "root", err)
	}
	defer exec.Command("chattr", "-R", "-a", dir).Run()
	writesOnce(t, openFolder(t, dir))
}

// Opening a pipe blocks, as a share does that is away.
func TestCallsToAHangingFolderEndWithTheirContext(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "a")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, err := openFolder(t, filepath.Dir(pipe)).Get(ctx, "a")
	wantError(t, err, check.Unavailable, "no answer in time")
	if other, err := os.OpenFile(pipe, os.O_RDWR, 0); err == nil { // ends the call
		other.Close()
	}
}
