package httppool

import (
	"net"
	"sync/atomic"
	"time"
)

// socket is the TCP connection below a conn. It can hold back a request of HTTP/1 at the last moment, if the server
// has closed the connection. On a busy machine, net/http notices that milliseconds later.
type socket struct {
	net.Conn
	guarded atomic.Bool // nothing of the current request has been written
}

// Write fails if it would begin a guarded request, and there is something to read: a server that
// sends without being asked is closing.
func (s *socket) Write(p []byte) (int, error) {
	if s.guarded.Load() && isReadable(s.Conn) {
		s.Close() // so that no later write can succeed
		return 0, net.ErrClosed
	}
	s.guarded.Store(false)
	return s.Conn.Write(p)
}

// SetWriteDeadline is only called by TLS, before it writes its closing alert. That must not count as the beginning of a
// guarded request.
func (s *socket) SetWriteDeadline(t time.Time) error {
	if s.guarded.Load() {
		return s.Close()
	}
	return s.Conn.SetWriteDeadline(t)
}
