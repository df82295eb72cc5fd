package kernel

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/disk"
)

// slow gives the machine a disk with the given sync latency.
func (m *machine) slow(d time.Duration) {
	m.files.Configure(disk.Config{Sync: netsim.Range{Lo: d, Hi: d}})
}

// syncs reports whether the guest has an asynchronous sync in progress.
func (p *Process) syncs() bool {
	return slices.ContainsFunc(p.table.open, func(d descriptor) bool {
		s, is := d.(*syncing)
		return is && !s.done
	})
}

func TestSyncBlocksOnlyItsCaller_long(t *testing.T) {
	longtest.Only(t)
	for way, lines := range map[string][]string{
		"patient": {"synced /a 2s <nil>", "synced /b 4s <nil>", "ticks: 390", "up"}, // the second waits for the first
		"plain":   {"synced /a 2s <nil>", "synced /b 4s <nil>", "ticks: 0", "up"},
	} {
		t.Run(way, func(t *testing.T) {
			m := newWorld(1).machine()
			m.slow(2 * time.Second)
			m.start(t, "limp", way)
			m.Pass(time.Minute)
			m.want(t, lines...)
			m.process.Kill()
			m.files.PowerLoss()
			for _, name := range []string{"/a", "/b"} {
				if s, err := m.files.Stat(name); err != nil || s.Size != 6 {
					t.Errorf("a power loss left of %s %d bytes, %v", name, s.Size, err)
				}
			}
		})
	}
}

// A paused guest sees the result of its sync when it resumes.
func TestPauseDoesNotHoldTheDiskBack_long(t *testing.T) {
	longtest.Only(t)
	m := newWorld(1).machine()
	m.slow(2 * time.Second)
	m.start(t, "limp", "patient")
	m.Pass(time.Second)
	m.paused = true
	m.Pass(time.Minute)
	m.want(t)
	m.resume()
	m.Pass(time.Minute)
	m.want(t, "synced /b 1m1s <nil>", "synced /a 1m1s <nil>", "ticks: 100", "up")
}

func TestSyncErrors_long(t *testing.T) {
	longtest.Only(t)
	m := newWorld(1).machine()
	config := disk.DefaultConfig()
	config.Sync.Lo = 2 * time.Millisecond
	config.FailPPM = netsim.Million
	m.files.Configure(config)
	m.start(t, "fail")
	m.Pass(time.Second)
	m.want(t, "sync /f: I/O error true", "sync /f: I/O error", "sync /f: file already closed true", "invalid argument")
}

func TestSyncResult_long(t *testing.T) {
	longtest.Only(t)
	m := newWorld(1).machine()
	m.start(t, "hasty")
	m.Pass(time.Minute)
	m.want(t, "Bad file number Invalid argument", "true",
		"Try again Invalid argument Invalid argument 4 [0 0 0 0] <nil> 0 <nil>",
		"true Too many open files", "true")
}
