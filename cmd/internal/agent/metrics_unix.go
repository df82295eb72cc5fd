//go:build unix

package agent

import "golang.org/x/sys/unix"

// diskSpace returns the bytes available to users other than root, and the disk's size; ok is false
// if they cannot be read.
func diskSpace(folder string) (free, size uint64, ok bool) {
	var s unix.Statfs_t
	if err := unix.Statfs(folder, &s); err != nil {
		return 0, 0, false
	}
	block := uint64(s.Bsize)
	return uint64(s.Bavail) * block, s.Blocks * block, true
}
