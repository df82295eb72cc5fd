//go:build unix

package shell

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// resultsGuard notices if the machine has lost results of a command that other jobs follow. A full disk can refuse
// results, and a clean-up of the temporary directory can delete them.
//
// A results file that is missing at the end proves nothing, because most commands write none. Two more facts tell the
// cases apart:
//
//   - The results file has a folder of its own, which the guard keeps open. The folder's modification time shows whether
//     a file was ever created in it, even after the folder has been deleted.
//   - A marker file lies outside that folder. It is empty and very old, so any clean-up that deletes the results
//     deletes the marker too. A command that withdraws its own results does not.
//
// If a clean-up deletes the folder before anything was written, the guard creates it again, so that the command can
// still write its results. Once they exist, the guard watches them, because a later write would hide their loss.
// Linux also reports a deletion that a write has hidden between two looks.
type resultsGuard struct {
	sh      *Executor
	user    platform.User
	base    string // see [resultFolders.name]
	results resultsFile
	named   bool // the job's options mention $ORRERY_RESULTS

	before room        // what the disk could store at the start
	folder *heldFolder // nil: the results have no folder of their own, or the command has not started
	stop   func()      // ends the watch over the folder, and waits for that; nil: there is none

	wasWritten bool // the watch has seen the results file
	wasDeleted bool // and has then seen that a clean-up had deleted it
	inDoubt    bool // the previous look has learned that the results were deleted
}

// heldFolder is the open folder of a results file.
type heldFolder struct {
	*os.File
	opened  fs.FileInfo
	results *deletionWatch
}

func (f *heldFolder) close() {
	f.results.close()
	_ = f.Close()
}

// wasUsed reports whether a file has been created in the folder since it was opened.
func (f *heldFolder) wasUsed() bool {
	now, err := f.Stat()
	return err == nil && !now.ModTime().Equal(f.opened.ModTime())
}

// room says what can still be written in the folder for results: no file, only empty files, or files with data.
type room int

const (
	noFile  room = iota // the disk is too full to create a file
	noData              // files stay empty, or cannot be created for another reason
	anyData             // results can be stored
)

// minBlock divides the block size of every file system. A full disk cuts a file at the end of a block.
const minBlock = 512

// folderAhead is how far the time of an unused folder for results is in the future. Any write then changes that time,
// however coarse the file system's clock is. And a clean-up of old files spares the folder of a long job.
const folderAhead = 365 * 24 * time.Hour

// folderCheckInterval is how long a deleted folder for results can be missing.
const folderCheckInterval = 100 * time.Millisecond

// newResultsGuard returns the guard of an attempt that other jobs follow. The results get a folder of their own only if
// one of those jobs may take them, and the disk has room for it. It changes the disk, so call it through prepare.
func (sh *Executor) newResultsGuard(u platform.User, base string, run *orrerypb.RunAttempt) *resultsGuard {
	g := &resultsGuard{sh: sh, user: u, base: base, results: resultsFile(base), named: task.NamesResults(run)}
	if run.GetHandOver().GetTaken() && u.Do(g.makeFolder) == nil {
		g.results = resultsFile(filepath.Join(g.folderPath(), filepath.Base(base)))
	}
	return g
}

// makeFolder creates the folder for the results, and the user's folder above it if a clean-up has deleted that too.
func (g *resultsGuard) makeFolder() error {
	above := filepath.Dir(g.base)
	_ = os.Mkdir(above, 0o700) // usually it exists
	if !isOwnFolder(above, uidOf(g.user)) {
		return fs.ErrPermission // somebody else has taken the name
	}
	if err := os.Mkdir(g.folderPath(), 0o700); err != nil {
		return err
	}
	ahead := time.Now().Add(folderAhead)
	return os.Chtimes(g.folderPath(), ahead, ahead)
}

func (g *resultsGuard) folderPath() string { return g.base + ".d" }
func (g *resultsGuard) markerPath() string { return g.base + ".marker" }
func (g *resultsGuard) probePath() string  { return g.base + ".probe" }

// begin notes the state of the disk before the command starts. The caller must call end. A nil guard does nothing.
func (g *resultsGuard) begin() {
	if g == nil {
		return
	}
	g.before = g.tryWrite(g.markerPath())
	_ = g.sh.prepare(func() error { return g.user.Do(g.makeMarkerDisposable) }) // some clean-ups notice it anyway
	g.folder = g.openFolder()
	if g.folder == nil { // then only a clean-up goes unnoticed
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	var watch sync.WaitGroup
	watch.Go(func() { g.watch(ctx) })
	g.stop = func() {
		cancel()
		watch.Wait()
	}
}

// openFolder opens the folder for the results, or returns nil.
func (g *resultsGuard) openFolder() (held *heldFolder) {
	_ = g.user.Do(func() error {
		folder, err := os.OpenFile(g.folderPath(), os.O_RDONLY|syscall.O_DIRECTORY, 0)
		if err != nil {
			return err
		}
		info, err := folder.Stat()
		if err != nil {
			return errors.Join(err, folder.Close())
		}
		held = &heldFolder{folder, info, g.sh.deletions.watch(string(g.results))}
		return nil
	})
	return held
}

// watch calls look until ctx ends, or the results are known to be lost.
func (g *resultsGuard) watch(ctx context.Context) {
	for tick := time.Tick(folderCheckInterval); !g.wasDeleted; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
			g.look()
		}
	}
}

// look notes what has happened to the results. Before the first write, it keeps their folder in place.
func (g *resultsGuard) look() {
	switch {
	case !g.folder.wasUsed():
		g.keepFolder()
	case g.learnsOfCleanUp():
		g.wasDeleted = true
	case !g.wasWritten: // the command may have begun with a draft beside the results
		g.wasWritten = g.stat(string(g.results)) != nil
	case g.showsCleanUp():
		g.wasDeleted = true
	}
}

// learnsOfCleanUp reports whether the results have just been deleted, and the marker is missing too. A clean-up may
// reach the marker a moment after the results, so a deletion counts for two calls.
func (g *resultsGuard) learnsOfCleanUp() bool {
	deleted := g.folder.results.take()
	isRecent := deleted || g.inDoubt
	g.inDoubt = deleted
	return isRecent && g.stat(g.markerPath()) == nil
}

// keepFolder replaces the folder for the results if it was deleted unused.
func (g *resultsGuard) keepFolder() {
	if g.stat(g.folderPath()) != nil || g.folder.wasUsed() {
		return
	}
	if g.sh.prepare(func() error { return g.user.Do(g.makeFolder) }) != nil {
		return
	}
	if next := g.openFolder(); next != nil {
		g.folder.close()
		g.folder = next
	}
}

// makeMarkerDisposable makes the marker empty and old.
func (g *resultsGuard) makeMarkerDisposable() error {
	longAgo := time.Unix(1, 0)
	return errors.Join(os.Truncate(g.markerPath(), 0), os.Chtimes(g.markerPath(), longAgo, longAgo))
}

// end removes the guard's files, and the results with them. If the disk hangs, they are removed later. A nil guard does
// nothing.
func (g *resultsGuard) end() {
	if g == nil {
		return
	}
	if g.stop != nil {
		g.stop()
		g.folder.close()
	}
	_ = g.sh.tmp.Do(func() error {
		return g.user.Do(func() error {
			return errors.Join(os.Remove(g.markerPath()), os.Remove(g.probePath()), os.RemoveAll(g.folderPath()))
		})
	})
}

// check returns an error if some results of the ended command may be lost. A command that only cleans up, even on a
// full disk, passes. So does any command with a nil guard.
func (g *resultsGuard) check(out *task.Output) error {
	switch {
	case g == nil:
		return nil
	case g.mayBeCut(out):
		return task.ResultsNotStored()
	case g.wereRemoved(out):
		return task.ResultsRemoved()
	}
	return nil
}

// wereRemoved reports whether a clean-up has deleted the results, or the folder in which the command wanted to write
// them. Results that were written after a clean-up count, since the command itself may have been that clean-up.
func (g *resultsGuard) wereRemoved(out *task.Output) bool {
	if g.stop == nil {
		return false
	}
	g.stop()
	current := g.stat(g.folderPath())
	switch {
	case !g.folder.wasUsed():
		return (current == nil && g.named) || (g.stat(string(g.results)) == nil && out.ShowsNoFolderFor(string(g.results)))
	case g.wasDeleted, current == nil, !os.SameFile(g.folder.opened, current):
		return true
	}
	wasHidden := g.learnsOfCleanUp()
	return wasHidden || g.showsCleanUp()
}

// showsCleanUp reports whether both the results and the marker are missing.
func (g *resultsGuard) showsCleanUp() bool {
	return g.stat(string(g.results)) == nil && g.stat(g.markerPath()) == nil
}

// stat describes a file as the job's user sees it. It returns nil if the file is missing or cannot be reached.
func (g *resultsGuard) stat(path string) (info fs.FileInfo) {
	_ = g.user.Do(func() (err error) { info, err = os.Lstat(path); return err })
	return info
}

// mayBeCut reports whether a full or failing disk may have refused some results.
func (g *resultsGuard) mayBeCut(out *task.Output) bool {
	var info fs.FileInfo
	err := g.user.Do(func() (err error) { info, err = os.Stat(string(g.results)); return err })
	usesFile := err == nil || g.named
	switch {
	case usesFile && out.ShowsFailedWrite(), out.ShowsNoSpaceFor(string(g.results)):
		return true
	case err == nil && info.Size()%minBlock != 0: // the last write had room
		return false
	case err == nil && out.ShowsNoSpace():
		return true
	}
	least := min(g.before, g.tryWrite(g.probePath()))
	if usesFile {
		return least != anyData
	}
	return least == noFile
}

// tryWrite writes a new file of the size of a result, as the job's user, and returns how far it got.
func (g *resultsGuard) tryWrite(path string) room {
	found := noData
	write := func() error {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, fs.ErrNotExist) { // find out whether the folder is missing for lack of space
			folder := g.sh.Sockets.next()
			if err = os.Mkdir(folder, 0o700); err == nil {
				found = anyData
				return os.Remove(folder)
			}
		}
		if err != nil {
			return err
		}
		_, err = f.Write(make([]byte, job.MaxValueBytes))
		if errors.Join(err, f.Close()) == nil {
			found = anyData
		}
		return nil
	}
	switch err := g.sh.prepare(func() error { return g.user.Do(write) }); {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return noFile
	case errors.Is(err, diskqueue.ErrHangs), errors.Is(err, syscall.EMFILE): // neither fails a write of the job
		return anyData
	}
	return found
}
