package supervisor

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/nosync"
)

// A result is durable before it is reported, and so is a new journal before it replaces the old one.
func TestResultIsSyncedBeforeItIsReported(t *testing.T) {
	nosync.Test(t, func(t *testing.T, fail func()) {
		path := filepath.Join(t.TempDir(), "journal")
		j := reopen(t, path)
		if err := j.recordEnd(held(1, nil)); err != nil {
			t.Fatal(err)
		}
		fail()
		if err := j.recordEnd(held(2, nil)); err == nil {
			t.Error("an end is noted on a disk that syncs nothing")
		}
		if err := j.renew(); err == nil {
			t.Error("a journal is replaced by one that was not synced")
		}
		j.close()
		next, err := openJournal(path, &supervisorpb.Life{})
		if err != nil || len(next.found) == 0 || FenceOf(next.found[0]) != 1 {
			t.Errorf("found %v, %v", next.found, err)
		}
	})
}

// On a read-only disk, a supervisor can neither record a start nor delete the file of agents.
func TestMarkedJournalIsNotTrusted(t *testing.T) {
	dir := t.TempDir()
	j, _ := openJournal(dir+"/journal", &supervisorpb.Life{Session: 42, Protocol: Protocol})
	if err := j.reset(); err != nil {
		t.Fatal(err)
	}
	defer j.close()
	_, before := Recorded(dir)
	folder, _ := os.Open(dir)
	defer folder.Close()
	markIncomplete(folder)
	if _, after := Recorded(dir); before != 42 || after != 0 {
		t.Errorf("pid %d before the mark, %d after it", before, after)
	}
}
