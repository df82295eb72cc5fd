//go:build unix

package importcmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestCronTrustsOnlyFilesThatNobodyElseMayWrite(t *testing.T) {
	file, me := filepath.Join(t.TempDir(), "backup"), uint32(os.Getuid())
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for mode, want := range map[fs.FileMode]bool{0o644: true, 0o664: false, 0o646: false} {
		if err := os.Chmod(file, mode); err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		if got := isOnlyWritableBy(info, me); got != want {
			t.Errorf("mode %v: got %v, want %v", mode, got, want)
		}
		if isOnlyWritableBy(info, me+1) {
			t.Errorf("mode %v: the file is trusted although another user owns it", mode)
		}
	}
}
