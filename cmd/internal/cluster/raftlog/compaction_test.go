package raftlog

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestGrowthIsMeasuredInBoundedMemory(t *testing.T) {
	const entry, perMark = 1 << 10, markEvery >> 10
	var g growth
	add := func(n int) {
		for range n {
			g.add(&raft.Log{Index: max(g.last.index, 100) + 1, Data: make([]byte, entry-entryOverhead)})
		}
	}
	if g.after(100) != 0 || g.entriesIn(entry) != unmeasuredKept {
		t.Errorf("without entries: %d bytes, keeps %d", g.after(100), g.entriesIn(entry))
	}
	add(10 * perMark)
	if got := g.after(100); got != 10*markEvery {
		t.Errorf("%d bytes after the snapshot that it started from", got)
	}
	if got := g.entriesIn(11 * markEvery); got != 10*perMark+unmeasuredKept {
		t.Errorf("keeps %d entries, want all that it has seen, and some more", got)
	}
	g.forget(100, markEvery)
	if got := g.after(100); got != 10*markEvery {
		t.Errorf("%d bytes after a snapshot that is still the newest", got)
	}
	snapshot := g.last.index
	add(perMark)
	g.forget(snapshot, 3*markEvery)
	if g.after(snapshot) != markEvery || g.entriesIn(3*markEvery) != 3*perMark || len(g.marks) != 4 {
		t.Errorf("%d bytes after the next snapshot, keeps %d entries, has %d marks",
			g.after(snapshot), g.entriesIn(3*markEvery), len(g.marks))
	}
}

func TestALargerStateWaitsForMoreLog(t *testing.T) {
	t.Parallel()
	const entry = 1 << 20
	c, b := begin(t, 1, 1, false, func(cfg *Config) {
		cfg.tune = func(rc *raft.Config) { rc.SnapshotInterval = time.Hour }
	})
	book, written := b.all[0], 0
	book.pieces = func() ([]byte, bool) { return make([]byte, 24*entry), true }
	for _, step := range []struct{ entries, snapshots int }{{3, 0}, {1, 1}, {11, 1}, {1, 2}, {12, 3}} {
		for range step.entries {
			written++
			b.write(fmt.Sprint(written, strings.Repeat(".", entry)))
		}
		if err := c.await("a compaction", c.servers[0].log.compact); err != nil || book.taken != step.snapshots {
			t.Fatalf("after %d entries: %d snapshots, want %d: %v", written, book.taken, step.snapshots, err)
		}
	}
	log := c.servers[0].log
	first, _ := log.disk.FirstIndex()
	if kept := log.raft.LastIndex() - first + 1; kept != segmentBytes/entry {
		t.Errorf("%d entries stay in the log, want %d", kept, segmentBytes/entry)
	}
}

func TestSnapshotsAreTakenUnasked(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 1, 1, true, func(cfg *Config) {
		cfg.tune = func(rc *raft.Config) { rc.SnapshotInterval = 10 * time.Millisecond }
	})
	b.write(strings.Repeat(".", minLogBytes))
	c.servers[0].snapshotReaches()
}
