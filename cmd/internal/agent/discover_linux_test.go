package agent_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// seekerConfig returns the configuration of a server that finds others by a query. With expect 0 it is a worker.
func seekerConfig(t *testing.T, name string, expect int, query string) config.Config {
	cfg := devConfig(t, "--node-name", name, "--encrypt", "MDEyMzQ1Njc4OWFiY2RlZg==",
		"--retry-join", query, "--retry-interval", "300ms")
	cfg.Dev = false
	cfg.Server = expect > 0
	cfg.BootstrapExpect = expect
	return cfg
}

func (r *running) awaitLogged(text string) {
	r.t.Helper()
	r.until("line with "+text, func() bool { return strings.Contains(r.log.String(), text) })
}

func TestRetryJoinRunsAProgramForEachTry_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	script := filepath.Join(t.TempDir(), "servers")
	rewrite := func(text string) {
		if err := os.WriteFile(script, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	rewrite(`echo "no access with $1" >&2; exit 3`)
	query := "exec=sh " + script + " hunter2"
	first, second := seekerConfig(t, "s1", 1, "127.0.0.1"), seekerConfig(t, "w1", 0, query)
	server := start(t, first)
	worker := begin(t, agent.Options{Config: second})
	worker.opens()
	worker.awaitLogged(`msg="retry-join found no address"`)
	worker.awaitLogged(`sh: exit status 3: \"no access with ***\"`)
	worker.until("the query in /health", func() bool {
		_, text := worker.ask("GET", "/health", nil)
		return strings.Contains(text, "asked exec=sh: it found no address") && !strings.Contains(text, "no access")
	})

	impatient := seekerConfig(t, "w2", 0, query)
	impatient.RetryMax = 1
	err := begin(t, agent.Options{Config: impatient}).awaitExit()
	const cause = `exec=sh found no address: sh: exit status 3: "no access with ***"`
	if text := fmt.Sprint(err); !strings.Contains(text, cause) || strings.Contains(text, "encrypt") {
		t.Errorf("after retry-max: %v", err)
	}

	rewrite(fmt.Sprintln("echo", second.BindAddr, "None", first.BindAddr))
	worker.awaitLogged("word 2 of the output")
	worker.awaitLogged(`msg="the cluster has a leader" leader=s1`)
	worker.stopCleanly()
	if log := worker.log.String(); strings.Contains(log, "hunter2") {
		t.Errorf("the log has the program's argument:\n%s", log)
	}

	rewrite("sleep 600")
	worker = start(t, second)
	worker.stopCleanly()
	if log := worker.log.String(); strings.Contains(log, "did not end") {
		t.Errorf("a restart has waited for a program that hangs:\n%s", log)
	}
	server.stopCleanly()
}

// addServerPod creates a running pod that is not ready, with the address of an agent. No node gets it.
func addServerPod(t *testing.T, ns *kubetest.Namespace, app string, cfg config.Config) {
	type object = map[string]any
	ip, port, _ := net.SplitHostPort(cfg.BindAddr)
	ns.Create("pods", object{
		"metadata": object{
			"name":        cfg.NodeName,
			"labels":      object{"app": app, "role": "server"},
			"annotations": object{"consul.hashicorp.com/auto-join-port": port},
		},
		"spec": object{"schedulerName": "none", "containers": []object{{"name": "orrery", "image": "idle"}}},
	})
	status := object{"phase": "Running", "podIP": ip, "conditions": []object{{"type": "Ready", "status": "False"}}}
	err := ns.Admin.Call(t.Context(), kube.Request{
		Method: "PATCH", Path: ns.Path("pods/" + cfg.NodeName + "/status"),
		ContentType: "application/merge-patch+json", Body: object{"status": status},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
}

func TestRetryJoinFindsPodsThatAreNotReady_kubernetes(t *testing.T) {
	ns := kubetest.Start(t).Namespace(t)
	provider := fmt.Sprintf("provider=k8s kubeconfig=%q namespace=%s ", ns.Kubeconfig, ns.Name)
	query := provider + `label_selector="app=orrery,role in (server, spare)" field_selector=metadata.name!=excluded`
	addServerPod(t, ns, "other", seekerConfig(t, "other", 3, query))
	addServerPod(t, ns, "orrery", seekerConfig(t, "excluded", 3, query))

	mistaken := begin(t, agent.Options{Config: seekerConfig(t, "w1", 0, provider+"field_selector=colour=red")})
	mistaken.awaitLogged("colour: correct label_selector or field_selector")
	mistaken.stopCleanly()

	restore := ns.Revoke("list", "pods")
	var configs []config.Config
	var servers []*running
	for _, name := range []string{"s1", "s2", "s3"} {
		cfg := seekerConfig(t, name, 3, query)
		configs = append(configs, cfg)
		servers = append(servers, begin(t, agent.Options{Config: cfg}))
	}
	servers[0].awaitLogged("bind that account to a Role with the verb list on pods in namespace " + ns.Name)
	ns.Proxy.Away()
	restore()
	servers[0].awaitLogged("the Kubernetes API at ")
	ns.Proxy.Back()
	servers[0].awaitLogged("no pod in namespace " + ns.Name + " matches")

	for _, cfg := range configs {
		addServerPod(t, ns, "orrery", cfg)
	}
	for _, server := range servers {
		server.answers()
	}
}
