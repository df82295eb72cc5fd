package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/sim/report"
)

var committed = time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)

func TestCommitOfReleaseAndBuild(t *testing.T) {
	for release, want := range map[string]report.Commit{
		"1.0.0+20270131120000.0123456789ab":       {Hash: "0123456789ab", Time: committed},
		"1.0.0+20270131120000.0123456789ab.dirty": {Hash: "0123456789ab", Time: committed, Modified: true},
		"1.0.0":       {},
		"1.0.0+devel": {},
	} {
		if got := commitOfRelease(release); got != want {
			t.Errorf("%s has the commit %v, want %v", release, got, want)
		}
	}
	tagged := &debug.BuildInfo{Settings: []debug.BuildSetting{
		{Key: "vcs.revision", Value: "0123456789abcdef"},
		{Key: "vcs.time", Value: "2027-01-31T12:00:00Z"},
		{Key: "vcs.modified", Value: "false"},
	}}
	if got := commitOfBuild(tagged); got != (report.Commit{Hash: "0123456789ab", Time: committed}) {
		t.Errorf("the build has the commit %v", got)
	}
}

func TestCommitOfCheckout(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		longtest.Missing(t, "checkout", err)
	}
	dir := t.TempDir()
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_COMMITTER_DATE", committed.Format(time.RFC3339))
	for _, args := range []string{"init", "-c user.name=a -c user.email=a@example.org commit --allow-empty -m first"} {
		out, err := exec.Command("git", append([]string{"-C", dir}, strings.Fields(args)...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("git %s: %v: %s", args, err, out)
		}
	}
	if got := commitOfCheckout(t.Context(), dir); len(got.Hash) != 12 || got.Time != committed || got.Modified {
		t.Errorf("a clean checkout has the commit %v", got)
	}
	if err := os.WriteFile(filepath.Join(dir, "new.go"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if got := commitOfCheckout(t.Context(), dir); !got.Modified {
		t.Errorf("a changed checkout has the commit %v", got)
	}
}

// Builds of go run share a release, so only their commits tell them apart. Older files have the commit in the release.
func TestCampaignPageNamesEachCommit(t *testing.T) {
	file := filepath.Join(t.TempDir(), "campaign.json")
	if err := os.WriteFile(file, []byte(`[{"release":"1.0.0+20261201093000.aaaaaaaaaaaa"}]`), 0o644); err != nil {
		t.Fatal(err)
	}
	first := report.Commit{Hash: "bbbbbbbbbbbb", Time: committed}
	second := report.Commit{Hash: "cccccccccccc", Time: committed, Modified: true}
	for _, commit := range []report.Commit{first, second, first} {
		c, err := openCampaign(file, "1.0.0+devel", commit)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.save(); err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile(reportPath(file))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"commit aaaaaaaaaaaa</h1>\n<p>Committed on 2026-12-01 at 09:30 UTC.",
		"commit bbbbbbbbbbbb</h1>\n<p>Committed on 2027-01-31 at 12:00 UTC.",
		"commit cccccccccccc</h1>\n<p>Committed on 2027-01-31 at 12:00 UTC, <b>built with uncommitted changes",
	} {
		if strings.Count(string(page), want) != 1 {
			t.Errorf("want %q once in:\n%s", want, page)
		}
	}
}
