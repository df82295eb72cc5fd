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
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
)

// counting is a command with more output than a record keeps, and counted is that output.
const counting = "seq 2000"

var counted = func() string {
	var text strings.Builder
	for i := range 2000 {
		fmt.Fprintln(&text, i+1)
	}
	return text.String()
}()

// startArchiving starts an agent with an archive and the job count.
func startArchiving(t *testing.T, cfg config.Config) (*running, *archivetest.Server) {
	s3, r := archivetest.Start(t), start(t, cfg)
	r.must("POST", "/v1/jobs", shell("count", "@manually", counting))
	r.must("PUT", "/v1/archive", api.ArchiveLocation(s3.Location))
	return r, s3
}

func objectsIn(s3 *archivetest.Server, folder string) []string {
	return slices.DeleteFunc(s3.Names(), func(name string) bool { return !strings.HasPrefix(name, folder) })
}

func TestOutputIsReadFromTheArchive(t *testing.T) {
	t.Parallel()
	cfg := devConfig(t)
	r, s3 := startArchiving(t, cfg)
	forgetful := shell("forgetful", "@manually", counting+"; exit 1")
	forgetful["history"] = 0
	r.must("POST", "/v1/jobs", forgetful)
	r.must("POST", "/v1/jobs", shell("short", "@manually", "echo ok"))
	r.must("POST", "/v1/jobs/forgetful/run", nil)
	r.until("its failure", func() bool {
		all := r.executions("forgetful")
		return len(all) > 0 && all[0].State == "failed"
	})
	r.runToEnd("short")
	id := r.runToEnd("count")
	r.until("upload", func() bool { return r.metric("orrery_output_waiting") == 0 })
	objects := objectsIn(s3, "output/") // the second is the pack of the short one
	if len(objects) != 2 || !strings.HasPrefix(objects[0], "output/n1/"+id+".0.1/") {
		t.Fatalf("the archive has %v", objects)
	}

	if err := os.Remove(filepath.Join(cfg.DataDir, "spool", id+".0.1")); err != nil {
		t.Fatal(err)
	}
	path := "/v1/jobs/count/executions/" + id
	if text := r.must("GET", path+"/output", nil); text != counted {
		t.Errorf("the output has %d bytes, want %d", len(text), len(counted))
	}
	code, text := r.ask("GET", path+"/output", nil, "Range: bytes=2-5")
	if code != http.StatusPartialContent || text != "2\n3\n" {
		t.Errorf("a range: %d %q", code, text)
	}
	for _, query := range []string{"", "/output?follow=true", "/output?records=true"} {
		if text := r.must("GET", path+query, nil); !strings.Contains(text, `"1\n2\n3\n`) {
			t.Errorf("%q lacks the beginning: %.300s", query, text)
		}
	}
	if text := r.must("GET", path+"/output/matches?grep=%5E123$", nil); !strings.Contains(text, `"123"`) ||
		strings.Contains(text, "missing") {
		t.Errorf("a search: %s", text)
	}

	s3.Refuse(http.StatusForbidden)
	if text := r.must("GET", path+"/output?follow=true", nil); !strings.Contains(text, "the archive cannot be read") ||
		!strings.Contains(text, `2000\n`) {
		t.Errorf("while the archive refuses: %s", text)
	}
	s3.Resume()
	s3.Delete(objects[0])
	if text := r.must("GET", path+"/output?follow=true", nil); !strings.Contains(
		text, "the archive has nothing in output/n1/",
	) || !strings.Contains(text, `2000\n`) {
		t.Errorf("after it has expired: %s", text)
	}
}

func TestAMemberWaitsForItsOutputBeforeItGoes(t *testing.T) {
	t.Parallel()
	for way, begin := range map[string]func(*running){
		"stop":  func(r *running) { r.stop() },
		"leave": func(r *running) { r.must("POST", "/v1/leave", nil) },
	} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			r, s3 := startArchiving(t, devConfig(t, "--stop", "wait", "--stop-timeout", timeout.String()))
			s3.Refuse(http.StatusForbidden)
			r.runToEnd("count") // it does not wait for the archive
			health := r.must("GET", "/health/live", nil)
			if !strings.Contains(health, `"unsent_output":{"waiting":1,`) {
				t.Errorf("its health: %s", health)
			}
			begin(r)
			r.until("the wait", func() bool {
				return strings.Contains(r.log.String(), "waiting for output to reach the archive")
			})
			s3.Resume()
			if err := r.awaitExit(); err != nil || len(objectsIn(s3, "output/")) != 1 {
				t.Errorf("it ended with %v, and the archive has %v", err, s3.Names())
			}
		})
	}
}

func TestANewClusterContinuesAnArchive(t *testing.T) {
	t.Parallel()
	s3 := archivetest.Start(t)
	old := start(t, devConfig(t))
	release := filepath.Join(t.TempDir(), "release")
	old.must("POST", "/v1/jobs", shell("count", "@manually", counting))
	old.must("POST", "/v1/jobs", shell("slow", "@manually", "until [ -e "+release+" ]; do sleep 0.05; done"))
	old.must("POST", "/v1/jobs/slow/run", nil)
	old.must("PUT", "/v1/archive", api.ArchiveLocation(s3.Location))
	old.until("snapshot", func() bool { return len(objectsIn(s3, "snapshots/")) > 0 })
	if err := os.WriteFile(release, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	old.awaitState("slow", "succeeded") // the snapshot has it as open
	id := old.runToEnd("count")         // the snapshot knows nothing of it
	old.flushArchive()
	old.until("upload", func() bool { return old.metric("orrery_output_waiting") == 0 })
	old.stopCleanly()
	snapshots := objectsIn(s3, "snapshots/")
	snapshot, err := archive.Read(t.Context(), s3.Bucket, snapshots[0], 1<<20)
	if err != nil {
		t.Fatal(err)
	}

	r := start(t, devConfig(t))
	r.restore(snapshot, false)
	r.must("PUT", "/v1/archive", api.ArchiveLocation(s3.Location))
	if text := r.must("GET", "/v1/jobs/count/executions/"+id+"/output", nil); text != counted {
		t.Errorf("the old output has %d bytes, want %d", len(text), len(counted))
	}
	text := r.must("GET", "/v1/jobs/count/executions/"+id+"/output?follow=true", nil)
	if !strings.Contains(text, `"1\n2\n3\n`) {
		t.Errorf("following the old output: %.300s", text)
	}
	r.flushArchive()
	for _, path := range []string{"/v1/jobs/slow/executions?limit=5", "/v1/jobs/slow/executions/1"} {
		text := r.must("GET", path, nil)
		if strings.Count(text, `"job_name"`) != 1 || !strings.Contains(text, `"state":"succeeded"`) {
			t.Errorf("%s hides how it ended: %s", path, text)
		}
	}
	if next := r.runToEnd("count"); next == id {
		t.Errorf("the id %s is used again", id)
	}
	r.until("snapshot with the new ids", func() bool { return len(objectsIn(s3, "snapshots/")) > len(snapshots) })
}
