package raftlog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// testStall replaces health.Stall.
const testStall = 400 * time.Millisecond

// frozenDisk is a storage whose writes do not return while it is frozen.
type frozenDisk struct {
	logFile
	ctx    context.Context // its end thaws the disk
	frozen atomic.Bool
	slow   atomic.Bool // each write takes testStall
}

func (d *frozenDisk) wait() {
	if d.slow.Load() {
		time.Sleep(testStall)
	}
	for d.frozen.Load() && d.ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}
}

func (d *frozenDisk) StoreLogs(entries []*raft.Log) error {
	d.wait()
	return d.logFile.StoreLogs(entries)
}

func (d *frozenDisk) SetUint64(key []byte, n uint64) error {
	d.wait()
	return d.logFile.SetUint64(key, n)
}

// withFreezableDisks returns servers that s1 leads, and their disks.
func withFreezableDisks(t *testing.T, servers int) (*cluster, *books, map[string]*frozenDisk) {
	disks := map[string]*frozenDisk{}
	c, b := begin(t, servers, servers, false, func(cfg *Config) {
		cfg.tune = steady
		cfg.stall = testStall
		d := &frozenDisk{logFile: memory{raft.NewInmemStore()}, ctx: t.Context()}
		disks[cfg.Self] = d
		cfg.disk = func() (storage, error) { return newStorage(d, &memorySnapshots{}), nil }
	})
	b.write("before")
	return c, b, disks
}

func TestALeaderWhoseDiskHangsIsReplaced(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(*Log){
		"busy": func(l *Log) { l.Propose(1, l.leaderTerm(), []byte("hangs")) },
		"idle": func(l *Log) { go l.Probe() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, b, disks := withFreezableDisks(t, 3)
			hung := c.servers[0].log
			disks["s1"].frozen.Store(true)
			write(hung)
			c.reaches("that s1 names another leader", func() bool { return b.all[0].term == 0 && hung.LeftBehind() })
			b.commits("meanwhile", 1, 2)
			if err := hung.Unwritable(); !errors.Is(err, ErrHangs) {
				t.Errorf("s1 reports %v", err)
			}
			disks["s1"].frozen.Store(false)
			b.write("after")
			if b.all[0].has("hangs") || hung.LeftBehind() || !hung.Votes() {
				t.Errorf("s1 has not recovered: %+v", b.all[0].entries)
			}
		})
	}
}

func TestALeaderWhoseDiskHangsStaysIfAnElectionWouldNotHelp(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		servers      int
		frozen, slow []string
		restores     bool
	}{
		"the only server":        {servers: 1},
		"one of two":             {servers: 2},
		"a follower hangs too":   {servers: 3, frozen: []string{"s2"}},
		"all hang":               {servers: 3, frozen: []string{"s2", "s3"}},
		"the others are slow":    {servers: 3, slow: []string{"s2", "s3"}},
		"a restore is under way": {servers: 3, restores: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, b, disks := withFreezableDisks(t, tt.servers)
			l, term := c.servers[0].log, b.all[0].term
			l.replacing.Store(tt.restores)
			for _, server := range append(tt.frozen, "s1") {
				disks[server].frozen.Store(true)
			}
			for _, server := range tt.slow {
				disks[server].slow.Store(true)
			}
			l.Propose(1, term, []byte("hangs"))
			c.reaches("that s1 hangs", l.hangs)
			l.abandonIfReplaceable(term)
			l.TransferLeadership()
			disks["s1"].frozen.Store(false)
			c.reaches("that s1 writes again", func() bool { return !l.hangs() })
			for _, d := range disks {
				d.frozen.Store(false)
				d.slow.Store(false)
			}
			b.write("after")
			if b.all[0].term != term || !b.allHave("hangs") {
				t.Errorf("s1 has lost term %d, or its entry", term)
			}
		})
	}
}

func TestAHandoverThatFailsNamesTheDisk(t *testing.T) {
	t.Parallel()
	c, b, disks := withFreezableDisks(t, 2)
	l := c.servers[0].log
	disks["s1"].frozen.Store(true)
	l.Propose(1, b.all[0].term, []byte("hangs"))
	c.reaches("that s1 hangs", l.hangs)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	err := l.HandOver(ctx)
	if check.CodeOf(err) != check.Unavailable || !strings.Contains(fmt.Sprint(err), "its disk hangs") {
		t.Errorf("the handover ended with %v", err)
	}
}
