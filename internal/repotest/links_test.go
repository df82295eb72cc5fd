package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	codeBlock    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan     = regexp.MustCompile("`[^`\n]*`")
	markdownLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// TestLinksResolve checks every relative link and anchor in the Markdown pages.
func TestLinksResolve(t *testing.T) {
	pages := map[string]string{} // without their code blocks
	for _, name := range files(t, ".md") {
		pages[name] = codeBlock.ReplaceAllString(read(t, name), "")
	}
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

// hasAnchor reports whether the page has a heading with this anchor, as GitHub derives it.
func hasAnchor(page, anchor string) bool {
	for _, m := range heading.FindAllStringSubmatch(page, -1) {
		if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}

var (
	declaredTest = regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	namedTest    = regexp.MustCompile("`(\\w+\\.Test\\w+)`")
	namedFile    = regexp.MustCompile("`((?:actors|cmd|internal|netsim|proto|scenarios|sim|store)/[\\w*./-]+)`")
)

// The guides to the code link to it by name: a file as `store/state.go`, a test as `store.TestName`, and a scenario
// without its extension.
func TestLinksIntoTheCodeResolve(t *testing.T) {
	tests := map[string]bool{}
	for _, name := range files(t, "_test.go") {
		for _, test := range declaredTest.FindAllStringSubmatch(read(t, name), -1) {
			tests[filepath.Base(filepath.Dir(name))+"."+test[1]] = true
		}
	}
	for _, page := range []string{"ARCHITECTURE.md", "docs/dev/contributing.md", "docs/dev/testing.md", "docs/dev/protocol.md"} {
		text := read(t, page)
		for _, test := range namedTest.FindAllStringSubmatch(text, -1) {
			if !tests[test[1]] {
				t.Errorf("%s: there is no test %s", page, test[1])
			}
		}
		for _, file := range namedFile.FindAllStringSubmatch(text, -1) {
			if !exists(file[1]) && !exists(file[1]+".scenario") {
				t.Errorf("%s: there is no %s", page, file[1])
			}
		}
	}
}

func exists(pattern string) bool {
	found, _ := filepath.Glob(pattern)
	return len(found) > 0
}
