package repotest

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"
)

// scripts returns the paths of the scripts for the browser.
func scripts(t *testing.T) (all []string) {
	for _, folder := range []string{"cmd", "sim"} {
		err := filepath.WalkDir(folder, func(p string, _ fs.DirEntry, err error) error {
			if filepath.Ext(p) == ".js" {
				all = append(all, filepath.ToSlash(p))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(all) < 50 {
		t.Fatalf("only %d scripts were found: this test no longer sees them", len(all))
	}
	return all
}

// scriptColumns is the ColumnLimit of .ci/clang-format.yaml.
const scriptColumns = 120

// onlyRegexp matches a line that is one regular expression, which cannot be broken.
var onlyRegexp = regexp.MustCompile(`^ *` + regexpLiteral + `;$`)

// The formatter does not split strings, and silently leaves a statement as it is if it finds no layout. That happens
// with a long array after the colon of a conditional: give the array a name.
func TestLinesOfScriptsAreShort(t *testing.T) {
	for _, script := range scripts(t) {
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Split(string(text), "\n") {
			if n := utf8.RuneCountInString(line); n > scriptColumns && !onlyRegexp.MatchString(line) {
				t.Errorf("%s:%d: %d columns: run make format, and then split what is still too long", script, i+1, n)
			}
		}
	}
}
