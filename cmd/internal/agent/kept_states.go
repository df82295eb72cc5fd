package agent

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
)

const (
	// keptFolder is the folder in the data directory that has the states that were replaced because they had diverged.
	keptFolder = "diverged"

	// maxKept bounds the kept states: a bug that strikes again and again must not fill the disk.
	maxKept = 3
)

// keptStates is a folder of snapshots, each named after the index at which its state was found to have diverged.
type keptStates struct{ dir string }

func keptName(index uint64) string { return fmt.Sprintf("%d.snapshot", index) }

// add durably stores what write writes. An existing file for that index is not replaced: on a second try,
// the server may already have a rebuilt state. Beyond maxKept, the second oldest file is deleted, as the
// oldest shows best what went wrong.
func (k keptStates) add(index uint64, write func(io.Writer) error) error {
	names := k.list()
	if slices.Contains(names, keptName(index)) {
		return nil
	}
	if err := os.MkdirAll(k.dir, 0o700); err != nil {
		return err
	}
	next := filepath.Join(k.dir, "next")
	f, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = durable.Sync(f)
	}
	err = errors.Join(err, f.Close())
	for err == nil && len(names) >= maxKept {
		err = os.Remove(filepath.Join(k.dir, names[1]))
		names = slices.Delete(names, 1, 2)
	}
	if err != nil {
		return errors.Join(err, os.Remove(next))
	}
	if err := os.Rename(next, filepath.Join(k.dir, keptName(index))); err != nil {
		return err
	}
	return errors.Join(durable.SyncFolder(k.dir), durable.SyncFolder(filepath.Dir(k.dir)))
}

// list returns the names of the files, oldest first. Files that an operator has put there do not count.
func (k keptStates) list() (names []string) {
	entries, _ := os.ReadDir(k.dir) // usually it does not exist
	written := map[string]time.Time{}
	for _, e := range entries {
		var index uint64
		_, _ = fmt.Sscanf(e.Name(), "%d", &index) // the name is checked below
		if info, err := e.Info(); err == nil && e.Name() == keptName(index) {
			names, written[e.Name()] = append(names, e.Name()), info.ModTime()
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return written[a].Compare(written[b]) })
	return names
}
