package durable_test

import (
	"errors"
	"os"
	"syscall"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/nosync"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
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

func TestSyncDataReportsErrors(t *testing.T) {
	nosync.Test(t, func(t *testing.T, fail func()) {
		f, err := os.Create(t.TempDir() + "/file")
		if err != nil {
			t.Fatal(err)
		}
		if err := durable.SyncData(f); err != nil {
			t.Error(err)
		}
		fail()
		if err := durable.SyncData(f); !errors.Is(err, syscall.EIO) {
			t.Errorf("on a disk that syncs nothing: %v", err)
		}
		f.Close()
		if err := durable.SyncData(f); !errors.Is(err, os.ErrClosed) {
			t.Errorf("a closed file: %v", err)
		}
	})
}
