package gossip

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
)

const seeds = 40 // per rule of a small cluster

// each runs a rule in a converged cluster of five, under many seeds.
func each(t *testing.T, rule func(t *testing.T, w *world)) {
	t.Helper()
	for seed := range uint64(seeds) {
		rule(t, startWorld(t, seed, 5))
	}
}

func TestStart(t *testing.T) {
	for seed := range uint64(seeds) {
		w := newWorld(t, seed, 5)
		w.start()
		w.mustAgree(5 * time.Second)
		if calls := w.calls(); calls != "" {
			t.Fatalf("seed %d: %s", seed, calls)
		}
	}
}

func TestAloneIsQuiet(t *testing.T) {
	w := newWorld(t, 1, 1)
	w.start()
	w.Pass(time.Hour)
	if w.Frames != 0 || w.wrong() != "" {
		t.Errorf("%d packets, %s", w.Frames, w.wrong())
	}
}

func TestCrashIsKnownSoon(t *testing.T) {
	var longest, sum time.Duration
	each(t, func(t *testing.T, w *world) {
		w.members[2].crash()
		took := w.mustAgree(12 * time.Second)
		longest, sum = max(longest, took), sum+took
	})
	t.Logf("known to all after %v, at most %v", sum/seeds, longest)
	if mean := sum / seeds; mean < 3*time.Second || mean > 7*time.Second {
		t.Errorf("a crash is known to all after %v, want 3 s to 7 s", mean)
	}
}

// TestCalmIsCalm checks that without losses no member stays suspect, and traffic is low: one ping and pong per second
// and member, plus the full exchanges.
func TestCalmIsCalm(t *testing.T) {
	each(t, func(t *testing.T, w *world) {
		w.Pass(time.Minute)
		before := w.Frames
		w.Pass(3 * time.Minute)
		for _, m := range w.members {
			for name, n := range m.failed {
				t.Errorf("seed %d: %s called %s failed %d times", w.seed, m.name, name, n)
			}
		}
		if n, most := w.Frames-before, uint64(5*(2*180+2*6)*12/10); n > most {
			t.Errorf("seed %d: %d packets, want at most %d", w.seed, n, most)
		}
	})
}

func TestRestart(t *testing.T) {
	tests := map[string]time.Duration{
		"at once, before anybody noticed": 0,
		"while suspect":                   3 * time.Second,
		"when failed":                     20 * time.Second,
	}
	for name, down := range tests {
		t.Run(name, func(t *testing.T) {
			each(t, func(t *testing.T, w *world) {
				m := w.members[2]
				m.crash()
				w.Pass(down)
				m.tags = map[string]string{"rack": "new"}
				m.start()
				w.mustAgree(5 * time.Second)
			})
		})
	}
}

// TestHeal partitions the cluster until both halves consider each other failed, and checks that it converges soon
// after healing.
func TestHeal(t *testing.T) {
	tests := map[string]struct {
		size  int
		left  []string
		crash []string // permanently, before the partition
	}{
		"two and three":                      {5, []string{"m1", "m2"}, nil},
		"one and four":                       {5, []string{"m5"}, nil},
		"one and one, three are dead":        {5, []string{"m1"}, []string{"m3", "m4", "m5"}},
		"three and three, and four are dead": {10, []string{"m1", "m2", "m3"}, []string{"m7", "m8", "m9", "m10"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var longest time.Duration
			for seed := range uint64(seeds) {
				w := startWorld(t, seed, test.size)
				for _, name := range test.crash {
					w.named[name].crash()
				}
				rest := slices.DeleteFunc(w.names(), func(name string) bool { return slices.Contains(test.left, name) })
				w.Partition("split", test.left, rest)
				w.Pass(time.Minute)
				if w.wrong() == "" {
					t.Fatalf("seed %d: no member noticed the partition", seed)
				}
				w.EndFault("split")
				longest = max(longest, w.mustAgree(15*time.Second))
			}
			t.Logf("at most %v", longest)
		})
	}
}

// TestHealOfOneWay cuts one direction only.
func TestHealOfOneWay(t *testing.T) {
	each(t, func(t *testing.T, w *world) {
		w.Cut("deaf", netsim.Link{From: netsim.Any, To: "m3"})
		w.Pass(time.Minute)
		w.EndFault("deaf")
		w.mustAgree(15 * time.Second)
	})
}

// TestCutFromTheStart starts with two halves that have never met.
func TestCutFromTheStart(t *testing.T) {
	for seed := range uint64(seeds) {
		w := newWorld(t, seed, 5)
		w.Partition("split", []string{"m1", "m2"}, []string{"m3", "m4", "m5"})
		w.start()
		w.Pass(time.Minute)
		w.EndFault("split")
		w.mustAgree(15 * time.Second)
	}
}

// TestRestartBehindPartition restarts a member while the other half cannot reach it.
func TestRestartBehindPartition(t *testing.T) {
	each(t, func(t *testing.T, w *world) {
		w.Partition("split", []string{"m1", "m2"}, []string{"m3", "m4", "m5"})
		w.Pass(time.Minute)
		w.members[0].crash()
		w.Pass(time.Second)
		w.members[0].start()
		w.Pass(time.Minute)
		w.EndFault("split")
		w.mustAgree(15 * time.Second)
	})
}

func TestPauseAndResume(t *testing.T) {
	each(t, func(t *testing.T, w *world) {
		w.members[1].Paused = true
		w.Pass(time.Minute)
		for _, m := range w.members {
			if m.name != "m2" && m.roster["m2"].Status != placement.MemberFailed {
				t.Fatalf("seed %d: %s does not call a paused member failed", w.seed, m.name)
			}
		}
		w.members[1].Resume()
		w.mustAgree(15 * time.Second)
	})
}

func TestLeave(t *testing.T) {
	t.Run("is announced and permanent", func(t *testing.T) {
		each(t, func(t *testing.T, w *world) {
			w.members[2].leave()
			w.Pass(10 * time.Second)
			before := w.members[2].node.Members()
			w.Pass(2 * time.Minute)
			for _, m := range w.members {
				if got := m.node.peers["m3"].Status; got != placement.MemberLeft {
					t.Fatalf("seed %d: %s gives the member that left status %d", w.seed, m.name, got)
				}
				if m.failed["m3"] > 0 {
					t.Fatalf("seed %d: %s reported the member that left as failed", w.seed, m.name)
				}
			}
			if after := w.members[2].node.Members(); len(after) != len(before) {
				t.Fatalf("seed %d: the member that left still processes packets", w.seed)
			}
		})
	})
	t.Run("sends nothing afterwards", func(t *testing.T) {
		w := startWorld(t, 1, 2)
		w.members[0].crash()
		w.members[1].leave()
		sent := w.Frames
		w.members[1].node.SetTags(map[string]string{"a": "b"})
		w.members[1].node.Leave()
		w.Pass(10 * time.Minute)
		if w.Frames != sent {
			t.Errorf("%d packets after the leave", w.Frames-sent)
		}
	})
	t.Run("comes back under a new incarnation", func(t *testing.T) {
		each(t, func(t *testing.T, w *world) {
			w.members[2].leave()
			w.Pass(10 * time.Second)
			w.members[2].crash()
			w.members[2].start()
			w.mustAgree(5 * time.Second)
		})
	})
}

func TestTags(t *testing.T) {
	tests := map[string]map[string]string{
		"others": {"role": "db", "rack": "r9"},
		"none":   nil,
	}
	for name, tags := range tests {
		t.Run(name, func(t *testing.T) {
			each(t, func(t *testing.T, w *world) {
				given := maps.Clone(tags)
				w.members[3].node.SetTags(given)
				w.members[3].tags = tags
				if given != nil {
					given["role"] = "changed by the caller"
				}
				w.mustAgree(10 * time.Second)
			})
		})
	}
	t.Run("unchanged tags cause no update", func(t *testing.T) {
		w := startWorld(t, 1, 3)
		version := w.members[0].node.self().version
		w.members[0].node.SetTags(maps.Clone(w.members[0].tags))
		if got := w.members[0].node.self().version; got != version {
			t.Errorf("version %d, was %d", got, version)
		}
	})
}

// TestRosterSeesGlitches checks that a Roster sees what the port's contract allows: old updates after new ones, and
// members without their tags.
func TestRosterSeesGlitches(t *testing.T) {
	forgot, stale := 0, 0
	for seed := range uint64(100) {
		w := startWorld(t, seed, 5)
		m := w.members[0]
		for range 5 {
			w.members[1].crash()
			w.members[1].start()
			for range 300 {
				w.Pass(10 * ms)
				reported, known := m.roster["m2"], m.node.peers["m2"]
				switch {
				case reported.Tags == nil:
					forgot++
				case reported.Incarnation < known.Incarnation:
					stale++
				}
			}
			w.mustAgree(10 * time.Second)
		}
	}
	if forgot == 0 || stale == 0 {
		t.Errorf("tags were missing in %d samples, and stale in %d", forgot, stale)
	}
}

// TestConvergesAfterFaults injects random faults for some minutes and heals them. Soon all members must see running
// members as alive, and the others as failed or left.
func TestConvergesAfterFaults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t, rapid.Uint64().Draw(t, "seed"), rapid.IntRange(2, 7).Draw(t, "members"))
		w.start()
		for range rapid.IntRange(1, 12).Draw(t, "deeds") {
			w.randomFault(t)
			w.Pass(time.Duration(rapid.Int64Range(0, int64(20*time.Second)).Draw(t, "pass")))
		}
		w.File(w.HealAll(nil, w.Now))
		for _, m := range w.members {
			m.Resume()
		}
		w.mustAgree(20 * time.Second)
		w.Pass(10 * time.Second)
		if what := w.wrong(); what != "" {
			t.Fatalf("10 s after all agreed, %s", what)
		}
	})
}

// randomFault injects or ends one fault.
func (w *world) randomFault(t *rapid.T) {
	m := rapid.SampledFrom(w.members).Draw(t, "member")
	up := m.Life > 0
	faults := w.Faults()
	fault := rapid.SampledFrom([]string{
		"crash", "start", "pause", "resume", "leave", "tags", "split", "deaf", "rain", "heal",
	}).Draw(t, "fault")
	switch {
	case fault == "crash" && up:
		m.crash()
	case fault == "start" && !up:
		m.start()
	case fault == "pause":
		m.Paused = up
	case fault == "resume":
		m.Resume()
	case fault == "leave" && up && !m.Paused:
		m.leave()
	case fault == "tags" && up && !m.left:
		m.tags = map[string]string{"role": rapid.StringMatching(`[a-z]{0,3}`).Draw(t, "role")}
		m.node.SetTags(m.tags)
	case fault == "split" && !slices.Contains(faults, fault):
		at := rapid.IntRange(1, len(w.members)-1).Draw(t, "at")
		w.Partition(fault, w.names()[:at], w.names()[at:])
	case fault == "deaf" && !slices.Contains(faults, fault):
		w.Cut(fault, netsim.Link{From: netsim.Any, To: m.name})
	case fault == "rain" && !slices.Contains(faults, fault):
		w.Disturb(fault, netsim.Noise{
			Drop: 300_000, Duplicate: 100_000, Corrupt: 50_000, Delay: netsim.Range{Lo: 0, Hi: 300 * ms},
		}, netsim.Everywhere)
	case fault == "heal" && len(faults) > 0:
		w.EndFault(rapid.SampledFrom(faults).Draw(t, "fault"))
	}
}

// TestToleratesNoise checks that lost, duplicated, late and corrupt packets cause suspicions, which are refuted, so
// that all members are right most of the time.
func TestToleratesNoise(t *testing.T) {
	suspects := 0
	wrong := 0
	looks := 0
	each(t, func(t *testing.T, w *world) {
		w.Disturb("rain", netsim.Noise{
			Drop: 200_000, Duplicate: 100_000, Corrupt: 20_000, Delay: netsim.Range{Lo: 0, Hi: 100 * ms},
		}, netsim.Everywhere)
		for range 60 {
			w.Pass(time.Second)
			looks++
			for _, m := range w.members {
				suspects += len(m.node.others(placement.MemberSuspect))
				wrong += len(m.node.others(placement.MemberFailed))
			}
		}
	})
	t.Logf("%d suspects and %d failed in %d samples", suspects, wrong, looks)
	if suspects == 0 {
		t.Error("no suspect in the rain")
	}
	if wrong > looks/20 {
		t.Errorf("a live member was failed %d times in %d samples", wrong, looks)
	}
}

func TestSameSeedSameGossip(t *testing.T) {
	worldtest.SameSeed(t, func(seed uint64) []string {
		w := newWorld(t, seed, 5)
		w.keep = true
		w.Disturb("rain", netsim.Noise{
			Drop:      200_000,
			Duplicate: 100_000,
			Delay:     netsim.Range{Lo: 0, Hi: 100 * ms},
		}, netsim.Everywhere)
		w.start()
		for i := range 10 {
			w.Pass(15 * time.Second)
			w.members[i%5].crash()
			w.Pass(5 * time.Second)
			w.members[i%5].start()
		}
		return w.log
	})
}
