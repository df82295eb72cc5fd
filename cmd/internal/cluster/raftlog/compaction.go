package raftlog

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/pace"
)

// Raft takes a snapshot after a number of entries, regardless of sizes. Here one is due when the log has grown by half
// the size of the last one. So snapshots write at most twice as much as the log, however large the state is, and a
// restart spends about as long on the log as on the snapshot: an entry's bytes take longer to apply.
const (
	// minLogBytes is the growth below which a snapshot saves a restart less than a second.
	minLogBytes = 4 << 20

	// entryOverhead is about what the log stores with an entry besides its data.
	entryOverhead = 64

	// markEvery is the precision of a growth, in bytes.
	markEvery = minLogBytes / 16

	// unmeasuredKept is how many entries from before a restart stay after a snapshot, while the later ones are too few.
	unmeasuredKept = 8192

	// byGrowth is raft's SnapshotThreshold, unless a simulation or a test counts entries.
	byGrowth = math.MaxUint64
)

// logBytesAllowed returns by how much the log may grow after a snapshot of that size.
func logBytesAllowed(snapshot int64) int64 { return max(minLogBytes, snapshot/2) }

// logBytesKept returns how much of the log stays after a snapshot of that size. A server that is further behind gets
// the snapshot, which then is the cheaper way. The disk frees no less than a segment anyway.
func logBytesKept(snapshot int64) int64 { return max(segmentBytes, snapshot/2) }

// fallbackBytesKept returns how much of the log may stay so that the older snapshot can replace a damaged one of that
// size. Snapshots are due much sooner; the log between two is longer only after a burst, or if some have failed.
func fallbackBytesKept(snapshot int64) int64 { return 4 * logBytesKept(snapshot) }

// growth measures the entries that were delivered since the state was last restored. The zero value has seen none.
type growth struct {
	last  mark
	marks []mark // ascending
}

// mark is the number of bytes up to and including an entry.
type mark struct {
	index uint64
	bytes int64
}

func (g *growth) add(e *raft.Log) {
	if len(g.marks) == 0 {
		g.marks = []mark{{index: e.Index - 1}}
	}
	g.last = mark{e.Index, g.last.bytes + entryOverhead + int64(len(e.Data))}
	if g.last.bytes-g.marks[len(g.marks)-1].bytes >= markEvery {
		g.marks = append(g.marks, g.last)
	}
}

// after returns the bytes of the entries after an index, rounded down to a mark.
func (g *growth) after(index uint64) int64 {
	if i := slices.IndexFunc(g.marks, func(m mark) bool { return m.index >= index }); i >= 0 {
		return g.last.bytes - g.marks[i].bytes
	}
	return 0
}

// forget drops the marks that are needed neither for the entries after a snapshot, nor for the newest bytes.
func (g *growth) forget(snapshot uint64, bytes int64) {
	for len(g.marks) > 1 && g.marks[1].index <= snapshot && g.last.bytes-g.marks[1].bytes >= bytes {
		g.marks = g.marks[1:]
	}
}

// entriesIn returns how many of the newest entries have that many bytes, rounded up to a mark.
func (g *growth) entriesIn(bytes int64) (n uint64) {
	for _, m := range slices.Backward(g.marks) {
		n = g.last.index - m.index
		if g.last.bytes-m.bytes >= bytes {
			return n
		}
	}
	return n + unmeasuredKept
}

// compactsUpTo returns the last entry to delete from a log that begins at first, when raft asks for those up to
// wanted. The entries after the older snapshot stay, or all of them if there is only one.
func (l *Log) compactsUpTo(first, wanted uint64) uint64 {
	r := l.transport.raft.Load()
	all, err := l.snapshots.List()
	if r == nil || r.ReloadableConfig().SnapshotThreshold != byGrowth || err != nil || len(all) == 0 {
		return wanted
	}
	older := uint64(0)
	if len(all) > 1 {
		older = all[1].Index
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if first > older+1 || l.growth.after(older) > fallbackBytesKept(all[0].Size) {
		return wanted
	}
	return min(wanted, older)
}

// compactLoop takes the snapshots that become due. Its pauses are random, so that the servers rarely take them at once.
func (l *Log) compactLoop() {
	config := l.raft.ReloadableConfig()
	if config.SnapshotThreshold != byGrowth {
		return
	}
	for l.sleep(config.SnapshotInterval + rand.N(config.SnapshotInterval)) {
		if err := l.compact(); err != nil {
			l.log.Debug("the log was not compacted", "error", err) // raft has warned of a snapshot that failed
		}
	}
}

// compact sets how many entries stay after any snapshot, and takes one if it is due.
func (l *Log) compact() error {
	all, err := l.snapshots.List()
	if err != nil {
		return err
	}
	newest := new(raft.SnapshotMeta)
	if len(all) > 0 {
		newest = all[0]
	}
	config, kept := l.raft.ReloadableConfig(), logBytesKept(newest.Size)
	l.mu.Lock()
	l.growth.forget(newest.Index, kept)
	config.TrailingLogs = l.growth.entriesIn(kept)
	due := l.growth.after(newest.Index) >= logBytesAllowed(newest.Size)
	l.mu.Unlock()
	if err := l.raft.ReloadConfig(config); err != nil || !due {
		return err
	}
	l.compacting.Store(true)
	defer l.compacting.Store(false)
	return l.do(l.ctx, func() error { return l.raft.Snapshot().Error() })
}

const (
	// chunkPause is several times the work of a snapshot's chunk.
	chunkPause = 4 * time.Millisecond

	// snapshotSpare bounds the pauses of a snapshot: the Store keeps all that changes meanwhile, and a backup waits.
	snapshotSpare = 3 * time.Second
)

// snapshotPace returns the pace of a snapshot that begins now.
func (l *Log) snapshotPace() pace.Pace {
	if !l.compacting.Load() {
		return pace.Pace{}
	}
	return pace.New(chunkPause, snapshotSpare)
}
