package agent

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Another server's gossip tags decide whether it may vote.
func TestServerOf(t *testing.T) {
	says := func(tags ...string) gossip.Info {
		info := gossip.Info{
			Name:        "s2",
			RPC:         "10.0.0.2:6868",
			Incarnation: 7,
			Server:      true,
			Expect:      3,
			Cluster:     "c1",
			Internal:    map[string]string{},
		}
		for _, tag := range tags {
			info.Internal[tag] = "1"
		}
		return info
	}
	left, failed := says(), says()
	left.Status = placement.MemberLeft
	failed.Status = placement.MemberFailed
	sees := func(change func(*raftlog.Server)) raftlog.Server {
		s := raftlog.Server{Name: "s2", Incarnation: 7, Address: "10.0.0.2:6868", Expect: 3, Cluster: "c1", Alive: true}
		change(&s)
		return s
	}
	for name, c := range map[string]struct {
		info    gossip.Info
		retired bool
		want    raftlog.Server
	}{
		"new":       {says(), false, sees(func(*raftlog.Server) {})},
		"has a log": {says(bootstrappedTag), false, sees(func(s *raftlog.Server) { s.Bootstrapped = true })},
		"was removed": {says(bootstrappedTag, removedTag), false, sees(func(s *raftlog.Server) {
			s.Bootstrapped = true
			s.Removed = true
		})},
		"no longer a server": {says(), true, sees(func(s *raftlog.Server) { s.Retired = true })},
		"left": {left, false, sees(func(s *raftlog.Server) {
			s.Alive = false
			s.Left = true
		})},
		"failed": {failed, false, sees(func(s *raftlog.Server) { s.Alive = false })},
	} {
		if diff := cmp.Diff(c.want, serverOf(c.info, c.retired)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// The leader is reported once per term, and the time since its name last changed is tracked.
func TestLeaderIsReportedOncePerTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l leaderTracker
		begin := time.Now()
		for i, c := range []struct {
			term       uint64
			name       string
			news       bool
			leads      string
			since      int // the hour
			neverKnown bool
		}{
			{1, "", false, "", 0, true},
			{2, "a", true, "a", 1, false},
			{2, "a", false, "a", 1, false},
			{1, "b", false, "a", 1, false}, // late
			{3, "a", true, "a", 1, false},
			{3, "", false, "", 5, false},
			{3, "a", false, "a", 6, false}, // again
			{4, "b", true, "b", 7, false},
		} {
			news := l.update(c.term, c.name)
			leads, since := l.current()
			if news != c.news || leads != c.leads ||
				(i > 0 && !since.Equal(begin.Add(time.Duration(c.since)*time.Hour))) || l.neverKnown() != c.neverKnown {
				t.Errorf("after %+v: news %t, %q leads since %v", c, news, leads, since.Sub(begin))
			}
			time.Sleep(time.Hour)
		}
	})
}

// A missing leader is reported soon, again when the reason changes, and periodically.
func TestMissingLeaderIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log witness.Log
		began := time.Now()
		leader := leaderTracker{since: began}
		why := func() string { return fmt.Sprint("reason ", min(2, time.Since(began)/(2500*time.Millisecond))) }
		go warnNoLeader(t.Context(), &leader, why, slog.New(slog.NewTextHandler(&log, nil)))
		for i, c := range []struct {
			change  func()
			wait    time.Duration
			reports string // by then
		}{
			{func() {}, 500 * time.Millisecond, ""},
			{func() {}, 2 * time.Second, "0"},
			{func() {}, 5 * time.Second, "0"}, // it has changed, but too soon after the last report
			{func() {}, 6 * time.Second, "02"},
			{func() {}, repeatInterval - 5*time.Second, "02"},
			{func() {}, 6 * time.Second, "022"},
			{func() { leader.update(1, "a") }, time.Hour, "022"},
			{func() { leader.update(2, "") }, noLeaderGrace - time.Second, "022"}, // an election
			{func() {}, 2 * time.Second, "0222"},
		} {
			c.change()
			time.Sleep(c.wait)
			reports := ""
			for line := range strings.Lines(log.String()) {
				_, reason, _ := strings.Cut(line, "reason ")
				reports += reason[:1]
			}
			if reports != c.reports {
				t.Fatalf("%d: reported are %q, want %q:\n%s", i, reports, c.reports, &log)
			}
		}
	})
}

// The agent exits once the leader has rejected its incarnation for long enough without a break.
func TestSupersededIncarnationExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		failed := make(chan error, 1)
		refusal := func() error {
			switch at := time.Since(began); {
			case at < time.Hour:
				return io.EOF
			case at < time.Hour+supersededGrace, at > time.Hour+supersededGrace+2*time.Second:
				return transport.ErrOver
			}
			return nil
		}
		go exitIfSuperseded(t.Context(), refusal, func(err error) { failed <- err })
		err := <-failed
		took := time.Since(began) - time.Hour - 2*supersededGrace
		if !errors.Is(err, transport.ErrOver) || took < 2*time.Second || took > 5*time.Second {
			t.Errorf("after %v it ends with %v", time.Since(began), err)
		}
	})
}

// Lateness is only measured for first attempts of scheduled executions.
func TestOnlyFirstAttemptsAreLate(t *testing.T) {
	o := observe.New(slog.New(slog.DiscardHandler))
	for due, n := range map[int64]uint32{0: 1, 1: 1, 2: 2} {
		run := &orrerypb.RunAttempt{DueNs: due, Attempt: &orrerypb.AttemptRef{N: n}}
		latenessSupervisor{idlePorts{}, o.Metrics}.Start(actors.StartProcess{Run: run})
	}
	page := httptest.NewRecorder()
	o.Metrics.Handler().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	if !strings.Contains(page.Body.String(), "\norrery_lateness_seconds_count 1\n") {
		t.Error("not one of three attempts is measured")
	}
}
