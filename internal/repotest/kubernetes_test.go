package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

var kubernetesModule = regexp.MustCompile(`\S*\bk8s\.io/\S+`)

// A go.mod lists every module that its packages link, even indirectly, on any platform.
func TestTheProductLinksNothingOfKubernetes(t *testing.T) {
	plugins, err := filepath.Glob("cmd/*/go.mod")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range append(plugins, "go.mod") {
		if found := kubernetesModules(t, path); len(found) > 0 {
			t.Errorf("%s requires %v: call the API with cmd/internal/machine/kube", path, found)
		}
	}
	if len(kubernetesModules(t, "deploy/tools.mod")) == 0 {
		t.Error("the pattern misses the modules of Kubernetes that check the chart")
	}
}

func kubernetesModules(t *testing.T, path string) []string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return kubernetesModule.FindAllString(string(text), -1)
}
