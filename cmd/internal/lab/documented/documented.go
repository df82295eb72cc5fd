// Package documented reads what the manual teaches, so that tests can demand that its commands, keys and routes exist.
package documented

import (
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// Matches yields the name of the page and the groups of each match in the README and the pages below docs. It fails the
// test if there are fewer than least matches, because the pattern has then lost sight of what it was written for.
func Matches(t *testing.T, pattern string, least int) iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		re, root, found := regexp.MustCompile(pattern), repository(t), 0
		top, _ := fs.Glob(root, "docs/*.md")
		below, _ := fs.Glob(root, "docs/*/*.md")
		for _, page := range slices.Concat(top, below, []string{"README.md"}) {
			if path.Base(page) == "cli.md" {
				continue // generated from the commands
			}
			text, err := fs.ReadFile(root, page)
			if err != nil {
				t.Fatal(err)
			}
			for _, match := range re.FindAllStringSubmatch(string(text), -1) {
				found++
				if !yield(page, match) {
					return
				}
			}
		}
		if found < least {
			t.Errorf("the pages have only %d matches of %s", found, pattern)
		}
	}
}

// repository returns the root of the module, which lies above the folder of the test.
func repository(t *testing.T) fs.FS {
	for up := "."; len(up) < 100; up = filepath.Join("..", up) {
		if _, err := os.Stat(filepath.Join(up, "go.mod")); err == nil {
			return os.DirFS(up)
		}
	}
	t.Fatal("no folder above this one has a go.mod")
	return nil
}

// A command begins a line or a span of code, or follows an operator of the shell, sudo, a variable or go run. It may
// continue after a backslash, and an operator within quotes or $(…) does not end it.
const (
	commandStart = "(?m)(?:^ *|`|\\| |&& |; |\\$\\(|sudo |[A-Z]=\\S+ |go run \\./cmd/)"
	commandRest  = "(?:\\\\\n|\\$\\([^)`\n]*\\)|\"[^\"`\n]*\"|'[^'`\n]*'|[^`#\n|;&)])*"
)

// Commands checks that each command line of the pages exists with its flags, and is spelled as in the help.
func Commands(t *testing.T, root *cobra.Command) {
	t.Helper()
	for page, match := range Matches(t, commandStart+"("+root.Name()+" [a-z]"+commandRest+")", 40) {
		line := strings.ReplaceAll(match[1], "\\\n", " ")
		cmd, rest, err := root.Find(strings.Fields(line)[1:])
		hasArgument := len(rest) > 0 && !strings.HasPrefix(rest[0], "-")
		if err != nil || !cmd.HasParent() || (hasArgument && !TakesArguments(cmd)) {
			t.Errorf("%s: there is no command %s", page, line)
			continue
		}
		if (cmd.Hidden && cmd.Short == "") || !strings.HasPrefix(line, cmd.CommandPath()) {
			t.Errorf("%s: %s is not the spelling that the help shows", page, line)
		}
		for _, word := range rest {
			name, isFlag := strings.CutPrefix(word, "--")
			name, _, _ = strings.Cut(strings.TrimRight(name, ").,;"), "=")
			if isFlag && name != "" && (cmd.Flag(name) == nil || cmd.Flag(name).Hidden) {
				t.Errorf("%s: %s: the help of %s has no flag --%s", page, line, cmd.CommandPath(), name)
			}
		}
	}
}

// TakesArguments reports whether a command takes arguments, not just subcommands.
func TakesArguments(cmd *cobra.Command) bool {
	return !cmd.HasSubCommands() || strings.Contains(cmd.Use, " [")
}
