package orrerytest

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/store"
)

func TestSnapshotsOfAnArchive(t *testing.T) {
	s3 := archivetest.Start(t)
	var restored []byte
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/snapshot:plan", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("{}")) })
	mux.HandleFunc("POST /v1/snapshot", func(w http.ResponseWriter, r *http.Request) {
		restored, _ = io.ReadAll(r.Body)
	})
	cluster := httptest.NewServer(mux)
	defer cluster.Close()
	t.Setenv("ORRERY_ADDR", cluster.URL)
	type result struct {
		stderr string
		code   int
	}
	restore := func(address string) (r result) {
		_, r.stderr, r.code = run(
			t, "", "snapshot", "restore", address, "--endpoint",
			s3.Location.Endpoint, "--region", s3.Location.Region, "--force",
		)
		return r
	}
	if r := restore(s3.Location.URL); r.code == 0 || !strings.Contains(r.stderr, "no snapshot in snapshots/") {
		t.Errorf("of an empty archive: %+v", r)
	}

	// The last one is of a cluster that was itself restored from the second.
	const used = 1<<36 + 7
	first := archive.Snapshot{At: noon}
	second := archive.Snapshot{At: noon.Add(24 * time.Hour)}
	last := archive.Snapshot{At: noon.Add(48 * time.Hour), LastExecution: used}
	for name, data := range map[string][]byte{
		first.Name():       snapshotOf(t, 1),
		second.Name():      snapshotOf(t, 2),
		last.Name():        snapshotOf(t, 3)[:100],
		"snapshots/README": nil,
	} {
		if err := s3.Bucket.Put(t.Context(), name, bytes.NewReader(data)); err != nil {
			t.Fatal(err)
		}
	}
	r := restore(s3.Location.URL)
	if r.code != 0 || !strings.Contains(r.stderr, "warning: "+last.Name()) ||
		!strings.Contains(r.stderr, "restored 2 jobs") {
		t.Errorf("with a damaged snapshot: %+v", r)
	}
	c, err := store.ReadCounters(bytes.NewReader(restored))
	if err != nil || min(c.Execution, c.UID, c.Fence, c.Audit, c.Notification) < used {
		t.Errorf("the restore would issue ids again: %+v, %v", c, err)
	}
	if r := restore(s3.Location.URL + "/" + first.Name()); r.code != 0 ||
		!strings.Contains(r.stderr, "restored 1 jobs") {
		t.Errorf("by name: %+v", r)
	}
	if r := restore(s3.Location.URL + "/" + last.Name()); r.code == 0 {
		t.Errorf("the damaged one by name: %+v", r)
	}
	if r := restore("state.snapshot"); r.code == 0 || !strings.Contains(r.stderr, "are for an archive") {
		t.Errorf("a file with an endpoint: %+v", r)
	}
}
