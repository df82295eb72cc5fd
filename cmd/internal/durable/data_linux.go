package durable

import (
	"os"
	"syscall"
)

// SyncData is like [Sync] for the content of a file, but may leave out its times. If the file has not grown, that
// saves a write.
func SyncData(f *os.File) error {
	var failed error = syscall.EINTR
	raw, err := f.SyscallConn()
	for err == nil && failed == syscall.EINTR {
		err = raw.Control(func(fd uintptr) { failed = syscall.Fdatasync(int(fd)) })
	}
	switch {
	case err != nil:
		return f.Sync() // the file is closed: return the error of package os
	case failed != nil:
		return &os.PathError{Op: "sync", Path: f.Name(), Err: failed}
	}
	return nil
}
