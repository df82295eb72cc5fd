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

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/cause"
)

// resultFolders has a private folder for each user that jobs run as. Most jobs have no results, so
// an attempt only gets the name of a file in it.
type resultFolders struct {
	mu     sync.Mutex
	byUser map[uint32]string
	files  uint64 // named so far

	useMu sync.Mutex     // unlike mu, it is never held while the disk is used
	inUse map[string]int // how many commands run with each folder that is being watched
}

// name returns a new path for an attempt of u, from which the attempt derives the names of its files. If the folder
// cannot be made, jobs still run: only those that write results fail.
func (r *resultFolders) name(u platform.User, in Sockets) string {
	uid := uidOf(u)
	r.mu.Lock()
	defer r.mu.Unlock()
	// Idle temporary folders get cleaned up, and anybody may then take their names.
	if !ensureFolder(u, r.byUser[uid]) {
		r.byUser[uid] = in.next() + ".results"
		ensureFolder(u, r.byUser[uid])
	}
	r.files++
	return filepath.Join(r.byUser[uid], strconv.FormatUint(r.files, 10))
}

// ensureFolder creates a private folder of u if it is missing, and reports whether path is now a folder of u.
func ensureFolder(u platform.User, path string) bool {
	if isOwnFolder(path, uidOf(u)) {
		return true
	}
	_ = u.Do(func() error { return os.Mkdir(path, 0o700) })
	return isOwnFolder(path, uidOf(u))
}

// keepResultFolder has a folder of u created again whenever a clean-up deletes it, until release is called. Otherwise a
// long command could not write its results at its end. All commands with that folder share one watch. "" is no folder.
func (sh *Executor) keepResultFolder(u platform.User, path string) (release func()) {
	if path == "" {
		return func() {}
	}
	r := &sh.results
	r.useMu.Lock()
	defer r.useMu.Unlock()
	if _, isWatched := r.inUse[path]; !isWatched {
		go sh.watchResultFolder(u, path)
	}
	r.inUse[path]++
	return func() {
		r.useMu.Lock()
		defer r.useMu.Unlock()
		r.inUse[path]--
	}
}

func (sh *Executor) watchResultFolder(u platform.User, path string) {
	for range time.Tick(folderCheckInterval) {
		if sh.results.forgetIfUnused(path) {
			return
		}
		if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
			_ = sh.prepare(func() error { ensureFolder(u, path); return nil }) // the next tick tries again
		}
	}
}

// forgetIfUnused reports whether no command runs with a folder. Its watch must then end.
func (r *resultFolders) forgetIfUnused(path string) bool {
	r.useMu.Lock()
	defer r.useMu.Unlock()
	if r.inUse[path] > 0 {
		return false
	}
	delete(r.inUse, path)
	return true
}

func uidOf(u platform.User) uint32 {
	if u.Credential != nil {
		return u.Credential.Uid
	}
	return uint32(os.Geteuid())
}

// isOwnFolder reports whether path is a folder of the user uid, and not a link.
func isOwnFolder(path string, uid uint32) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir() && info.Sys().(*syscall.Stat_t).Uid == uid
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
	f, err := r.open(u)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		defer f.Close()
		if info, statErr := f.Stat(); statErr != nil || !info.Mode().IsRegular() {
			err = errors.New("not a regular file")
		}
	}
	return task.ReadResults(f, c.resultsLimit, cause.WithoutPath(err))
}

// descriptorPatience is how long an ended command waits for a file descriptor to read its results. The command has just
// freed its own, and new attempts are refused meanwhile. The wait is bounded because it delays the supervisor's stop.
const descriptorPatience = 5 * time.Minute

// descriptorInterval is the pause between its tries.
const descriptorInterval = 50 * time.Millisecond

// open opens the file for reading. It waits for a free descriptor, since a failure would repeat the command's work.
func (r resultsFile) open(u platform.User) (f *os.File, err error) {
	for deadline := time.Now().Add(descriptorPatience); ; time.Sleep(descriptorInterval) {
		err = u.Do(func() (err error) {
			f, err = os.OpenFile(string(r), os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a pipe would block
			return err
		})
		noDescriptor := errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
		if !noDescriptor || time.Now().After(deadline) {
			return f, err
		}
	}
}
