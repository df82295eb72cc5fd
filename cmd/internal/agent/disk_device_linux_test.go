package agent_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// mountImage returns the folder of a new file system, whose device is a file in the folder backing.
func mountImage(t *testing.T, backing, size string) string {
	t.Helper()
	dir := t.TempDir()
	const script = `mkfs.ext4 -q -O ^has_journal "$0" "$1" && mount -o loop "$0" "$2"`
	out, err := exec.Command("sh", "-c", script, filepath.Join(backing, "image"), size, dir).CombinedOutput()
	if err != nil {
		longtest.Missing(t, "kernel", string(out))
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

// The file system below the member's device is frozen, so writes reach the page cache and no further.
func TestAnIdleWorkerNoticesThatItsDeviceHangs_soak(t *testing.T) {
	longtest.Only(t)
	longtest.NeedRoot(t)
	t.Parallel()
	backing := mountImage(t, t.TempDir(), "128M")
	cfg := devConfig(t, "--insecure", "--retry-join", networktest.Address(t))
	cfg.Dev = false
	cfg.Server = false
	cfg.BootstrapExpect = 0
	cfg.DataDir = filepath.Join(mountImage(t, backing, "64M"), "data")
	r := begin(t, agent.Options{Config: cfg})
	r.until("its start", func() bool { return len(r.ready) > 0 })

	// A separate process thaws when its input closes, so also if the test is killed.
	const script = `trap '' INT TERM; mountpoint -q "$0" && fsfreeze -f "$0" || exit; read line; fsfreeze -u "$0"`
	freezer := exec.Command("sh", "-c", script, backing)
	input, _ := freezer.StdinPipe()
	err := freezer.Start()
	if err != nil {
		t.Fatal(err)
	}
	thaw := sync.OnceFunc(func() { input.Close(); _ = freezer.Wait() })
	defer thaw()
	r.until("that its disk hangs", func() bool { return strings.Contains(r.log.String(), "disk: a write does not return") })
	thaw()
	r.until("that its disk works", func() bool { return strings.Contains(r.log.String(), "healthy again") })
	if strings.Contains(r.log.String(), "cannot save") {
		t.Error("a worker that has found no cluster has nothing to save, but warns that it cannot")
	}
}
