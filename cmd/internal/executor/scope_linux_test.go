package executor_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The member's first user and its further ones are out of reach for a job of a scope, and so are their files.
func TestAJobRunsOnlyAsTheUserOfItsScope(t *testing.T) {
	t.Parallel()
	longtest.NeedRoot(t)
	dir := openDir(t)
	t.Cleanup(func() { stopSupervisor(t, dir) })
	logs := filepath.Join(dir, "logs")
	if err := os.Mkdir(logs, 0o755); err != nil || os.Chmod(logs, 0o777) != nil {
		t.Fatal(err)
	}
	m := boot(t, dir, "r1", runAs("nobody, daemon"))
	for _, c := range []struct{ user, su, want string }{
		{"daemon", "", "daemon\n"},
		{"daemon", "nobody", "only runs jobs as daemon"},
		{"bin", "", `the job runs as "bin" in scope shop, and this member's run-as does not list that user`},
	} {
		p := shellOf(nextFence(), map[string]string{"command": "id -un", "su": c.su})
		p.Run.Confinement = &orrerypb.Confinement{Scope: "shop", User: c.user}
		p.Run.Processors = map[string]*orrerypb.Processor{
			"files": {Config: map[string]string{"log_dir": logs, "forward": "true"}},
		}
		if r := m.run(p); !strings.Contains(string(r.Output), c.want) || r.Succeeded != (c.want == "daemon\n") {
			t.Errorf("%+v: %q", c, r.Output)
		}
	}
	files, _ := filepath.Glob(logs + "/*")
	for _, file := range files {
		if info, err := os.Stat(file); err != nil || info.Sys().(*syscall.Stat_t).Uid != 1 {
			t.Errorf("%s does not belong to daemon: %v", file, err)
		}
	}
	if len(files) == 0 {
		t.Error("no output was written")
	}
}
