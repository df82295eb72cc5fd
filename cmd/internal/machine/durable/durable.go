// Package durable makes files survive a power loss. On operating systems it calls os.File's Sync, which
// only blocks the calling thread. In the sandbox, where programs have a single thread, it lets other
// goroutines continue.
package durable

import (
	"errors"
	"os"
	"syscall"
)

// SyncFolder makes the entries of a directory durable.
func SyncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(Sync(folder), folder.Close())
}

// syncWith syncs a file through its descriptor, with the errors of [os.File.Sync].
func syncWith(f *os.File, sync func(fd uintptr) syscall.Errno) error {
	var errno syscall.Errno
	raw, err := f.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { errno = sync(fd) })
	}
	switch {
	case err != nil:
		return f.Sync() // the file is closed: return the error of package os
	case errno != 0:
		return &os.PathError{Op: "sync", Path: f.Name(), Err: errno}
	}
	return nil
}
