package files

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
	"github.com/orrery-scheduler/orrery/sim/disk"
)

// TestSyncs checks the results of syncs and their timing.
func TestSyncs(t *testing.T) {
	tests := map[string]struct {
		do      func(m *machine)
		results string
	}{
		"done is not called before the sync ends": {func(m *machine) { m.ask("f"); m.Pass(ms - 1) }, ""},
		"then he is":                     {func(m *machine) { m.ask("f"); m.Pass(ms) }, "f"},
		"nothing to write takes as long": {func(m *machine) { m.sync("f"); m.ask("f"); m.Pass(ms - 1) }, "f"},
		"a request during a sync waits for the next one": {
			func(m *machine) { m.ask("f"); m.Pass(ms / 2); m.ask("g"); m.Pass(ms) }, "f",
		},
		"waiting requests share a sync": {
			func(m *machine) { m.ask("f"); m.ask("g"); m.ask("/"); m.ask("g"); m.Pass(2 * ms) }, "f g / g",
		},
		"a request from done queues behind waiting ones": {
			func(m *machine) {
				m.open("f", Read).Sync(func(error) { m.ask("later") })
				m.ask("g")
				m.Pass(2 * ms)
				m.results = append(m.results, "|")
				m.Pass(ms)
			}, "g | later",
		},
		"done is not called after a power loss": {
			func(m *machine) { m.ask("f"); m.ask("g"); m.PowerLoss(); m.settle() }, "",
		},
		"a disk works on after a power loss": {
			func(m *machine) { m.sync("f"); m.ask("f"); m.PowerLoss(); m.sync("f") }, "f f",
		},
		"a power loss in the midst of the next sync": {
			func(m *machine) { m.DuringNextSync(m.PowerLoss); m.sync("f"); m.put("h", ""); m.sync("h") }, "h",
		},
		"a later DuringNextSync takes the place": {
			func(m *machine) {
				m.DuringNextSync(m.PowerLoss)
				m.DuringNextSync(func() { m.results = append(m.results, "now") })
				m.sync("f", "g")
			}, "now f g",
		},
		"a broken disk reports an error": {
			func(m *machine) { m.Configure(broken()); m.ask("f"); m.ask("g"); m.settle() },
			"f: input/output error g: input/output error",
		},
		"a closed file cannot be synced": {
			func(m *machine) {
				f := m.open("f", Read)
				must(f.Close())
				f.Sync(func(err error) { m.results = append(m.results, err.Error()) })
				m.results = append(m.results, "later:")
				m.settle()
			}, "later: bad file descriptor",
		},
		"a removed file can be synced": {
			func(m *machine) {
				f := m.open("f", Read)
				must(m.Remove("f"))
				f.Sync(func(err error) { must(err); m.results = append(m.results, "removed") })
				m.settle()
			}, "removed",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := newMachine(1, steady())
			for _, name := range []string{"f", "g", "later"} {
				m.put(name, "text")
			}
			test.do(m)
			want(t, "results", strings.Join(m.results, " "), test.results)
		})
	}
}

// TestSyncTakes checks that latencies come from the slow range as often as configured, and otherwise from
// the normal one.
func TestSyncTakes(t *testing.T) {
	m := newMachine(1, disk.Config{Sync: worldtest.Quick, SlowPPM: netsim.Million / 4, Slow: worldtest.Slow})
	m.put("f", "")
	worldtest.SyncsTake(t, &m.Clock, func() { m.ask("f") })
}

// TestWrittenWhileASyncRuns checks that a sync does not cover later writes, even to the same block.
func TestWrittenWhileASyncRuns(t *testing.T) {
	worldtest.WantOutcomes(t, after(func(m *machine) {
		m.put("f", "old")
		m.ask("f")
		m.Pass(ms / 2)
		m.put("f", "new")
		m.Pass(ms)
	}), "f=old", "f=new")
	worldtest.WantOutcomes(t, after(func(m *machine) {
		m.put("f", "old")
		m.ask("f")
		m.Pass(ms / 2)
		m.truncate("f", 0)
		m.put("f", "new+")
		m.Pass(ms)
	}), "f=old", "f=", "f=0000", "f=new+")
	worldtest.WantOutcomes(t, after(func(m *machine) {
		m.put("f", "old")
		m.ask("f")
		m.Pass(ms / 2)
		m.put("f", "new")
		m.Pass(ms)
		m.sync("f")
	}), "f=new")
}

// TestPowerLossInASync checks that an interrupted sync has the same outcomes as none.
func TestPowerLossInASync(t *testing.T) {
	worldtest.WantOutcomes(t, after(func(m *machine) { m.put("f", "text"); m.ask("f"); m.Pass(ms / 2) }),
		"", "f=", "f=0000", "f=text")
}

// TestFailedSync checks that the data ends up on the disk or only in memory. The next sync succeeds without writing
// it, which only a power loss reveals.
func TestFailedSync(t *testing.T) {
	fail := func(then func(m *machine)) map[string]int {
		return after(func(m *machine) {
			m.put("f", "old")
			m.sync("f")
			m.put("f", "new")
			m.Configure(broken())
			m.sync("f")
			m.Configure(steady())
			if text := m.text("f"); text != "new" {
				panic("it is seen as " + text)
			}
			then(m)
		})
	}
	worldtest.WantOutcomes(t, fail(func(m *machine) {}), "f=old", "f=new")
	worldtest.WantOutcomes(t, fail(func(m *machine) { m.sync("f") }), "f=old", "f=new")
	worldtest.WantOutcomes(t, fail(func(m *machine) { m.put("f", "new"); m.sync("f") }), "f=new")
	worldtest.WantOutcomes(t, fail(func(m *machine) { m.putAt("f", 3, "+"); m.sync("f") }), "f=new+")
}

// TestFailedSyncOfANewFile checks that the next sync still covers the file's name.
func TestFailedSyncOfANewFile(t *testing.T) {
	worldtest.WantOutcomes(t, after(func(m *machine) {
		m.put("f", "text")
		m.Configure(broken())
		m.sync("f")
		m.Configure(steady())
		m.sync("f")
	}), "f=0000", "f=text")
}

// TestLies checks that syncs have no effect while a disk lies.
func TestLies(t *testing.T) {
	lie := func(then func(m *machine)) map[string]int {
		return after(func(m *machine) {
			m.Configure(lying())
			m.put("f", "text")
			m.sync("f", "/")
			if results := strings.Join(m.results, " "); results != "f /" {
				panic("sync failed: " + results)
			}
			m.Configure(steady())
			then(m)
		})
	}
	worldtest.WantOutcomes(t, lie(func(m *machine) {}), "", "f=", "f=0000", "f=text")
	worldtest.WantOutcomes(t, lie(func(m *machine) { m.sync("f") }), "f=text")
}

// TestFailedSyncAfterATruncation checks that new data does not replace the old on disk before the
// truncation is durable.
func TestFailedSyncAfterATruncation(t *testing.T) {
	worldtest.WantOutcomes(t, after(func(m *machine) {
		m.put("f", "old+")
		m.sync("f")
		m.truncate("f", 0)
		m.put("f", "new")
		m.Configure(broken())
		m.sync("f")
	}), "f=old+", "f=", "f=000")
}

// TestGrowthWhileASyncRuns checks that a sync does not cover later growth.
func TestGrowthWhileASyncRuns(t *testing.T) {
	worldtest.WantOutcomes(t, after(func(m *machine) {
		m.put("f", "old")
		m.ask("f")
		m.Pass(ms / 2)
		m.putAt("f", 3, "+")
		m.Pass(ms)
	}), "f=old", "f=old0", "f=old+")
}

// TestManyChangesWhileASyncRuns checks that a full journal does not commit a truncation before the blocks of a
// running sync, which would bring them back.
func TestManyChangesWhileASyncRuns(t *testing.T) {
	worldtest.WantOutcomes(t, after(func(m *machine) {
		m.put("f", strings.Repeat("x", 2*blockSize))
		m.ask("f")
		m.Pass(ms / 2)
		m.truncate("f", blockSize)
		for range maxJournal {
			must(m.Mkdir("d"))
			must(m.RemoveDir("d"))
		}
		m.settle()
		m.truncate("f", 2*blockSize)
		m.sync("f")
	}), "f=x*4096 0*4096")
}
