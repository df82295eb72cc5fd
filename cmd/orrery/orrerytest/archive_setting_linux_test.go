package orrerytest

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// An admin sets an archive through a worker, sees it fail and recover, and turns it off.
func TestAnAdminLooksAfterTheArchive_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir() // removed only after the cluster has stopped writing there
	bucket := archivetest.Start(t)
	cluster, err := live.New(live.Options{
		Programs: programs,
		Servers:  3,
		Agents:   1,
		Direct:   true,
		Env:      archivetest.Environment(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	leader, err := cluster.Ready(ctx)
	if err != nil {
		t.Fatal(err)
	}
	s, server := session{t, cluster.Member("m4").URL(), folder}, session{T: t, addr: leader.URL()}
	s.apply(`[{calendar: first, dates: [01-01]}, {name: billing, schedule: "@manually", command: "true"}]`)
	s.do("job run billing --wait")
	s.do("archive get", "off")
	s.pipe("", "archive flush", exit.NotFound, "has no archive")

	at := " --region us-east-1 --endpoint " + bucket.Location.Endpoint
	s.pipe("", "archive set /mnt/orrery", exit.Usage, "expected s3://BUCKET/PREFIX or file:///FOLDER")
	s.pipe("", "archive set file://"+s.dir+"/typo", exit.Usage, "server m1 cannot use", "typo")
	// Each has its own.
	s.pipe("", "archive set file:///proc/self/cwd", exit.Usage, "server m2 .* does not see the test object of m1")
	s.pipe(
		"", "archive set s3://another-bucket"+at, exit.Usage, "server m1 cannot use s3://another-bucket", "(?i)bucket",
	)
	bucket.Refuse(http.StatusForbidden)
	s.pipe("", "archive set "+bucket.Location.URL+at, exit.Usage, "(?i)denied")
	s.do("archive get", "off")

	bucket.Resume()
	s.do("archive set "+bucket.Location.URL+"/"+at, "the archive is "+bucket.Location.URL+"\n")
	s.do("archive flush", "up to date")
	s.do("archive get", "waiting +0 ")
	files := func() int { return strings.Count(strings.Join(bucket.Names(), " "), ".jsonl.gz") }
	before := files()
	if before == 0 {
		t.Fatalf("the history was not written: %q", bucket.Names())
	}

	bucket.Refuse(http.StatusForbidden)
	s.do("job run billing --wait")
	s.pipe("", "archive flush", exit.Unavailable, "cannot be written", "(?i)denied")
	s.untilStatus("the archive " + bucket.Location.URL + " cannot be written")
	s.do("archive get", "failing since")
	s.pipe("", "archive delete", exit.Unavailable, "--force")
	page := server.metrics()
	if !strings.Contains(page, "\norrery_archive_failing 1\n") ||
		strings.Contains(page, "\norrery_archive_rows_waiting 0\n") {
		t.Error("the metrics do not show the failure")
	}
	c, err := public.New(s.addr, public.Options{})
	if err != nil {
		t.Fatal(err)
	}
	s.poll(func() error { // the web interface shows these
		var o api.Overview
		_, err := c.Do(ctx, public.Request{Path: "/v1/overview"}, &o)
		if err != nil || strings.Contains(strings.Join(o.OtherProblems, " "), "the archive") {
			return err
		}
		return errors.New("the overview does not have the problem")
	})

	bucket.Resume()
	s.poll(func() error { return c.FlushArchive(ctx, nil) })
	if a, err := c.Archive(ctx); err != nil || a.Error != "" || a.Waiting != 0 || files() <= before {
		t.Errorf("after the bucket is back: %+v, %v, %q", a, err, bucket.Names())
	}
	s.until("status")
	s.do("archive delete", "is off")
	s.do("audit", "set_archive", "flush_archive", "delete_archive")
	if a, err := c.SetArchive(ctx, public.ArchiveLocation{URL: "file://" + s.dir}); err != nil ||
		a.URL != "file://"+s.dir {
		t.Errorf("a folder: %+v, %v", a, err)
	}
	if _, err := c.DeleteArchive(ctx); err != nil {
		t.Error(err)
	}
	s.do("archive set "+bucket.Location.URL+at, "the archive is") // it is still this cluster's
}
