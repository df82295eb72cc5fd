package agent_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// persistentConfig returns the configuration of a single server with persistent data.
func persistentConfig(t *testing.T, flags ...string) config.Config {
	cfg := devConfig(t, flags...)
	cfg.Dev = false
	cfg.Insecure = true
	return cfg
}

// A member that has left stays out across restarts, says so, and rejoins on request.
func TestLeftMemberStaysOut_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfg := persistentConfig(t)
	r := start(t, cfg)
	ran := filepath.Join(t.TempDir(), "ran")
	r.must("POST", "/v1/jobs", shell("tick", "@every 1s", "echo > "+ran))
	r.until("run", func() bool { return exists(ran) })
	r.until("name of the cluster", func() bool {
		return strings.Contains(read(t, cfg.DataDir+"/member.json"), "cluster")
	})
	r.must("POST", "/v1/leave?now", nil)
	if err := r.awaitExit(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(ran); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		r = begin(t, agent.Options{Config: cfg})
		r.opens()
		for path, want := range map[string]int{
			"/health":      503,
			"/health/live": 200,
			"/v1/jobs":     503,
			"/v1/members":  503,
		} {
			code, text := r.ask("GET", path, nil)
			if code != want || (want == 503 && !strings.Contains(text, "orrery member join")) {
				t.Errorf("%s: %d %s", path, code, text)
			}
		}
		if strings.Count(r.log.String(), "has left its cluster") != 1 {
			t.Errorf("the log does not say once that it has left:\n%s", r.log)
		}
		r.stopCleanly()
	}
	if exists(ran) {
		t.Error("a job has run on a member that has left")
	}

	was := read(t, cfg.DataDir+"/member.json")
	if !strings.Contains(was, `"cluster":`) || !strings.Contains(was, `"left":`) {
		t.Errorf("its status is %s", was)
	}
	r = begin(t, agent.Options{Config: cfg})
	r.opens()
	next := cfg
	next.Tags = map[string]string{"disk": "ssd"}
	r.reload <- next
	r.opens()
	r.must("POST", "/v1/join", nil)
	r.answers()
	if text := r.must("GET", "/v1/members", nil); !strings.Contains(text, "ssd") {
		t.Errorf("the configuration reloaded while it was out is lost: %s", text)
	}
	r.until("run", func() bool { return exists(ran) })
	if code, _ := r.ask("POST", "/v1/join", nil); code != http.StatusConflict {
		t.Errorf("a member that joins: %d", code)
	}
	r.must("POST", "/v1/leave?now", nil)
	if err := r.awaitExit(); err != nil {
		t.Fatal(err)
	}
	startWith(t, agent.Options{Config: cfg, Rejoin: true}).stopCleanly()
}

// Leaving waits for running attempts unless `stop` says otherwise, also across a restart, and can be
// cancelled.
func TestLeavingWaitsForAttempts(t *testing.T) {
	t.Parallel()
	cfg := persistentConfig(t, "--stop", "leave")
	r := start(t, cfg)
	dir := t.TempDir()
	started, done := filepath.Join(dir, "begun"), filepath.Join(dir, "done")
	r.must("POST", "/v1/jobs", shell(
		"long", "@manually", "echo > "+started+"; while [ ! -e "+done+" ]; do sleep 0.05; done",
	))
	r.must("POST", "/v1/jobs/long/run", nil)
	r.until("process", func() bool { return exists(started) })
	r.must("POST", "/v1/leave", nil)
	r.until("member that drains", func() bool {
		return strings.Contains(r.must("GET", "/v1/members", nil), `"draining":true`)
	})
	r.must("POST", "/v1/join", nil)
	r.until("member that stays", func() bool {
		return !strings.Contains(r.must("GET", "/v1/members", nil), `"draining":true`)
	})
	if code, _ := r.ask("POST", "/v1/join", nil); code != http.StatusConflict {
		t.Errorf("a member that stays joins: %d", code)
	}
	r.must("POST", "/v1/leave", nil)
	r.stopCleanly()

	r = start(t, cfg)
	if x := r.executions("long"); len(x) != 1 || x[0].State != "running" {
		t.Errorf("the execution is %+v", x)
	}
	if err := os.WriteFile(done, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := r.awaitExit(); err != nil {
		t.Error(err)
	}
	if !strings.Contains(r.log.String(), "has left the cluster") {
		t.Errorf("it has not left:\n%s", r.log)
	}
}

// A drained member gets no work until the drain is undone, even across restarts.
func TestDrainedMemberGetsNoWork(t *testing.T) {
	t.Parallel()
	cfg := persistentConfig(t)
	r := start(t, cfg)
	r.must("POST", "/v1/members/n1/drain", nil)
	r.must("POST", "/v1/jobs", shell("later", "@manually", "true"))
	r.must("POST", "/v1/jobs/later/run", nil)
	waits := func() {
		t.Helper()
		r.until("reason to wait", func() bool {
			return strings.Contains(
				r.must("GET", "/v1/executions?job=later", nil),
				"every matching member is draining: n1",
			)
		})
	}
	waits()
	r.stopCleanly()
	r = start(t, cfg)
	waits()
	r.must("DELETE", "/v1/members/n1/drain", nil)
	r.until("end of the execution", func() bool {
		x := r.executions("later")
		return len(x) == 1 && x[0].State == "succeeded"
	})
	r.stopCleanly()
}

// The log has one line for the leader and one for the missing servers.
func TestLogNamesLeaderAndMissingServers(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	r.until("line that names the leader", func() bool {
		return strings.Contains(r.log.String(), `msg="the cluster has a leader" leader=n1`)
	})
	r.stopCleanly()

	cfg := persistentConfig(t)
	cfg.BootstrapExpect = 3
	cfg.RetryJoin = []string{networktest.Address(t)}
	r = begin(t, agent.Options{Config: cfg})
	r.opens()
	want := "1 of 3 servers here: n1; waiting for 2 more; asked " + cfg.RetryJoin[0] + ": connection refused"
	r.until("line about the missing servers", func() bool { return strings.Contains(r.log.String(), want) })
	if code, text := r.ask("GET", "/health", nil); code != 503 || !strings.Contains(text, want) {
		t.Errorf("%d %s, want %q", code, text, want)
	}
	if log := r.log.String(); strings.Count(log, "level=WARN") > 3 {
		t.Errorf("many warnings of one thing:\n%s", log)
	}
	r.stopCleanly()
}

// A request that cannot be saved takes effect anyway, and the error says so.
func TestUnsavedRequestIsReported(t *testing.T) {
	t.Parallel()
	cfg := persistentConfig(t)
	r := start(t, cfg)
	r.until("name of the cluster", func() bool {
		return strings.Contains(read(t, cfg.DataDir+"/member.json"), "cluster")
	})
	if err := os.Mkdir(cfg.DataDir+"/member.json.next", 0o700); err != nil { // blocks the temporary file
		t.Fatal(err)
	}
	code, text := r.ask("POST", "/v1/members/n1/drain", nil)
	if code != http.StatusServiceUnavailable || !strings.Contains(text, "could not be saved") {
		t.Errorf("a drain: %d %s", code, text)
	}
	r.must("POST", "/v1/leave?now", nil)
	if err := r.awaitExit(); err != nil {
		t.Error(err)
	}
	for _, what := range []string{
		"a restart forgets the request to leave",
		"after a restart this member will leave again",
	} {
		if !strings.Contains(r.log.String(), what) {
			t.Errorf("does not say: %s", what)
		}
	}
}

// A second member with the same name learns which one has it, and waits.
func TestDuplicateName(t *testing.T) {
	t.Parallel()
	one, two := persistentConfig(t), persistentConfig(t)
	r := start(t, one)
	two.Server = false
	two.BootstrapExpect = 0
	two.RetryJoin = []string{one.BindAddr}
	second := begin(t, agent.Options{Config: two})
	second.opens()
	taken := "another member at " + one.BindAddr + " has the name"
	second.until("report of the name conflict", func() bool {
		select {
		case second.api = <-second.ready: // if both started within one second, it restarts with another port
		default:
		}
		ready, why := second.isReady()
		return !ready && strings.Contains(why, taken)
	})
	second.until("line about it", func() bool { return strings.Contains(second.log.String(), `why="`+taken) })
	second.ends()
	r.stopCleanly()
}
