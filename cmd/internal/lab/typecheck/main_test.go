package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestAMissingBuildTagIsFound(t *testing.T) {
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"go.mod":             {Data: []byte("module planted")},
		"main.go":            {Data: []byte(`package main; import "planted/disk"; func main() { disk.Sync() }`)},
		"disk/disk.go":       {Data: []byte("package disk; func Sync() { sync() }")},
		"disk/disk_linux.go": {Data: []byte("package disk; func sync() {}")},
		"disk/disk_test.go":  {Data: []byte("package disk; var _ = removed")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		goos          string
		tests         bool
		pattern, want string
	}{
		{"linux", false, ".", "<nil>"},
		{"windows", false, ".", "disk.go:1:29: undefined: sync"},
		{"linux", true, "./disk", "undefined: removed"},
		{"linux", false, "./dsik", "not found"},
		{"linux", false, "planted/none/...", "no package matches"},
	} {
		b := build{goos: c.goos, goarch: "amd64", tests: c.tests}
		if got := fmt.Sprint(b.check([]string{c.pattern})); !strings.Contains(got, c.want) {
			t.Errorf("%s for %s: %s, want %s", c.pattern, c.goos, got, c.want)
		}
	}
}
