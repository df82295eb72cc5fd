package promise

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
)

func TestBounded(t *testing.T) {
	peak := func(what string, n int) func(*model) {
		return func(m *model) {
			m.with(backup, 30*time.Second)
			m.Peaks = append(m.Peaks, Peak{What: what, Member: "m2", At: 20 * time.Second, N: n})
		}
	}
	runCases(t, "bounded", map[string]testCase{
		"a busy mailbox": {setup: peak("mailbox", 300)},
		"a mailbox that grows": {
			setup:     peak("mailbox", 100_000),
			violation: "mailbox of m2 reached 100000 at 00:00:20; at most",
		},
		"a few frames held back": {setup: peak("held frames", 500)},
		"held frames pile up":    {setup: peak("held frames", 9000), violation: "held frames of m2 reached 9000"},
		"timers leak":            {setup: peak("timers", 1_000_000), violation: "timers of m2"},
		"the log is never compacted": {
			setup:     peak("log entries", 5000),
			violation: "log entries of m2 reached 5000 at 00:00:20; at most 2048",
		},
		"disk records leak": {setup: peak("disk records", 50_000), violation: "disk records of m2"},
		"state rows leak":   {setup: peak("state rows", 50_000), violation: "state rows of m2"},
		"a stranger in the gossip": {
			setup:     peak("gossip members", 6),
			violation: "gossip members of m2 reached 6 at 00:00:20; at most 5",
		},
		"all members in the gossip": {setup: peak("gossip members", 5)},
		"more answers than requests": {
			setup:     peak("requests kept", 2),
			violation: "requests kept of m2 reached 2 at 00:00:20; at most 1",
		},
		"a longer clog holds more": {setup: func(m *model) {
			m.Faults = append(m.Faults, Fault{
				Verb:    "clog",
				Members: []string{"m1", "m2"},
				From:    0,
				To:      20 * time.Second,
			})
			peak("held frames", 9000)(m)
		}},
		"a history that is not forgotten": {setup: func(m *model) {
			m.Config.HistoryMaxBytes = 64
			j := backup
			j.History = 1000
			m.with(j, time.Hour)
			m.Peaks = []Peak{{What: "state rows", Member: "m1", At: time.Hour, N: 1200}}
		}, violation: "state rows of m1 reached 1200 at 01:00:00"},
		"a backlog at a member outside the core": {setup: func(m *model) {
			m.Core = []string{"m1", "m3"}
			m.Healed = time.Second
			peak("mailbox", 100_000)(m)
		}, checks: -1},
		"an unknown peak": {
			setup:     peak("elephants", 1),
			violation: `there were 1 "elephants" at 00:00:20, which have no known bound (bounds exist for ["disk records"`,
		},
		"a peak of the world itself": {
			setup:     func(m *model) { m.Peaks = []Peak{{What: "timers", N: 1_000_000}} },
			violation: "timers of the world reached 1000000 at 00:00:00",
		},
	})
}

// TestAnswersAreForgotten checks the bound on stored answers against a cluster that removes them after a
// minute.
func TestAnswersAreForgotten(t *testing.T) {
	asked := func(n int, lead time.Duration) func(*model) {
		return func(m *model) {
			m.Config.RequestsMaxAge = time.Minute
			m.put(backup)
			for range 40 {
				m.until(m.now + 10*time.Second)
				m.run("backup")
			}
			m.Leaders[0].To = m.now
			m.Leaders = append(m.Leaders, Leadership{Member: "m2", Term: 2, From: m.now + lead, To: -1})
			m.now += lead + time.Minute
			m.Peaks = append(m.Peaks, Peak{What: "requests kept", Member: "m1", At: m.now, N: n})
		}
	}
	runCases(t, "bounded", map[string]testCase{
		"the old ones are gone":               {setup: asked(18, 0)},
		"they are all there":                  {setup: asked(41, 0), violation: "requests kept of m1 reached 41"},
		"nothing is removed without a leader": {setup: asked(18, time.Hour)},
		"the number of answers kept is bounded too": {
			setup:     func(m *model) { asked(18, 0)(m); m.Config.RequestsKept = 2 },
			violation: "requests kept",
		},
	})
}

func TestLogMatching(t *testing.T) {
	logged := func(change func(m *model)) func(*model) {
		return func(m *model) {
			m.with(backup, 30*time.Second)
			term := uint64(0)
			m.Logged = nil
			for i := range m.Commits {
				c := &m.Commits[i]
				c.EntryHash = 0x1000 + c.Index
				m.Logged = append(m.Logged, Logged{
					At:        c.At,
					Member:    "m1",
					Index:     c.Index,
					Term:      c.Term,
					PrevTerm:  term,
					EntryHash: c.EntryHash,
				})
				term = c.Term
			}
			change(m)
		}
	}
	runCases(t, "log-matching", map[string]testCase{
		"one log": {setup: logged(func(*model) {}), checks: 10},
		"an entry that was never committed was written over": {setup: logged(func(m *model) {
			m.Logged = append(m.Logged, Logged{Member: "m2", Index: 3, Term: 7, PrevTerm: 1, EntryHash: 9})
		})},
		"two contents": {setup: logged(func(m *model) {
			e := m.Logged[2]
			e.Member = "m3"
			e.EntryHash = 9
			m.Logged = append(m.Logged, e)
		}), violation: "entry 3 of term 1 is 0000000000001003 in the log of m1 and 0000000000000009 in that of m3"},
		"different earlier entries": {setup: logged(func(m *model) {
			e := m.Logged[2]
			e.Member = "m3"
			e.PrevTerm = 0
			m.Logged = append(m.Logged, e)
		}), violation: "before entry 3 of term 1, there is term 1 in the log of m1 and term 0 in that of m3"},
		"a decreasing term": {setup: logged(func(m *model) {
			m.Logged = append(m.Logged, Logged{Member: "m2", Index: 3, Term: 7, PrevTerm: 8, EntryHash: 9})
		}), violation: "m2 wrote entry 3 of term 7 after one of term 8, but terms only grow"},
		"committed and never logged": {setup: logged(func(m *model) {
			m.Logged = m.Logged[:len(m.Logged)-1]
		}), violation: "is in no log"},
		"committed before it was logged": {setup: logged(func(m *model) {
			m.Logged[3].At += time.Second
		}), violation: "before any server wrote it, which was at"},
		"committed other than it was logged": {setup: logged(func(m *model) {
			m.Commits[2].EntryHash++
		}), violation: "with content 0000000000001004; m1 wrote content 0000000000001003"},
	})
	m := newModel(t)
	m.put(job.Job{Name: "a", Schedule: "@manually", Executor: "shell"})
	m.Logged = nil
	if v := m.check("log-matching", Params{}); v.Judged != 0 || !v.Kept() {
		t.Errorf("without logs: %+v", v)
	}
}
