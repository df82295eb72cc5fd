package agent_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// putMarking writes a job whose output differs from that of others only in its first line.
func (r *running) putMarking(name string) {
	job := shell(name, "@manually", "echo mark-of-"+name+"; seq 1000")
	job["history"] = 1
	r.must("POST", "/v1/jobs", job)
}

// showsNothingOf checks all ways to read the output of a run for that of another job.
func (r *running) showsNothingOf(other, job, id string) {
	r.t.Helper()
	for _, path := range []string{
		"/" + id, "/" + id + "/output", "/" + id + "/output?follow=true", "?limit=5&from=2020-01-01T00:00:00Z",
	} {
		if strings.Contains(r.must("GET", "/v1/jobs/"+job+"/executions"+path, nil), "-of-"+other) {
			r.t.Errorf("%s of %s has output of %s", path, job, other)
		}
	}
}

func (r *running) showsOwnMark(job, id string) {
	r.t.Helper()
	if !strings.Contains(r.must("GET", "/v1/jobs/"+job+"/executions/"+id+"/output", nil), "mark-of-"+job) {
		r.t.Errorf("execution %s of %s lacks its output", id, job)
	}
}

func removeOutput(t *testing.T, dataDir, id string) {
	if err := os.Remove(filepath.Join(dataDir, "spool", id+".0.1")); err != nil {
		t.Fatal(err)
	}
}

func TestATakeOverShowsNoRunTheOutputOfAnother(t *testing.T) {
	t.Parallel()
	address := map[string]string{"url": "file://" + t.TempDir()}
	cfg := devConfig(t)
	first, second := start(t, devConfig(t)), start(t, cfg)
	first.must("PUT", "/v1/archive", address)
	first.putMarking("shop")
	id := first.runToEnd("shop")
	first.runToEnd("shop") // the one before leaves the state
	first.flushArchive()
	second.putMarking("fin")
	second.runToEnd("fin")
	second.must("PUT", "/v1/archive?take_over=true", address)
	second.flushArchive()
	second.showsOwnMark("fin", id)
	second.showsOwnMark("shop", id)
	second.showsNothingOf("fin", "shop", id)
	removeOutput(t, cfg.DataDir, id)
	second.showsNothingOf("shop", "fin", id)

	first.must("PUT", "/v1/archive?take_over=true", address)
	first.showsOwnMark("shop", id)
	first.showsNothingOf("shop", "fin", id)
}

func TestRunsOfTwoClustersAtOneTimeStayApart(t *testing.T) {
	t.Parallel()
	address := map[string]string{"url": "file://" + t.TempDir()}
	cfg, gate := devConfig(t), t.TempDir()
	first, second := start(t, devConfig(t)), start(t, cfg)
	second.must("POST", "/v1/jobs", shell("fin", "@manually", "seq 1000; while [ -d "+gate+" ]; do sleep 0.05; done"))
	second.must("POST", "/v1/jobs/fin/run", map[string]any{})
	second.awaitState("fin", "running")
	second.until("its output", func() bool { return second.must("GET", "/v1/jobs/fin/executions/1/output", nil) != "" })
	first.must("PUT", "/v1/archive", address)
	first.putMarking("shop")
	id := first.runToEnd("shop")
	first.flushArchive()
	if err := os.Remove(gate); err != nil {
		t.Fatal(err)
	}
	second.awaitState("fin", "succeeded")
	second.must("PUT", "/v1/archive?take_over=true", address)
	removeOutput(t, cfg.DataDir, id)
	second.showsNothingOf("shop", "fin", id)
}

// Without a later file of rows, nothing shows the rollback.
func TestAnUnnoticedRollbackShowsNoRunTheOutputOfAnother(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg, rollBack := copiedServer(t, func(r *running) {
		r.must("PUT", "/v1/archive", map[string]string{"url": "file://" + dir})
		r.putMarking("longer")
		r.putMarking("fin")
		r.must("POST", "/v1/jobs", shell("silent", "@manually", "true"))
		r.flushArchive()
	})
	r := start(t, cfg)
	r.runToEnd("longer")
	r.runToEnd("longer")
	r.until("the output in the archive", func() bool {
		sent, _ := filepath.Glob(filepath.Join(dir, "output/*/*/*.gz"))
		return len(sent) >= 2
	})
	r.stopCleanly()
	rollBack()
	r = start(t, cfg)
	id := r.runToEnd("fin")
	r.showsNothingOf("longer", "silent", r.runToEnd("silent"))
	r.flushArchive()
	removeOutput(t, cfg.DataDir, id)
	r.showsOwnMark("fin", id)
	r.showsNothingOf("longer", "fin", id)
}

func TestAReusedNameListsTheRunsOfItsFormerJobUnderAllNames(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	r.must("PUT", "/v1/archive", map[string]string{"url": "file://" + t.TempDir()})
	r.putMarking("r")
	r.runToEnd("r")
	r.must("POST", "/v1/jobs/r/rename?to=r2", nil)
	r.runToEnd("r2")
	r.must("POST", "/v1/jobs/r2/rename?to=r3", nil)
	r.runToEnd("r3")
	r.must("DELETE", "/v1/jobs/r3", nil)
	for _, name := range []string{"r3", "r"} {
		r.putMarking(name)
		r.runToEnd(name)
	}
	for range 2 { // from the outbox, and from a file
		for query, want := range map[string]string{"": "4", "&from=2020-01-01T00:00:00Z": "4 3 2 1"} {
			ids, h := r.listed("/v1/jobs/r3/executions?limit=3" + query)
			if strings.Join(ids, " ") != want || h.Get("Warning") != "" {
				t.Errorf("%q lists %v, want %s: %v", query, ids, want, h)
			}
		}
		r.flushArchive()
	}
}

func TestTheRepairOfAnArchivedRunSaysWhereItIs(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	r.must("PUT", "/v1/archive", map[string]string{"url": "file://" + t.TempDir()})
	r.putMarking("a")
	r.runToEnd("a")
	r.runToEnd("a")
	for path, want := range map[string]string{
		"1/redo": "orrery job run a", "1.0/retry": "only in the archive", "9/retry": "never existed",
	} {
		code, text := r.ask("POST", "/v1/executions/"+path, map[string]any{})
		if code != http.StatusNotFound || !strings.Contains(text, want) {
			t.Errorf("%s: %d %s, want %q", path, code, text, want)
		}
	}
}

func TestARunInAFormerScopeIsRetriedAfterARename(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	job := shell("a", "@manually", "false")
	job["params"] = map[string]any{"p": map[string]any{"default": "1"}}
	job["scope"] = "shop"
	r.must("POST", "/v1/jobs", job)
	r.must("POST", "/v1/jobs/a/run", map[string]any{})
	r.awaitState("a", "failed")
	job["scope"] = "fin"
	r.must("PUT", "/v1/jobs/a", job)
	r.must("POST", "/v1/jobs/a/rename?to=hidden", nil)
	if list := r.must("GET", "/v1/executions?limit=5&scope=shop", nil); strings.Contains(list, "hidden") {
		t.Error(list)
	}
	r.must("POST", "/v1/executions/1/retry", map[string]string{"p": "2"})
}
