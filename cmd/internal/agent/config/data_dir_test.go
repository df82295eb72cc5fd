package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheDefaultDataDirIsTheSameFromEveryFolder(t *testing.T) {
	from := Source{Environ: []string{"ORRERY_ENCRYPT=" + secret, "HOME=" + t.TempDir()}, Folders: []string{}}
	t.Chdir(t.TempDir())
	first, _, err := Load(from)
	if err != nil || !filepath.IsAbs(first.DataDir) {
		t.Fatalf("data-dir %q: %v", first.DataDir, err)
	}
	t.Chdir(t.TempDir())
	if second, _, err := Load(from); err != nil || second.DataDir != first.DataDir {
		t.Errorf("from another folder, data-dir is %q instead of %q: %v", second.DataDir, first.DataDir, err)
	}
	if err := os.MkdirAll(filepath.Join(relativeDataDir, "raft"), 0o700); err != nil {
		t.Fatal(err)
	}
	_, _, err = Load(from)
	if isRefused := err != nil && strings.Contains(err.Error(), "orrery.data has data"); isRefused == hasFiles(first.DataDir) {
		t.Errorf("with data at the former place: %v", err)
	}
}
