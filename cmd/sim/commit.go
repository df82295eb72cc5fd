package main

import (
	"context"
	"os/exec"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/report"
)

// ownCommit returns the commit that this program was built from, or the zero value if it is unknown.
func ownCommit(ctx context.Context, release string) report.Commit {
	if c := commitOfRelease(release); c.Hash != "" {
		return c
	}
	if programName() == runInCheckout { // go run records no commit
		return commitOfCheckout(ctx, ".")
	}
	info, _ := debug.ReadBuildInfo()
	return commitOfBuild(info)
}

// releaseCommit matches the end of a release that has no tag; see usage.Release.
var releaseCommit = regexp.MustCompile(`\+(\d{14})\.([0-9a-f]{12,})(\.dirty)?$`)

func commitOfRelease(release string) report.Commit {
	m := releaseCommit.FindStringSubmatch(release)
	if m == nil {
		return report.Commit{}
	}
	at, _ := time.Parse("20060102150405", m[1])
	return report.Commit{Hash: m[2], Time: at, Modified: m[3] != ""}
}

func commitOfBuild(info *debug.BuildInfo) (c report.Commit) {
	if info == nil {
		return c
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			c.Hash = s.Value[:min(len(s.Value), 12)]
		case "vcs.time":
			c.Time, _ = time.Parse(time.RFC3339, s.Value)
		case "vcs.modified":
			c.Modified = s.Value == "true"
		}
	}
	return c
}

func commitOfCheckout(ctx context.Context, dir string) report.Commit {
	head, errHead := exec.CommandContext(ctx, "git", "-C", dir, "log", "-1", "--abbrev=12", "--format=%h %ct").Output()
	changes, errChanges := exec.CommandContext(ctx, "git", "-C", dir, "status", "--porcelain").Output()
	hash, stamp, _ := strings.Cut(strings.TrimSpace(string(head)), " ")
	seconds, errStamp := strconv.ParseInt(stamp, 10, 64)
	if errHead != nil || errChanges != nil || errStamp != nil {
		return report.Commit{}
	}
	return report.Commit{Hash: hash, Time: time.Unix(seconds, 0).UTC(), Modified: len(changes) > 0}
}
