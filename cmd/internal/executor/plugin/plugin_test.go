package plugin

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestPluginsAreFoundByTheirNames(t *testing.T) {
	first, second := t.TempDir(), t.TempDir()
	for path, mode := range map[string]os.FileMode{
		first + "/dkron-executor-nats":      0o755,
		first + "/orrery-executor-nats":     0o755,
		first + "/orrery-executor-notes":    0o644,
		second + "/orrery-executor-nats":    0o755,
		second + "/orrery-executor-a":       0o755,
		second + "/orrery-executor-old.bak": 0o755,
		second + "/orrery-processor-slack":  0o755,
		second + "/orrery":                  0o755,
	} {
		if err := os.WriteFile(path, nil, mode); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(first+"/orrery-executor-folder", 0o755); err != nil {
		t.Fatal(err)
	}
	dirs := []string{filepath.Join(first, "none"), first, second}
	for _, c := range []struct {
		kind       Kind
		name, want string
	}{
		{Executor, "nats", first + "/orrery-executor-nats"},
		{Executor, "a", second + "/orrery-executor-a"},
		{Processor, "slack", second + "/orrery-processor-slack"},
		{Executor, "slack", ""},
		{Executor, "notes", ""},
		{Executor, "folder", ""},
		{Executor, "old.bak", ""},
		{Executor, "none", ""},
	} {
		if got := Find(dirs, c.kind, c.name); got != c.want {
			t.Errorf("%s %s is %q, want %q", c.kind, c.name, got, c.want)
		}
	}
	if got, want := Names(dirs, Executor), []string{"a", "nats"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
