package orrerytest

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestASnapshotOfALaterReleaseIsKept(t *testing.T) {
	snapshot := snapshotfile.AppendFrame(
		nil, snapshotfile.Header, wire.Marshal(&orrerypb.SnapshotHeader{Format: 99, Index: 41}),
	)
	snapshot = snapshotfile.AppendFrame(snapshot, snapshotfile.Chunk, []byte("unknown"))
	snapshot = snapshotfile.AppendFrame(
		snapshot, snapshotfile.Trailer, wire.Marshal(&orrerypb.SnapshotTrailer{Records: 7}),
	)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/snapshot", func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(snapshot) })
	mux.HandleFunc("POST /v1/snapshot", func(http.ResponseWriter, *http.Request) {})
	server := httptest.NewServer(mux)
	defer server.Close()
	s := session{t, server.URL, t.TempDir()}
	path := filepath.Join(s.dir, "state.snapshot")

	s.do("snapshot save "+path, `index 41\nnote: .*later release \(format 99\)`)
	s.do("snapshot restore --force "+path, "restored the snapshot")
	stdout, _, code := run(t, "", "snapshot", "inspect", path, "-o", "json")
	if code != 0 || !strings.Contains(stdout, `"records": 7`) || strings.Contains(stdout, `"jobs"`) {
		t.Errorf("inspect: exit code %d, %s", code, stdout)
	}
}

// A release's command line saves today's cluster through a worker. Today's server restores that file, and the release's
// does not.
func TestAnOldCommandLineBacksUp_upgrade(t *testing.T) {
	former := longtest.Former(t)
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	start := func(program string, workers int) session {
		cluster, err := live.New(live.Options{Programs: programs, Servers: 1, Agents: workers, Direct: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { cluster.Close() })
		s := session{T: t, dir: t.TempDir()}
		for _, m := range cluster.Members() {
			m.Upgrade(program)
			s.addr = m.URL()
			s.start(m)
		}
		return s
	}
	today := start(programs.Agent, 1)
	path := filepath.Join(today.dir, "state.snapshot")
	today.poll(func() error { // until the state is raised
		_, err := today.try(
			"{name: split, schedule: '@daily', each: {part: [a, b]}, command: 'true'}", "job apply -f -", exit.OK,
		)
		return err
	})
	today.do("job run split --wait")
	save := exec.Command(former, "snapshot", "save", path, "--addr", today.addr)
	if strings.HasSuffix(former, "1879a41") { // see docs/operate/upgrades.md
		save = exec.Command("sh", "-c", `"$0" snapshot save - --addr "$1" >"$2"`, former, today.addr, path)
	}
	if said, err := save.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	today.do("job delete split")
	today.do("snapshot restore --force "+path, "restored 1 jobs and 1 executions")
	today.until("job export split", "each")

	old := start(former, 0)
	old.poll(func() error {
		return exec.Command(former, "snapshot", "save", filepath.Join(old.dir, "own"), "--addr", old.addr).Run()
	})
	if said, err := exec.Command(
		former, "snapshot", "restore", "--force", path, "--addr", old.addr,
	).CombinedOutput(); err == nil {
		t.Errorf("the old server has restored it: %s", said)
	}
	if said, err := exec.Command(former, "job", "list", "--addr", old.addr).CombinedOutput(); err != nil ||
		strings.Contains(string(said), "split") {
		t.Errorf("the old server does not continue unchanged: %v: %s", err, said)
	}
}
