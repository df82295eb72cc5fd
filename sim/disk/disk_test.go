package disk

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
)

const ms = time.Millisecond

// steady takes exactly a millisecond per sync.
func steady() Config { return Config{Sync: netsim.Range{Lo: ms, Hi: ms}} }

func broken() Config { c := steady(); c.FailPPM = netsim.Million; return c }

func TestRules(t *testing.T) {
	tests := map[string]struct {
		do      func(m *machine)
		content string
		results string
	}{
		"an empty disk has nothing": {do: func(m *machine) {}},
		"written records are found by key": {
			do:      func(m *machine) { m.write("w", "b=2", "a=1"); m.settle() },
			content: "a=1 b=2", results: "w",
		},
		"the later value of a key counts, also within a batch": {
			do:      func(m *machine) { m.write("w", "a=1", "a=2"); m.write("x", "a=3", "a=4"); m.settle() },
			content: "a=4", results: "w x",
		},
		"deleted records are gone until they are written again": {
			do:      func(m *machine) { m.write("w", "a=1", "b=1", "-a", "-b", "b=2"); m.settle() },
			content: "b=2", results: "w",
		},
		"a delete of nothing is a write like any other": {
			do:      func(m *machine) { m.write("w", "-a"); m.settle() },
			results: "w",
		},
		"an empty batch is answered": {
			do:      func(m *machine) { m.write("w"); m.settle() },
			results: "w",
		},
		"done is not called before the sync ends": {
			do:      func(m *machine) { m.write("w", "a=1"); m.Pass(ms - 1) },
			content: "a=1",
		},
		"a boot finds unsynced writes and deletes": {
			do: func(m *machine) {
				m.write("w", "a=1", "b=1")
				m.settle()
				m.write("x", "-a", "c=1")
				m.write("y", "c=2", "-b")
			},
			content: "c=2", results: "w",
		},
		"a batch that is handed over while a sync runs waits for the next one": {
			do:      func(m *machine) { m.write("w", "a=1"); m.Pass(ms / 2); m.write("x", "b=1"); m.Pass(ms) },
			content: "a=1 b=1", results: "w",
		},
		"batches that wait go together": {
			do: func(m *machine) {
				m.write("w", "a=1")
				m.write("x", "b=1")
				m.write("y", "c=1")
				m.write("z", "d=1")
				m.Pass(2 * ms)
			},
			content: "a=1 b=1 c=1 d=1", results: "w x y z",
		},
		"a write from done queues behind waiting writes": {
			do: func(m *machine) {
				m.disk.Write(batch("a=1"), func(string) { m.write("later", "a=3") })
				m.write("waiting", "a=2")
				m.Pass(2 * ms)
				m.results = append(m.results, m.content(""))
				m.Pass(ms)
			},
			content: "a=3", results: "waiting a=3 later",
		},
		"a power loss before the sync calls no done": {
			do:      func(m *machine) { m.write("w"); m.disk.PowerLoss(); m.settle() },
			results: "",
		},
		"a disk works on after a power loss": {
			do: func(m *machine) {
				m.write("lost")
				m.disk.PowerLoss()
				m.write("w", "a=1")
				m.settle()
			},
			content: "a=1", results: "w",
		},
		"a full disk keeps the old records": {
			do: func(m *machine) {
				m.write("w", "a=1")
				m.settle()
				c := steady()
				c.Full = true
				m.disk.Configure(c)
				m.write("x", "a=2", "b=1")
				m.settle()
				m.disk.Configure(steady())
				m.write("y", "c=1")
				m.settle()
			},
			content: "a=1 c=1", results: "w x: no space left on device y",
		},
		"a broken disk reports an error": {
			do: func(m *machine) {
				m.disk.Configure(Config{FailPPM: netsim.Million})
				m.write("w")
				m.write("x")
				m.settle()
			},
			results: "w: input/output error x: input/output error",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := newMachine(1, steady())
			test.do(m)
			want(t, "content", m.content(""), test.content)
			want(t, "results", strings.Join(m.results, " "), test.results)
		})
	}
}

func TestRecordsByPrefix(t *testing.T) {
	m := newMachine(1, steady())
	m.write("w", "log/2=b", "log/1=a", "vote=x", "lo=y")
	m.settle()
	m.write("x", "log/3=c", "other=z")
	want(t, "log/", m.content("log/"), "log/1=a log/2=b log/3=c")
	want(t, "vote", m.content("vote"), "vote=x")
	want(t, "none", m.content("votes"), "")
}

// TestValuesAreCopied mutates the values passed to the disk and returned by it.
func TestValuesAreCopied(t *testing.T) {
	for name, settle := range map[string]bool{"synced": true, "not yet synced": false} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(1, steady())
			records := batch("a=old")
			m.disk.Write(records, func(string) {})
			copy(records[0].Value, "new")
			records[0].Key = "b"
			if settle {
				m.settle()
			}
			copy(m.disk.Records("")[0].Value, "bad")
			want(t, "content", m.content(""), "a=old")
		})
	}
}

// TestSyncTakes checks that latencies come from the slow range as often as configured, and otherwise from
// the normal one.
func TestSyncTakes(t *testing.T) {
	m := newMachine(1, Config{Sync: worldtest.Quick, SlowPPM: netsim.Million / 4, Slow: worldtest.Slow})
	worldtest.SyncsTake(t, &m.Clock, func() { m.write("w", "a=1") })
}

func outcomes(do func(m *machine) string) map[string]int {
	return worldtest.Outcomes(func(seed uint64) string { return do(newMachine(seed, steady())) })
}

// TestPowerLossKeepsPrefix checks that exactly the prefixes of the unsynced records may survive, across running and
// waiting batches.
func TestPowerLossKeepsPrefix(t *testing.T) {
	seen := outcomes(func(m *machine) string {
		m.write("w", "a=1", "b=1")
		m.settle()
		m.write("x", "a=2", "-b")
		m.write("y", "b=3", "c=3")
		m.disk.PowerLoss()
		m.settle()
		return m.content("")
	})
	worldtest.WantOutcomes(t, seen, "a=1 b=1", "a=2 b=1", "a=2", "a=2 b=3", "a=2 b=3 c=3")
}

// TestFailureLeavesOldOrNew checks the states after a failed sync, and after a following power loss: a visible value
// may disappear, but one that survived a power loss stays.
func TestFailureLeavesOldOrNew(t *testing.T) {
	seen := outcomes(func(m *machine) string {
		m.write("w", "a=1")
		m.settle()
		m.disk.Configure(broken())
		m.write("x", "a=2")
		m.settle()
		before := m.content("")
		m.disk.PowerLoss()
		after := m.content("")
		m.disk.PowerLoss()
		if again := m.content(""); again != after {
			t.Fatalf("%q turned into %q without a write", after, again)
		}
		return before + " then " + after
	})
	worldtest.WantOutcomes(t, seen, "a=1 then a=1", "a=2 then a=2", "a=2 then a=1")
}

// TestFailureKeepsNoOrder checks that any subset of a failed sync may be on the disk.
func TestFailureKeepsNoOrder(t *testing.T) {
	seen := outcomes(func(m *machine) string {
		m.disk.Configure(broken())
		m.write("x", "a=1", "b=1")
		m.settle()
		m.disk.PowerLoss()
		return m.content("")
	})
	worldtest.WantOutcomes(t, seen, "", "a=1", "b=1", "a=1 b=1")
}

// TestSuccessAfterFailure checks that values which a failure left in memory do not hide later successful writes.
func TestSuccessAfterFailure(t *testing.T) {
	seen := outcomes(func(m *machine) string {
		m.disk.Configure(broken())
		m.write("x", "a=1", "b=1")
		m.settle()
		m.disk.Configure(steady())
		m.write("y", "a=2", "-b")
		m.settle()
		return m.content("")
	})
	worldtest.WantOutcomes(t, seen, "a=2")
}

func TestInvalidConfigPanics(t *testing.T) {
	tests := map[string]Config{
		"an inverted sync range": {Sync: netsim.Range{Lo: 2, Hi: 1}},
		"an inverted slow range": {Slow: netsim.Range{Lo: 2, Hi: 1}},
		"a negative time":        {Sync: netsim.Range{Lo: -1, Hi: 1}},
	}
	for name, config := range tests {
		t.Run(name, func(t *testing.T) {
			for _, call := range []func(){
				func() { newMachine(1, config) },
				func() { newMachine(1, Config{}).disk.Configure(config) },
			} {
				func() {
					defer func() {
						if text, _ := recover().(string); !strings.HasPrefix(text, "disk: ") {
							t.Errorf("panic %q lacks the package's name", text)
						}
					}()
					call()
				}()
			}
		})
	}
}

// TestPowerLossDuringSync checks that DuringNextSync fires once, before that sync ends.
func TestPowerLossDuringSync(t *testing.T) {
	m, struck := newMachine(1, steady()), 0
	m.disk.DuringNextSync(func() { struck++; m.disk.PowerLoss() })
	m.write("w", "a=1")
	m.settle()
	m.write("x", "b=1")
	m.settle()
	if struck != 1 {
		t.Errorf("it struck %d times", struck)
	}
	want(t, "results", strings.Join(m.results, " "), "x")
}

// TestLyingDisk checks that a lying disk confirms records that a power loss then drops.
func TestLyingDisk(t *testing.T) {
	m := newMachine(1, Config{Lies: true})
	m.write("w", "a=1")
	m.settle()
	want(t, "results", strings.Join(m.results, " "), "w")
	want(t, "seen", m.content(""), "a=1")
	m.disk.PowerLoss()
	want(t, "after a power loss", m.content(""), "")
}
