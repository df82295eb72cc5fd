package agent_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// trying is a command that prints the number of its attempt, and keeps it in n.
const trying = "n=${ORRERY_ATTEMPT##*.}; echo try $n"

// loseSpool deletes the output on a member, once the archive has it.
func (r *running) loseSpool(dataDir string) {
	r.t.Helper()
	r.until("upload", func() bool { return r.metric("orrery_output_waiting") == 0 })
	if err := executor.ForgetOutput(dataDir); err != nil {
		r.t.Fatal(err)
	}
}

// responseHas checks that the response to a GET contains texts.
func (r *running) responseHas(path string, texts ...string) {
	r.t.Helper()
	_, got := r.ask("GET", path, nil)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			r.t.Errorf("%s: no %q in %.1000s", path, text, got)
		}
	}
}

// The test is not parallel, as it keeps the processors busy.
func TestTheOutputOfItemsIsArchivedWholeInFewRequests_long(t *testing.T) {
	longtest.Only(t)
	for name, c := range map[string]struct{ items, size, writes, reads int }{
		"short": {items: 1000, size: 1020, writes: 50, reads: 100},
		"long":  {items: 50, size: 2000, writes: 50, reads: 55},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := devConfig(t)
			r, s3 := startArchiving(t, cfg)
			s3.ForbidOverwriting(archivetest.DenyExisting)
			job := shell("wide", "@manually", fmt.Sprintf("printf %%0%dd $ORRERY_INDEX >&2", c.size))
			job["each"] = c.items
			r.must("POST", "/v1/jobs", job)
			id := r.runToEnd("wide")
			r.loseSpool(cfg.DataDir)
			writes := len(s3.TakeTraffic().Of("PUT", "output/"))
			for i := range c.items {
				path := fmt.Sprintf("/v1/jobs/wide/executions/%s.%d/output?attempt=1&stream=stderr", id, i)
				if text := r.must("GET", path, nil); text != fmt.Sprintf("%0*d", c.size, i) {
					t.Fatalf("item %d has %d bytes: %s", i, len(text), text)
				}
			}
			reads := len(s3.TakeTraffic().Of("", "output/"))
			t.Logf("%d writes, %d reads", writes, reads)
			if writes > c.writes || reads > c.reads {
				t.Errorf("want up to %d and %d", c.writes, c.reads)
			}
		})
	}
}

func TestEveryAttemptKeepsItsStreamsAndTimes_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	first := guarded(t, devConfig(t))
	first.BootstrapExpect = 1
	server := startGuarded(t, first)[0]
	server.must("PUT", "/v1/archive", api.ArchiveLocation(archivetest.Start(t).Location))
	second := guarded(t, devConfig(t, "--node-name", "w1", "--tag", "name=w1"))
	second.Server = false
	second.BootstrapExpect = 0
	second.RetryJoin = []string{first.BindAddr}
	worker := startGuarded(t, second)[0]
	server.gets("/v1/members", "w1")
	job := shell("flaky", "@manually", trying+"; echo oops >&2; [ $n = 12 ]")
	job["retries"] = 11 // a record keeps ten attempts
	job["retry"] = map[string]any{"backoff": map[string]any{"initial": "1ms", "max": "1ms"}}
	job["tags"] = map[string]string{"name": "w1"}
	server.must("POST", "/v1/jobs", job)
	server.must("POST", "/v1/jobs/flaky/run", nil)
	server.gets("/v1/jobs/flaky/executions/1", `"state":"succeeded"`)
	path := "/v1/jobs/flaky/executions/1/output?records=true&attempt="
	onWorker := map[string]string{}
	for _, n := range []string{"1", "5", "12"} {
		server.responseHas(path+n, `"try `+n+`\n"`, `"stderr"`)
		onWorker[n] = server.must("GET", path+n, nil)
	}
	worker.until("upload", func() bool { return worker.metric("orrery_output_waiting") == 0 })
	worker.stopCleanly()
	for n, want := range onWorker {
		if got := server.must("GET", path+n, nil); got != want {
			t.Errorf("attempt %s is %s, and was %s", n, got, want)
		}
		server.responseHas(path+n+"&follow=true", `"try `+n+`\n"`, `"stderr"`)
	}
}

// The test is not parallel, as it keeps a processor busy.
func TestBothEndsOfAHugeOutputAreKept_long(t *testing.T) {
	longtest.Only(t)
	const filler = 100_000_000
	cfg := devConfig(t)
	r, s3 := startArchiving(t, cfg)
	command := fmt.Sprintf("echo FIRST; yes %s | head -c %d; echo LAST", strings.Repeat("x", 999), filler)
	r.must("POST", "/v1/jobs", shell("huge", "@manually", command))
	path := "/v1/jobs/huge/executions/" + r.runToEnd("huge") + "/output"
	text := r.must("GET", path, nil)
	marks := regexp.MustCompile(`^orrery: .*\norrery: (\d+) bytes of output were not kept here\n`)
	cut := marks.FindStringSubmatch(text[max(0, strings.Index(text, "orrery: ")):])
	if cut == nil {
		t.Fatal("the cut is not marked")
	}
	omitted, _ := strconv.Atoi(cut[1])
	if added := len(text) - len(cut[0]) + omitted - filler - len("FIRST\nLAST\n"); added < 0 || added > len("\n") {
		t.Errorf("%d bytes are kept, and %d omitted", len(text), omitted)
	}
	check := func() {
		counted := cut[1] + " bytes in the middle"
		r.responseHas(path+"?tail=10", "LAST\n")
		r.responseHas(path+"/matches?grep=ST", "FIRST", "LAST", counted)
		r.responseHas(fmt.Sprint(path, "?follow=true&after=0-", len(text)-1000), "LAST", counted)
	}
	check()
	r.loseSpool(cfg.DataDir)
	cold := objectsIn(s3, "output/")[3]
	s3.Freeze(cold)
	r.responseHas(path+"/matches?grep=ST", "FIRST", "LAST", cold, "cold storage")
	s3.Allow(cold)
	check()
}

func TestOutputIsFoundWithoutItsRecord(t *testing.T) {
	t.Parallel()
	s3, cfg := archivetest.Start(t), devConfig(t)
	old := start(t, cfg)
	release := filepath.Join(t.TempDir(), "release")
	slow := shell("slow", "@manually", trying+"; until [ -e "+release+" ]; do sleep 0.05; done; "+
		"[ $n = 2 ]")
	slow["retries"] = 1
	slow["retry"] = map[string]any{"backoff": map[string]any{"initial": "1ms"}}
	old.must("POST", "/v1/jobs", slow)
	old.must("POST", "/v1/jobs", shell("count", "@manually", counting))
	old.must("POST", "/v1/jobs/slow/run", nil)
	old.gets("/v1/jobs/slow/executions/1/output", "try 1") // before there is an archive
	old.must("PUT", "/v1/archive", api.ArchiveLocation(s3.Location))
	old.until("snapshot", func() bool { return len(objectsIn(s3, "snapshots/")) > 0 })
	old.flushArchive()
	id := old.runToEnd("count")
	if err := os.WriteFile(release, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	old.gets("/v1/jobs/slow/executions/1", `"state":"succeeded"`)
	old.loseSpool(cfg.DataDir)
	s3.Refuse(http.StatusServiceUnavailable) // its rows are lost with it
	old.stopCleanly()
	s3.Resume()
	snapshot, err := archive.Read(t.Context(), s3.Bucket, objectsIn(s3, "snapshots/")[0], 1<<20)
	if err != nil {
		t.Fatal(err)
	}

	r := start(t, devConfig(t))
	r.restore(snapshot, false)
	r.must("PUT", "/v1/archive", api.ArchiveLocation(s3.Location))
	if text := r.must("GET", "/v1/jobs/-/executions/"+id+"/output", nil); text != counted {
		t.Errorf("the output has %d bytes, want %d", len(text), len(counted))
	}
	r.responseHas("/v1/jobs/-/executions/"+id+"/output?follow=true", `"1\n2\n`, id+".0.1 is missing")
	r.responseHas("/v1/jobs/slow/executions/1/output?attempt=1", "try 1")
	r.responseHas("/v1/jobs/slow/executions/1/output/matches?grep=try", "try 2", "1.0.2 is missing")
	for _, path := range []string{
		"-/executions/99/output", "-/executions/99/output?follow=true", "count/executions/1/output",
	} {
		if code, text := r.ask("GET", "/v1/jobs/"+path, nil); code != http.StatusNotFound {
			t.Errorf("%s: %d %s", path, code, text)
		}
	}
}
