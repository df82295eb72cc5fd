//go:build unix

package watch

import (
	"io/fs"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/actors"
)

// stat describes a file. It opens a regular one if it may: only then does a network drive refresh
// its cached size.
func stat(path string) (file foundFile, regular bool, err error) {
	var s unix.Stat_t
	if err = unix.Stat(path, &s); err == nil && s.Mode&unix.S_IFMT == unix.S_IFREG {
		if fd, denied := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY|unix.O_CLOEXEC, 0); denied == nil {
			err = unix.Fstat(fd, &s)
			_ = unix.Close(fd) // nothing was written
		}
	}
	if err != nil {
		return file, false, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	file.inode = uint64(s.Ino)
	file.device = uint64(s.Dev)
	file.born = birthOf(path)
	file.File = actors.File{
		Path:     path,
		Size:     s.Size,
		Modified: time.Unix(s.Mtim.Unix()).UTC(),
		Changed:  time.Unix(s.Ctim.Unix()).Add(clockTick).UTC(),
	}
	return file, s.Mode&unix.S_IFMT == unix.S_IFREG, nil
}
