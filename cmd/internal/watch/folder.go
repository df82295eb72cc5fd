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
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MaxFiles is the maximum number of files that match one pattern. Opening them takes about a second.
const MaxFiles = 100_000

// Scan implements [actors.Sources].
func (s *Sources) Scan(ref uint64, pattern string, as *orrerypb.Confinement) {
	s.mu.Lock()
	last := s.scanned[ref]
	s.scanned[ref] = last
	s.mu.Unlock()
	go func() {
		answer := actors.Scanned{Ref: ref}
		if err := s.do(as, func() (err error) { answer.Files, err = scan(pattern); return err }); err != nil {
			answer.Err = err.Error()
		}
		s.mu.Lock()
		if _, open := s.scanned[ref]; open {
			s.scanned[ref] = answer.Files
		}
		s.mu.Unlock()
		if len(last) > 0 && slices.Equal(last, answer.Files) { // keeps them out of the recording
			answer.Files, answer.Unchanged = nil, true
		}
		s.cfg.Deliver(answer)
	}()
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
func scan(pattern string) (files []actors.File, problem error) {
	if err := checkFolder(pattern); err != nil {
		return nil, err
	}
	paths, problem := filepath.Glob(pattern)
	if len(paths) > MaxFiles {
		paths, problem = paths[:MaxFiles], fmt.Errorf("%d files match, and only the first %d are watched; remove those that are done", len(paths), MaxFiles)
	}
	for _, path := range paths {
		if strings.Count(path, "/.") > strings.Count(pattern, "/.") {
			continue
		}
		switch file, regular, err := stat(path); {
		case errors.Is(err, fs.ErrNotExist): // it was just removed
		case err != nil:
			problem = cmp.Or(problem, err)
		case regular && !utf8.ValidString(path):
			problem = cmp.Or(problem, fmt.Errorf("the name %q is not UTF-8; rename the file", path))
		case regular:
			files = append(files, file)
		}
	}
	return files, problem
}

// checkFolder reads the deepest folder of a pattern that has no wildcards. Glob ignores errors.
func checkFolder(pattern string) error {
	fixed := pattern[:strings.IndexAny(pattern+"*", `*?[\`)]
	folder, err := os.Open(filepath.Dir(fixed) + "/") // with the slash, nothing else is opened
	if err != nil {
		return err
	}
	defer folder.Close()
	if _, err = folder.ReadDir(1); err == io.EOF {
		return nil
	}
	return err
}
