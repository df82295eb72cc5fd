// Package lobby bounds the number of unauthenticated connections. A new connection is always
// accepted. It evicts the oldest connection of the address that has the most.
package lobby

import (
	"net"
	"slices"
	"sync"
)

// Lobby contains the connections whose other side has not identified itself yet. It is safe for
// concurrent use.
type Lobby struct {
	limit int

	mu    sync.Mutex
	count int
	from  map[string][]*entry // by address without port, in order of arrival
}

type entry struct {
	conn net.Conn
	host string
	in   bool // still listed in Lobby.from
}

// New returns a lobby for the given number of connections, at least one.
func New(limit int) *Lobby { return &Lobby{limit: limit, from: map[string][]*entry{}} }

// Enter adds a connection. If there are too many, it closes the oldest one from the address
// with the most. So connections from one address only compete with each other, and quick
// clients are not affected. Call leave when the other side is known or the connection is over;
// it reports whether the connection was still in the lobby.
func (l *Lobby) Enter(c net.Conn) (leave func() (stayed bool)) {
	g := &entry{conn: c, host: hostOf(c), in: true}
	l.mu.Lock()
	l.from[g.host] = append(l.from[g.host], g)
	l.count++
	var out *entry
	if l.count > l.limit {
		out = l.victim()
		l.remove(out)
	}
	l.mu.Unlock()
	if out != nil {
		_ = out.conn.Close()
	}
	return func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		stayed := g.in
		l.remove(g)
		return stayed
	}
}

// victim returns the oldest entry from the address with the most. Ties are decided by address,
// for determinism.
func (l *Lobby) victim() *entry {
	var busiest string
	for host, entries := range l.from {
		if n := len(l.from[busiest]); len(entries) > n || (len(entries) == n && host < busiest) {
			busiest = host
		}
	}
	return l.from[busiest][0]
}

func (l *Lobby) remove(g *entry) {
	if !g.in {
		return
	}
	g.in = false
	l.count--
	l.from[g.host] = slices.DeleteFunc(l.from[g.host], func(other *entry) bool { return other == g })
	if len(l.from[g.host]) == 0 {
		delete(l.from, g.host)
	}
}

func hostOf(c net.Conn) string {
	address := c.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}
