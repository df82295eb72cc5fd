package durable

import (
	"os"
	"syscall"
)

// SyncData is like [Sync] for the content of a file, but may leave out its times. If the file has not grown, that
// saves a write.
func SyncData(f *os.File) error {
	return syncWith(f, func(fd uintptr) syscall.Errno {
		for {
			if errno, _ := syscall.Fdatasync(int(fd)).(syscall.Errno); errno != syscall.EINTR {
				return errno
			}
		}
	})
}
