package filearg

import (
	"os"
	"path/filepath"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/nosync"
)

// A file gets its final name only after it was synced.
func TestSavedFileIsSynced(t *testing.T) {
	nosync.Test(t, func(t *testing.T, fail func()) {
		path := filepath.Join(t.TempDir(), "state.snapshot")
		fail()
		err := WriteAtomically(path, func(f *os.File) error { _, err := f.WriteString("state"); return err })
		if _, missing := os.Stat(path); err == nil || missing == nil {
			t.Errorf("%v, %v", err, missing)
		}
	})
}
