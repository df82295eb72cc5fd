//go:build unix

package shell

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"

	"github.com/orrery-scheduler/orrery"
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
type resultsFile string

// take reads and removes the file. Secrets are masked, since results are stored and shown like output.
func (r resultsFile) take(u platform.User, masks task.Masks) (map[string]string, error) {
	if _, err := os.Lstat(string(r)); errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	var content []byte
	err := u.Do(func() error {
		defer os.Remove(string(r))
		f, err := os.OpenFile(string(r), os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a pipe would block
		if err != nil {
			return err
		}
		defer f.Close()
		if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
			return errors.New("not a regular file")
		}
		content, err = io.ReadAll(io.LimitReader(f, orrery.MaxValueBytes+1))
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, orrery.Invalidf("results: read $%s: %v", orrery.ResultsVariable, cause(err))
	}
	if len(content) <= orrery.MaxValueBytes { // otherwise it is cut, and masking could make it seem to fit
		content = []byte(masks.Apply(string(content)))
	}
	return orrery.ParseResults(content)
}
