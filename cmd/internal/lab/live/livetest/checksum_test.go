//go:build linux

package livetest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// A leader begins its term with a barrier of random bytes. The release with version 6 takes an earlier release's
// barrier for damaged if it ends like a checksum, as one in 256 does.
const (
	likeAChecksum   = 0xC5
	unlikeAChecksum = 0
)

func TestALogThatVersion6TakesForDamaged_upgrade(t *testing.T) {
	former, sixth := throughSixth(t)
	c := newCluster(t, live.Options{Servers: 1, Direct: true})
	m := c.Members()[0]
	m.Upgrade(former)
	c.up()
	c.put(api.Job{Name: "one", Schedule: "@manually", Executor: "shell", ExecutorConfig: c.command()})
	c.stopWithBarriers(m, likeAChecksum)

	m.Upgrade(sixth)
	if err := m.Start(); err != nil {
		t.Fatal(err)
	}
	c.eventually("the refusal", func() error {
		if m.Up() {
			return errors.New("the agent runs")
		}
		return nil
	})
	if log, _ := os.ReadFile(m.LogFile()); !strings.Contains(string(log), "of the log is damaged on disk") {
		t.Fatalf("it ended for another reason: %v", m.Died())
	}

	m.Upgrade(build(t).Agent)
	c.up()
	if jobs := c.jobs(); jobs != "one" {
		t.Errorf("the jobs are %q", jobs)
	}
}

// stopWithBarriers stops a server of a release without checksums, and sets the last byte of the barriers in its log.
func (c *cluster) stopWithBarriers(m *live.Member, ending byte) {
	c.t.Helper()
	must := func(err error) {
		c.t.Helper()
		if err != nil {
			c.t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	must(m.Stop(ctx))

	log, err := wal.Open(filepath.Join(m.DataDir(), "raft", "log"))
	must(err)
	defer log.Close()
	last, err := log.LastIndex()
	must(err)
	entries := make([]*raft.Log, last)
	for i := range entries {
		e := new(raft.Log)
		must(log.GetLog(uint64(i+1), e))
		if e.Type == raft.LogCommand && len(e.Data) == 0 {
			e.Extensions[len(e.Extensions)-1] = ending
		}
		entries[i] = e
	}
	must(log.DeleteRange(1, last))
	must(log.StoreLogs(entries))
}
