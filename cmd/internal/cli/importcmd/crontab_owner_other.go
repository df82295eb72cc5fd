//go:build !unix

package importcmd

import "io/fs"

// isOnlyWritableBy is true on a system whose files have no owner that cron would check.
func isOnlyWritableBy(fs.FileInfo, uint32) bool { return true }
