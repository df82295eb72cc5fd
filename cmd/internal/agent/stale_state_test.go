package agent_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// trio returns the configurations of three servers of one cluster, and of one agent.
func trio(t *testing.T) (all [4]config.Config) {
	for i := range all {
		cfg := devConfig(t, "--node-name", fmt.Sprintf("m%d", i+1), "--insecure", "--profile", "local")
		cfg.Dev = false
		cfg.Server = i < 3
		cfg.BootstrapExpect = 3
		cfg.RaftMultiplier = patientRaft
		cfg.RetryInterval = 100 * time.Millisecond
		for _, other := range all[:i] {
			cfg.RetryJoin = append(cfg.RetryJoin, other.BindAddr)
		}
		all[i] = cfg
	}
	all[0].RetryJoin = []string{all[1].BindAddr}
	return all
}

// isReady reports whether the member says that it can serve, and why not.
func (r *running) isReady() (bool, string) {
	code, text := r.ask("GET", "/health/ready", nil)
	return code == http.StatusOK, text
}

func (r *running) becomesReady() {
	r.t.Helper()
	r.until("readiness", func() bool { ready, _ := r.isReady(); return ready })
}

// startLeaderless is begin for a member without a leader.
func startLeaderless(t *testing.T, cfg config.Config) *running {
	r := begin(t, agent.Options{Config: cfg})
	r.opens()
	return r
}

// A member does not answer with what it does not know yet, and every read shows confirmed changes. The
// test is not parallel, as it needs one leader throughout its writes.
func TestMembersNeverAnswerFromStaleState_long(t *testing.T) {
	longtest.Only(t)
	cfgs := trio(t)
	refuses := func(r *running, why string) {
		t.Helper()
		for _, path := range []string{"/v1/jobs", "/v1/jobs/none", "/v1/executions", "/v1/busy", "/v1/cluster/config"} {
			code, text := r.ask("GET", path, nil)
			if code != http.StatusServiceUnavailable || !strings.Contains(text, why) {
				t.Errorf("%s: %d %s, want 503 and %q", path, code, text, why)
			}
		}
		if ready, text := r.isReady(); ready || !strings.Contains(text, why) {
			t.Errorf("ready: %t %s", ready, text)
		}
		if code, _ := r.ask("GET", "/health/live", nil); code != http.StatusOK {
			t.Errorf("live: %d", code)
		}
	}
	first := startLeaderless(t, cfgs[0])
	refuses(first, "1 of 3 servers here")
	members := []*running{first, startLeaderless(t, cfgs[1]), startLeaderless(t, cfgs[2]), startLeaderless(t, cfgs[3])}
	for _, m := range members {
		m.becomesReady()
	}

	for i, m := range members { // on all members, the number of series would be quadratic
		m.until("figures of all", func() bool {
			page := m.must("GET", "/metrics", nil)
			return strings.Contains(page, "orrery_members_alive 4") &&
				strings.Contains(page, `orrery_member_failed{member="m1"} 0`) == (i < 3)
		})
	}

	for i := range 20 {
		name := "job" + strconv.Itoa(i)
		m, other := members[i%4], members[(i+1)%4]
		m.must("POST", "/v1/jobs:apply", []any{shell(name, "@manually", "true")})
		if code, text := m.ask("GET", "/v1/jobs/"+name, nil); code != http.StatusOK {
			t.Errorf("m%d does not show a confirmed change: %d %s", i%4+1, code, text)
		}
		if code, text := other.ask("GET", "/v1/jobs/"+name+"?consistent", nil); code != http.StatusOK {
			t.Errorf("the next one does not find out: %d %s", code, text)
		}
	}

	for _, m := range members {
		m.stop()
	}
	for _, m := range members {
		m.stopCleanly()
	}
	again := startLeaderless(t, cfgs[1])
	refuses(again, "1 of 3 voting servers here, 2 needed")
	startLeaderless(t, cfgs[2])
	again.becomesReady()
	code, text := again.ask("GET", "/v1/jobs", nil)
	if code != http.StatusOK || strings.Count(text, `"name":"job`) != 20 {
		t.Errorf("%d %s, want 20 jobs", code, text)
	}
}

// A replacement has a new name and an empty directory, and is admitted once the old server is known to
// be gone.
func TestReplacementAtOldAddress_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs := trio(t)
	first := startLeaderless(t, cfgs[0])
	second := startLeaderless(t, cfgs[1])
	third := startLeaderless(t, cfgs[2])
	for _, m := range []*running{first, second, third} {
		m.becomesReady()
	}
	third.stopCleanly()
	next := cfgs[2]
	next.NodeName = "m5"
	next.DataDir = newDataDir(t)
	replacement := startLeaderless(t, next)
	replacement.becomesReady()
	first.until("its vote", func() bool {
		peers := first.must("GET", "/v1/raft/peers", nil)
		return strings.Contains(peers, `"m5"`) &&
			!strings.Contains(peers, `"m3"`) &&
			strings.Count(peers, `"voter":true`) == 3
	})
}
