package agent_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

const anyTime = "&from=2020-01-01T00:00:00Z"

// withTeams starts an agent with an archive and the scopes shop and data, and returns it as its admin.
func withTeams(t *testing.T) (admin *running, bucket *archivetest.Server) {
	bucket = archivetest.Start(t)
	cfg := devConfig(t, "--api-token", auth.TokenLine("boss", "admin", "of the boss"))
	admin = startWith(t, agent.Options{Config: cfg}, "Authorization: Bearer of the boss")
	admin.token = "of the boss"
	at := bucket.Location
	admin.must("PUT", "/v1/archive", map[string]string{"url": at.URL, "endpoint": at.Endpoint, "region": at.Region})
	admin.must("PUT", "/v1/scopes/shop", map[string]string{"run_as": "any"})
	admin.must("PUT", "/v1/scopes/data", map[string]string{"run_as": "any"})
	return admin, bucket
}

// withRole returns the agent as a user with a role in a scope.
func (r *running) withRole(role, scope string) *running {
	var token api.Token
	created := r.must("POST", "/v1/tokens", map[string]string{"name": role, "role": role, "scope": scope})
	if err := json.Unmarshal([]byte(created), &token); err != nil {
		r.t.Fatal(err)
	}
	return &running{t: r.t, api: r.api, token: token.Token}
}

// putAndRun writes a job that keeps one run, and runs it n times. It returns the ids, latest first.
func (r *running) putAndRun(name, scope string, n int) (ids []string) {
	r.t.Helper()
	r.putKeeping(name, scope, 1)
	for range n {
		ids = slices.Insert(ids, 0, r.runToEnd(name))
	}
	return ids
}

func (r *running) putKeeping(name, scope string, history int) {
	r.t.Helper()
	job := shell(name, "@manually", "echo done")
	job["history"] = history
	if scope != "" {
		job["scope"] = scope
	}
	r.must("POST", "/v1/jobs", job)
}

// listIs checks all pages of a list, and the causes of the gaps that the last one names.
func (r *running) listIs(path string, want []string, causes ...api.GapCause) (gaps []api.Gap) {
	r.t.Helper()
	ids, h := r.listed(path)
	gaps = api.ParseGaps(h.Get("X-Orrery-Gaps"))
	isCut := h.Get("X-Orrery-Complete-Since") != ""
	isNamed := slices.EqualFunc(gaps, causes, func(g api.Gap, cause api.GapCause) bool { return g.Cause == cause })
	if !slices.Equal(ids, want) || !isNamed || len(h["Warning"]) != len(causes) || isCut != (len(causes) > 0) {
		r.t.Errorf("%s lists %v, want %v with the gaps %v: %v", path, ids, want, causes, h)
	}
	return gaps
}

func (r *running) findsNo(path, why string) {
	r.t.Helper()
	if code, text := r.ask("GET", path, nil); code != http.StatusNotFound || !strings.Contains(text, why) {
		r.t.Errorf("%s: %d %s, want 404 with %q", path, code, text, why)
	}
}

func TestATeamListsTheRunsOfJobsThatItNoLongerHas(t *testing.T) {
	t.Parallel()
	admin, _ := withTeams(t)
	shop, data := admin.withRole("read", "shop"), admin.withRole("read", "data")
	deleted := admin.putAndRun("etl-a", "shop", 3)
	admin.flushArchive()
	admin.must("DELETE", "/v1/jobs/etl-a", nil)
	for _, filter := range []string{"", "&scope=shop", "&state=succeeded", "&job=etl-a", "&jobs=etl-*", anyTime} {
		admin.listIs("/v1/executions?limit=2"+filter, deleted)
		shop.listIs("/v1/executions?limit=2"+filter, deleted)
	}
	data.listIs("/v1/executions?limit=2&jobs=etl-*", nil)
	data.findsNo("/v1/executions?limit=2&job=etl-a", "etl-a")

	before := admin.putAndRun("etl-b", "shop", 3)
	moved := admin.putAndRun("etl-b", "data", 2)
	shop.listIs("/v1/executions?limit=2", slices.Concat(before, deleted))
	shop.listIs("/v1/executions?limit=2&job=etl-b", before)
	data.listIs("/v1/executions?limit=2&job=etl-b", moved)

	admin.must("POST", "/v1/jobs/etl-b/rename?to=load", nil)
	for _, filter := range []string{"job=load", "jobs=lo*", "jobs=etl-[b]"} {
		admin.listIs("/v1/executions?limit=2&"+filter, slices.Concat(moved, before))
	}
	admin.must("DELETE", "/v1/jobs/load/executions", nil)
	data.listIs("/v1/executions?limit=2&job=load", nil, api.GapCleared)
	data.listIs("/v1/executions?limit=2&job=load"+anyTime, moved)
	data.listIs("/v1/executions?limit=2&job=load&from="+time.Now().UTC().Format(time.RFC3339Nano), nil)
}

func TestADeletedJobListsWhatStillRuns(t *testing.T) {
	t.Parallel()
	admin, _ := withTeams(t)
	admin.must("POST", "/v1/jobs", shell("long", "@manually", "sleep 600"))
	admin.must("POST", "/v1/jobs/long/run", map[string]any{})
	admin.until("the start", func() bool { return strings.Contains(admin.must("GET", "/v1/busy", nil), "long") })
	admin.must("DELETE", "/v1/jobs/long", nil)
	admin.listIs("/v1/executions?limit=2&job=long", []string{"1"})
}

func TestANewScopeReadsNoFilesOfTheFormer(t *testing.T) {
	t.Parallel()
	admin, _ := withTeams(t)
	former := admin.putAndRun("export", "shop", 2)
	admin.must("DELETE", "/v1/jobs/export", nil)
	admin.must("DELETE", "/v1/scopes/shop", nil)
	admin.must("PUT", "/v1/scopes/shop", map[string]string{"run_as": "any"})
	own := admin.putAndRun("import", "shop", 2)
	admin.flushArchive()
	shop := admin.withRole("admin", "shop")
	shop.listIs("/v1/executions?limit=5", own)
	shop.listIs("/v1/audit?job=export", nil)
	shop.findsNo("/v1/executions?limit=5&job=export", "export")
	for _, id := range former {
		shop.findsNo("/v1/executions/"+id, "never existed")
		shop.findsNo("/v1/jobs/export/executions/"+id+"/output", "never existed")
	}
	admin.listIs("/v1/executions?limit=5&scope=shop", slices.Concat(own, former))
}

func TestAGapIsNamedOnlyWhereItMatters(t *testing.T) {
	t.Parallel()
	admin, _ := withTeams(t)
	shop, data := admin.withRole("read", "shop"), admin.withRole("read", "data")
	admin.putKeeping("quiet", "shop", 0)
	admin.must("POST", "/v1/jobs/quiet/run", map[string]any{})
	admin.until("its end", func() bool {
		return strings.Contains(admin.must("GET", "/v1/jobs/quiet", nil), `"success_count":1`)
	})
	other := admin.putAndRun("other", "data", 2)
	for range 2 { // in the outbox, then in a file
		gaps := shop.listIs("/v1/executions?limit=5", nil, api.GapNoHistory)
		if len(gaps) != 1 || gaps[0].Job != "quiet" || gaps[0].Executions != 1 {
			t.Errorf("got %+v", gaps)
		}
		shop.listIs("/v1/executions?limit=5&job=quiet", nil, api.GapNoHistory)
		admin.listIs("/v1/executions?limit=5", other, api.GapNoHistory)
		admin.listIs("/v1/executions?limit=5&job=other"+anyTime, other)
		admin.listIs("/v1/executions?limit=5&to=2020-01-01T00:00:00Z", nil)
		data.listIs("/v1/executions?limit=5", other)
		shop.findsNo("/v1/executions/1/why", "history: 0")
		shop.findsNo("/v1/executions/99", "never existed")
		data.findsNo("/v1/executions/1", "never existed")
		admin.flushArchive()
	}
}

func TestAListSaysThatItLeavesOutTheArchive(t *testing.T) {
	t.Parallel()
	admin, _ := withTeams(t)
	ids := admin.putAndRun("export", "", 2)
	admin.listIs("/v1/jobs/export/executions", ids[:1], api.GapNotSearched)
	admin.flushArchive()
	admin.must("DELETE", "/v1/archive", nil)
	admin.listIs("/v1/jobs/export/executions?limit=5", ids[:1], api.GapTurnedOff)
	admin.findsNo("/v1/executions/"+ids[1], "turned off")
}

// If one of these asked the bucket, it would warn that there is no answer.
func TestAFirstPageNeedsNoBucket(t *testing.T) {
	t.Parallel()
	admin, bucket := withTeams(t)
	admin.putAndRun("export", "shop", 2)
	admin.flushArchive()
	bucket.Hang()
	defer bucket.Resume()
	admin.putAndRun("export", "shop", 3)
	for path, want := range map[string]int{
		"/v1/executions?limit=1":             1,
		"/v1/executions?limit=3&scope=shop":  3,
		"/v1/jobs/export/executions?limit=3": 3,
		"/v1/audit?_end=2":                   2,
		"/v1/audit?_end=50&job=export":       7,
	} {
		if ids, h := admin.onePage(path); len(ids) != want || h.Get("Warning") != "" {
			t.Errorf("%s lists %v, want %d: %v", path, ids, want, h)
		}
	}
}

func TestTheAuditLogHasWhatARebuildHasLost(t *testing.T) {
	t.Parallel()
	lost, at := start(t, devConfig(t)), map[string]string{"url": "file://" + t.TempDir()}
	lost.must("PUT", "/v1/archive", at)
	for n := range 4 {
		lost.putKeeping(fmt.Sprint("job", n), "", 1)
	}
	snapshot := []byte(lost.must("GET", "/v1/snapshot", nil))
	for history := 2; history < 5; history++ {
		lost.putKeeping("job0", "", history)
	}
	lost.flushArchive()
	former, _ := lost.listed("/v1/audit?")
	ofJob, _ := lost.listed("/v1/audit?job=job0")
	lost.stopCleanly()

	r := start(t, devConfig(t))
	r.restore(snapshot, false)
	r.must("PUT", "/v1/archive?take_over=true", at)
	r.must("POST", "/v1/jobs/job0/rename?to=renamed", nil)
	r.flushArchive()
	kept, _ := r.listed("/v1/audit?archive=false")
	all := append(slices.DeleteFunc(kept, func(id string) bool { return slices.Contains(former, id) }), former...)
	for n := 1; n <= len(all); n++ {
		r.listIs(fmt.Sprint("/v1/audit?_end=", n), all, api.GapLost)
		newest, _ := r.onePage(fmt.Sprintf("/v1/audit?_start=%d&_end=%d", n-1, n))
		oldest, _ := r.onePage(fmt.Sprintf("/v1/audit?_order=ASC&_start=%d&_end=%d", n-1, n))
		if !slices.Equal(append(newest, oldest...), []string{all[n-1], all[len(all)-n]}) {
			t.Errorf("entry %d from each end of %v: got %v and %v", n, all, newest, oldest)
		}
	}
	r.listIs("/v1/audit?_end=2&job=renamed", slices.Concat(all[1:2], ofJob), api.GapLost)
	r.findsNo("/v1/executions?limit=5&job=mistyped", "may fall into a gap")
}
