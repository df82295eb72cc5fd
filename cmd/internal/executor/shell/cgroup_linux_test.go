package shell

import (
	"log/slog"
	"os"
	"os/exec"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// A cgroup is empty before its attempt starts and after its processes have exited. Another attempt may
// only remove it in the second case.
func TestCgroupIsRemovedOnlyAfterUse(t *testing.T) {
	t.Parallel()
	g := openCgroups(t.TempDir(), slog.New(slog.DiscardHandler))
	if g == nil {
		longtest.Missing(t, "cgroups", "cannot create one")
	}
	defer g.close()
	exists := func(c *cgroup) bool {
		_, err := os.Stat(c.path)
		return err == nil
	}
	first := g.create(1, 0, true)
	g.create(2, 0, true).remove()
	if !exists(first) {
		t.Fatal("an attempt that began removed the cgroup of another that was about to")
	}
	server := exec.Command("sleep", "1000")
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	if err := first.add(server.Process.Pid); err != nil {
		t.Error(err)
	}
	first.release()
	if !exists(first) {
		t.Error("a cgroup went before its processes")
	}
	_ = server.Process.Kill()
	_ = server.Wait()
	g.create(3, 0, true).remove()
	if exists(first) {
		t.Error("a cgroup without processes stayed")
	}
}
