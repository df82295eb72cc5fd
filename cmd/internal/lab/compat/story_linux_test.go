package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// story describes a file in testdata/stories.
type story struct {
	name  string
	since string // the first release that can run it; "": all can
	needs string // what earlier releases lack
	mixed bool   // the client matters, so it also runs with the release's command line against today's server
}

var stories = []story{
	{name: "cut-off"},
	{name: "agent-away"},
	{name: "remote-worker", since: "1.1.0", needs: "remote workers"},
	{name: "deleted-member"},
	{name: "full-member", since: "1.1.0", needs: "items"},
	{name: "repair", mixed: true},
	{name: "restore", mixed: true},
}

func (s story) path() string { return "testdata/stories/" + s.name + ".txt" }

func (s story) runsOn(release string) bool { return rank(s.since) <= rank(release) }

// TestStoredJobsBehaveAsOnARelease_upgrade runs each story on a cluster that stays on the release, and on one that is
// upgraded after the release has stored the jobs.
func TestStoredJobsBehaveAsOnARelease_upgrade(t *testing.T) {
	t.Parallel()
	r, former, today := programs(t)
	var all sync.WaitGroup // stories mostly wait, so the flag -parallel must not limit them
	for _, s := range stories {
		if !s.runsOn(r.name) {
			t.Logf("the story %s is left out: %s has no %s", s.name, r.name, s.needs)
			continue
		}
		all.Go(func() {
			t.Run(s.name, func(t *testing.T) { s.compare(t, former, today) })
		})
	}
	all.Wait()
}

func (s story) compare(t *testing.T, former, today string) {
	r := releaseOf(former)
	steps := slices.DeleteFunc(readSteps(t, s.path()), func(st *step) bool { return st.since > rank(r.name) })
	var old, now, mixed counts
	var sides sync.WaitGroup
	play := func(name, server, client string, result *counts) {
		side := &storySide{side: newSide(t, former, former, steps), former: former, server: server, client: client}
		side.observer = observe(t, side.side)
		sides.Go(func() { *result = side.play(t, r.name+"-"+s.name+"-"+name, steps) })
	}
	play("release", former, former, &old)
	play("today", today, today, &now)
	if s.mixed {
		play("mixed", today, former, &mixed)
	}
	sides.Wait()
	if t.Failed() {
		return // play has said why
	}

	var findings []finding
	check := func(side string, c counts) {
		for _, difference := range compareCounts(old, c) {
			findings = append(findings, finding{side, storyStep + s.name, difference})
		}
	}
	check("today's build", now)
	if s.mixed {
		check("the release's command line with today's server", mixed)
	}
	list := slices.DeleteFunc(readList(t), func(e excuse) bool { return e.step != storyStep+s.name })
	for _, complaint := range review(list, r.name, findings) {
		t.Error(complaint)
	}
}

// storySide is a side that knows the further steps of stories.
type storySide struct {
	*side
	observer       *observer
	former         string // the executable that the step install starts
	server, client string // the executables after the step upgrade
}

// play returns what has happened by the end of the steps. It fails the test if one of them fails.
func (s *storySide) play(t *testing.T, name string, steps []*step) counts {
	var transcript strings.Builder
	defer saveTranscript(t, name, &transcript)
	for _, st := range steps {
		began := time.Now()
		err := s.act(t, st)
		fmt.Fprintf(&transcript, "=== %s (%.1f s)\n%s\n", st.name, time.Since(began).Seconds(), s.observer.count())
		if err != nil {
			t.Errorf("%s, line %d: %s: %.2000v\n%s%s",
				name, st.line, st.text, err, s.observer.count(), s.cluster.Tail(5))
			return nil
		}
	}
	return s.observer.count()
}

// act runs one of the steps that testdata/stories/README.txt lists.
func (s *storySide) act(t *testing.T, st *step) error {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if pattern, ok := strings.CutPrefix(st.text, "await "); ok {
		return s.await(ctx, pattern)
	}
	m2 := s.cluster.Member("m2")
	switch st.text {
	case "install":
		s.use(t, s.former)
		return s.install(ctx)
	case "upgrade":
		s.use(t, s.client)
		return s.upgrade(ctx)
	case "connect m2":
		return m2.Start("agent", "--node-name", m2.Name, "--data-dir", m2.DataDir(), "--slots", "8",
			"--connect", s.variables["ORRERY_ADDR"], "--connect-token-file", filepath.Join(s.dir, "token"))
	case "kill m2":
		m2.Kill()
	case "freeze m2":
		m2.Pause()
	case "thaw m2":
		m2.Resume()
	case "cut m2":
		s.cluster.Links.Cut(st.text, live.Pairs(s.cluster.Names(), s.cluster.Names())...)
	case "heal m2":
		s.cluster.Links.HealAll()
	case "settle":
		return s.settle(ctx)
	default:
		return s.succeed(ctx, st)
	}
	return nil
}

// succeed runs a step of the script's kind, which must not fail.
func (s *storySide) succeed(ctx context.Context, st *step) error {
	o, err := s.run(ctx, st)
	if err == nil && o.failed {
		return errors.New(o.said)
	}
	return err
}

func (s *storySide) install(ctx context.Context) error {
	m1 := s.cluster.Member("m1")
	if err := m1.PowerLoss(); err != nil {
		return err
	}
	if err := m1.Wipe(); err != nil {
		return err
	}
	if err := os.RemoveAll(m1.LogFile()); err != nil { // restartServer reads it
		return err
	}
	s.cluster.Rekey()
	return s.restartServer(ctx, s.former)
}

// upgrade lowers lost_after only after the restart, because a new leader would wait for the leases of the former value.
// With a kill_grace of 1s, a busy machine can stall for 8 s before a healthy member kills an attempt.
func (s *storySide) upgrade(ctx context.Context) error {
	s.cluster.Member("m2").Upgrade(s.server)
	if err := s.restartServer(ctx, s.server); err != nil {
		return err
	}
	return s.succeed(ctx, &step{text: `PUT /v1/cluster/config {"lost_after": "12s", "heartbeat_every": "1s"}`})
}

func (s *storySide) await(ctx context.Context, pattern string) error {
	wanted, err := regexp.Compile("(?m)^(" + pattern + ")")
	if err != nil {
		return err
	}
	return s.awaitCounts(ctx, wanted.MatchString)
}

func (s *storySide) awaitCounts(ctx context.Context, holds func(counts string) bool) error {
	return live.Poll(ctx, 100*time.Millisecond, func() error {
		if !holds(s.observer.count().String()) {
			return errors.New("only the following has happened")
		}
		return nil
	})
}

func (s *storySide) settle(ctx context.Context) error {
	err := s.awaitCounts(ctx, func(counts string) bool { return !strings.Contains(counts, " running: ") })
	if err != nil {
		return err
	}
	delivered := regexp.MustCompile(`(?m)^orrery_notifications_waiting 0$`)
	return s.succeed(ctx, &step{text: "GET /metrics", until: delivered})
}

func TestEveryStoryIsCompared(t *testing.T) {
	files, _ := filepath.Glob("testdata/stories/[a-z]*") // the pattern is valid
	for _, file := range files {
		if !slices.ContainsFunc(stories, func(s story) bool { return s.path() == file }) {
			t.Errorf("%s is not in the table of stories", file)
		}
		if !slices.ContainsFunc(readSteps(t, file), func(st *step) bool { return st.text == "upgrade" }) {
			t.Errorf("%s has no step upgrade, so it compares a release with itself", file)
		}
	}
	for _, e := range readList(t) {
		name, ok := strings.CutPrefix(e.step, storyStep)
		if ok && !slices.ContainsFunc(stories, func(s story) bool { return s.name == name && s.runsOn(e.release) }) {
			t.Errorf("differences.txt:%d: there is no story %s for %s", e.line, name, e.release)
		}
	}
}
