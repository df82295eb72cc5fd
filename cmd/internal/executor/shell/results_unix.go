//go:build unix

package shell

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// resultsFile is the path in $ORRERY_RESULTS; "" is none. Each attempt has its own. The job may put
// anything in its place, such as a link, so it is only touched with the permissions of the job's user.
type resultsFile string

// create creates the empty file, and returns it or none. Most jobs have no results and must run even
// if the folder is full or read-only; the others fail with that cause when they write.
func (r resultsFile) create(u platform.User) resultsFile {
	if r == "" || u.Do(func() error {
		f, err := os.OpenFile(string(r), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		return f.Close()
	}) != nil {
		return ""
	}
	return r
}

// take reads and removes the file. Secrets are masked, since results are stored and shown like output.
func (r resultsFile) take(u platform.User, masks task.Masks) (map[string]string, error) {
	if r == "" {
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
