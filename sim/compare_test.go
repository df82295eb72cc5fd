package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
)

const skipping = `
lasts 2m
job beat every 1s takes 100ms
knob skip-write
waive states-agree because "the knob plants a difference"
`

// comparisons is what the servers of a run found, by member.
type comparisons struct {
	*Result
	verdicts map[string][]actors.Verdict // without repetitions
	found    map[string]time.Duration    // the first verdict that it has diverged
	rebuilt  map[string]time.Duration    // the last rebuild
	from     map[string]string
	used     []Record // leaderships and answers from a state between those two
}

func compared(t *testing.T, text string, seed uint64, engine Engine) *comparisons {
	t.Helper()
	c := &comparisons{
		verdicts: map[string][]actors.Verdict{},
		found:    map[string]time.Duration{},
		rebuilt:  map[string]time.Duration{},
		from:     map[string]string{},
	}
	c.Result = run(t, load(t, text), seed, Options{Engine: engine, Watch: func(r Record) {
		out := c.found[r.Member] != 0 && r.At > c.found[r.Member] && c.rebuilt[r.Member] == 0
		switch e := r.Data.(type) {
		case actors.Compared:
			c.verdicts[r.Member] = slices.Compact(append(c.verdicts[r.Member], e.Verdict))
			if e.Verdict == actors.VerdictDiverged && c.found[r.Member] == 0 {
				c.found[r.Member] = r.At
			}
		case actors.Rebuilt:
			if e.Err == "" {
				c.rebuilt[r.Member] = r.At
				c.from[r.Member] = e.From
			}
		case actors.LeadershipGained:
			if out {
				c.used = append(c.used, r)
			}
		case actors.ReadDone:
			if out && e.Response.GetAnswer().GetCode() == "" {
				c.used = append(c.used, r)
			}
		}
	}})
	if len(c.used) > 0 {
		t.Errorf("seed %d: a state that had diverged was used: %v", seed, c.used[0])
	}
	return c
}

// states returns the number of different states with which the servers end.
func (c *comparisons) states() int {
	last := map[string]uint64{}
	for _, h := range c.History.Hashes {
		last[h.Member] = h.Index
	}
	index, hashes := min(last["m1"], last["m2"]), map[uint64]bool{}
	if last["m3"] != 0 {
		index = min(index, last["m3"])
	}
	for _, h := range c.History.Hashes {
		if h.Index == index && h.Member != "replay" {
			hashes[h.Hash] = true
		}
	}
	return len(hashes)
}

func TestADivergedServerIsRebuilt_heavy(t *testing.T) {
	heavytest.Only(t)
	for name, test := range map[string]struct {
		lines  string
		within time.Duration // of the start, it is rebuilt
	}{
		"any server": {"at 20s put skipped-by-m1 manually", 30 * time.Second},
		"the leader": {"at 20s put skipped-by-leader manually", 35 * time.Second},
		// After a longer time it would get a snapshot, and a copied state has no vote.
		"while another is down": {"at 15s crash m3 for 15s\nat 20s put skipped-by-m1 manually", 45 * time.Second},
		"while it replays":      {"at 15s crash m1 for 15s\nat 20s put skipped-by-m1 manually", 37 * time.Second},
		"while leadership passes": {
			"at 20s put skipped-by-m1 manually\nat 21s..40s transfer-leader every 1s", time.Minute,
		},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := uint64(1); seed <= 3; seed++ {
				c := compared(t, "members 3 servers"+skipping+test.lines, seed, nil)
				if len(c.rebuilt) != 1 || c.states() != 1 {
					t.Fatalf("seed %d: rebuilt %v, %d states at the end", seed, c.rebuilt, c.states())
				}
				for member, at := range c.rebuilt {
					verdicts := c.verdicts[member]
					if at > test.within || verdicts[len(verdicts)-1] != actors.VerdictAgrees {
						t.Errorf("seed %d: %s was rebuilt at %v, with the verdicts %v", seed, member, at, verdicts)
					}
				}
			}
		})
	}
}

// slowReplica cannot rebuild at first.
type slowReplica struct {
	actors.Replica
	env   *actors.Env
	until time.Time
}

func (r slowReplica) Rebuild(from string) {
	if env := *r.env; env.Now().Before(r.until) {
		env.After(0, actors.Rebuilt{From: from, Err: "not yet"})
		return
	}
	r.Replica.Rebuild(from)
}

// withComparer returns an engine that calls edit for each server's ports, and started with its Comparer's Env.
func withComparer(edit func(*actors.Ports, *actors.Env), started func(actors.Env)) Engine {
	return Watched(func(_ string, _ uint64, ports actors.Ports) []actors.Named {
		env := new(actors.Env)
		edit(&ports, env)
		all := ports.Actors()
		for i, a := range all {
			if a.Name == actors.ComparerName {
				all[i].New = func(e actors.Env) actors.Actor {
					*env = e
					started(e)
					return a.New(e)
				}
			}
		}
		return all
	})
}

func TestADivergedServerStaysOutOfUseOverARestart(t *testing.T) {
	text := "members 3 servers" + skipping + "starts 2026-01-05T00:00:00Z\nat 20s put skipped-by-m1 manually\nat 40s crash all for 2s\nat 45s..70s transfer-leader every 2s"
	until := time.Date(2026, 1, 5, 0, 1, 15, 0, time.UTC)
	engine := withComparer(func(p *actors.Ports, env *actors.Env) {
		p.Replica = slowReplica{p.Replica, env, until}
	}, func(actors.Env) {})
	elected := 0
	for seed := uint64(1); seed <= 5; seed++ {
		c := compared(t, text, seed, engine)
		if c.found["m1"] > 40*time.Second || c.rebuilt["m1"] < 75*time.Second || c.states() != 1 {
			t.Errorf("seed %d: found %v, rebuilt %v, %d states at the end", seed, c.found, c.rebuilt, c.states())
		}
		for _, l := range c.History.Leaders {
			if l.Member == "m1" && l.From > 40*time.Second && l.From < 75*time.Second {
				elected++
			}
		}
	}
	if elected == 0 {
		t.Error("m1 was never elected, so it never had to decline")
	}
}

func TestWithoutAMajorityTheOperatorChooses(t *testing.T) {
	choosing := withComparer(func(*actors.Ports, *actors.Env) {}, func(env actors.Env) {
		if env.Self() == "m2" {
			env.After(time.Minute, actors.ChooseState{})
		}
	})
	for name, test := range map[string]struct {
		text   string
		states int
	}{
		"two servers": {"members 2 servers" + skipping + "at 20s put skipped-by-m1 manually", 2},
		"three states": {
			"members 3 servers" + skipping + "at 20s put skipped-by-m1 manually\nat 20s put skipped-by-m3 manually", 3,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := compared(t, test.text, 1, nil)
			if !slices.Equal(c.verdicts["m2"], []actors.Verdict{actors.VerdictAgrees, actors.VerdictSplit}) ||
				len(c.found) > 0 || c.states() != test.states {
				t.Errorf("without a choice: verdicts %v, %d states at the end", c.verdicts, c.states())
			}
			for seed := uint64(1); seed <= 3; seed++ {
				c = compared(t, test.text, seed, choosing)
				if len(c.rebuilt) != test.states-1 || c.found["m2"] != 0 ||
					c.found["m1"] < time.Minute || c.states() != 1 {
					t.Errorf("seed %d: found %v, rebuilt from %v, %d states at the end",
						seed, c.found, c.from, c.states())
				}
			}
		})
	}
}

func TestFaultsAndUpgradesRaiseNoFalseAlarm_heavy(t *testing.T) {
	heavytest.Only(t)
	const text = `members 3 servers
lasts 4m
job beat every 1s takes 100ms times 3
at 20s upgrade all for 1s..3s
about every 20s crash any for 1s..40s from 1m
about every 30s partition leader | rest for 10s from 1m
about every 30s pause follower for 8s from 1m
sometimes duplicate 2%`
	for seed := uint64(1); seed <= 3; seed++ {
		c := compared(t, text, seed, nil)
		for _, member := range []string{"m1", "m2", "m3"} {
			if !slices.Equal(c.verdicts[member], []actors.Verdict{actors.VerdictAgrees}) {
				t.Errorf("seed %d: %s has the verdicts %v", seed, member, c.verdicts[member])
			}
		}
	}
}
