package agent_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
)

// runsInOwnFiles runs a job three times, of which the state keeps the last. It returns the ids, the latest first, and
// the file of each.
func runsInOwnFiles(server *running, bucket *archivetest.Server) (ids, files []string) {
	job := shell("billing", "@manually", "true")
	job["history"] = 1
	server.must("POST", "/v1/jobs", job)
	server.flushArchive()
	for range 3 {
		ids = slices.Insert(ids, 0, server.runToEnd("billing"))
		bucket.TakeTraffic()
		server.flushArchive()
		files = slices.Insert(files, 0, bucket.TakeTraffic().Of("PUT", ".jsonl.gz")[0].Name)
	}
	return ids, files
}

// untilBillingLists waits for a list with these ids, and with a part of a warning, or else with none.
func (r *running) untilBillingLists(want []string, warning string) {
	r.t.Helper()
	r.until(fmt.Sprintf("a list of %v with the warning %q", want, warning), func() bool {
		ids, h := r.listed("/v1/jobs/billing/executions?limit=50")
		said := strings.Join(h.Values("Warning"), " ")
		return slices.Equal(ids, want) && strings.Contains(said, warning) && (warning != "" || said == "")
	})
}

func TestAClusterWritesToABucketThatForbidsOverwriting(t *testing.T) {
	t.Parallel()
	for _, lock := range archivetest.Locks {
		t.Run(string(lock), func(t *testing.T) {
			t.Parallel()
			bucket := archivetest.Start(t)
			bucket.ForbidOverwriting(lock)
			server, worker := serverAndWorker(t, bucket.Location)
			ids, _ := runsInOwnFiles(server, bucket)
			worker.untilBillingLists(ids, "")
		})
	}
}

func TestAWorkerNamesAColdOrMissingFileUntilItIsBack(t *testing.T) {
	t.Parallel()
	bucket := archivetest.Start(t)
	server, worker := serverAndWorker(t, bucket.Location)
	ids, files := runsInOwnFiles(server, bucket)
	file, rest := files[1], []string{ids[0], ids[2]}
	data, err := archive.Read(t.Context(), bucket.Bucket, file, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	bucket.Freeze(file)
	worker.untilBillingLists(rest, file+" cannot be read")
	bucket.Allow(file)
	worker.untilBillingLists(ids, "")

	for _, name := range bucket.Names() {
		if name == file || strings.Contains(name, "/index") {
			bucket.Delete(name)
		}
	}
	worker.untilBillingLists(rest, file+" has expired or was deleted")
	if err := bucket.Bucket.Put(t.Context(), file, bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}
	worker.untilBillingLists(ids, "")
}

func TestAMoveIsCompleteOnceTheObjectsAreCopied(t *testing.T) {
	t.Parallel()
	from, to := archivetest.Start(t), archivetest.Start(t)
	server, worker := serverAndWorker(t, from.Location)
	ids, files := runsInOwnFiles(server, from)
	at := to.Location
	server.must("PUT", "/v1/archive", map[string]string{"url": at.URL, "endpoint": at.Endpoint, "region": at.Region})
	server.flushArchive()
	worker.untilBillingLists(ids[:1], files[0])
	for _, name := range from.Names() {
		data, err := archive.Read(t.Context(), from.Bucket, name, 1<<20)
		if err == nil {
			err = to.Bucket.Put(t.Context(), name, bytes.NewReader(data))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	server.untilBillingLists(ids, "")
	worker.untilBillingLists(ids, "")
}

func TestAllWritesAskForTheEncryptionOfTheSetting(t *testing.T) {
	t.Parallel()
	bucket := archivetest.Start(t)
	bucket.DemandEncryption("aws:kms", "alias/orrery")
	r := start(t, devConfig(t))
	to := api.ArchiveLocation(bucket.Location)
	to.SSE = "aws:kms"
	r.until("the reason of the server", func() bool {
		_, text := r.ask("PUT", "/v1/archive", to)
		return strings.Contains(text, "perform: kms:GenerateDataKey")
	})
	to.SSEKMSKeyID = "alias/orrery"
	r.must("PUT", "/v1/archive", to)
	r.responseHas("/v1/archive", `"sse":"aws:kms"`, `"sse_kms_key_id":"alias/orrery"`)
	r.must("POST", "/v1/jobs", shell("a", "@manually", "seq 5000"))
	r.runToEnd("a")
	r.flushArchive()
	for _, folder := range []string{"checks/", "runs/identity/", "runs/2", "output/", "snapshots/"} {
		r.until(folder, func() bool {
			return slices.ContainsFunc(bucket.Names(), func(name string) bool { return strings.HasPrefix(name, folder) })
		})
	}
}

func TestTheAuditLogSaysWhyAFlushHasFailed(t *testing.T) {
	t.Parallel()
	r, bucket := startArchiving(t, devConfig(t))
	r.flushArchive()
	bucket.Refuse(http.StatusForbidden)
	if err := r.operator().FlushArchive(t.Context(), func(uint64) {}); err == nil {
		t.Fatal("the flush has succeeded")
	}
	r.responseHas("/v1/audit?archive=false", "flush_archive_failed", "access denied")
}
