package repotest

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// Without --scope, a token that an admin of the cluster creates is valid for all teams.
func TestAdviceToCreateATokenNamesItsScope(t *testing.T) {
	var (
		read    = regexp.MustCompile(`\.(go|js|md|ya?ml|txt)$`)
		command = regexp.MustCompile("orrery token create [^`\"\n]*--role[^`\"\n]*")

		// Tokens of the configuration and of proxies cannot have a scope.
		limited = regexp.MustCompile(`--scope|--file|--offline|--role proxy`)
	)
	found := 0
	err := fs.WalkDir(os.DirFS("."), ".", func(p string, d fs.DirEntry, err error) error {
		if err == nil && (p == "out" || p == ".git" || d.Name() == "testdata") && d.IsDir() {
			return fs.SkipDir
		}
		if err != nil || !read.MatchString(p) || strings.HasSuffix(p, "_test.go") {
			return err
		}
		text, err := os.ReadFile(p)
		for _, advice := range command.FindAll(text, -1) {
			found++
			if !limited.Match(advice) {
				t.Errorf("%s: no --scope in: %s", p, advice)
			}
		}
		return err
	})
	if err != nil || found < 20 {
		t.Errorf("%d commands were found: %v", found, err)
	}
}
