package agent

import (
	"crypto/tls"
	"net"
	"runtime"
	"sync/atomic"
)

// listenTLS is [tls.NewListener], but handshakes take turns on half of the processors. When all remote workers
// reconnect at once, raft's heartbeats would otherwise wait behind a thousand signatures. It sets GetConfigForClient.
//
// A turn lasts from a client's complete hello to the start of the answer, so a slow client holds none.
func listenTLS(l net.Listener, cfg *tls.Config) net.Listener {
	cfg.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		hello.Conn.(*handshakeConn).awaitTurn()
		return nil, nil
	}
	return tls.NewListener(handshakeListener{l, make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))}, cfg)
}

type handshakeListener struct {
	net.Listener
	turns chan struct{} // has an element for each that is taken
}

func (l handshakeListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &handshakeConn{Conn: c, turns: l.turns}, nil
}

// handshakeConn is a connection below TLS. Any use of it ends its turn.
type handshakeConn struct {
	net.Conn
	turns   chan struct{}
	hasTurn atomic.Bool
}

func (c *handshakeConn) awaitTurn() {
	c.turns <- struct{}{}
	c.hasTurn.Store(true)
}

func (c *handshakeConn) endTurn() {
	if c.hasTurn.Swap(false) {
		<-c.turns
	}
}

func (c *handshakeConn) Read(p []byte) (int, error) {
	c.endTurn()
	return c.Conn.Read(p)
}

func (c *handshakeConn) Write(p []byte) (int, error) {
	c.endTurn()
	return c.Conn.Write(p)
}

func (c *handshakeConn) Close() error {
	c.endTurn()
	return c.Conn.Close()
}
