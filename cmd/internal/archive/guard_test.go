package archive_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var founder = archive.Identity{ID: "A", Writer: "A", Term: 1}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// guardOf returns the archive of the founder, whose state is given without its location.
func guardOf(b archive.Bucket, state *orrerypb.ArchiveState) *archive.Guard {
	state.Location = &orrerypb.ArchiveLocation{Url: "URL", Identity: state.Identity}
	return archive.NewGuard(b, state.Location, archive.Owner{
		Cluster: func() string { return founder.Writer },
		State:   func(context.Context) (*orrerypb.ArchiveState, error) { return state, nil },
	})
}

func claimed(t *testing.T, b archive.Bucket) *archive.Guard {
	succeed(t, archive.Claim(t.Context(), b, founder, nil))
	return guardOf(b, &orrerypb.ArchiveState{Identity: founder.Proto()})
}

func TestAShareThatComesAndGoesSwallowsNothing(t *testing.T) {
	share, bare := t.TempDir(), t.TempDir()
	mount := t.TempDir() + "/mount"
	succeed(t, os.Symlink(share, mount))
	g := claimed(t, open(t, archive.Location{URL: "file://" + mount}))
	var flapping sync.WaitGroup
	defer flapping.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	flapping.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_ = os.Symlink([]string{bare, share}[i%2], mount+".next") // the loop below ends only if these work
			_ = os.Rename(mount+".next", mount)
		}
	})
	for written, refused := 0, 0; written < 100 || refused < 100; {
		name := fmt.Sprint("output/", written)
		if g.Put(ctx, name, strings.NewReader("x")) != nil {
			refused++
			continue
		}
		written++
		_, err := os.Stat(share + "/" + name)
		succeed(t, err)
		if _, err := archive.Read(ctx, g, name, 1); err != nil && !archive.IsAway(err) {
			t.Fatalf("a read: %v", err)
		}
		if listed, err := g.List(ctx, "output/"); err == nil && len(listed) != written {
			t.Fatalf("%d of %d are listed", len(listed), written)
		}
	}
	if stray, _ := os.ReadDir(bare); len(stray) > 0 {
		t.Errorf("below the mount point: %v", stray)
	}
}

// A policy for 1.1.0 may allow only the folders that it has.
func TestAnIdentityNeedsNoFolderOfItsOwn(t *testing.T) {
	g := claimed(t, openFolder(t, t.TempDir()))
	top, err := g.List(t.Context(), "")
	if len(top) != 1 || top[0].Name != archive.RowsFolder {
		t.Errorf("the archive has %v, %v", top, err)
	}
}

// countedLists is a storage that counts its listings.
type countedLists struct {
	archive.Bucket
	lists atomic.Int64
}

func (b *countedLists) List(ctx context.Context, folder string) ([]archive.Object, error) {
	b.lists.Add(1)
	return b.Bucket.List(ctx, folder)
}

func TestCallsToS3ShareACheckButRowsAreFencedAtOnce(t *testing.T) {
	ctx, b := t.Context(), &countedLists{Bucket: archivetest.Start(t).Bucket}
	g := claimed(t, b)
	for i := range 50 {
		succeed(t, g.Put(ctx, fmt.Sprint(i), strings.NewReader("x")))
		_, err := archive.Read(ctx, g, fmt.Sprint(i), 1)
		succeed(t, err)
	}
	if n := b.lists.Load(); n > 10 {
		t.Errorf("100 calls took %d checks", n)
	}
	succeed(t, archive.Claim(ctx, b, archive.Identity{ID: "A", Writer: "B", Term: 2}, archive.Marks{founder}))
	err := g.Write(ctx, func(archive.Bucket) error { panic("the former writer writes") })
	if !archive.IsAway(err) || g.Put(ctx, "late", strings.NewReader("x")) == nil {
		t.Errorf("after a take-over: %v", err)
	}
}

func TestTheLoserOfTwoClaimsWithdraws(t *testing.T) {
	b := archivetest.Start(t).Bucket
	g := claimed(t, b)
	err := archive.Claim(t.Context(), b, archive.Identity{ID: "B", Writer: "B", Term: 2}, nil)
	if check.CodeOf(err) != check.Conflict {
		t.Errorf("the second claim: %v", err)
	}
	_, err = g.Verify(t.Context())
	succeed(t, err)
}

func TestAMarkOutlivesItsFirstObject(t *testing.T) {
	s := archivetest.Start(t)
	g := claimed(t, s.Bucket)
	first := s.Names()[0]
	succeed(t, g.Renew(t.Context(), time.Now().AddDate(0, 0, 2)))
	s.Delete(first)
	succeed(t, g.Write(t.Context(), func(archive.Bucket) error { return nil }))
}

func TestAStorageWithoutAMarkIsKnownByTheLatestFile(t *testing.T) {
	const untested = "testdata/d8f73a82"
	release := t.TempDir()
	succeed(t, os.CopyFS(release, os.DirFS(untested)))
	succeed(t, os.Mkdir(release+"/checks", 0o700))
	sealed := time.Date(2026, 12, 30, 21, 20, 12, 0, time.UTC).UnixNano()
	later := sealed + int64(time.Hour)
	copyOf := func(from string) archive.Bucket {
		dir := t.TempDir()
		succeed(t, os.CopyFS(dir, os.DirFS(from)))
		return open(t, archive.Location{URL: "file://" + dir})
	}
	s, err := archive.TakeSurvey(t.Context(), copyOf(release), archive.Trace{})
	succeed(t, err)
	type state = orrerypb.ArchiveState
	for name, c := range map[string]struct {
		from  string
		state *state
		ours  bool
	}{
		"of 1.1.0":                {release, &state{SealedNs: sealed, WrittenNs: sealed}, true},
		"while a file waits":      {release, &state{SealedNs: later, WrittenNs: sealed, Written: s.LastRow}, true},
		"its mark has expired":    {release, &state{Identity: founder.Proto(), LastFile: s.LastFile}, true},
		"a bare mount point":      {t.TempDir(), &state{SealedNs: sealed, WrittenNs: sealed}, false},
		"one that 1.1.0 wrote to": {untested, &state{SealedNs: sealed, WrittenNs: sealed}, false},
		"one with stray files":    {release, &state{SealedNs: later, WrittenNs: later}, false},
		"likewise, a file waits":  {release, &state{SealedNs: later + 1, WrittenNs: later, Written: 4711}, false},
	} {
		if shown, err := guardOf(copyOf(c.from), c.state).Verify(t.Context()); (shown == founder) != c.ours {
			t.Errorf("%s: %v, %v", name, shown, err)
		}
	}
}
