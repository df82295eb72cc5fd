package durable

import (
	"encoding/binary"
	"io"
	"os"
	"syscall"
)

// hostSync is a system call of the sandbox. It starts a sync and returns a descriptor that yields
// the four-byte errno when the disk is done.
//
//go:wasmimport orrery sync
//go:noescape
func hostSync(fd int32, answer *int32) syscall.Errno

// Sync makes the content of a file or the entries of a folder durable, while other goroutines continue. Its
// errors are those of [os.File.Sync]. A file that is closed during the call stays open until it returns.
func Sync(f *os.File) error {
	return syncWith(f, func(fd uintptr) syscall.Errno { return sync(int32(fd)) })
}

func sync(fd int32) syscall.Errno {
	var answer int32
	if errno := hostSync(fd, &answer); errno != 0 {
		return errno
	}
	f := os.NewFile(uintptr(answer), "sync")
	defer f.Close()
	var b [4]byte
	if _, err := io.ReadFull(f, b[:]); err != nil {
		return syscall.EIO
	}
	return syscall.Errno(binary.LittleEndian.Uint32(b[:]))
}
