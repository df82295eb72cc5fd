//go:build unix

package httppool

import (
	"net"
	"syscall"
)

// isReadable reports whether a read would return at once, with data, the end or an error.
func isReadable(c net.Conn) bool {
	file, ok := c.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return true
	}
	readable := true // if it is closed
	_ = raw.Control(func(fd uintptr) {
		var first [1]byte
		_, _, err := syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK) // Go's sockets do not block
		readable = err != syscall.EAGAIN
	})
	return readable
}
