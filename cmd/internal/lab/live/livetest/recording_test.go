//go:build linux

package livetest

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/engine"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording/merge"
	"github.com/orrery-scheduler/orrery/scenarios"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// TestRealRecordingsReplay_long runs jobs on three servers and an agent, and kills and restarts the
// leader. Every life of every agent must replay without a difference.
func TestRealRecordingsReplay_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newCluster(t, live.Options{
		Servers:  3,
		Agents:   1,
		Direct:   true,
		Settings: map[string]any{"http-rate": 0, "recording": "2MB"},
	})
	s := newSink(t)
	leader := c.up()
	for i := range 20 {
		c.put(api.Job{
			Name:           fmt.Sprint("beat-", i),
			Schedule:       "@every 1s",
			Executor:       "http",
			ExecutorConfig: map[string]string{"url": s.URL},
		})
	}
	for range 2 {
		before := len(s.all())
		c.eventually("sixty calls under this leader", func() error { // so that more than the last second is recorded
			if more := len(s.all()) - before; more < 60 {
				return fmt.Errorf("%d calls so far", more)
			}
			return nil
		})
		leader.Kill()
		if err := leader.Start(); err != nil {
			t.Fatal(err)
		}
		leader = c.ready()
	}
	lives, steps := 0, 0
	for _, m := range c.Members() {
		m.Kill()
		parts, err := recording.Load([]string{m.Recording()})
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range recording.Lives(parts) {
			out, err := l.Replay(recording.Options{})
			if err != nil {
				t.Fatalf("%s: %v", m.Name, err)
			}
			if d := out.Difference; d != nil {
				t.Errorf("%s: step %d of the %s, given %s:\nrecorded: %q\nnow: %q",
					m.Name, d.N, d.Actor, d.Name, d.Was, d.Acts)
			}
			lives, steps = lives+1, steps+out.Steps
		}
	}
	t.Logf("%d steps of %d lives", steps, lives)
	if lives < 6 || steps < 500 {
		t.Errorf("%d steps of %d lives: this sees nothing", steps, lives)
	}
}

// TestRecordingsAreJudgedLikeTheirCluster_long checks that the recordings get the same verdicts as the history observed
// from outside, under leader crashes, partitions and failing attempts.
func TestRecordingsAreJudgedLikeTheirCluster_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	programs := build(t)
	for _, name := range []string{"leader-failover", "partition", "retry"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text, err := scenarios.Files.ReadFile(name + ".scenario")
			if err != nil {
				t.Fatal(err)
			}
			s, err := scenario.Parse(name, text)
			if err != nil {
				t.Fatal(err)
			}
			dir := t.TempDir()
			seen, err := engine.Run(t.Context(), s, 1, engine.Options{Programs: programs, Limit: time.Minute, Dir: dir})
			if err != nil {
				t.Fatal(err)
			}
			folders, err := filepath.Glob(filepath.Join(dir, "*", "disk", "data", "recording"))
			if err != nil {
				t.Fatal(err)
			}
			parts, err := recording.Load(folders)
			if err != nil {
				t.Fatal(err)
			}
			run := merge.Read(recording.Lives(parts), recording.Options{}, nil, func() bool { return true })
			recorded := run.Judge()
			judged := 0
			for _, v := range recorded.Verdicts {
				i := slices.IndexFunc(seen.Verdicts, func(other promise.Verdict) bool {
					return other.Promise == v.Promise
				})
				if v.Judged == 0 || i < 0 {
					continue
				}
				judged++
				if v.Kept() != seen.Verdicts[i].Kept() {
					t.Errorf("%s by the recordings: %v\nfrom outside: %v",
						v.Promise, v.Evidence, seen.Verdicts[i].Evidence)
				}
			}
			if judged < 10 {
				t.Errorf("only %d promises were judged", judged)
				for _, l := range run.Lives {
					t.Log("error of a replay:", l.Err)
				}
			}
		})
	}
}
