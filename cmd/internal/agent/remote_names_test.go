package agent_test

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func isAliveWorker(m api.Member) bool { return m.Status == api.MemberAlive && m.Remote != nil }
func isAliveMember(m api.Member) bool { return m.Status == api.MemberAlive && m.Remote == nil }

func TestANamePassesFromAMemberToARemoteWorkerAndBack_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs := trio(t)
	for i := range cfgs {
		cfgs[i] = guarded(t, cfgs[i])
	}
	cfgs[3].NodeName = "w1"
	cfgs[3].Tags = berlin
	all := startGuarded(t, cfgs[:]...)
	s, servers := all[0], all[:3]
	allList := func(how string, is func(api.Member) bool) {
		for _, r := range servers {
			r.lists(how, is)
		}
	}
	token := s.workerToken("berlin", "1h")
	s.putRemote("tills", "true", manually)
	allList("a member", isAliveMember)

	all[3].stopCleanly()
	allList("failed", func(m api.Member) bool { return m.Status == api.MemberFailed })
	beginWorker(t, workerConfig(t, s.api, token, "--node-name", "W1")).exitsWith("is taken")
	s.until("the right spelling", func() bool {
		_, text := s.ask("DELETE", "/v1/members/W1", nil)
		return strings.Contains(text, "did you mean w1?")
	})
	s.must("DELETE", "/v1/members/w1", nil)
	for _, r := range servers {
		r.logs("member forgotten")
	}
	worker := startWorker(t, workerConfig(t, s.api, token))
	allList("a worker", isAliveWorker)
	s.succeeds("tills")

	leader := -1
	s.until("a leader", func() bool {
		leader = slices.IndexFunc(servers, func(r *running) bool { return r.metric("orrery_leader") == 1 })
		return leader >= 0
	})
	servers[leader].stopCleanly()
	servers[leader] = startGuarded(t, cfgs[leader])[0]
	s = servers[0]
	s.succeeds("tills")

	startGuarded(t, cfgs[3])
	allList("a member again", isAliveMember)
	worker.logs("another member has the name")
	s.gets("/v1/status", "another member has taken their name: w1")
	s.succeeds("tills")
	s.until("only the member left to delete", func() bool {
		code, _ := s.ask("DELETE", "/v1/members/w1", nil)
		return code == http.StatusConflict
	})
	worker.exitsWith("was removed")
	s.succeeds("tills")
}

func TestAWorkerThatGetsItsNameBackGetsWork_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs := trio(t)
	server, mistake := guarded(t, cfgs[0]), guarded(t, cfgs[3])
	server.BootstrapExpect = 1
	server.RetryJoin = nil
	mistake.NodeName = "w1"
	mistake.RetryJoin = []string{server.BindAddr}
	s := startGuarded(t, server)[0]
	token := s.workerToken("berlin", "1h")
	// A worker also asks for a session when its lease has run out. This lease outlasts the test.
	s.must("PUT", "/v1/cluster/config", map[string]string{"lost_after": "10m"})
	worker := startWorker(t, workerConfig(t, s.api, token))
	starts := filepath.Join(t.TempDir(), "starts")
	s.putRemote("tills", "echo started >> "+starts, manually)
	s.succeeds("tills")

	member := startGuarded(t, mistake)[0]
	worker.logs("another member has the name")
	member.stopCleanly()
	s.lists("failed", func(m api.Member) bool { return m.Status == api.MemberFailed })
	s.must("DELETE", "/v1/members/w1", nil)
	s.lists("a worker", isAliveWorker)
	back := time.Now()
	s.succeeds("tills")
	t.Logf("the job ended %v after the worker was back", time.Since(back))
	if text, err := os.ReadFile(starts); err != nil || string(text) != "started\nstarted\n" {
		t.Errorf("two runs have written %q, %v", text, err)
	}
}

func TestACatchUpTakesValuesAndRepeatsNoMember(t *testing.T) {
	t.Parallel()
	s := startGuarded(t, guarded(t, devConfig(t, "--tag", "site=berlin")))[0]
	cfg := workerConfig(t, s.api, s.workerToken("berlin", "1h"))
	startWorker(t, cfg).stopCleanly()
	s.putRemote("tills", "printenv rate", manually+`, "targets": "all", "params": {"rate": {"default": "1"}}`)
	s.succeeds("tills")
	startWorker(t, cfg)
	if code, text := s.ask("POST", "/v1/jobs/tills/run?intent=finish", struct{}{}); code != 409 || !strings.Contains(text, "(n1)") {
		t.Errorf("a new run on all members: %d %s", code, text)
	}
	s.must("POST", "/v1/executions/1/retry", map[string]string{"rate": "9"})
	s.gets("/v1/executions/2", `"output":"9`)
}

func TestAWorkerThatWasLeftOutIsNamedAndCatchesUp(t *testing.T) {
	t.Parallel()
	s := startGuarded(t, guarded(t, devConfig(t, "--tag", "site=berlin")))[0]
	cfg := workerConfig(t, s.api, s.workerToken("berlin", "1h"))
	startWorker(t, cfg).stopCleanly()
	s.putRemote("tills", "true", manually+`, "targets": "all"`)
	s.succeeds("tills")
	s.gets("/v1/jobs/tills/executions", `"left_out":["w1"],"left_out_count":1`)
	s.gets("/v1/executions/1/why", "orrery execution retry 1")

	code, text := s.ask("POST", "/v1/jobs/tills/items:run", api.ItemRun{Items: []string{"w2"}})
	if code/100 != 4 || !strings.Contains(text, "n1 and w1") {
		t.Errorf("for an unknown member: %d %s", code, text)
	}
	startWorker(t, cfg)
	s.must("POST", "/v1/jobs/tills/items:run", api.ItemRun{Items: []string{"w1"}})
	s.gets("/v1/executions/2", `"success":true`)
	s.gets("/v1/executions/2", `"members":["w1"]`)
}
