package agent_test

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/store"
)

func (r *running) archiveTo(at archive.Location) {
	r.t.Helper()
	address := map[string]string{"url": at.URL, "endpoint": at.Endpoint, "region": at.Region}
	r.until("the setting of the archive", func() bool {
		code, _ := r.ask("PUT", "/v1/archive", address)
		return code == http.StatusOK
	})
}

func (r *running) rollbacks() int {
	return strings.Count(r.must("GET", "/v1/audit?limit=100", nil), store.ActionNoteRollback)
}

// listsDespiteRollback checks that the job a has these runs, oldest first, each with its own id, and a gap.
func (r *running) listsDespiteRollback(want ...string) {
	r.t.Helper()
	ids, h := r.listed("/v1/jobs/a/executions?limit=50")
	slices.Reverse(ids)
	if !slices.Equal(slices.Compact(ids), want) || !strings.Contains(h.Get("X-Orrery-Gaps"), `"lost"`) {
		r.t.Errorf("the list is %v, want %v and a gap: %v", ids, want, h)
	}
}

// copiedServer returns a stopped server with the jobs a and b, and a function that puts its present state back.
func copiedServer(t *testing.T, prepare func(*running)) (cfg config.Config, rollBack func()) {
	cfg = devConfig(t, "--insecure", "--profile", "local")
	cfg.Dev = false
	cfg.BootstrapExpect = 1
	r := start(t, cfg)
	for _, name := range []string{"a", "b"} {
		job := shell(name, "@manually", "sleep 0.2; seq 5000; echo output-of-"+name) // times tell outputs apart
		job["params"] = map[string]any{"p": map[string]any{"default": "value-of-" + name}}
		r.must("POST", "/v1/jobs", job)
	}
	prepare(r)
	r.stopCleanly()
	live, saved := filepath.Join(cfg.DataDir, "raft"), t.TempDir()
	replace := func(to, from string) {
		if err := os.RemoveAll(to); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	replace(saved, live)
	return cfg, func() { replace(live, saved) }
}

func TestEachRollbackToOneCopyGetsNewIDs(t *testing.T) {
	t.Parallel()
	for name, off := range map[string]bool{"archive on": false, "archive off": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bucket := archivetest.Start(t)
			var ids []string
			cfg, rollBack := copiedServer(t, func(r *running) {
				r.archiveTo(bucket.Location)
				r.flushArchive()
				ids = append(ids, r.runToEnd("a")) // its row waits
				if off {
					r.must("DELETE", "/v1/archive", nil)
				}
			})
			for round := range 3 {
				r := start(t, cfg)
				if off {
					r.archiveTo(bucket.Location)
				} else if round > 0 {
					r.until("a warning", func() bool { return strings.Contains(r.log.String(), "older than its archive") })
				}
				ids = append(ids, r.runToEnd("a"))
				r.flushArchive()
				if n := r.rollbacks(); n != round {
					t.Errorf("the audit log has %d rollbacks, want %d", n, round)
				}
				if round > 0 {
					r.listsDespiteRollback(ids...)
				}
				r.stopCleanly()
				rollBack()
			}
		})
	}
}

// While the bucket is away, nothing shows the rollback.
func TestRunsThatShareAnIDAfterARollbackStayApart(t *testing.T) {
	t.Parallel()
	bucket := archivetest.Start(t)
	cfg, rollBack := copiedServer(t, func(r *running) { r.archiveTo(bucket.Location) })
	r := start(t, cfg)
	id := r.runToEnd("a")
	r.flushArchive()
	r.stopCleanly()
	rollBack()
	bucket.Refuse(http.StatusForbidden)
	r = start(t, cfg)
	if again := r.runToEnd("b"); again != id {
		t.Fatalf("the ids are %s and %s", id, again)
	}
	bucket.Resume()
	r.until("the audit entry", func() bool { return r.rollbacks() == 1 })
	for job, other := range map[string]string{"a": "b", "b": "a"} {
		for _, path := range []string{"/" + id, "/" + id + "/output", "?limit=5"} {
			text := r.must("GET", "/v1/jobs/"+job+"/executions"+path, nil)
			if !strings.Contains(text, "output-of-"+job) || strings.Contains(text, "-of-"+other) {
				t.Errorf("%s of %s lacks its output, or has something of %s", path, job, other)
			}
		}
	}
}

// The two survivors have logs of different lengths, and the bucket is away when they begin.
func TestARecoveredQuorumIssuesNoIDAgain_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	bucket := archivetest.Start(t)
	cfgs, servers := skippingTrio(t)
	servers[0].archiveTo(bucket.Location)
	servers[0].putManual("a")
	servers[1].stopCleanly()
	first := servers[0].runToEnd("a")
	servers[0].stopCleanly()
	live, saved := filepath.Join(cfgs[0].DataDir, "raft"), t.TempDir()
	if err := os.CopyFS(saved, os.DirFS(live)); err != nil {
		t.Fatal(err)
	}
	servers[0] = start(t, cfgs[0])
	servers[0].becomesReady()
	missed := servers[0].runToEnd("a")
	servers[0].flushArchive()
	if servers[0].rollbacks() != 0 {
		t.Error("a failover counts as a rollback")
	}
	servers[0].stopCleanly()
	servers[2].stopCleanly()
	if err := cmp.Or(os.RemoveAll(live), os.Rename(saved, live)); err != nil {
		t.Fatal(err)
	}

	bucket.Refuse(http.StatusForbidden)
	peers := fmt.Appendf(nil, `[{"id": "m1", "address": "127.0.0.1:%d"}, {"id": "m2", "address": "127.0.0.1:%d"}]`,
		cfgs[0].RPCPort, cfgs[1].RPCPort)
	for i := range 2 {
		if err := os.WriteFile(filepath.Join(cfgs[i].DataDir, "raft", "peers.json"), peers, 0o600); err != nil {
			t.Fatal(err)
		}
		servers[i] = beginSkipping(t, cfgs[i])
	}
	servers[0].becomesReady()
	next := servers[0].runToEnd("a")
	bucket.Resume()
	servers[0].until("a flush", func() bool {
		return servers[0].operator().FlushArchive(t.Context(), func(uint64) {}) == nil
	})
	for _, s := range servers[:2] {
		s.comparesQuietly()
		s.listsDespiteRollback(first, missed, next)
		if n := s.rollbacks(); n != 1 {
			t.Errorf("the audit log has %d rollbacks", n)
		}
	}
}

// Both outputs have the same length, and so their ranges the same name.
func TestACopiedDataDirReplacesNoArchivedOutput(t *testing.T) {
	t.Parallel()
	bucket := archivetest.Start(t)
	cfg, rollBack := copiedServer(t, func(r *running) {
		for _, name := range []string{"c", "d"} {
			r.must("POST", "/v1/jobs", shell(name, "@manually", "printf 'start-of-"+name+"%02000d' 0"))
		}
		r.archiveTo(bucket.Location)
	})
	r := start(t, cfg)
	id := r.runToEnd("c")
	r.flushArchive()
	r.stopCleanly()
	rollBack()
	bucket.Refuse(http.StatusForbidden)
	r = start(t, cfg)
	if again := r.runToEnd("d"); again != id {
		t.Fatalf("the ids are %s and %s", id, again)
	}
	bucket.Resume()
	r.until("the audit entry", func() bool { return r.rollbacks() == 1 })
	r.loseSpool(cfg.DataDir)
	for _, job := range []string{"c", "d"} {
		r.responseHas("/v1/jobs/"+job+"/executions/"+id+"/output", "start-of-"+job)
	}
}
