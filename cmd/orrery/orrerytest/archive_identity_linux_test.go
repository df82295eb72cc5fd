package orrerytest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// The state keeps one run of this job, and only the end of its output.
const countingJob = `{name: count, schedule: "@manually", command: seq 5000, history: 1}`

// networkShare is a folder behind a mount point. Create it before its clusters, so that it is removed after them.
type networkShare struct {
	t                     *testing.T
	url, point, dir, bare string
}

func newNetworkShare(t *testing.T) networkShare {
	point := filepath.Join(t.TempDir(), "mnt")
	s := networkShare{t, "file://" + point, point, t.TempDir(), t.TempDir()}
	s.show(s.dir)
	return s
}

func (s networkShare) show(dir string) {
	if err := os.Symlink(dir, s.point+".next"); err != nil {
		s.t.Fatal(err)
	}
	if err := os.Rename(s.point+".next", s.point); err != nil {
		s.t.Fatal(err)
	}
}

func (s networkShare) expectNoStrays() {
	if stray, _ := os.ReadDir(s.bare); len(stray) > 0 {
		s.t.Fatalf("below the mount point: %v", stray)
	}
}

// untilStored waits until a folder has at least n files that match a pattern.
func (s session) untilStored(pattern string, n int) {
	s.Helper()
	s.poll(func() error {
		if found, _ := filepath.Glob(pattern); len(found) < n {
			return fmt.Errorf("%s: %q, want %d", pattern, found, n)
		}
		return nil
	})
}

// listsRuns checks how many runs of countingJob are listed.
func (s session) listsRuns(n int) {
	s.Helper()
	if list := s.do("execution list count"); strings.Count(list, "succeeded") != n {
		s.Fatalf("want %d runs:\n%s", n, list)
	}
}

func (s session) untilFlushed() {
	s.Helper()
	s.until("archive flush", "up to date")
}

// setsQuietly sets an archive, which must give no warning.
func (s session) setsQuietly(address string) {
	s.Helper()
	arguments := strings.Fields("archive set " + address + " --addr " + s.addr)
	if _, stderr, code := run(s.T, "", arguments...); code != 0 || strings.Contains(stderr, "warning") {
		s.Fatalf("set %s: exit code %d: %s", address, code, stderr)
	}
}

// archivingCluster returns a cluster of one server and some workers that is not started yet, and its program.
func archivingCluster(t *testing.T, workers int) (*live.Cluster, session, string) {
	dir := t.TempDir() // first, so that the test's folders outlive the cluster
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := live.New(live.Options{
		Programs: programs, Servers: 1, Agents: workers, Direct: true, Env: archivetest.Environment(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	return cluster, session{t, cluster.Member("m1").URL(), dir}, programs.Agent
}

func TestRowsAndOutputWaitForAnUnmountedShare_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	share := newNetworkShare(t)
	cluster, s, _ := archivingCluster(t, 1)
	s.start(cluster.Member("m1"))
	s.start(cluster.Member("m2"))
	s.until("member list", "m2")
	s.apply(countingJob)
	s.setsQuietly(share.url)
	s.do("job run count --wait")
	s.do("archive flush", "up to date")

	share.show(share.bare)
	s.untilStatus("mount the share")
	s.do("member drain m1")
	s.do("job run count --wait")
	s.do("job run count --wait")
	s.do("execution list count", "warning: .*mount the share")
	s.do("archive get", "output waits +of 2 attempts, on m2")
	s.do("archive get -o json", `"id": "\w{8}"`)
	s.pipe("", "archive flush", exit.Unavailable, "the output of 2 attempts")
	s.pipe("", "archive delete", exit.Unavailable, "--force")
	s.pipe("", "archive set "+share.url, exit.Conflict, "mount the share", "--take-over")
	s.do("member drain --undo m1")
	share.show(share.dir)
	s.untilFlushed()
	if sent, _ := filepath.Glob(share.dir + "/output/*/*.0.1"); len(sent) != 3 {
		t.Errorf("after the flush, the archive has the output %q", sent)
	}
	s.until("status")
	s.listsRuns(3)
	share.expectNoStrays()

	share.show(t.TempDir()) // for good
	s.do("archive set --take-over "+share.url, "warning: .*lacks the latest file")
	s.untilFlushed()
	share.show(share.dir)
	s.untilStatus("outdated copy")
	s.do("job run count --wait")
	s.do("archive delete --force", `output that waited on m.* \(attempts affected: 1\)`)

	s.do("archive set --take-over " + share.url)
	cluster.Member("m2").Kill()
	s.do("archive flush", "output may wait on m2")
	s.do("archive delete", "warning: .*m2 cannot be asked")
}

func TestOnlyARebuiltClusterTakesOverUnasked_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	share := newNetworkShare(t)
	old, rebuilt := startSession(t), startSession(t)
	old.apply(countingJob)
	old.setsQuietly(share.url)
	old.untilStored(share.dir+"/snapshots/*.snapshot", 1)
	old.do("job run count --wait")
	old.untilFlushed()

	rebuilt.pipe("", "archive set "+share.url, exit.Conflict, "another address", "snapshot restore", "--take-over")
	rebuilt.do("archive get", "off")
	rebuilt.restore(share.url, "restored 1 jobs")
	rebuilt.do("archive set "+share.url, "warning: .*is still running")
	rebuilt.do("job run count --wait")
	rebuilt.untilFlushed()
	rebuilt.listsRuns(2)
	rebuilt.untilStored(share.dir+"/snapshots/*.snapshot", 2)

	old.untilStatus("has taken over", "--take-over")
	old.pipe("", "archive flush", exit.Unavailable, "has taken over")
	old.pipe("", "archive set "+share.url, exit.Conflict, "has taken over")
	old.do("archive set --take-over "+share.url, "can no longer use this archive")
	old.do("audit", "take_over_archive")
	old.untilFlushed()
	old.until("status")
	rebuilt.untilStatus("has taken over")
	old.untilStored(share.dir+"/snapshots/*.snapshot", 3)

	empty := startSession(t)
	empty.do("archive set --take-over "+share.url, "already contains executions")
	empty.untilStored(share.dir+"/snapshots/*.snapshot", 4)
	empty.restore(share.url, "never had a job", "restored 1 jobs")
	empty.listsRuns(2)
}

func TestATakeOverBeforeTheRestoreHidesNoSnapshot_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	share := newNetworkShare(t)
	lost := startSession(t)
	hasty := startSession(t)
	third := startSession(t)
	lost.apply(countingJob)
	lost.do("job run count --at 2100-01-01T00:00:00Z --key invoice-1")
	lost.setsQuietly(share.url)
	lost.untilStored(share.dir+"/snapshots/*.snapshot", 1)
	lost.untilFlushed()

	hasty.apply(countingJob)
	hasty.do("archive set --take-over "+share.url, "can no longer use this archive")
	hasty.untilStored(share.dir+"/snapshots/*.snapshot", 2)
	hasty.restore(share.url, "skipped the snapshots that this cluster has stored")
	hasty.do("booking list count", "invoice-1")

	// Any other cluster may be the replacement of either.
	all, _ := filepath.Glob(share.dir + "/snapshots/*.snapshot")
	copied := t.TempDir()
	if err := os.Mkdir(copied+"/snapshots", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, path := range all[:2] {
		if err := os.Link(path, copied+"/snapshots/"+filepath.Base(path)); err != nil {
			t.Fatal(err)
		}
	}
	third.restore("file://"+copied, "without a restore: .*"+filepath.Base(all[0]))
}

func TestAnArchiveIsKnownAtAnyAddress_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	first, second := archivetest.Start(t), archivetest.Start(t)
	share, copied := newNetworkShare(t), t.TempDir()
	first.ForbidOverwriting(archivetest.DenyExisting)
	at := func(endpoint string) string { return first.Location.URL + " --region us-east-1 --endpoint " + endpoint }
	cluster, s, _ := archivingCluster(t, 0)
	s.start(cluster.Member("m1"))
	s.apply(countingJob)
	s.setsQuietly(share.url)
	for range 3 {
		s.do("job run count --wait")
	}
	s.untilFlushed()
	s.untilStored(share.dir+"/snapshots/*.snapshot", 1)
	if err := os.CopyFS(copied+"/runs", os.DirFS(share.dir+"/runs")); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(copied + "/runs/identity"); err != nil {
		t.Fatal(err)
	}
	s.setsQuietly("file://" + copied)
	s.listsRuns(3)

	s.do("archive set "+at(first.Location.Endpoint), "no longer read")
	s.untilFlushed()
	s.setsQuietly(at(first.Location.Endpoint))
	s.setsQuietly(at(strings.Replace(first.Location.Endpoint, "127.0.0.1", "localhost", 1)))
	s.untilFlushed()
	s.do("archive set "+at(second.Location.Endpoint), "at http://localhost.* no longer read")
	s.do("execution list count", "warning: ")
}
