package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestKubernetesKeys(t *testing.T) {
	folder := t.TempDir()
	t.Chdir(folder)
	write(t, "kube.yml", `{current-context: c, contexts: [{name: c, context: {cluster: c}}],
  clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]}`)
	const remote = "connect: https://orrery.example.com\n"
	cfg, notices, err := load(t, remote+"kubernetes-namespace: jobs\nkubeconfig: kube.yml", nil)
	if err != nil || len(notices) > 0 || cfg.Kubeconfig != filepath.Join(folder, "kube.yml") {
		t.Errorf("got %q with %q and %v", cfg.Kubeconfig, notices, err)
	}
	without, _, _ := load(t, remote, nil)
	if _, restart := Changes(without, cfg); !slices.Equal(restart, []string{"kubernetes-namespace", "kubeconfig"}) {
		t.Errorf("a restart is needed for %q", restart)
	}
	for file, want := range map[string]string{
		"kubernetes-namespace: a,b":                    `kubernetes-namespace "a,b": expected one namespace`,
		"kubeconfig: kube.yml":                         "set kubernetes-namespace, or remove this",
		"kubernetes-namespace: a\nkubeconfig: missing": "missing: no such file",

		"kubernetes-namespace: a\ntags: {Kubernetes-Namespace: b}": "sets this tag to a: remove the tag",
	} {
		if _, _, err := load(t, remote+file, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", file, err, want)
		}
	}
}
