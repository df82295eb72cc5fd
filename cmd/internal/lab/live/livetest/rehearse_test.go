//go:build linux

package livetest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// TestClusterMatchesRehearsal_long rehearses a busy minute and then runs it on real agents. The same due times run,
// and the same are skipped because a member is full or an earlier execution still runs.
func TestClusterMatchesRehearsal_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newCluster(t, live.Options{
		Servers: 1, Agents: 1, Tags: map[string]map[string]string{"m1": {"who": "m1"}, "m2": {"who": "m2"}},
		Own: map[string]map[string]any{"m1": {"slots": 8}, "m2": {"slots": 1}},
	})
	c.up()
	from := time.Now().Add(30 * time.Second).Truncate(time.Minute).Add(time.Minute).UTC()
	day := rehearse.Rehearsal{
		From: from, To: from.Add(time.Minute), Late: time.Minute,
		Members: []rehearse.Member{
			{Name: "m1", Slots: 8, Server: true, Tags: map[string]string{"who": "m1"}},
			{Name: "m2", Slots: 1, Tags: map[string]string{"who": "m2"}},
		},
	}
	add := func(j api.Job, takes time.Duration) {
		j.Executor, j.ExecutorConfig = "shell", c.command("takes="+takes.String())
		j.StartsAt, j.ExpiresAt = api.Time{Time: from}, api.Time{Time: from.Add(time.Minute)}
		c.put(j)
		words, err := j.ToDomain(job.ClusterConfig{})
		if err != nil {
			t.Fatal(err)
		}
		day.Jobs = append(day.Jobs, rehearse.Job{Job: words, Takes: takes})
	}
	for _, name := range []string{"a", "b", "c", "d"} { // one after the other; the last comes too late
		add(api.Job{
			Name:          name,
			Schedule:      "0 * * * * *",
			Tags:          map[string]string{"who": "m2"},
			StartDeadline: api.Duration(25 * time.Second),
		}, 10*time.Second)
	}
	// D would have gone before it.
	add(api.Job{Name: "last", Schedule: "45 * * * * *", Tags: map[string]string{"who": "m2"}}, time.Second)
	add(api.Job{
		Name:     "long",
		Schedule: "0,20,40 * * * * *",
		Tags:     map[string]string{"who": "m1"},
		Overlap:  "skip",
	}, 30*time.Second)

	foretold := map[string]bool{}
	day.Watch = func(f rehearse.RunResult) {
		if !f.Started.IsZero() {
			foretold[fmt.Sprint(f.Job, " due at second ", f.Due.Second())] = true
		}
	}
	if _, err := day.Run(1, nil); err != nil {
		t.Fatal(err)
	}
	ran := map[string]bool{}
	look := func() {
		for _, l := range c.lines() {
			if l.Kind == proclog.Begin {
				ran[fmt.Sprint(l.Job, " due at second ", l.Due.Second())] = true
			}
		}
	}
	c.eventually("the foretold runs", func() error {
		look()
		for run := range foretold {
			if !ran[run] {
				return fmt.Errorf("%s has not started", run)
			}
		}
		return nil
	})
	c.ended("last")
	c.ended("long")
	look()
	want := []string{
		"a due at second 0", "b due at second 0", "c due at second 0",
		"last due at second 45", "long due at second 0", "long due at second 40",
	}
	if got := slices.Sorted(maps.Keys(foretold)); !slices.Equal(got, want) {
		t.Errorf("foretold: %v, want %v", got, want)
	}
	if !maps.Equal(ran, foretold) {
		t.Errorf("ran: %v, foretold: %v", slices.Sorted(maps.Keys(ran)), slices.Sorted(maps.Keys(foretold)))
	}
}
