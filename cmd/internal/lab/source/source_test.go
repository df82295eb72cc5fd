package source

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// TestFind covers a checkout and a program built from one; .ci/install covers a release.
func TestFind(t *testing.T) {
	tree, err := Find(t.Context())
	if err != nil || tree.Release != "" {
		t.Fatalf("in a checkout: %+v, %v", tree, err)
	}
	if _, err := os.Stat(filepath.Join(tree.Root, "cmd", "internal", "lab", "source", "source.go")); err != nil {
		t.Errorf("the root is not %s: %v", tree.Root, err)
	}

	t.Chdir(t.TempDir())
	if _, err := Find(t.Context()); err == nil ||
		!strings.Contains(err.Error(), "run this command in a git checkout of "+Module) {
		t.Errorf("elsewhere: %v", err)
	}
	if err := os.WriteFile("go.mod", []byte("module example.org/other\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if tree, err := Find(t.Context()); err == nil {
		t.Errorf("another module is taken for ours: %+v", tree)
	}

	t.Setenv("PATH", "")
	if _, err := Find(t.Context()); err == nil || !strings.Contains(err.Error(), "needs Go") {
		t.Errorf("without Go: %v", err)
	}
}
