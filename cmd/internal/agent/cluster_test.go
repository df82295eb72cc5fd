package agent_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/config"
)

// A server that already has a cluster does not join another one, and says why. Neither loses data.
func TestTwoClustersStayTwo(t *testing.T) {
	t.Parallel()
	one, two := kept(t), kept(t, "--node-name", "n2")
	a, b := start(t, one), start(t, two)
	a.must("POST", "/v1/jobs", shell("of-a", "@manually", "true"))
	b.must("POST", "/v1/jobs", shell("of-b", "@manually", "true"))
	for _, cfg := range []string{one.DataDir, two.DataDir} {
		a.until("name of its cluster", func() bool { return strings.Contains(read(t, cfg+"/member.json"), "cluster") })
	}
	b.endsWell()
	two.RetryJoin = []string{one.BindAddr}
	b = start(t, two)
	b.until("reason", func() bool { return strings.Contains(b.log.String(), "not joining another cluster") })
	for r, job := range map[*running]string{a: "of-a", b: "of-b"} {
		if peers, jobs := r.must("GET", "/v1/raft/peers", nil), r.must("GET", "/v1/jobs", nil); strings.Count(peers, `"voter"`) != 1 || !strings.Contains(jobs, job) {
			t.Errorf("the servers are %s, and the jobs %s", peers, jobs)
		}
		r.endsWell()
	}
}

// Servers that all have bootstrap-expect 1, copied from the first, join the cluster that they find
// instead of bootstrapping another.
func TestSingleServersJoinInsteadOfBootstrapping(t *testing.T) {
	one, two := kept(t), kept(t, "--node-name", "n2")
	one.RetryJoin, two.RetryJoin = []string{two.BindAddr}, []string{one.BindAddr}
	a := start(t, one)
	b := start(t, two)
	for _, r := range []*running{a, b} {
		r.until("log of both", func() bool { return strings.Count(r.must("GET", "/v1/raft/peers", nil), `"voter":true`) == 2 })
	}
	cluster := func(c config.Config) string {
		_, name, _ := strings.Cut(read(t, c.DataDir+"/member.json"), `"cluster":`)
		return name
	}
	a.until("one name of their cluster", func() bool { return cluster(one) != "" && cluster(one) == cluster(two) })
	leads := a.must("GET", "/v1/leader", nil)
	a.must("POST", "/v1/raft/transfer-leader", nil)
	a.until("other leader", func() bool { code, text := a.ask("GET", "/v1/leader", nil); return code == 200 && text != leads })
	b.must("POST", "/v1/leave?now", nil)
	if err := b.hasEnded(); err != nil {
		t.Error(err)
	}
	if peers := a.must("GET", "/v1/raft/peers", nil); strings.Count(peers, `"voter"`) != 1 {
		t.Errorf("after one has left the servers are %s", peers)
	}
	a.endsWell()
}

// If its server bootstraps again with an empty directory, an agent works for the new cluster and ends
// the attempts of the old one.
func TestAgentMovesToNewCluster(t *testing.T) {
	t.Parallel()
	server := kept(t)
	worker := kept(t, "--node-name", "w1", "--tag", "role=worker")
	worker.Server, worker.BootstrapExpect, worker.RetryJoin = false, 0, []string{server.BindAddr}
	s, w := start(t, server), start(t, worker)
	for range 3 { // so that the new cluster has lower terms
		s.endsWell()
		s = start(t, server)
	}
	dir := t.TempDir()
	on := func(name, command string) map[string]any {
		job := shell(name, "@manually", command)
		job["tags"] = map[string]string{"role": "worker"}
		return job
	}
	begun, gone := filepath.Join(dir, "begun"), filepath.Join(dir, "gone")
	s.must("POST", "/v1/jobs", on("short", "true"))
	s.must("POST", "/v1/jobs", on("long", "trap 'echo > "+gone+"; exit 1' TERM; echo > "+begun+"; while :; do sleep 0.05; done"))
	for n := range 5 { // and lower numbers
		s.must("POST", "/v1/jobs/short/run", nil)
		s.until("run on the agent", func() bool {
			x := s.executions("short")
			return len(x) == n+1 && x[0].State == "succeeded" && x[n].State == "succeeded"
		})
	}
	s.must("POST", "/v1/jobs/long/run", nil)
	s.until("process", func() bool { return exists(begun) })

	s.endsWell()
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
	w.endsWell()
	s.endsWell()
}
