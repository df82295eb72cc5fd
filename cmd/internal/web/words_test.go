package web

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	stringOfScript = regexp.MustCompile("\"(?:\\\\.|[^\"\\\\\n])*\"|`[^`]*`")
	commentLine    = regexp.MustCompile(`(?m)^ *(//|/\*|\*).*`)
	placeholder    = regexp.MustCompile(`\$\{[^{}]*\}`)
	countedRuns    = regexp.MustCompile(`plural\([^"()]*"run\b`)
	className      = regexp.MustCompile(`class: "[^"]*"`)
)

// retiredWords has the word that the pages use, and what they must not say in its place.
var retiredWords = map[string]*regexp.Regexp{
	"execution": regexp.MustCompile(`(?i)\b(an?|the|its|their|no|of|next|last|latest|earlier|new|newer|many|` +
		`missed|stuck|waiting|lost|previous|recent) runs?\b|(?-i:"Runs( of|"))`),
	"scope":            regexp.MustCompile(`"Teams?\b|(?i)\b(all|new|no|one|its) teams?\b`),
	"the manual's key": regexp.MustCompile(`\b(parent_job|executor_config|concurrency|metadata|retry):\s`),
	"a user's word":    regexp.MustCompile(`\b(Whom|Withdraw|[Ww]hatever)\b`),
}

// retiredIn returns the texts of a script that have a retired word.
func retiredIn(script string) []string {
	script = className.ReplaceAllString(commentLine.ReplaceAllString(script, ""), "")
	found := countedRuns.FindAllString(script, -1)
	for _, text := range stringOfScript.FindAllString(script, -1) {
		for word, retired := range retiredWords {
			if retired.MatchString(placeholder.ReplaceAllString(text, "…")) {
				found = append(found, text+": expected "+word)
			}
		}
	}
	return found
}

func TestThePagesHaveOneWordForEachThing(t *testing.T) {
	for _, planted := range []string{`"Find a run"`, "`All teams of ${x}`", `plural(n, "run")`, "`a\nparent_job: b`"} {
		if retiredIn(planted) == nil {
			t.Errorf("%s is not noticed", planted)
		}
	}
	err := fs.WalkDir(os.DirFS("."), "static", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".js") {
			return err
		}
		script, err := os.ReadFile(name)
		for _, text := range retiredIn(string(script)) {
			t.Errorf("%s: %s", name, text)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
