package agent_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	orreryclient "github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// serverAndWorker starts a cluster of the two, with an archive.
func serverAndWorker(t *testing.T, at archive.Location) (server, worker *running) {
	key := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{7}, 32))
	first := devConfig(t, "--allow-anonymous", "--encrypt", key)
	first.Dev = false
	first.BootstrapExpect = 1
	second := devConfig(t, "--allow-anonymous", "--encrypt", key, "--node-name", "w1", "--retry-join", first.BindAddr)
	second.Dev = false
	second.Server = false
	second.BootstrapExpect = 0
	server, worker = startWith(t, agent.Options{Config: first}), startWith(t, agent.Options{Config: second})
	address := map[string]string{"url": at.URL, "endpoint": at.Endpoint, "region": at.Region}
	server.must("PUT", "/v1/archive?take_over=true", address)
	return server, worker
}

// runToEnd runs a job once, and returns the execution's id.
func (r *running) runToEnd(job string) (id string) {
	r.t.Helper()
	before, _ := r.listed("/v1/jobs/" + job + "/executions?limit=1&state=succeeded")
	r.must("POST", "/v1/jobs/"+job+"/run", map[string]any{})
	r.until("the end of a run", func() bool {
		ids, _ := r.listed("/v1/jobs/" + job + "/executions?limit=1&state=succeeded")
		id = strings.Join(ids, "")
		return !slices.Equal(ids, before)
	})
	return id
}

func (r *running) flushArchive() {
	r.t.Helper()
	if err := r.operator().FlushArchive(r.t.Context(), func(uint64) {}); err != nil {
		r.t.Fatal(err)
	}
}

// listed returns the ids on all pages of a list, and the last page's headers.
func (r *running) listed(path string) (ids []string, h http.Header) {
	r.t.Helper()
	for before := ""; ; {
		page, h := r.onePage(path + before)
		ids = append(ids, page...)
		more := h.Get("X-Orrery-More")
		before = "&before=" + more
		if more == "" || strings.Contains(path, "limit=1&") {
			return ids, h
		}
	}
}

// onePage returns the ids on a page of a list, and its headers.
func (r *running) onePage(path string) (ids []string, h http.Header) {
	r.t.Helper()
	request, err := http.NewRequest("GET", r.api+path, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	if r.token != "" {
		request.Header.Set("Authorization", "Bearer "+r.token)
	}
	response, err := client.Do(request)
	if err != nil {
		r.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	var page []struct{ ID json.Number }
	if err := json.Unmarshal(body, &page); err != nil {
		r.t.Fatalf("%s: %s: %s", path, response.Status, body)
	}
	for _, x := range page {
		ids = append(ids, x.ID.String())
	}
	return ids, response.Header
}

func TestReadsContinueInTheArchive(t *testing.T) {
	t.Parallel()
	bucket := archivetest.Start(t)
	server, worker := serverAndWorker(t, bucket.Location)
	job := shell("billing", "@manually", "echo billed $ORRERY_EXECUTION")
	job["history"] = 1
	job["params"] = map[string]any{"customer": map[string]any{"default": "42"}}
	job["scope"] = "shop"
	server.must("POST", "/v1/jobs", job)
	var want, firstFiles []string
	for i := range 5 { // two files, the outbox and the state
		want = slices.Insert(want, 0, server.runToEnd("billing"))
		if i == 0 || i == 2 {
			server.flushArchive()
		}
		if i == 0 {
			firstFiles = slices.DeleteFunc(bucket.Names(), func(name string) bool {
				return !strings.HasSuffix(name, ".jsonl.gz")
			})
		}
	}
	if kept := server.executions("billing"); len(kept) != 1 {
		t.Fatalf("the state has %d executions", len(kept))
	}
	lists := func(path string, want []string, warning string) {
		t.Helper()
		for _, r := range []*running{server, worker} {
			ids, h := r.listed(path)
			said := h.Get("Warning")
			if !slices.Equal(ids, want) || !strings.Contains(said, warning) ||
				(warning == "" && said+h.Get("X-Orrery-Complete-Since") != "") {
				t.Errorf("%s lists %v, want %v and %q: %v", path, ids, want, warning, h)
			}
		}
	}
	answers := func(path string, status int, part string) {
		t.Helper()
		for _, r := range []*running{server, worker} {
			if code, text := r.ask("GET", path, nil); code != status || !strings.Contains(text, part) {
				t.Errorf("%s: %d %s, want %d with %q", path, code, text, status, part)
			}
		}
	}
	oldest := want[4]
	lists("/v1/jobs/billing/executions?limit=2", want, "")
	lists("/v1/executions?limit=50&param[customer]=42", want, "")
	lists("/v1/executions?limit=50&param[customer]=43", nil, "")
	lists("/v1/executions?limit=50&scope=shop", want, "")
	lists("/v1/executions?limit=50&scope=other", nil, "")
	answers("/v1/jobs/billing/executions/"+oldest, 200, `"name":"customer"`)
	answers("/v1/jobs/billing/executions/"+oldest+"/output", 200, "billed")
	answers("/v1/executions/"+oldest+"/why", 200, "succeeded")
	answers("/v1/executions/"+oldest+"?scope=other", 404, "no execution")
	answers("/v1/executions/999", 404, "no execution 999")

	ids, h := worker.listed("/v1/executions?limit=50&archive=false")
	if !slices.Equal(ids, want[:1]) || h.Get("X-Orrery-Complete-Since") == "" {
		t.Errorf("without the archive: %v, %v", ids, h)
	}

	server.must("POST", "/v1/jobs/billing/rename?to=invoices", nil)
	lists("/v1/jobs/invoices/executions?limit=2", want, "")
	answers("/v1/jobs/invoices/executions/"+oldest+"/output", 200, "billed")
	server.must("DELETE", "/v1/jobs/invoices", nil)
	lists("/v1/jobs/billing/executions?limit=2", want, "")
	server.must("POST", "/v1/jobs", job) // only a time range reaches the former job of that name
	lists("/v1/jobs/billing/executions?limit=2", nil, "")
	lists("/v1/jobs/billing/executions?limit=2&from=2020-01-01T00:00:00Z", want, "")
	server.must("DELETE", "/v1/jobs/billing", nil)
	answers("/v1/executions/"+oldest+"/why", 200, "succeeded")
	answers("/v1/jobs/billing/executions?limit=2&scope=other", 404, "billing")
	answers("/v1/jobs/biling/executions?limit=2", 404, "biling")

	server.flushArchive()
	for _, name := range firstFiles {
		bucket.Delete(name)
	}
	lists("/v1/jobs/billing/executions?limit=50", want[:4], ".jsonl.gz has expired")
	answers("/v1/executions/"+oldest, 404, "has expired")
	bucket.Refuse(http.StatusForbidden)
	lists("/v1/executions?limit=50&before="+want[0], nil, "access denied")
	answers("/v1/executions/"+oldest, 503, "access denied")
}

func TestTheAuditLogContinuesInTheArchive(t *testing.T) {
	t.Parallel()
	bucket, longAgo := archivetest.Start(t), time.Date(2020, 3, 3, 0, 0, 0, 0, time.UTC)
	var rows []*orrerypb.ArchiveRow
	for n := range uint64(5) { // their ids are used again, as in a new cluster
		entry := &orrerypb.AuditRecord{
			Id:     n + 1,
			AtNs:   longAgo.UnixNano() + int64(n),
			Action: "run_job",
			Job:    fmt.Sprint("job", n%2),
		}
		rows = append(rows, &orrerypb.ArchiveRow{
			Number: n + 1,
			AtNs:   entry.AtNs,
			Body:   &orrerypb.ArchiveRow_Audit{Audit: entry},
		})
	}
	const file = "runs/2020/03/03/20200303T010000Z-0000000000000001.jsonl.gz"
	if err := archive.WriteRows(t.Context(), bucket.Bucket, file, rows); err != nil {
		t.Fatal(err)
	}
	server, worker := serverAndWorker(t, bucket.Location)
	for _, r := range []*running{server, worker} {
		for path, want := range map[string]string{
			"to=2021-01-01T00:00:00Z&_end=2": "5 4 3 2 1",
			"job=job1&_order=ASC":            "2 4",
			"job=job1":                       "4 2",
			"job=job0&_start=1&_end=3":       "3 1",
			"scope=other&job=job0":           "",
			"job=job0&archive=false":         "",
		} {
			if ids, _ := r.listed("/v1/audit?" + path); strings.Join(ids, " ") != want {
				t.Errorf("%s: got %v, want %s", path, ids, want)
			}
		}
	}
	server.flushArchive()
	all, err := worker.operator().Audit(t.Context(), orreryclient.AuditQuery{})
	recent := slices.DeleteFunc(slices.Clone(all), func(row api.AuditRow) bool { return row.Job != "" })
	if err != nil || len(all) != 8 || len(recent) != 3 || recent[0].Action != "flush_archive" {
		t.Errorf("got %+v, %v", all, err)
	}
	const byID = "68719476743 68719476742 5 4 3 2 1 1" // the take-over is recorded before the ids are raised
	if ids, _ := worker.listed("/v1/audit?_end=1"); strings.Join(ids, " ") != byID {
		t.Errorf("page by page: got %v", ids)
	}
}

func TestRunsThatARestoreUndidAreStillListed(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	r.must("PUT", "/v1/archive", map[string]string{"url": "file://" + t.TempDir()})
	r.must("POST", "/v1/jobs", shell("billing", "@manually", "true"))
	first := r.runToEnd("billing")
	snapshot := []byte(r.must("GET", "/v1/snapshot", nil))
	undone := r.runToEnd("billing")
	r.flushArchive()
	r.restore(snapshot, false)
	want := []string{r.runToEnd("billing"), undone, first}
	for _, path := range []string{"/v1/executions?limit=2", "/v1/jobs/billing/executions?limit=2"} {
		if ids, _ := r.listed(path); !slices.Equal(ids, want) {
			t.Errorf("%s lists %v, want %v", path, ids, want)
		}
	}
}
