package archive_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// copyObject copies an object. Unless replace is set, one that exists stays.
func copyObject(t *testing.T, from, to archive.Bucket, name string, replace bool) {
	t.Helper()
	if _, err := archive.Read(t.Context(), to, name, 1<<20); err == nil && !replace {
		return
	}
	data, err := archive.Read(t.Context(), from, name, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	put(t, to, name, string(data))
}

func objectsOfRuns(t *testing.T, b archive.Bucket) []archive.Object {
	t.Helper()
	all, err := b.Walk(t.Context(), archive.RowsFolder, "0")
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// The new address has got files of the same days, as the history in the state is copied there.
func TestAfterAMoveEachCopiedFileIsFoundAndTheRestIsMissed(t *testing.T) {
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			from, to := openFolder(t, t.TempDir()), openFolder(t, t.TempDir())
			h := &history{t: t, unlinked: seed%3 == 0}
			for day := 1; day <= 4; day++ {
				h.add(from, marchAt(day, 0))
				h.add(from, marchAt(day, 1))
				h.add(to, marchAt(day, 2))
			}
			missing := []uint64{1, 2, 4, 5, 7, 8, 10, 11}
			r, objects := archive.NewReader(to), objectsOfRuns(t, from)
			for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(objects)) {
				name := archive.RowsFolder + objects[i].Name
				copyObject(t, from, to, name, seed%2 == 0)
				missing = slices.DeleteFunc(missing, func(id uint64) bool { return h.files[id-1] == name })
				time.Sleep(time.Second)
				if h.unlinked {
					time.Sleep(5 * time.Second)
				}
				if got := idsOf(h.read(r, everything).Rows); !slices.Equal(got, h.idsWithout(missing...)) {
					t.Fatalf("seed %d: after %s, got %v", seed, name, got)
				}
				for _, id := range missing {
					at := marchAt(1+int(id-1)/3, int(id-1)%3)
					for _, q := range []archive.Query{byID(id), {Limit: 1, From: at, To: at.Add(time.Second)}} {
						if !h.unlinked && h.read(r, q).Warnings() == nil {
							t.Fatalf("seed %d: after %s, %+v does not miss %d", seed, name, q, id)
						}
					}
				}
			}
			h.want(r, everything, h.idsWithout())
			h.add(to, marchAt(5, 0))
			h.want(archive.NewReader(to), everything, h.idsWithout())
		})
	}
}

func TestTheFilesOfAReleaseAreFoundInADayThatExists(t *testing.T) {
	dir, _ := filepath.Abs("testdata/d8f73a82")
	for _, replace := range []bool{false, true} {
		from, to := openFolder(t, dir), openFolder(t, t.TempDir())
		for n := range 4 {
			at := time.Date(2026, 12, 30+n, 23, 0, 0, 0, time.UTC)
			write(t, to, ended(uint64(100+n), uint64(100+n), "a", at, at, ""))
		}
		for _, o := range objectsOfRuns(t, from) {
			copyObject(t, from, to, archive.RowsFolder+o.Name, replace)
		}
		newHistory(t).want(archive.NewReader(to), byID(3), []uint64{3})
	}
}

func unpacked(t *testing.T, b archive.Bucket, name string) []byte {
	t.Helper()
	data, _ := archive.Read(t.Context(), b, name, 1<<20)
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestAfterYearsWithoutOverwritingFewIndexesAreRead(t *testing.T) {
	s, h := archivetest.Start(t), newHistory(t)
	s.ForbidOverwriting(archivetest.Immutable)
	const days, months, years = 64, 23, 3
	for n := range days {
		h.add(s.Bucket, marchAt(1+n*32/3, 0))
	}
	if puts := s.TakeTraffic().Of("PUT", ""); len(puts) != 3*days-1 {
		t.Errorf("%d writes, want a file and two parts of indexes a day", len(puts))
	}
	r := archive.NewReader(s.Bucket)
	h.want(r, byID(7), []uint64{7})
	// 63 changes are in four parts. Then come the latest day, that of the execution, and its file.
	if got := s.TakeTraffic(); len(got.Of("GET", "")) != 4+3 || len(got.Of("LIST", "")) != 1+years+months {
		t.Errorf("the requests are %v", got)
	}
	h.add(s.Bucket, marchAt(700, 0))
	s.TakeTraffic()
	h.want(r, byID(65), []uint64{65})
	if got := s.TakeTraffic().Of("LIST", ""); len(got) != 2 {
		t.Errorf("after one more file, the listings are %v", got)
	}
	h.add(s.Bucket, marchAt(701, 0))
	h.add(s.Bucket, marchAt(702, 0))
	h.want(r, everything, h.idsWithout())

	behind := byID(68) // the state is read twice, and a file may be written in between
	behind.LastFile = h.last()
	h.add(s.Bucket, marchAt(703, 0))
	if p := r.Finish(t.Context(), archive.NewSearch(behind), 68); len(p.Rows) != 1 {
		t.Errorf("the latest file was not read: %q", p.Warnings())
	}
}

func TestWhatADayOfHourlyFilesCosts(t *testing.T) {
	s := archivetest.Start(t)
	h := newHistory(t).grow(s.Bucket, 2, 1)
	s.TakeTraffic()
	for hour := range 24 {
		h.add(s.Bucket, marchAt(3, hour))
	}
	got := s.TakeTraffic()
	for method, most := range map[string]int{"PUT": 2*24 + 1, "LIST": 4 * 24, "GET": 5 * 24} {
		if n := len(got.Of(method, "")); n > most {
			t.Errorf("%d times %s, want at most %d", n, method, most)
		}
	}
}

func TestADayHasOneGapForAJobWithoutHistory(t *testing.T) {
	b := openFolder(t, t.TempDir())
	for hour := range 3 {
		at := marchAt(1, hour).UnixNano()
		g := &orrerypb.ArchiveGap{Cause: string(gap.NoHistory), Job: "ping", CreatedNs: at, FromNs: at, ToNs: at}
		write(t, b, &orrerypb.ArchiveRow{Number: uint64(hour + 1), AtNs: at, Body: &orrerypb.ArchiveRow_Gap{Gap: g}})
	}
	got := search(t, b, everything).Gaps
	if len(got) != 1 || !got[0].From.Equal(march) || !got[0].To.Equal(marchAt(1, 2)) {
		t.Errorf("got %v", got)
	}
}

// unwalkable is a bucket behind a server of release 1.1.0.
type unwalkable struct{ archive.Bucket }

func (unwalkable) Walk(context.Context, string, string) ([]archive.Object, error) {
	return nil, check.Errorf(check.Unavailable, "the server is of an older release")
}

func TestAMonthIsListedWholeInAnyWay(t *testing.T) {
	dir := t.TempDir()
	b := openFolder(t, dir)
	h := newHistory(t).grow(b, 2, 2)
	h.want(archive.NewReader(unwalkable{b}), everything, h.idsWithout())
	for page := range 3 {
		for n := range archive.WalkPage {
			if err := os.WriteFile(fmt.Sprintf("%s/runs/2027/03/01/0-%d-%d", dir, page, n), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		h.want(archive.NewReader(b), everything, h.idsWithout())
	}
}

func TestAWriteOnABusyDayReadsLittleOfItsIndex(t *testing.T) {
	s, h := archivetest.Start(t), newHistory(t)
	growTo := func(files int) {
		for len(h.files) < files {
			h.add(s.Bucket, march.Add(time.Duration(len(h.files))*time.Second))
		}
	}
	unindexed := func() int {
		s.TakeTraffic()
		h.want(archive.NewReader(s.Bucket), byID(1), []uint64{1})
		return len(s.TakeTraffic().Of("GET", ".jsonl.gz")) - 1
	}
	growTo(32)
	s.TakeTraffic()
	growTo(47)
	if got := s.TakeTraffic().Of("GET", "index-000032"); len(got) > 0 {
		t.Errorf("the part with the first files was read %d times", len(got))
	}
	if n := unindexed(); n != 0 {
		t.Errorf("the index lacks %d files", n)
	}
	put(t, s.Bucket, "runs/2027/03/01/index-000040", "damaged")
	growTo(63)
	h.want(archive.NewReader(s.Bucket), everything, h.idsWithout())
	growTo(64)
	if n := unindexed(); n != 0 {
		t.Errorf("after its check, the index lacks %d files", n)
	}
}
