package archive_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// moveAway replaces a file or folder by a link to its new place, which it returns.
func moveAway(t *testing.T, path string) string {
	target := filepath.Join(t.TempDir(), "moved")
	succeed(t, os.Rename(path, target))
	succeed(t, os.Symlink(target, path))
	return target
}

func TestAnyPartOfAFolderMayBeALink(t *testing.T) {
	const file = "runs/2027/03/01/20270301T000100Z-0000000000000001.jsonl.gz"
	for _, links := range [][]string{
		{"runs"}, {"runs/2027"}, {"runs/2027/03"}, {"runs/2027/03/02"}, {file}, {"runs", "runs/2027/03", file},
	} {
		t.Run(strings.Join(links, ","), func(t *testing.T) {
			dir := t.TempDir()
			g := claimed(t, openFolder(t, dir))
			h := newHistory(t).grow(g, 2, 2)
			before, err := g.Walk(t.Context(), archive.RowsFolder, "0")
			succeed(t, err)
			for _, link := range links {
				moveAway(t, filepath.Join(dir, link))
			}
			if after, err := g.Walk(t.Context(), archive.RowsFolder, "0"); !slices.Equal(after, before) {
				t.Errorf("got %v and %v, want %v", after, err, before)
			}
			h.add(g, marchAt(2, 5))
			h.add(g, marchAt(3, 0))
			h.want(archive.NewReader(g), everything, h.idsWithout())
		})
	}
}

const brokenLink = "is a link that cannot be followed"

// twoYears returns a folder with a file of 2026, and one of 2027.
func twoYears(t *testing.T) (dir string, b archive.Bucket, h *history) {
	dir, h = t.TempDir(), newHistory(t)
	b = openFolder(t, dir)
	h.add(b, marchAt(1, 0).AddDate(-1, 0, 0))
	h.add(b, marchAt(1, 0))
	return dir, b, h
}

func TestABrokenLinkIsNamedAndHidesNothingElse(t *testing.T) {
	const file = "2026/03/01/20260301T000100Z-0000000000000001.jsonl.gz"
	for _, link := range []string{"2026", "2026/03", "2026/03/01", file} {
		t.Run(link, func(t *testing.T) {
			dir, b, h := twoYears(t)
			succeed(t, os.RemoveAll(moveAway(t, dir+"/runs/"+link)))
			h.add(b, marchAt(2, 0))
			h.want(archive.NewReader(b), everything, h.idsWithout(1), link+" "+brokenLink)
			h.want(archive.NewReader(b), archive.Query{Limit: 9, From: marchAt(1, 0)}, h.idsWithout(1))
			wantError(t, b.Put(t.Context(), h.files[0], strings.NewReader("x")), check.Unavailable, brokenLink)
			if last, err := archive.LastFile(t.Context(), b); last != h.last() {
				t.Errorf("the last file is %q: %v", last, err)
			}
		})
	}
}

// After the loss of a cluster, no state names the latest file.
func TestARebuildNoticesThatTheLatestFilesAreBehindABrokenLink(t *testing.T) {
	for _, link := range []string{"2027", "2027/03", "2027/03/01"} {
		dir, b, _ := twoYears(t)
		succeed(t, os.RemoveAll(moveAway(t, dir+"/runs/"+link)))
		snapshot := &orrerypb.StateMeta{LastExecution: 1, LastAtNs: marchAt(1, 0).UnixNano()}
		_, missing := archive.ReadEvidence(t.Context(), b, snapshot, nil)
		if said := strings.Join(missing.Warnings(), " "); !strings.Contains(said, link+" "+brokenLink) {
			t.Errorf("without %s: %q", link, said)
		}
		_, err := archive.TakeSurvey(t.Context(), b, archive.Trace{})
		wantError(t, err, check.Unavailable, brokenLink)
	}
}

func TestOutputBehindABrokenLinkIsNotTakenForAbsent(t *testing.T) {
	dir := t.TempDir()
	b := openFolder(t, dir)
	succeed(t, os.Mkdir(dir+"/output", 0o700))
	succeed(t, os.Symlink("../disk/s1", dir+"/output/s1"))
	if listed, err := b.List(t.Context(), "output/"); !slices.Equal(listed, []archive.Object{{Name: "s1/"}}) {
		t.Errorf("got %v and %v", listed, err)
	}
	_, err := b.Walk(t.Context(), "output/s1/", "0")
	wantError(t, err, check.Unavailable, brokenLink)
}
