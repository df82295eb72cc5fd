// Package released checks that programs still offer everything that the releases did: commands, flags, keys
// and routes, as listed in internal/repotest/testdata/released.
package released

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// folder holds the lists, relative to the root of the module.
const folder = "internal/repotest/testdata/released"

// Lines returns the lines of a list. The test must run below the root of the module.
func Lines(t testing.TB, name string) []string {
	t.Helper()
	for up := "."; len(up) < 100; up = filepath.Join("..", up) {
		text, err := os.ReadFile(filepath.Join(up, folder, name))
		if err == nil {
			return strings.Split(strings.TrimSpace(string(text)), "\n")
		}
	}
	t.Fatalf("%s/%s not found in any parent directory", folder, name)
	return nil
}

// Commands checks that all commands and flags still exist, with their long and short names.
func Commands(t *testing.T, root *cobra.Command) {
	t.Helper()
	checked := 0
	for _, line := range Lines(t, "commands.txt") {
		words := strings.Fields(line)
		if words[0] != root.Name() {
			continue
		}
		checked++
		cmd, rest, err := root.Find(words[1:])
		if err != nil || (len(rest) > 0 && !strings.HasPrefix(rest[0], "-")) {
			t.Errorf("gone: %s", line)
			continue
		}
		var flag *pflag.Flag
		for _, name := range rest {
			if long, ok := strings.CutPrefix(name, "--"); ok {
				if flag = cmd.Flag(long); flag == nil {
					t.Errorf("gone: %s", line)
					break
				}
			} else if flag.Shorthand != name[1:] {
				t.Errorf("gone: %s of %s", name, line)
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d lines are about %s: this test no longer reads the list", checked, root.Name())
	}
}
