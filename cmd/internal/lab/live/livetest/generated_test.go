//go:build linux

package livetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestAGeneratedClient_long generates a client from a member's /openapi.json, without edits or options, and runs the
// program in testdata/generated with it. That is a separate module, so the generator is no dependency of ours.
func TestAGeneratedClient_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	c := newCluster(t, live.Options{Servers: 1, Direct: true})
	member, dir := c.up(), t.TempDir()
	_, _, document, err := member.Exchange(t.Context(), "GET", "/openapi.json", nil, nil)
	if err == nil {
		err = os.CopyFS(dir, os.DirFS("testdata/generated"))
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "openapi.json"), document, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	run := func(args ...string) string {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir, cmd.Stderr = dir, t.Output()
		output, err := cmd.Output()
		if err != nil {
			t.Fatalf("go %q: %v\n%s", args, err, output)
		}
		return string(output)
	}
	run("tool", "oapi-codegen", "-package", "main", "-generate", "types,client", "-o", "client.go", "openapi.json")
	const want = `created hello, version 1
edited: version 2, owner ops, command echo hello $who
stale edit: 412 conflict
execution 1 succeeded
succeeded: hello world
1 job of team a: hello, with 1 recent run
404 not_found
400 invalid in schedule
`
	// Optimizing the generated code would take longer than all the rest.
	if got := run("run", "-gcflags=-N -l", ".", member.URL()); got != want {
		t.Errorf("the program prints\n%s\nwant\n%s", got, want)
	}
}
