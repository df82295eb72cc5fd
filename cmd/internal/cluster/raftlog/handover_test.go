package raftlog

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A leader whose entries are dropped steps down, although all answer its heartbeats.
func TestStuckLeaderStepsDown(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, false, func(cfg *Config) { cfg.stuckAfter = time.Second })
	b.write("before")
	lead := b.leader()
	c.mu.Lock()
	c.small = map[int]bool{lead: true}
	c.mu.Unlock()
	b.write(strings.Repeat("x", 4096))
}

// The leader needs a follower for its majority, and that follower needs a snapshot, which never arrives.
func TestALeaderWhoseSnapshotsAreDroppedIsStuck(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, false, func(cfg *Config) {
		cfg.stuckAfter = 2 * time.Second
		cfg.tune = func(rc *raft.Config) {
			rc.SnapshotThreshold = 1
			rc.SnapshotInterval = 10 * time.Millisecond
			rc.TrailingLogs = 1
		}
	})
	state := make([]byte, 4096)
	rand.Read(state)
	for _, k := range b.all {
		k.pieces = func() ([]byte, bool) { return state, true }
	}
	b.write("before")
	lead := b.leader()
	next, behind := (lead+1)%3, (lead+2)%3
	l, last := c.servers[next].log, c.servers[lead].log.raft.LastIndex()
	c.isolate(behind, true)
	for i := 0; ; i++ {
		b.commits(fmt.Sprint("entry ", i), lead, next)
		if first, _ := l.disk.FirstIndex(); first > last+1 {
			break
		}
	}
	c.mu.Lock()
	c.small = map[int]bool{next: true}
	c.mu.Unlock()
	c.servers[lead].crash()
	c.isolate(behind, false)
	c.reaches("that the next leader is stuck", l.wasStuck)
}

func TestOnlyASnapshotThatAdvancesCountsAsAnAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		chunks  int
		pause   time.Duration // after each chunk
		stalled bool
	}{
		"buffers take it": {chunks: 4, stalled: true},
		"a slow link":     {chunks: 4, pause: stuckAfter / 2},
		"a large state":   {chunks: 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &Log{unanswered: map[raft.ServerID]time.Time{}, appendTook: map[raft.ServerID]time.Duration{}}
			l.entriesSent("s2", time.Now())
			chunk := make([]byte, 1<<20)
			snapshot := &snapshotProgress{Reader: bytes.NewReader(bytes.Repeat(chunk, c.chunks)), l: l, to: "s2"}
			for err := error(nil); err == nil; time.Sleep(c.pause) {
				if l.stalled("s2") {
					t.Errorf("%s: stalled during the transfer", name)
				}
				_, err = snapshot.Read(chunk)
			}
			time.Sleep(stuckAfter)
			if got := l.stalled("s2"); got != c.stalled {
				t.Errorf("%s: stalled is %t without a reply", name, got)
			}
		})
	}
}

// A transfer to a silent server blocks the leader's proposals for at most one election timeout.
func TestTransferToASilentServer(t *testing.T) {
	t.Parallel()
	const slower = 3 // so that a stall of the machine is short against the timeouts
	c, b := begin(t, 3, 3, false, func(cfg *Config) { cfg.Multiplier = slower })
	b.write("before")
	// A term that ends says nothing about the transfer, so the next leader starts one.
	for end := time.Now().Add(patience); time.Now().Before(end); {
		lead := b.leader()
		successor := (lead + 1) % 3
		l, term := c.servers[lead].log, b.all[lead].term
		entry := fmt.Sprint("in term ", term)
		taken := func() bool { return b.all[lead].has(entry) }
		c.setCut(lead, successor, true)
		l.raft.LeadershipTransferToServer(
			raft.ServerID(c.servers[successor].name),
			raft.ServerAddress(c.servers[successor].address),
		)
		began := time.Now()
		for seq := uint64(1); b.all[lead].term == term; seq++ {
			if taken() {
				return
			}
			if time.Since(began) > slower*(rpcTimeout-time.Second) {
				t.Fatalf("the leader takes no entry for %v", time.Since(began))
			}
			l.Propose(seq, term, []byte(entry))
			c.until(50*time.Millisecond, taken)
		}
		c.setCut(lead, successor, false)
	}
	t.Fatal("no leader keeps its term during a transfer")
}

// Raft would take no entry during a second transfer to a server that is away, however long that lasts.
func TestRepeatedTransfersToAnAbsentServer(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, false, func(cfg *Config) { cfg.Multiplier = 3 })
	b.write("before")
	lead := b.leader()
	absent, term := (lead+1)%3, b.all[lead].term
	l := c.servers[lead].log
	c.setCut(lead, absent, true)
	var seq uint64
	for i := range 8 {
		entry := fmt.Sprint("before transfer ", i)
		isOver := func() bool { return b.all[lead].has(entry) || b.all[lead].term != term }
		for end := time.Now().Add(patience); !isOver(); c.until(50*time.Millisecond, isOver) {
			if time.Now().After(end) {
				t.Fatalf("the leader takes no entry after %d transfers", i)
			}
			seq++
			l.Propose(seq, term, []byte(entry)) // it is refused while a transfer is under way
		}
		l.TransferLeadershipTo(c.servers[absent].name)
	}
}

// slowDisk is a storage whose writes take longer while it is slow.
type slowDisk struct {
	logFile
	slow *atomic.Bool
}

func (d slowDisk) StoreLogs(entries []*raft.Log) error {
	if d.slow.Load() {
		time.Sleep(4 * slowWrite)
	}
	return d.logFile.StoreLogs(entries)
}

// withDisks returns three servers that s1 leads, and that hold no election by themselves. A switch for each server
// breaks the disk that wrap returns.
func withDisks(t *testing.T, wrap func(logFile, *atomic.Bool) logFile) (*cluster, *books, map[string]*atomic.Bool) {
	broken := map[string]*atomic.Bool{"s1": {}, "s2": {}, "s3": {}}
	c, b := begin(t, 3, 3, false, func(cfg *Config) {
		cfg.tune = func(rc *raft.Config) {
			rc.HeartbeatTimeout = time.Hour
			rc.ElectionTimeout = time.Hour
			rc.LeaderLeaseTimeout = time.Hour
		}
		cfg.slowWrite = slowWrite
		disk := newStorage(wrap(memory{raft.NewInmemStore()}, broken[cfg.Self]), &memorySnapshots{})
		cfg.disk = func() (storage, error) { return disk, nil }
	})
	b.write("before")
	return c, b, broken
}

func TestALeaderWithABadDiskHandsOver(t *testing.T) {
	t.Parallel()
	for name, wrap := range map[string]func(logFile, *atomic.Bool) logFile{
		"slow": func(f logFile, on *atomic.Bool) logFile { return slowDisk{f, on} },
		"full": func(f logFile, on *atomic.Bool) logFile { return fullDisk{f, on} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, b, broken := withDisks(t, wrap)
			broken["s1"].Store(true)
			term, seq := b.all[0].term, uint64(0)
			c.reaches("that another server leads", func() bool {
				if seq == 0 || b.all[0].has(fmt.Sprint("entry ", seq)) {
					seq++
					c.servers[0].log.Propose(seq, term, fmt.Append(nil, "entry ", seq))
				}
				return b.all[1].term != 0 || b.all[2].term != 0
			})
		})
	}
}

func TestALeaderStaysIfAFollowersDiskIsSlowToo(t *testing.T) {
	t.Parallel()
	_, b, slow := withDisks(t, func(f logFile, on *atomic.Bool) logFile { return slowDisk{f, on} })
	slow["s2"].Store(true)
	b.write("the leader learns that s2 is slow")
	slow["s1"].Store(true)
	b.staysThroughSlowWrites()
}

// A restore keeps the disk busy, and a handover would end it.
func TestALeaderWithASlowDiskStaysDuringARestore(t *testing.T) {
	t.Parallel()
	c, b, slow := withDisks(t, func(f logFile, on *atomic.Bool) logFile { return slowDisk{f, on} })
	c.servers[0].log.replacing.Store(true)
	slow["s1"].Store(true)
	b.staysThroughSlowWrites()
}

// staysThroughSlowWrites fails unless s1 keeps its term for more writes than a handover needs.
func (b *books) staysThroughSlowWrites() {
	b.c.t.Helper()
	term := b.all[0].term
	for i := range slowWrites + 2 {
		b.write(fmt.Sprint("entry ", i))
	}
	if b.all[0].term != term {
		b.c.t.Errorf("s1 no longer leads in term %d", term)
	}
}
