package agent

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAChangeThatTheDiskRefusesIsSavedLater(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	file, err := openMemberFile(dir)
	if err != nil {
		t.Fatal(err)
	}
	for try := range 2 {
		if err := file.update(func(s *memberState) { s.Drains = true }); err == nil {
			t.Fatalf("try %d reports success without a disk", try)
		}
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := file.flush(); err != nil {
		t.Fatal(err)
	}
	reopened, err := openMemberFile(dir)
	if err != nil || !reopened.get().Drains {
		t.Errorf("the drain was not saved: %v", err)
	}
}
