package orrerytest

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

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
	mux.HandleFunc("POST /v1/snapshot:plan", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("{}")) })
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
