//go:build unix

package importcmd

import (
	"io/fs"
	"syscall"
)

// isOnlyWritableBy reports whether the user uid owns a file, and neither its group nor others may write it.
func isOnlyWritableBy(info fs.FileInfo, uid uint32) bool {
	return info.Sys().(*syscall.Stat_t).Uid == uid && info.Mode().Perm()&0o022 == 0
}
