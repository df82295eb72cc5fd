package offload

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Disown deletes the notes of attempts that another machine may still run. The next sender in dir would otherwise end
// their output in the archive.
func Disown(dir string, attempts map[execution.AttemptID]execution.Fence) error {
	notes, err := readNotes(dir)
	for _, n := range notes {
		if _, foreign := attempts[n.id]; foreign {
			err = errors.Join(err, os.Remove(filepath.Join(dir, n.name())))
		}
	}
	return err
}
