package watch

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
)

// folderWorld has a file in/a.csv, whose mtime is old. It came before since.
type folderWorld struct {
	*member
	dir, file string
	since     time.Time
}

func newFolderWorld(t *testing.T) *folderWorld {
	t.Parallel()
	w := &folderWorld{member: newMember(t), dir: t.TempDir()}
	w.file = w.dir + "/in/a.csv"
	must(0, os.Mkdir(w.dir+"/in", 0o700))
	w.copyIn(w.file)
	w.since = w.later()
	return w
}

// later returns a time that is after all stamps so far, and before those that follow.
func (w *folderWorld) later() time.Time {
	began := time.Now()
	eventually(w.t, "the clock", func() bool { return time.Since(began) > 6*clockTick })
	return began.Add(3 * clockTick)
}

func (w *folderWorld) copyIn(path string) {
	must(0, os.WriteFile(path, []byte("123"), 0o600))
	must(0, os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)))
}

func (w *folderWorld) chown() { must(0, os.Chown(w.file, os.Getuid(), -1)) }

// scan returns the first file that matches. Each scan reads what the last one has saved, as after a restart.
func (w *folderWorld) scan(pattern string) actors.File {
	w.Close(w.ref)
	w.ref++
	w.Scan(w.ref, w.dir+pattern, nil)
	return append(w.next().(actors.Scanned).Files, actors.File{})[0]
}

func (w *folderWorld) want(what string, f actors.File, arrived, returned bool) {
	w.t.Helper()
	if f.Path == "" || f.Arrived.After(w.since) != arrived || f.Returned.IsZero() == returned {
		w.t.Errorf("%s: got %+v; the trigger is from %v", what, f, w.since)
	}
}

func TestChownIsNoArrival(t *testing.T) {
	w := newFolderWorld(t)
	w.chown()
	if birthOf(w.file) != 0 {
		w.want("before the first scan", w.scan("/in/*.csv"), false, false)
	} else {
		w.scan("/in/*.csv")
		w.since = w.later()
	}
	w.copyIn(w.dir + "/in/b.csv") // the folder's stamp no longer helps
	w.chown()
	w.want("the same pattern", w.scan("/in/*.csv"), false, false)
	w.want("a wider one", w.scan("/in/*"), false, false)
}

func TestAFolderThatIsMovedInHasArrived(t *testing.T) {
	w := newFolderWorld(t)
	must(0, os.Rename(w.dir+"/in", w.dir+"/first"))
	w.want("before the first scan", w.scan("/first/*"), true, false)

	w.since = w.later()
	w.scan("/second/*")
	must(0, os.Rename(w.dir+"/first", w.dir+"/second"))
	w.later()
	w.copyIn(w.dir + "/other") // the move no longer shows
	w.want("after a scan", w.scan("/second/*"), true, false)
}

func TestTheSameFileCanArriveAgain(t *testing.T) {
	w := newFolderWorld(t)
	for what, again := range map[string]func(){
		"removed and copied": func() { must(0, os.Remove(w.file)); w.scan("/in/*"); w.copyIn(w.file) },
		"replaced":           func() { w.copyIn(w.dir + "/new"); must(0, os.Rename(w.dir+"/new", w.file)) },
		"moved out and in": func() {
			must(0, os.Rename(w.file, w.dir+"/out"))
			w.scan("/in/*")
			must(0, os.Rename(w.dir+"/out", w.file))
		},
	} {
		before := w.scan("/in/*")
		w.since = w.later()
		again()
		after := w.scan("/in/*")
		w.later()
		w.chown()
		w.want(what, after, true, true)
		if after.Returned.Equal(before.Returned) || !w.scan("/in/*").Returned.Equal(after.Returned) {
			t.Errorf("%s: each return needs one stamp of its own: %+v, then %+v", what, before, after)
		}
	}
}

func TestADriveThatIsMountedBringsNoArrivals(t *testing.T) {
	a, now := &arrivals{path: filepath.Join(t.TempDir(), "a.b")}, time.Now()
	old := foundFile{
		File:   actors.File{Path: "/mnt/a", Changed: time.Unix(1e9, 0)},
		device: 2,
		placed: time.Unix(1e9, 0),
	}
	for range 2 {
		must(a.note(listing{began: now, complete: true, device: 1}))
		old.inode++
		got := must(a.note(listing{began: now, complete: true, device: 2, files: []foundFile{old}}))[0]
		if !got.Arrived.Equal(old.placed) || !got.Returned.IsZero() {
			t.Errorf("got %+v", got)
		}
	}
	must(a.note(listing{began: now, complete: true}))
	must(a.note(listing{began: now.Add(goneKept + time.Second), complete: true}))
	if len(a.files) > 0 {
		t.Errorf("still remembered: %v", a.files)
	}
	must(0, os.WriteFile(a.path, make([]byte, 200), 0o600))
	if _, files := readArrivals(a.path); len(files) > 0 {
		t.Errorf("from a damaged file: %v", files)
	}
}
