package agent_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// A server that already has a cluster does not join another one, and says why. Neither loses data.
func TestTwoClustersStayTwo(t *testing.T) {
	t.Parallel()
	one, two := persistentConfig(t), persistentConfig(t, "--node-name", "n2")
	a, b := start(t, one), start(t, two)
	a.must("POST", "/v1/jobs", shell("of-a", "@manually", "true"))
	b.must("POST", "/v1/jobs", shell("of-b", "@manually", "true"))
	for _, cfg := range []string{one.DataDir, two.DataDir} {
		a.until("name of its cluster", func() bool { return strings.Contains(read(t, cfg+"/member.json"), "cluster") })
	}
	b.stopCleanly()
	two.RetryJoin = []string{one.BindAddr}
	b = start(t, two)
	b.until("reason", func() bool { return strings.Contains(b.log.String(), "not joining another cluster") })
	for r, job := range map[*running]string{a: "of-a", b: "of-b"} {
		peers, jobs := r.must("GET", "/v1/raft/peers", nil), r.must("GET", "/v1/jobs", nil)
		if strings.Count(peers, `"voter"`) != 1 || !strings.Contains(jobs, job) {
			t.Errorf("the servers are %s, and the jobs %s", peers, jobs)
		}
		r.stopCleanly()
	}
}

// Servers that all have bootstrap-expect 1, copied from the first, join the cluster that they find
// instead of bootstrapping another.
func TestSingleServersJoinInsteadOfBootstrapping_long(t *testing.T) {
	longtest.Only(t)
	one, two := persistentConfig(t), persistentConfig(t, "--node-name", "n2")
	one.RaftMultiplier = patientRaft
	two.RaftMultiplier = patientRaft
	one.RetryJoin = []string{two.BindAddr}
	two.RetryJoin = []string{one.BindAddr}
	a := start(t, one)
	b := start(t, two)
	for _, r := range []*running{a, b} {
		r.until("log of both", func() bool {
			return strings.Count(r.must("GET", "/v1/raft/peers", nil), `"voter":true`) == 2
		})
	}
	cluster := func(c config.Config) string {
		_, name, _ := strings.Cut(read(t, c.DataDir+"/member.json"), `"cluster":`)
		return name
	}
	a.until("one name of their cluster", func() bool { return cluster(one) != "" && cluster(one) == cluster(two) })
	leads := a.must("GET", "/v1/leader", nil)
	a.must("POST", "/v1/raft/transfer-leader", nil)
	a.until("other leader", func() bool {
		code, text := a.ask("GET", "/v1/leader", nil)
		return code == 200 && text != leads
	})
	b.must("POST", "/v1/leave?now", nil)
	if err := b.awaitExit(); err != nil {
		t.Error(err)
	}
	if peers := a.must("GET", "/v1/raft/peers", nil); strings.Count(peers, `"voter"`) != 1 {
		t.Errorf("after one has left the servers are %s", peers)
	}
	a.stopCleanly()
}

// If its server bootstraps again with an empty directory, an agent works for the new cluster and ends
// the attempts of the old one.
func TestAgentMovesToNewCluster_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	server := persistentConfig(t)
	worker := persistentConfig(t, "--node-name", "w1", "--tag", "role=worker")
	worker.Server = false
	worker.BootstrapExpect = 0
	worker.RetryJoin = []string{server.BindAddr}
	s, w := start(t, server), start(t, worker)
	for range 3 { // so that the new cluster has lower terms
		s.stopCleanly()
		s = start(t, server)
	}
	dir := t.TempDir()
	on := func(name, command string) map[string]any {
		job := shell(name, "@manually", command)
		job["tags"] = map[string]string{"role": "worker"}
		return job
	}
	started, gone := filepath.Join(dir, "begun"), filepath.Join(dir, "gone")
	s.must("POST", "/v1/jobs", on("short", "true"))
	s.must("POST", "/v1/jobs", on(
		"long", "trap 'echo > "+gone+"; exit 1' TERM; echo > "+started+"; while :; do sleep 0.05; done",
	))
	for n := range 5 { // and lower numbers
		s.must("POST", "/v1/jobs/short/run", nil)
		s.until("run on the agent", func() bool {
			x := s.executions("short")
			return len(x) == n+1 && x[0].State == "succeeded" && x[n].State == "succeeded"
		})
	}
	s.must("POST", "/v1/jobs/long/run", nil)
	s.until("process", func() bool { return exists(started) })

	// Quick restarts take the incarnation ahead of the clock, from which an empty data-dir gets its first one.
	var incarnation int64
	_, logged, _ := strings.Cut(s.log.String(), " incarnation=")
	if _, err := fmt.Sscan(logged, &incarnation); err != nil {
		t.Fatal(err)
	}
	s.until("the clock has passed the incarnation", func() bool { return time.Now().Unix() > incarnation })
	s.stopCleanly()
	if err := os.RemoveAll(server.DataDir); err != nil {
		t.Fatal(err)
	}
	s = start(t, server)
	s.must("POST", "/v1/jobs", on("fresh", "echo hello"))
	s.must("POST", "/v1/jobs/fresh/run", nil)
	s.until("run for the new cluster", func() bool {
		x := s.executions("fresh")
		return len(x) == 1 && x[0].State == "succeeded" && x[0].Output == "hello\n"
	})
	if !exists(gone) {
		t.Error("an attempt of the old cluster is still running")
	}
	if !strings.Contains(w.log.String(), "the servers now belong to another cluster") {
		t.Errorf("the agent does not say what happens:\n%s", w.log)
	}
	w.opens()
	w.stopCleanly()
	s.stopCleanly()
}

// With compat: dkron, jobs run as in Dkron unless they set their own compat.
func TestDkronCompat(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t, "--compat", "dkron"))
	r.until("rules", func() bool {
		return strings.Contains(r.must("GET", "/v1/cluster/config", nil), `"compat":"dkron"`)
	})
	there := map[string]any{
		"name": "there", "schedule": "@manually", "executor": "shell", "retries": 1,
		"executor_config": map[string]string{"command": `printf "a\tb"; false`, "colour": "red"},
	}
	here := map[string]any{
		"name": "here", "schedule": "@manually", "executor": "shell", "compat": "none",
		"executor_config": map[string]string{"command": `printf "a\tb"; printf c`},
	}
	for name, want := range map[string]string{"there": "a\tb", "here": "a\tbc"} {
		r.must("POST", "/v1/jobs", map[string]any{"there": there, "here": here}[name])
		r.must("POST", "/v1/jobs/"+name+"/run", nil)
		r.until("output of "+name, func() bool {
			x := r.executions(name)
			return len(x) == 1 && x[0].State == "succeeded" && x[0].Output == want
		})
		r.must("POST", "/v1/jobs/"+name+"/toggle", nil)
	}
	if code, _ := r.ask("POST", "/v1/jobs/there/run", nil); code != http.StatusNotFound {
		t.Errorf("a disabled job is run by hand: status %d", code)
	}
	r.must("POST", "/v1/jobs/here/run", nil)
	r.stopCleanly()
}

// The cluster's compat can change while it has jobs; their next due times follow.
func TestCompatChangeMovesDueTimes(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	r.must("POST", "/v1/jobs", shell("invoice", "0 0 6 ~ * *", "true"))
	day := func() string {
		_, next, _ := strings.Cut(r.must("GET", "/v1/jobs/invoice", nil), `"next":"`)
		return next[:min(len(next), len("2027-01-22"))][8:]
	}
	if got := day(); got != "12" {
		t.Errorf("by our rules it is due on the %s", got)
	}
	r.must("PUT", "/v1/cluster/config", map[string]any{"compat": "dkron"})
	r.until("the day that Dkron draws", func() bool { return day() == "22" })
	r.stopCleanly()
}

// Jobs can select a member by every tag that it is shown with, including one added to the leader by a
// reload.
func TestEveryShownTagMatches(t *testing.T) {
	t.Parallel()
	cfg := devConfig(t)
	r := start(t, cfg)
	run := func(name string, tags map[string]string) {
		job := shell(name, "@manually", "true")
		job["tags"] = tags
		r.must("POST", "/v1/jobs", job)
		r.must("POST", "/v1/jobs/"+name+"/run", nil)
	}
	ends := func(name string) {
		r.until("end of "+name, func() bool {
			x := r.executions(name)
			return len(x) == 1 && x[0].State == "succeeded"
		})
	}
	for name, tags := range map[string]map[string]string{
		"server":  {"server": "true:1"},
		"python":  {"server": "True"},
		"dkron":   {"role": "dkron:1"},
		"shown":   {"role": "orrery"},
		"version": {"version": "test"},
		"place":   {"dc": "dc1", "region": "global:1"},
	} {
		run(name, tags)
		ends(name)
	}
	run("later", map[string]string{"disk": "ssd"})
	next := cfg
	next.Tags = map[string]string{"disk": "ssd"}
	r.reload <- next
	ends("later")
	r.stopCleanly()
}
