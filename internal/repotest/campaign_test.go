package repotest

import (
	"regexp"
	"strings"
	"testing"
)

// The README offers the published campaign as evidence, so a version needs its own before it is released.
func TestThePublishedCampaignIsOfThisVersion(t *testing.T) {
	find := func(file, pattern string) string {
		found := regexp.MustCompile(pattern).FindStringSubmatch(strings.Join(readLines(t, file), "\n"))
		if found == nil {
			t.Fatalf("%s has nothing like %s", file, pattern)
		}
		return found[1]
	}
	version := find("cmd/internal/cli/usage/version.go", `const Version = "(.*)"`)
	release := find("docs/campaign.html", `UTC\. Release (\d+\.\d+\.\d+)`)
	isReleased := find("CHANGELOG.md", `(?m)^## \S+ \((.*)\)$`) != "unreleased"
	if isReleased && release != version {
		t.Errorf("docs/campaign.html is of %s, not of %s: run make campaign-page", release, version)
	}
	commit := find("docs/campaign.html", `Campaign on commit (\w{8})`)
	sentence := find("README.md", `(.*\(docs/campaign\.html\).*)`)
	if !strings.Contains(sentence, release) || !strings.Contains(sentence, commit) {
		t.Errorf("the README must name release %s and commit %s in: %s", release, commit, sentence)
	}
}
