package repotest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// maxClicks is how many links a reader follows from the README before giving up.
const maxClicks = 2

// TestQuestionsAreAnsweredNearTheREADME checks that each section in testdata/questions.txt exists, on a page
// that a reader reaches. Whether the section answers its question is for the author to check.
func TestQuestionsAreAnsweredNearTheREADME(t *testing.T) {
	text, err := os.ReadFile("internal/repotest/testdata/questions.txt")
	if err != nil {
		t.Fatal(err)
	}
	pages := markdownPages(t)
	near := pagesWithin(pages, "README.md", maxClicks)
	entries := strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] // after the comment
	for _, entry := range entries {
		lines := strings.Split(entry, "\n\t")
		question, answers := lines[0], lines[1:]
		if len(answers) == 0 {
			t.Errorf("%q has no answer", question)
		}
		for _, answer := range answers {
			switch page, anchor, _ := strings.Cut(answer, "#"); {
			case !hasAnchor(pages[page], anchor):
				t.Errorf("%q: there is no heading %s", question, answer)
			case !near[page]:
				t.Errorf("%q: %s is more than %d clicks from the README", question, page, maxClicks)
			}
		}
	}
	if len(entries) < 20 {
		t.Errorf("only %d questions were read: this test no longer sees them", len(entries))
	}
}

func TestOnlyLinksCountAsClicks(t *testing.T) {
	near := pagesWithin(map[string]string{
		"README.md":       "[one](docs/one.md#top), `[code](docs/code.md)`",
		"docs/one.md":     "[two](dev/two.md)",
		"docs/dev/two.md": "[three](../three.md)",
	}, "README.md", 2)
	for page, want := range map[string]bool{
		"docs/one.md":     true,
		"docs/dev/two.md": true,
		"docs/three.md":   false,
		"docs/code.md":    false,
	} {
		if near[page] != want {
			t.Errorf("%s is within two clicks: %t, want %t", page, near[page], want)
		}
	}
}

// pagesWithin returns the paths that at most so many links lead to from a page.
func pagesWithin(pages map[string]string, start string, clicks int) map[string]bool {
	reached, last := map[string]bool{start: true}, []string{start}
	for range clicks {
		var next []string
		for _, page := range last {
			for _, link := range markdownLink.FindAllStringSubmatch(codeSpan.ReplaceAllString(pages[page], ""), -1) {
				target, _, _ := strings.Cut(link[1], "#")
				if target = filepath.Join(filepath.Dir(page), target); !reached[target] {
					reached[target] = true
					next = append(next, target)
				}
			}
		}
		last = next
	}
	return reached
}
