package sim

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/heavytest"
)

// TestOpenFindingsAreListedAndStillFail_heavy keeps docs/dev/findings.md true.
func TestOpenFindingsAreListedAndStillFail_heavy(t *testing.T) {
	heavytest.Only(t)
	t.Parallel()
	page, err := os.ReadFile("../docs/dev/findings.md")
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob("testdata/open/*.scenario")
	if rows := strings.Count(string(page), "\n| `"); rows != len(files) {
		t.Errorf("the page has %d rows for %d scenarios", rows, len(files))
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimSuffix(filepath.Base(file), ".scenario")
		if !strings.Contains(string(page), "| `"+name+"` |") {
			t.Errorf("the page lacks %s", name)
		}
		if s := load(t, string(text)); run(t, s, s.Seeds.First, Options{}).Kept {
			t.Errorf("%s keeps its promises: move it to scenarios/bugs if it is fixed, or find a seed that fails", name)
		}
	}
}

// TestEachBugNamesItsProbe holds the rule that `sim run --guards` relies on.
func TestEachBugNamesItsProbe(t *testing.T) {
	t.Parallel()
	for name, s := range scenarios(t) {
		if strings.HasPrefix(name, "bugs/") && (len(s.Expects) > 0) == slices.Contains(s.Sets, "retired") {
			t.Errorf("%s needs either an expect probe that shows that it reaches its bug, or set retired", name)
		}
	}
}
