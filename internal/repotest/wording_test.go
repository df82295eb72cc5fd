package repotest

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// wordingRule keeps some words out of the pages for users.
type wordingRule struct {
	refused   *regexp.Regexp
	allowed   *regexp.Regexp // text that only looks refused
	proseOnly bool           // code may have the words, since released commands and outputs do
	homes     []string       // the pages that may have them
	advice    string
}

// releaseNames refuses commit hashes, and the numbers in the changelog's headings. Other programs' versions are fine.
func releaseNames(t *testing.T) wordingRule {
	changelog, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	names := []string{`[0-9a-f]{7,8}`, `[0-9a-f]{40}`}
	for _, release := range regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+)`).FindAllSubmatch(changelog, -1) {
		names = append(names, "v?"+regexp.QuoteMeta(string(release[1])))
	}
	return wordingRule{
		refused: regexp.MustCompile(`\b(` + strings.Join(names, "|") + `)\b`),
		// Addresses, numbers, words, UUIDs and the tags of accounts.
		allowed: regexp.MustCompile(`\d+(\.\d+){3}|\b(\d{7,8}|[a-f]{7,8})\b|\w{8}-\w{4}-|account \w{8}`),
		homes:   []string{"upgrades.md", "benchmarks.md"},
		advice:  "describe today's product, and other releases in upgrades.md",
	}
}

var otherKeys = wordingRule{
	refused: regexp.MustCompile(`\b(parent_job|executor_config)\b|\bretry\.(max|on|node|backoff)\b|` +
		"`(concurrency|metadata)`|(?m:^ *|[`{\"]|, )(concurrency|metadata|retry)\"?: "),
	// A plugin's options have no other key.
	allowed: regexp.MustCompile(`executor: greet\nexecutor_config|Its options are the job's executor_config`),
	homes:   []string{"dkron.md", "reference.md"},
	advice:  "write needs, command, overlap, labels or retries",
}

// runAsNoun tells the noun from the verb by its neighbours, so it misses some.
var runAsNoun = wordingRule{
	refused: regexp.MustCompile(`(?im)\b(a|each|every|one|any|this|another) run\b|\brun's\b|` +
		`\b(the|its|their|your|whose|no|of|per|for|\w+'s|\d+) runs?\b|` +
		`\b(failed|missed|skipped|waiting|stuck|manual|chained|booked|earlier|newer|latest|next|last) runs?\b|` +
		`(^|[.|*#] )runs (that|of)\b`),
	allowed:   regexp.MustCompile(`\brun[- ](as|time)\b|\bthat \w+ed runs\b`),
	proseOnly: true,
	homes:     []string{"simulator.md", "searches.md", "benchmarks.md"},
	advice:    `write "execution", or use the verb`,
}

// breaches returns the refused words in a page.
func (r wordingRule) breaches(page string) []string {
	if r.proseOnly {
		for _, code := range []*regexp.Regexp{codeBlock, codeSpan, markdownLink} {
			page = code.ReplaceAllString(page, "…")
		}
	}
	return r.refused.FindAllString(r.allowed.ReplaceAllString(page, "…"), -1)
}

func TestTheManualSpeaksOfTodayInOneSpelling(t *testing.T) {
	paths := slices.DeleteFunc(slices.Sorted(maps.Keys(markdownPages(t))), func(path string) bool {
		return !strings.HasPrefix(path, "docs/") || strings.HasPrefix(path, "docs/dev/")
	})
	if len(paths) < 50 {
		t.Fatalf("only %d pages were found", len(paths))
	}
	rules := []wordingRule{releaseNames(t), otherKeys, runAsNoun}
	for _, path := range paths {
		page, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, rule := range rules {
			if slices.Contains(rule.homes, filepath.Base(path)) {
				continue
			}
			if found := rule.breaches(string(page)); found != nil {
				t.Errorf("%s has %q: %s", path, found, rule.advice)
			}
		}
	}
}

func TestWordingRules(t *testing.T) {
	for name, c := range map[string]struct {
		rule       wordingRule
		page, want string
	}{
		"a release":         {releaseNames(t), "It needs 1.1.0.", "1.1.0"},
		"commits":           {releaseNames(t), "from `f67f7f8` to d8f73a82", "f67f7f8, d8f73a82"},
		"other numbers":     {releaseNames(t), "10.1.0.0/24 defaced 1000000 copies of app 0.4.2", ""},
		"a key in prose":    {otherKeys, "Set `metadata` and `retry.on`.", "`metadata`, retry.on"},
		"a key in a block":  {otherKeys, "```yaml\nparent_job: a\nconcurrency: forbid\n```", "parent_job, concurrency: "},
		"ordinary words":    {otherKeys, "gRPC metadata survives a retry: use `retry`.", ""},
		"the noun":          {runAsNoun, "A run waits for failed runs. Runs of it", "A run, failed runs, . Runs of"},
		"the verb":          {runAsNoun, "The one that failed runs again, and each runs once.", ""},
		"other kinds":       {runAsNoun, "a dry run, a test run, each CI run, its run time", ""},
		"a released output": {runAsNoun, "It prints `missed a run`.\n```\n3 runs\n```", ""},
	} {
		if got := strings.Join(c.rule.breaches(c.page), ", "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
