package durable_test

import (
	"os"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/durable"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/nosync"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

func TestSyncFolderReportsErrors(t *testing.T) {
	nosync.Test(t, func(t *testing.T, fail func()) {
		dir := t.TempDir()
		witness.ClosesFiles(t, dir)
		if err := durable.SyncFolder(dir); err != nil {
			t.Error(err)
		}
		if err := durable.SyncFolder(dir + "/none"); !os.IsNotExist(err) {
			t.Errorf("a folder that is not there: %v", err)
		}
		fail()
		if err := durable.SyncFolder(dir); err == nil {
			t.Error("a disk that syncs nothing has synced a folder")
		}
	})
}
