package web

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

var (
	commentOfCSS  = regexp.MustCompile(`(?s)/\*.*?\*/`)
	selectorOfCSS = regexp.MustCompile(`[^{};]+\{`)
	inBrackets    = regexp.MustCompile(`\([^()]*\)`)
	classOfCSS    = regexp.MustCompile(`\.([a-zA-Z][\w-]*)`)
	firstOfCSS    = regexp.MustCompile(`^[a-z]*\.([a-zA-Z][\w-]*)`)
)

// TestNoPageStylesTheClassesOfAnother: all style sheets apply to all pages, so a page's selectors must start
// with a class that no other file uses.
func TestNoPageStylesTheClassesOfAnother(t *testing.T) {
	names, err := fs.Glob(os.DirFS("static"), "pages/*.css")
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	firsts := map[string]string{}           // class → the page with a selector that begins with it
	classes := map[string]map[string]bool{} // file → what it names
	for _, name := range append(names, "ui.css") {
		text, err := os.ReadFile(path.Join("static", name))
		if err != nil {
			t.Fatal(err)
		}
		classes[name] = map[string]bool{}
		for _, selectors := range selectorOfCSS.FindAllString(commentOfCSS.ReplaceAllString(string(text), ""), -1) {
			selectors = strings.TrimSpace(strings.TrimSuffix(selectors, "{"))
			for _, class := range classOfCSS.FindAllStringSubmatch(selectors, -1) {
				classes[name][class[1]] = true
			}
			if name == "ui.css" || strings.HasPrefix(selectors, "@") {
				continue
			}
			for selector := range strings.SplitSeq(inBrackets.ReplaceAllString(selectors, ""), ",") {
				if first := firstOfCSS.FindStringSubmatch(strings.TrimSpace(selector)); first != nil {
					firsts[first[1]] = name
				} else {
					t.Errorf("%s: %q begins with no class, and so is for all pages: that is for ui.css",
						name, strings.TrimSpace(selector))
				}
			}
		}
	}
	for class, name := range firsts {
		for other, has := range classes {
			if other != name && has[class] {
				t.Errorf("%s begins a selector with .%s, which %s has too: give it another name, or put it below a class of the page", name, class, other)
			}
		}
	}
}
