//go:build unix

package httppool

import (
	"net"
	"net/http/httptrace"
	"sync"
	"testing"
)

func TestAPostMovesIfItsConnectionClosesJustBeforeItIsWritten(t *testing.T) {
	s := newReceiver(t)
	s.warm()
	r := s.post("/", "b")
	c := s.pool.serverOf(r).reusable[0]
	got := s.send(r.WithContext(httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
		WroteHeaders: sync.OnceFunc(func() { // into a buffer
			s.CloseClientConnections()
			eventually(t, "the end has arrived", func() bool { return c.Err() != nil })
		}),
	})))
	if got != (result{opened: 1, arrived: 1, resumed: true, body: "b"}) {
		t.Errorf("%+v", got)
	}
}

func TestAGuardedWriteSeesAnEndThatNobodyHasRead(t *testing.T) {
	s := newReceiver(t)
	opened, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	eventually(t, "the end has arrived", func() bool {
		s.CloseClientConnections()
		return isReadable(opened)
	})
	c := &socket{Conn: opened}
	c.guarded.Store(true)
	if n, _ := c.Write([]byte("POST")); n > 0 || !c.guarded.Load() {
		t.Errorf("%d bytes were written", n)
	}
}
