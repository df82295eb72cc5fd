package repotest

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestEveryProtocolRuleHasATest checks that each rule in docs/dev/protocol.md names at least one test,
// script or scenario, and that all of them exist.
func TestEveryProtocolRuleHasATest(t *testing.T) {
	text, err := os.ReadFile("docs/dev/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	tests := testsByFolder(t)
	rules := 0
	for line := range strings.SplitSeq(string(text), "\n") {
		cells := strings.Split(line, "|")
		if len(cells) != 4 || strings.HasPrefix(cells[1], "---") || strings.TrimSpace(cells[1]) == "rule" {
			continue
		}
		rules++
		names := regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cells[2], -1)
		if len(names) == 0 {
			t.Errorf("no test for the rule: %s", cells[1])
		}
		for _, name := range names {
			if !exists(tests, name[1]) {
				t.Errorf("%s: %s does not exist", strings.TrimSpace(cells[1]), name[1])
			}
		}
	}
	if rules < 60 {
		t.Errorf("only %d rules were read: this test no longer sees the table", rules)
	}
}

// exists reports whether name is a test (folder.TestName), a file, or a scenario without its extension.
func exists(tests map[string]bool, name string) bool {
	if tests[name] {
		return true
	}
	for _, path := range []string{name, name + ".scenario"} {
		if info, err := os.Stat(path); err == nil && !info.IsDir() {
			return true
		}
	}
	return false
}

// testsByFolder lists all tests of the module as folder.TestName; the root folder is ".".
func testsByFolder(t *testing.T) map[string]bool {
	tests := map[string]bool{}
	for depth := range 7 {
		files, err := filepath.Glob(strings.Repeat("*/", depth) + "*_test.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(`).FindAllSubmatch(text, -1) {
				tests[filepath.Base(filepath.Dir(file))+"."+string(m[1])] = true
			}
		}
	}
	return tests
}

// TestArchitectureWalkthroughs checks that each step in ARCHITECTURE.md names a file, and functions in that file.
func TestArchitectureWalkthroughs(t *testing.T) {
	text, err := os.ReadFile("ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	steps := regexp.MustCompile("(?m)^\\| \\d+ \\| `([^`]+)` \\| (.*) \\|$").FindAllStringSubmatch(string(text), -1)
	for _, step := range steps {
		source, err := os.ReadFile(step[1])
		if err != nil {
			t.Error(err)
			continue
		}
		names := regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(step[2], -1)
		if len(names) == 0 {
			t.Errorf("%s: the step names no function", step[1])
		}
		for _, name := range names {
			if !regexp.MustCompile(`(?m)^func (\([^)]*\) )?` + name[1] + `\(`).Match(source) {
				t.Errorf("%s has no function %s", step[1], name[1])
			}
		}
	}
	if len(steps) < 14 {
		t.Errorf("only %d steps were read: this test no longer sees the tables", len(steps))
	}
}

// TestArchitectureIsTrue checks that the page names only files and folders that exist, and the layers in their order.
func TestArchitectureIsTrue(t *testing.T) {
	text, err := os.ReadFile("ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, span := range regexp.MustCompile(
		"`(\\w+(?:/[\\w*.]+)+|\\w+\\.go)`",
	).FindAllStringSubmatch(string(text), -1) {
		below, _ := filepath.Glob(programs + span[1])
		if found, _ := filepath.Glob(span[1]); found == nil && below == nil {
			t.Errorf("there is no %s", span[1])
		}
	}
	_, table, _ := strings.Cut(string(text), "| layer |")
	table, _, _ = strings.Cut(table, "\n\n")
	var listed []string
	for _, cell := range regexp.MustCompile("(?m)^\\| (`[^|]+`) \\|").FindAllStringSubmatch(table, -1) {
		listed = append(listed, strings.Fields(strings.ReplaceAll(cell[1], "`", ""))...)
	}
	if !slices.Equal(listed, layers) {
		t.Errorf("the page lists the layers %v, want %v", listed, layers)
	}
}

var (
	codeBlock    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan     = regexp.MustCompile("`[^`\n]*`")
	markdownLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// TestLinksResolve checks every relative link and anchor in the Markdown pages.
func TestLinksResolve(t *testing.T) {
	pages := markdownPages(t)
	links := 0
	for page, text := range pages {
		for _, link := range markdownLink.FindAllStringSubmatch(codeSpan.ReplaceAllString(text, ""), -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			links++
			target, anchor, _ := strings.Cut(link[1], "#")
			if target == "" {
				target = filepath.Base(page)
			}
			target = filepath.Join(filepath.Dir(page), target)
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: link to %s: %v", page, link[1], err)
			} else if anchor != "" && !hasAnchor(pages[target], anchor) {
				t.Errorf("%s: link to %s: no such heading", page, link[1])
			}
		}
	}
	if links < 100 {
		t.Errorf("only %d links were read: this test no longer sees the pages", links)
	}
}

// markdownPages returns the module's Markdown pages by path, without their code blocks.
func markdownPages(t *testing.T) map[string]string {
	pages := map[string]string{}
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (path == ".git" || path == "out" || entry.Name() == "testdata"):
			return filepath.SkipDir
		case filepath.Ext(path) != ".md":
			return nil
		}
		text, err := os.ReadFile(path)
		pages[path] = codeBlock.ReplaceAllString(string(text), "")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

// hasAnchor reports whether the page has a heading with this anchor, as GitHub derives it.
func hasAnchor(page, anchor string) bool {
	for _, m := range heading.FindAllStringSubmatch(page, -1) {
		if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}
