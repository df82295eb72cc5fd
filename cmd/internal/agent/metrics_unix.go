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

// isFull reports whether the file system of a folder is writable, and has no block or no inode left for users other
// than root. It writes nothing, so it also returns on a frozen file system.
func isFull(folder string) bool {
	var s unix.Statfs_t
	if unix.Access(folder, unix.W_OK) != nil || unix.Statfs(folder, &s) != nil {
		return false
	}
	// Some file systems have no fixed size, or no fixed number of inodes, and report 0 for the total.
	return (s.Blocks > 0 && s.Bavail == 0) || (s.Files > 0 && s.Ffree == 0)
}
