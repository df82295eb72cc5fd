//go:build unix

package config

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// The errors are synthetic, since root is denied nothing. .ci/unit-test causes a real one.
func TestDeniedNamesTheOwner(t *testing.T) {
	const other = 54321
	dir, me := t.TempDir(), uint32(os.Geteuid())
	key := filepath.Join(dir, "encrypt")
	write(t, key, secret)
	for _, test := range []struct {
		path  string
		cause error
		self  uint32
		want  string
	}{
		{
			key,
			syscall.EACCES,
			other,
			key + " belongs to " + userName(me) +
				" with mode 0600, and this process runs as 54321: run chown 54321 " + key,
		},
		{key, syscall.EACCES, me, "give its owner access with chmod"},
		{filepath.Join(dir, "data", "raft"), syscall.EACCES, other, "or choose another path"},
		{key, syscall.ENOENT, other, "no such file or directory"},
	} {
		err := explainDenied(fmt.Errorf("read: %w", &fs.PathError{
			Op:   "open",
			Path: test.path,
			Err:  test.cause,
		}), test.self)
		if !strings.HasSuffix(err.Error(), test.want) {
			t.Errorf("got %v, want …%s", err, test.want)
		}
	}
}
