//go:build unix

package shell

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// resultFolders has a private folder for each user that jobs run as. Most jobs have no results, so
// an attempt only gets the name of a file in it.
type resultFolders struct {
	mu     sync.Mutex
	byUser map[uint32]string
	files  uint64 // named so far
}

// name returns a new file for an attempt of u. If the folder cannot be made, jobs still run: only
// those that write results fail.
func (r *resultFolders) name(u platform.User, in Sockets) resultsFile {
	uid := uint32(os.Geteuid())
	if u.Credential != nil {
		uid = u.Credential.Uid
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// Idle temporary folders get cleaned up, and anybody may then take their names.
	if info, err := os.Lstat(r.byUser[uid]); err != nil || !info.IsDir() || info.Sys().(*syscall.Stat_t).Uid != uid {
		r.byUser[uid] = in.next() + ".results"
		_ = u.Do(func() error { return os.Mkdir(r.byUser[uid], 0o700) })
	}
	r.files++
	return resultsFile(filepath.Join(r.byUser[uid], strconv.FormatUint(r.files, 10)))
}

func (r *resultFolders) remove() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, folder := range r.byUser {
		removeAsOwner(folder)
	}
}

// resultsFile is the path in $ORRERY_RESULTS; "" is none. The job may put anything there, such as a
// link, so it is only opened with the permissions of the job's user.
//
// Scripts rely on two things that rule out a safer place. The file does not exist at the start, which > needs after
// set -C, so no space can be reserved in it. It is in the temporary directory and not in /dev/shm, so that a temporary
// file can be renamed onto it, as with Python's os.replace.
type resultsFile string

// takeResults reads and removes the results file of an ended command.
func (sh *Executor) takeResults(u platform.User, c command) (map[string]string, error) {
	r := c.results
	if _, err := os.Lstat(string(r)); errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	defer sh.removeFile(u, string(r))
	var f *os.File
	err := u.Do(func() (err error) {
		f, err = os.OpenFile(string(r), os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a pipe would block
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		defer f.Close()
		if info, statErr := f.Stat(); statErr != nil || !info.Mode().IsRegular() {
			err = errors.New("not a regular file")
		}
	}
	return task.ReadResults(f, c.resultsLimit, cause(err))
}

// room says what can still be written in the folder for results: no file, only empty files, or files with data.
type room int

const (
	noFile  room = iota // the disk is too full to create a file
	noData              // files stay empty, or cannot be created for another reason
	anyData             // results can be stored
)

// resultsCheck has what is known before a command starts about whether it can store results.
type resultsCheck struct {
	named  bool // the job's options mention $ORRERY_RESULTS
	taken  bool // a following job may take a parameter or its items from the results
	before room
}

// minBlock divides the block size of every file system. A full disk cuts a file at the end of a block.
const minBlock = 512

// A routine clean-up of old or empty files must spare a guard, or a long job would fail for nothing. So a guard has a
// text, and its times are guardAhead in the future.
const (
	guardText  = "A job of Orrery that is running writes its results to this folder.\n"
	guardAhead = 365 * 24 * time.Hour
)

// placeGuard creates a file beside the results file, if the following jobs may take the command's results. The
// results file does not exist at the start, so its absence at the end proves nothing. But a clean-up of the temporary
// directory deletes the guard too. The only error is that the disk hangs: on a full disk, there is no guard.
func (sh *Executor) placeGuard(u platform.User, c command) (guard string, err error) {
	if c.resultsCheck == nil || (!c.resultsCheck.named && !c.resultsCheck.taken) {
		return "", nil
	}
	guard = string(c.results) + ".guard"
	err = sh.prepare(func() error {
		return u.Do(func() error {
			if err := os.WriteFile(guard, []byte(guardText), 0o600); err != nil {
				_ = os.Remove(guard) // a full disk leaves it empty
				return err
			}
			ahead := time.Now().Add(guardAhead)
			_ = os.Chtimes(guard, ahead, ahead) // the guard also works without that
			return nil
		})
	})
	switch {
	case errors.Is(err, diskqueue.ErrHangs):
		return guard, err
	case err != nil:
		return "", nil
	}
	return guard, nil
}

// checkResultsKept returns an error if other jobs follow an ended command, and the machine may have lost some of the
// command's results. A command that cleans up a full disk is not affected. guard is the result of placeGuard.
func (sh *Executor) checkResultsKept(u platform.User, c command, guard string, out *task.Output) error {
	if c.resultsCheck == nil {
		return nil
	}
	if sh.resultsMayBeCut(u, c, out) {
		return task.ResultsNotStored()
	}
	isGone := func(path string) bool {
		err := u.Do(func() error { _, err := os.Lstat(path); return err })
		return errors.Is(err, fs.ErrNotExist)
	}
	// Results that were written after the clean-up count, since the command itself may have been that clean-up.
	if guard != "" && isGone(guard) && isGone(string(c.results)) {
		return task.ResultsRemoved()
	}
	return nil
}

// resultsMayBeCut reports whether a full or failing disk may have refused some results of an ended command.
func (sh *Executor) resultsMayBeCut(u platform.User, c command, out *task.Output) bool {
	check := c.resultsCheck
	var info fs.FileInfo
	err := u.Do(func() (err error) { info, err = os.Stat(string(c.results)); return err })
	usesFile := err == nil || check.named
	switch {
	case usesFile && out.ShowsFailedWrite(), out.ShowsNoSpaceFor(string(c.results)):
		return true
	case err == nil && info.Size()%minBlock != 0: // the last write had room
		return false
	}
	least := min(check.before, sh.probe(u, c.results))
	if usesFile {
		return least != anyData
	}
	return least == noFile
}

// probe tries to write a file beside a results file, as the job's user.
func (sh *Executor) probe(u platform.User, beside resultsFile) room {
	found := noData
	write := func() error {
		f, err := os.OpenFile(string(beside)+".probe", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, fs.ErrNotExist) { // find out whether the folder is missing for lack of space
			folder := sh.Sockets.next()
			if err = os.Mkdir(folder, 0o700); err == nil {
				found = anyData
				return os.Remove(folder)
			}
		}
		if err != nil {
			return err
		}
		defer os.Remove(f.Name())
		_, err = f.Write(make([]byte, orrery.MaxValueBytes))
		if errors.Join(err, f.Close()) == nil {
			found = anyData
		}
		return nil
	}
	switch err := sh.prepare(func() error { return u.Do(write) }); {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return noFile
	case errors.Is(err, diskqueue.ErrHangs), errors.Is(err, syscall.EMFILE): // neither fails a write of the job
		return anyData
	}
	return found
}
