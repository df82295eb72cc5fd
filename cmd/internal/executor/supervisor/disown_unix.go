//go:build unix

package supervisor

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
)

// Disown removes all processes, containers and sockets from the journals in a copy of a data directory. They are the
// original's, and the next supervisor would end them. Results stay. So do the member's pods that may run
// and need no lease: the next supervisor only follows them, and after a move no other does.
//
// It does nothing and returns false if a supervisor runs in the directory, which is no copy then.
func Disown(dataDir, member string) (bool, error) {
	dirs := Dirs(dataDir)
	if slices.ContainsFunc(dirs, IsRunning) {
		return false, nil
	}
	if err := os.RemoveAll(containersDir(dataDir)); err != nil {
		return false, err
	}
	for _, dir := range dirs {
		if err := disownJournal(filepath.Join(dir, journalFile), member); err != nil {
			return false, err
		}
	}
	return true, nil
}

func disownJournal(path, member string) error {
	j, err := openJournal(path, &supervisorpb.Life{})
	if err != nil || j.previous == nil { // the latter: there is no journal
		return err
	}
	defer j.close()
	for fence, r := range j.records {
		kept := fenceRecords{ended: r.ended}
		if d := r.detached.GetDetached(); d.GetMayRun() && !d.GetLeased() && d.GetSettings().GetMember() == member {
			kept.detached = r.detached
		}
		j.records[fence] = kept
	}
	return j.reset()
}
