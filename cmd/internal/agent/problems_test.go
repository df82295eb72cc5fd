package agent_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

func TestAWorkerThatIsOffAtNightCanBeAcknowledged_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs := trio(t)
	for i := range cfgs {
		cfgs[i] = guarded(t, cfgs[i])
	}
	all := startGuarded(t, cfgs[:]...)
	front := all[3] // not a server
	cfg := workerConfig(t, front.api, front.workerToken("berlin", "1h"))
	night := func() api.Finding {
		w := startWorker(t, cfg)
		front.gets("/v1/problems", "[]")
		w.stopCleanly()
		front.gets("/v1/problems", "worker:w1")
		return decoded[[]api.Finding](front, "GET", "/v1/problems")[0]
	}
	if f := night(); f.Since.IsZero() || f.Acknowledged != nil {
		t.Errorf("in the first night: %+v", f)
	}
	front.gets("/v1/status", `"well":false`)
	front.must("PUT", "/v1/problems/worker:w1/acknowledgement", map[string]string{"for": "240h", "note": "closed"})
	if f := night(); f.Acknowledged == nil {
		t.Errorf("in the second night: %+v", f)
	}
	front.gets("/v1/status", `"well":true`)

	leader := -1
	front.until("a leader whose metrics show the acknowledgement", func() bool {
		leader = slices.IndexFunc(all, func(r *running) bool { return r.metric("orrery_leader") == 1 })
		if leader < 0 {
			return false
		}
		_, metrics := all[leader].ask("GET", "/metrics", nil)
		return strings.Contains(metrics, `orrery_problem{subject="w1",topic="worker"} 0`)
	})
	all[leader].stopCleanly()
	server := "member:" + cfgs[leader].NodeName
	front.gets("/v1/problems", server)
	front.until("an acknowledgement by the next leader", func() bool {
		code, _ := front.ask("PUT", "/v1/problems/"+server+"/acknowledgement", map[string]string{})
		return code == http.StatusOK
	})
	front.gets("/v1/status", `"well":true`)
}

func TestCallsThatAllGet401NeedAttention_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs := trio(t)
	for i := range cfgs {
		cfgs[i] = guarded(t, cfgs[i])
	}
	all := startGuarded(t, cfgs[:]...)
	const key = "the-key-of-the-senders-of-this-webhook"
	all[0].must("PUT", "/v1/secrets/hook", map[string]string{"value": key})
	job := shell("deploy", "", "true")
	job["triggers"] = []map[string]string{{"call": "secret://hook"}}
	all[0].must("POST", "/v1/jobs", job)
	call := func(r *running, authorization string, want int) {
		r.gets("/v1/jobs/deploy", "triggers")
		if code, text := r.ask("POST", "/v1/jobs/deploy/run", struct{}{}, "Authorization: "+authorization); code != want {
			t.Fatalf("%q: %d %s", authorization, code, text)
		}
	}
	call(all[1], "Bearer former", http.StatusUnauthorized)
	call(all[2], "Bearer former", http.StatusUnauthorized)
	call(all[3], "", http.StatusUnauthorized)
	all[0].gets("/v1/status", "deploy has a trigger that does not work: at least the last 3 calls were refused with status 401")
	call(all[0], "Bearer "+key, http.StatusAccepted)
	all[3].gets("/v1/status", `"well":true`)
}

func TestAStuckRunReachesSharedReceiversWhateverTheirList_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	posts := &witness.Log{}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		fmt.Fprintf(posts, "%s %s\n", r.URL.Path, text)
	}))
	defer receiver.Close()
	r := startGuarded(t, guarded(t, devConfig(t, "--stop", "end")))[0]
	for scope, when := range map[string][]string{"shop": nil, "billing": {"failure", "recovery"}} {
		r.must("PUT", "/v1/scopes/"+scope, map[string]any{
			"scope": scope, "run_as": []string{"any"}, "notify": []string{"slack secret://" + scope}, "notify_when": when,
		})
		r.must("PUT", "/v1/secrets/"+scope, map[string]any{"scope": scope, "value": receiver.URL + "/" + scope})
	}
	for _, j := range []struct{ name, scope, command string }{
		{"busy", "shop", "sleep 5"}, {"listed", "billing", "sleep 300"}, {"hangs", "shop", "sleep 300"},
	} {
		job := shell(j.name, "@every 1s", j.command)
		job["scope"], job["overlap"] = j.scope, "skip"
		if j.name == "hangs" {
			job["notify"] = map[string]any{"after": map[string]string{"url": receiver.URL + "/own"}}
		}
		r.must("POST", "/v1/jobs", job)
	}
	for _, job := range []string{"hangs", "listed"} {
		r.until("a message, although nobody asks", func() bool { return strings.Contains(posts.String(), job+" is stuck") })
	}
	r.gets("/v1/status", `"attention_kinds":{"stuck":2}`)
	got := posts.String()
	if !strings.Contains(got, "executions skipped because of it") || strings.Contains(got, "/own ") || strings.Contains(got, "busy") {
		t.Errorf("posted %s", got)
	}
}
