package agent_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

// runInShop writes and runs a job of the scope shop for the members of a site. It returns the path of the execution.
// more is JSON with further fields, or "".
func (r *running) runInShop(name, site, image, more string) string {
	r.t.Helper()
	job := map[string]any{
		"name": name, "schedule": "@manually", "scope": "shop", "tags": map[string]string{"site": site},
		"executor": "kubernetes", "executor_config": map[string]string{"image": image},
	}
	if err := json.Unmarshal([]byte("{"+more+"}"), &job); err != nil {
		r.t.Fatal(err)
	}
	r.must("POST", "/v1/jobs", job)
	return "/v1/executions/" + succeed(r.publicClient().Run(r.t.Context(), name)).ID
}

// lacks fails the test if a response has a text.
func (r *running) lacks(path, text string) {
	r.t.Helper()
	if _, got := r.ask("GET", path, nil); strings.Contains(got, text) {
		r.t.Errorf("%s has %q: %s", path, text, got)
	}
}

// The server m1, the worker m4 and the remote worker w1 each have a namespace. m3 and w2 have mistyped theirs. All
// waits share the minute after which they need attention.
func TestPeopleAreToldWhatHappensToPods_kubernetes(t *testing.T) {
	t.Parallel()
	cluster, cfgs := kubetest.Start(t), trio(t)
	full := cluster.Namespace(t)
	home, remote := cluster.Namespace(t), cluster.Namespace(t)
	full.SetQuota(0)
	for i := range cfgs {
		cfgs[i] = guarded(t, cfgs[i])
		cfgs[i].Tags = map[string]string{"site": cfgs[i].NodeName}
	}
	cfgs[0].KubernetesNamespace, cfgs[0].Kubeconfig = full.Name, full.Kubeconfig
	cfgs[3].KubernetesNamespace, cfgs[3].Kubeconfig = home.Name, home.Kubeconfig
	cfgs[2].KubernetesNamespace, cfgs[2].Kubeconfig = "mistyped", home.Kubeconfig
	cfgs[3].Stop = "leave"
	all := startGuarded(t, cfgs[:]...)
	front := all[1]
	startWorker(t, workerConfig(t, front.api, front.workerToken("berlin", "1h"),
		"--kubernetes-namespace", remote.Name, "--kubeconfig", remote.Kubeconfig))
	front.must("PUT", "/v1/scopes/shop", map[string]string{"run_as": "any"})
	front.must("PUT", "/v1/scopes/data", map[string]string{"run_as": "any"})
	owner, stranger := front.withRole("read", "shop"), front.withRole("run", "data")

	list := front.runInShop("list", "m1", "idle", `"each": {"shop": ["a", "b", "c", "d", "e"]}`)
	pull := front.runInShop("pull", "berlin", "missing", "")
	for _, r := range append(all, owner) {
		r.gets(list+"/why", "Reported by m1 for 5 items (a, b, c and 2 more): cannot create")
		r.gets(list+".4/why", "exceeded quota")
		r.gets("/v1/jobs/pull/why", "but is waiting for Kubernetes. Reported by w1: cannot pull the image")
	}
	away := front.runInShop("away", "m4", "idle", "")
	front.until("a pod of m4", func() bool { return len(home.Starts()) == 1 })
	all[3].stopCleanly()
	owner.gets(away+"/why", "Pods that have started continue without m4")
	owner.gets(away+"/why", `"rule":"on_lost: wait","unsaid":true`)
	front.gets("/v1/status", "m4 does not answer; pods that have started continue")
	owner.gets(away+"/why", "run orrery pod list --namespace")
	checkEndedPods(front, remote)

	mistyped := workerConfig(t, front.api, front.workerToken("second", "1h"),
		"--kubernetes-namespace", "mistyped", "--kubeconfig", remote.Kubeconfig)
	mistyped.NodeName = "w2"
	w2 := startWorker(t, mistyped) // only now, since it has the tags of w1
	front.gets("/v1/problems", "trouble:m3:kubernetes")
	front.gets("/v1/status", "m3 cannot list the pods of the namespace mistyped: pods is forbidden")
	front.gets("/v1/status", "remote workers that cannot list their pods: w2;")
	front.lacks("/v1/problems", "trouble:m1")
	all[2].must("GET", "/health", nil) // it still serves
	w2.stopCleanly()
	front.gets("/v1/status", "w2 is not connected")
	front.lacks("/v1/status", "pods continue")

	for _, r := range []*running{all[0], all[2], owner} {
		r.gets("/v1/status", "reported by m1 for 5 items")
		r.gets("/v1/overview", "reported by w1: cannot pull the image")
		r.gets("/v1/attention?job=away", "m4 does not respond, so it is unknown whether its pod")
	}
	for _, path := range []string{pull + "/why", "/v1/status", "/v1/overview", "/v1/attention"} {
		stranger.lacks(path, "cannot pull")
	}
	(&running{t: t, api: all[0].api, token: stranger.token}).lacks("/pod-waits/0", "quota")
	front.must("PUT", "/v1/jobs/pull/acknowledgement", api.Acknowledge{Note: "being built"})
	front.gets("/v1/attention?job=pull", "being built")

	full.SetQuota(5)
	front.until("the end of the wait", func() bool {
		return len(full.Starts()) == 5 && len(decoded[[]api.Attention](front, "GET", "/v1/attention?job=list")) == 0
	})
	for member, want := range map[string]bool{"m4": true, "w1": true, "w2": false} {
		warnings := front.warningsOfDeleting(member)
		if strings.Contains(warnings, "may have finished or may still be running") != want {
			t.Errorf("deleting %s: warnings %s; want one: %v", member, warnings, want)
		}
	}
	front.gets(away+"/why", "but its pod may have done the work")
	front.gets("/v1/attention?job=away", "its pod may have finished or may still be running")
}

// warningsOfDeleting deletes a member.
func (r *running) warningsOfDeleting(member string) string {
	request := succeed(http.NewRequest("DELETE", r.api+"/v1/members/"+member, nil))
	request.Header.Set("Authorization", "Bearer "+r.token)
	response := succeed(client.Do(request))
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		r.t.Errorf("deleting %s: %s", member, response.Status)
	}
	return fmt.Sprint(response.Header["Warning"])
}

// checkEndedPods has a pod of w1 evicted, and another fail to start.
func checkEndedPods(r *running, n *kubetest.Namespace) {
	notified := &witness.Log{}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		_, _ = io.Copy(notified, request.Body)
	}))
	r.t.Cleanup(receiver.Close)
	notify := `"notify": {"after": {"url": "` + receiver.URL + `"}}`
	r.runInShop("evicted", "berlin", "idle", notify)
	r.runInShop("typo", "berlin", "", notify+`, "executor_config": {"image": "missing", "start_timeout": "10s"}`)
	r.until("a pod of w1", func() bool { return len(n.Starts()) == 1 })
	for name := range n.Starts() {
		n.Evict(name)
	}
	for job, cause := range map[string]string{"evicted": " was evicted", "typo": "start_timeout of 10s"} {
		for _, path := range []string{"/v1/jobs/" + job + "/why", "/v1/attention?job=" + job} {
			r.gets(path, cause)
			r.lacks(path, "restarted")
		}
		r.until("a notification of "+job, func() bool { return strings.Contains(notified.String(), cause) })
	}
}

func TestAJobWhoseExecutorIsOffIsToldTheKey(t *testing.T) {
	t.Parallel()
	r := start(t, devConfig(t))
	for executor, key := range map[string]string{"kubernetes": "kubernetes-namespace", "docker": "docker"} {
		want := "key " + key + " enables it"
		job := fmt.Sprintf(`{"name": %q, "schedule": "@manually", "executor": %[1]q, "executor_config": {"image": "a:3"}}`,
			executor)
		r.must("POST", "/v1/jobs", json.RawMessage(job)) // it waits for a leader
		response := succeed(client.Post(r.api+"/v1/jobs", "application/json", strings.NewReader(job)))
		_ = response.Body.Close()
		written := fmt.Sprint(response.Header["Warning"])
		if !strings.Contains(written, want) {
			t.Errorf("no warning with %q: %s", want, written)
		}
		r.must("POST", "/v1/jobs/"+executor+"/run", nil)
		r.gets("/v1/jobs/"+executor+"/why", want)
	}
}
