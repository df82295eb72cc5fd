package watch

import (
	"time"

	"golang.org/x/sys/unix"
)

// birthOf returns when a file was created, in Unix nanoseconds, or 0 if its file system does not say.
func birthOf(path string) int64 {
	var s unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, unix.AT_STATX_DONT_SYNC, unix.STATX_BTIME, &s) != nil ||
		s.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return time.Unix(s.Btime.Sec, int64(s.Btime.Nsec)).UnixNano()
}
