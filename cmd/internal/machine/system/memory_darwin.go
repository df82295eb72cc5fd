package system

import "golang.org/x/sys/unix"

// Memory returns the bytes of memory that the machine has; 0 if that is unknown.
func Memory() int64 {
	size, _ := unix.SysctlUint64("hw.memsize")
	return int64(size)
}
