//go:build unix

package shell

import (
	"errors"
	"os"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
)

// inputFile is the path of a file that an attempt reads: its script, or $ORRERY_ITEMS. "" is none. It is beside the
// attempt's [resultsFile], and is likewise only touched with the permissions of the job's user.
type inputFile string

// write creates the file. After an error, no part of it is left.
func (i inputFile) write(u platform.User, content []byte) error {
	return u.Do(func() error {
		f, err := os.OpenFile(string(i), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		_, err = f.Write(content)
		err = errors.Join(err, f.Close())
		if err != nil {
			_ = os.Remove(string(i))
		}
		return err
	})
}
