package agent_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
)

// recoverAlone starts a stopped server as the only survivor.
func recoverAlone(t *testing.T, cfg config.Config) *running {
	peers := fmt.Appendf(nil, `[{"id": %q, "address": "127.0.0.1:%d"}]`, cfg.NodeName, cfg.RPCPort)
	if err := os.WriteFile(filepath.Join(cfg.DataDir, "raft", "peers.json"), peers, 0o600); err != nil {
		t.Fatal(err)
	}
	r := start(t, cfg)
	r.becomesReady()
	return r
}

// returnInParts lets an unread archive return, at first without its files of rows.
func returnInParts(r *running, bucket *archivetest.Server) {
	files := slices.DeleteFunc(bucket.Names(), func(name string) bool { return !strings.HasSuffix(name, ".jsonl.gz") })
	for _, name := range files {
		bucket.Forbid(name)
	}
	bucket.Resume()
	r.ask("POST", "/v1/jobs/w/bookings:release?key=unknown", fields{}) // the server tries the archive first
	if _, text := r.ask("GET", "/v1/audit?archive=false", nil); strings.Contains(text, "read_archive") {
		r.t.Fatal("the archive counts as read without its rows")
	}
	for _, name := range files {
		bucket.Allow(name)
	}
}

func TestARecoveryRepeatsNothingThatIsArchived(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"behind", "archive away", "up to date"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bucket, dir := archivetest.Start(t), t.TempDir()
			starts := func() int {
				text, _ := os.ReadFile(filepath.Join(dir, "starts"))
				return strings.Count(string(text), "\n")
			}
			allSucceed := func(r *running) {
				r.until("three successes", func() bool {
					ids, _ := r.listed("/v1/jobs/w/executions?limit=9&state=succeeded")
					booked, _ := r.listed("/v1/jobs/booked/executions?limit=9&state=succeeded")
					return len(ids) == 2 && len(booked) == 1
				})
			}
			cfg, rollBack := copiedServer(t, func(r *running) {
				r.archiveTo(bucket.Location)
				job := shell("w", "@manually", "cd "+dir+"; echo >>starts; until [ -e go ]; do sleep 0.1; done")
				job["overlap"] = "queue"
				job["retries"] = 1
				r.must("POST", "/v1/jobs", job)
				r.must("POST", "/v1/jobs/w/run", fields{})
				job["name"] = "booked"
				r.must("POST", "/v1/jobs", job)
				r.must("POST", "/v1/jobs/booked/bookings?key=begun", fields{})
				r.until("two starts", func() bool { return starts() == 2 })
				r.must("POST", "/v1/jobs/w/bookings?key=k", fields{})
				r.flushArchive()
			})
			if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			if name == "up to date" {
				allSucceed(recoverAlone(t, cfg))
				return
			}
			r := start(t, cfg)
			r.becomesReady()
			allSucceed(r)
			r.flushArchive()
			r.stopCleanly()
			before, isAway := starts(), name == "archive away"
			rollBack()
			if isAway {
				bucket.Refuse(http.StatusForbidden)
			}
			r = recoverAlone(t, cfg)
			b := decoded[api.Booking](r, "GET", "/v1/jobs/w/bookings/k")
			if want := map[bool]string{false: "succeeded", true: "held"}[isAway]; b.State != want {
				t.Fatalf("the booking is %+v, want %s", b, want)
			}
			if isAway {
				returnInParts(r, bucket)
			}
			for _, path := range []string{"/v1/jobs/w/bookings:release?key=k", "/v1/jobs/booked/bookings/begun/retry"} {
				if status, text := r.ask("POST", path, fields{}); status != http.StatusConflict {
					t.Errorf("%s: %d %s", path, status, text)
				}
			}
			r.runToEnd("a")
			allSucceed(r)
			for _, job := range []string{"w", "booked"} {
				if j := decoded[api.Job](r, "GET", "/v1/jobs/"+job); j.Status != "success" {
					t.Errorf("the latest outcome of %s is %q", job, j.Status)
				}
			}
			r.statusSays("may run again")
			ids, _ := r.listed("/v1/jobs/w/executions?limit=9&state=succeeded")
			if status, text := r.ask("POST", "/v1/executions/"+ids[1]+"/retry", fields{}); status != http.StatusConflict {
				t.Errorf("the retry of a success: %d %s", status, text)
			}
			if n := starts(); n != before {
				t.Errorf("%d starts, want %d", n, before)
			}
		})
	}
}
