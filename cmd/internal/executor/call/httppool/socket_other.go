//go:build !unix

package httppool

import "net"

// isReadable cannot tell on this platform.
func isReadable(net.Conn) bool { return false }
