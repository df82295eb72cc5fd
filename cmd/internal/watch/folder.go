package watch

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MaxFiles is the maximum number of files that match one pattern. Opening them takes about a second.
const MaxFiles = 100_000

// clockTick is how far the kernel's stamps on files may lag. A file that arrives right after its
// trigger must not look older.
const clockTick = 10 * time.Millisecond

// series is the scans with one ref.
type series struct {
	arrivals *arrivals     // shared by those with the same pattern and user
	last     []actors.File // its last answer; only one scan runs at a time
}

// listing is what one scan has found.
type listing struct {
	began    time.Time
	files    []foundFile
	complete bool   // other files do not exist
	device   uint64 // of the pattern's folder or, if that is missing, of the nearest one above it
}

// foundFile is a file or a folder, with the stamps from which its arrival is derived.
type foundFile struct {
	actors.File
	inode  uint64
	device uint64 // for a file, that of its folder: an overlay gives files others
	born   int64  // 0: the file system does not say
	placed time.Time
}

// Scan implements [actors.Sources].
func (s *Sources) Scan(ref uint64, pattern string, as *orrerypb.Confinement) {
	scans := s.seriesOf(ref, arrivalsPath(s.cfg.Dir, pattern, as.GetUser()))
	go func() {
		var found listing
		err := s.do(as, func() (err error) { found, err = scan(pattern); return err })
		s.mu.Lock()
		open := s.scans[ref] == scans
		if open {
			s.listeners.Add(1) // so that nothing is saved after Stop
		}
		s.mu.Unlock()
		if !open {
			return
		}
		defer s.listeners.Done()
		files, unsaved := scans.arrivals.note(found)
		answer := actors.Scanned{Ref: ref, Files: files}
		if err = cmp.Or(err, unsaved); err != nil {
			answer.Err = err.Error()
		}
		if len(files) > 0 && slices.Equal(scans.last, files) { // keeps them out of the recording
			answer.Files = nil
			answer.Unchanged = true
		}
		scans.last = files
		s.cfg.Deliver(answer)
	}()
}

// seriesOf finds or begins the series of a ref.
func (s *Sources) seriesOf(ref uint64, path string) *series {
	s.mu.Lock()
	defer s.mu.Unlock()
	if scans := s.scans[ref]; scans != nil && scans.arrivals.path == path {
		return scans
	}
	scans := &series{arrivals: &arrivals{path: path}}
	for _, other := range s.scans {
		if other.arrivals.path == path {
			scans.arrivals = other.arrivals
		}
	}
	s.scans[ref] = scans
	return scans
}

// do calls f with the file permissions of a job.
func (s *Sources) do(as *orrerypb.Confinement, f func() error) error {
	runAs, err := wire.ToConfinement(as).RunAs(s.cfg.RunAs)
	if err != nil {
		return err
	}
	user, err := platform.UserFor("", runAs)
	if err != nil {
		return err
	}
	return user.Do(f)
}

// scan returns the regular files that match, and the first problem. As in a shell, wildcards do not
// match a dot at the beginning of a name: uploads often use such names until they are complete.
func scan(pattern string) (l listing, problem error) {
	above := folders{}
	l.began, l.device = time.Now(), above.of(fixedFolder(pattern)).device
	if err := checkFolder(fixedFolder(pattern)); err != nil {
		l.complete = errors.Is(err, fs.ErrNotExist)
		return l, err
	}
	paths, problem := filepath.Glob(pattern)
	if len(paths) > MaxFiles {
		problem = fmt.Errorf("%d files match, and only the first %d are watched; remove those that are done",
			len(paths), MaxFiles)
		paths = paths[:MaxFiles]
	}
	l.complete = problem == nil
	for _, path := range paths {
		if strings.Count(path, "/.") > strings.Count(pattern, "/.") {
			continue
		}
		switch file, regular, err := stat(path); {
		case errors.Is(err, fs.ErrNotExist): // it was just removed
		case err != nil:
			problem = cmp.Or(problem, err)
			l.complete = false
		case regular && !utf8.ValidString(path):
			problem = cmp.Or(problem, fmt.Errorf("the name %q is not UTF-8; rename the file", path))
		case regular:
			l.files = append(l.files, above.place(file))
		}
	}
	return l, problem
}

// folders has those that one scan has looked at, by path.
type folders map[string]foundFile

// of describes a folder, or the nearest one above it that exists. placed is when it, or one above it, was moved there,
// if that still shows: a move stamps it and its new parent at once.
func (all folders) of(path string) foundFile {
	if known, ok := all[path]; ok {
		return known
	}
	folder, _, err := stat(path)
	if up := filepath.Dir(path); up != path {
		parent := all.of(up)
		folder.placed = parent.placed
		if err != nil {
			folder = parent
		} else if folder.Changed.After(folder.Modified.Add(clockTick)) &&
			folder.Changed.Equal(parent.Modified.Add(clockTick)) {
			folder.placed = latest(folder.placed, folder.Changed)
		}
	}
	all[path] = folder
	return folder
}

// place adds when a file came, as far as the stamps tell. That is its ctime, unless that is later than anything was
// created, written or renamed there, as after chown.
func (all folders) place(f foundFile) foundFile {
	folder := all.of(filepath.Dir(f.Path))
	f.device = folder.device
	f.placed = f.Changed
	touched := latest(time.Unix(0, f.born), f.Modified, folder.Modified).Add(clockTick)
	if f.born != 0 && touched.Before(f.placed) {
		f.placed = touched
	}
	f.placed = latest(f.placed, folder.placed)
	return f
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// fixedFolder returns the deepest folder of a pattern that has no wildcards.
func fixedFolder(pattern string) string {
	return filepath.Dir(pattern[:strings.IndexAny(pattern+"*", `*?[\`)])
}

// checkFolder reads a folder. Glob ignores errors.
func checkFolder(path string) error {
	folder, err := os.Open(path + "/") // with the slash, nothing else is opened
	if err != nil {
		return err
	}
	defer folder.Close()
	if _, err = folder.ReadDir(1); err == io.EOF {
		return nil
	}
	return err
}
