package agent_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// fleet starts a server, and returns it with a token whose workers are forgotten after some time.
func fleet(t *testing.T, forgetAfter string) (server *running, token string) {
	server = startGuarded(t, guarded(t, devConfig(t)))[0]
	server.workerToken("first", "1h") // waits until the state is upgraded
	var created api.Token
	answer := server.must("POST", "/v1/tokens", map[string]any{
		"name": "fleet", "role": "worker", "scope": "*", "tags": berlin, "forget_after": forgetAfter,
	})
	if err := json.Unmarshal([]byte(answer), &created); err != nil {
		t.Fatal(err)
	}
	return server, created.Token
}

func unlisted(m api.Member) bool { return m.Name == "" }

func TestAWorkerThatIsAwayCanBeExpectedAndDrained_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s, token := fleet(t, "")
	cfg := workerConfig(t, s.api, token)
	w := startWorker(t, cfg)
	s.lists("connected", func(m api.Member) bool { return m.Remote != nil && m.Remote.Address != "" })
	w.stopCleanly()
	s.gets("/v1/status", "it has been away since")
	s.gets("/v1/status", "it last connected from 127.")

	if code, text := s.ask("PUT", "/v1/members/w1/away", api.Absence{UpTo: api.Duration(time.Second)}); code/100 != 4 {
		t.Errorf("an absence of a second: %d %s", code, text)
	}
	s.must("PUT", "/v1/members/w1/away", api.Absence{UpTo: api.Duration(14 * time.Hour)})
	s.gets("/v1/status", `"away":[{"name":"w1","since"`)
	s.gets("/metrics", `orrery_member_failed{member="w1"} 0`)
	s.must("DELETE", "/v1/members/w1/away", nil)
	s.gets("/v1/status", "remote worker w1 is not connected")

	s.must("POST", "/v1/members/w1/drain", nil)
	s.lists("drained and away", func(m api.Member) bool { return m.Draining && m.Remote.Expected })
	startWorker(t, cfg)
	s.lists("back, and drained", func(m api.Member) bool {
		return m.Status == api.MemberAlive && m.Draining && m.Remote.AwaySince.IsZero()
	})
	s.must("DELETE", "/v1/members/w1/drain", nil)
	s.putRemote("tills", "true", manually)
	s.succeeds("tills")
}

func TestAnEphemeralWorkerFinishesItsJobAndFreesItsName(t *testing.T) {
	t.Parallel()
	s, token := fleet(t, "")
	cfg := workerConfig(t, s.api, token, "--connect-ephemeral", "--stop", "leave")
	w := startWorker(t, cfg)
	gate := filepath.Join(t.TempDir(), "gate")
	save(t, gate, "")
	s.putRemote("tills", "echo begun; while [ -e "+gate+" ]; do sleep 0.05; done", manually)
	run := succeed(s.publicClient().Run(t.Context(), "tills"))
	s.gets("/v1/jobs/tills/executions/"+run.ID+"/output", "begun")
	w.stop()
	w.logs("stopping")
	if err := os.Remove(gate); err != nil {
		t.Fatal(err)
	}
	w.stopCleanly()
	s.lists("gone", unlisted)
	s.gets("/v1/jobs/tills/executions/"+run.ID, `"success":true`)
	s.gets("/v1/audit", "resign_worker")

	startWorker(t, cfg)
	s.succeeds("tills")
}

func TestAForgottenWorkerReturnsWithANewKey_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s, token := fleet(t, "10s")
	cfg := workerConfig(t, s.api, token)
	key := func() string { return string(succeed(os.ReadFile(filepath.Join(cfg.DataDir, "worker.key")))) }
	startWorker(t, cfg).stopCleanly()
	former := key()
	s.lists("gone", unlisted)
	s.gets("/v1/audit", "forget_worker")

	w := startWorker(t, cfg)
	s.putRemote("tills", "true", manually)
	s.succeeds("tills")
	if key() == former || !strings.Contains(w.log.String(), "has forgotten this worker") {
		t.Errorf("it kept its key, or did not say why it changed:\n%s", w.log)
	}

	s.must("DELETE", "/v1/members/w1", nil)
	w.exitsWith("was removed")
}

func TestNoPlainRetryIsAdvisedForTheJobOfADeletedWorker_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s, token := fleet(t, "")
	w := startWorker(t, workerConfig(t, s.api, token))
	s.putRemote("tills", "echo begun; sleep 600", manually)
	run := succeed(s.publicClient().Run(t.Context(), "tills"))
	s.gets("/v1/jobs/tills/executions/"+run.ID+"/output", "begun")
	s.must("DELETE", "/v1/members/w1", nil)
	w.exitsWith("was removed")
	succeed(s.publicClient().Wait(t.Context(), run))
	s.gets("/v1/status", "its member was deleted, so the command may have finished")
}

func TestAnEphemeralWorkerReportsTheOutputThatItGivesUp(t *testing.T) {
	t.Parallel()
	s, token := fleet(t, "")
	bucket := archivetest.Start(t)
	s.archiveTo(bucket.Location)
	s.flushArchive()
	w := startWorker(t, workerConfig(t, s.api, token, "--connect-ephemeral", "--stop-timeout", "1s"))
	bucket.Refuse(http.StatusForbidden)
	s.putRemote("tills", "seq 5000", manually)
	id := s.runToEnd("tills")
	w.stopCleanly()
	s.lists("gone", unlisted)
	bucket.Resume()
	s.gets("/v1/status", "w1 shut down before it had sent its output to the archive (attempts affected: 1)")
	s.responseHas("/v1/jobs/tills/executions/"+id+"/output?follow=true", "w1 shut down for good before it had sent")
}
