package offload

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// note is how far the output of an attempt was sent. It is stored as the name of an empty file, which takes no space
// on a full disk and changes atomically. Like the spool, it is not synced.
type note struct {
	id execution.AttemptID

	// sending is the next range; it is empty until its end is chosen. The end is noted before the range is sent,
	// so that every try writes the same object.
	sending span

	since int64 // when output began to wait, in Unix seconds; 0: none does
}

const noteFormat = "%d.%d.%d_%d_%d_%d"

func (n note) name() string {
	return fmt.Sprintf(noteFormat, n.id.Execution, n.id.Slot, n.id.N, n.sending.from, n.sending.to, n.since)
}

// waitFrom notes that output waits, unless it did before.
func (n *note) waitFrom(now time.Time) {
	if n.since == 0 {
		n.since = now.Unix()
	}
}

// readNotes returns the notes in a directory, which need not exist.
func readNotes(dir string) (notes []note, err error) {
	files, err := os.ReadDir(dir)
	if err != nil && !os.IsNotExist(err) {
		return nil, err
	}
	for _, f := range files {
		var n note
		_, err := fmt.Sscanf(
			f.Name(), noteFormat, &n.id.Execution, &n.id.Slot, &n.id.N, &n.sending.from, &n.sending.to, &n.since,
		)
		if err == nil && n.name() == f.Name() {
			notes = append(notes, n)
		}
	}
	return notes, nil
}

// write stores the note in place of a former file, which may be "" or gone.
func (n note) write(dir, former string) error {
	path := filepath.Join(dir, n.name())
	if former != "" && os.Rename(filepath.Join(dir, former), path) == nil {
		return nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(path, nil, 0o600)
}
