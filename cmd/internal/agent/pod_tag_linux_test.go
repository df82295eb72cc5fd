package agent_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
)

func TestAMemberIsTaggedWithTheNamespaceInForce(t *testing.T) {
	t.Parallel()
	kubernetes := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(kubernetes.Close)
	file := filepath.Join(t.TempDir(), "kube.yml")
	save(t, file, fmt.Sprintf(`{current-context: c, contexts: [{name: c, context: {cluster: c}}],
  clusters: [{name: c, cluster: {server: %q}}]}`, kubernetes.URL))

	local := guarded(t, devConfig(t, "--kubernetes-namespace", "shop", "--kubeconfig", file))
	server := startGuarded(t, local)[0]
	remote := workerConfig(t, server.api, server.workerToken("berlin", "1h"),
		"--kubernetes-namespace", "bank", "--kubeconfig", file)
	worker := startWorker(t, remote)
	for r, cfg := range map[*running]config.Config{server: local, worker: remote} {
		namespace := cfg.KubernetesNamespace
		tag := fmt.Sprintf(`"kubernetes-namespace":%q`, namespace)
		server.gets("/v1/members", tag)

		cfg.KubernetesNamespace = "after-a-restart"
		cfg.Tags = map[string]string{"reloaded": namespace}
		r.reload <- cfg
		server.gets("/v1/members", fmt.Sprintf(`"reloaded":%q`, namespace))
		server.gets("/v1/members", tag)
	}
}
