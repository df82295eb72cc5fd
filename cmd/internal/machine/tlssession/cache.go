// Package tlssession lets clients resume TLS sessions, which saves both sides most of a handshake's work.
package tlssession

import (
	"crypto/tls"
	"sync"
	"time"
)

// MaxAge is how long sessions are resumed. Each one leads to the next, so without a limit neither side would notice
// that the other's certificate was replaced or revoked.
const MaxAge = 10 * time.Minute

// maxServers is how many servers a [Cache] has a session for. A session takes a few kilobytes.
const maxServers = 256

// Cache is a [tls.ClientSessionCache] that forgets all its sessions every [MaxAge]. The zero value is empty. It is safe
// for concurrent use.
type Cache struct {
	mu       sync.Mutex
	sessions tls.ClientSessionCache
	renewAt  time.Time
}

// Get returns the session for a server, if there is one.
func (c *Cache) Get(server string) (*tls.ClientSessionState, bool) { return c.current().Get(server) }

// Put stores the session for a server. nil removes it.
func (c *Cache) Put(server string, session *tls.ClientSessionState) { c.current().Put(server, session) }

func (c *Cache) current() tls.ClientSessionCache {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.After(c.renewAt) {
		c.sessions = tls.NewLRUClientSessionCache(maxServers)
		c.renewAt = now.Add(MaxAge)
	}
	return c.sessions
}
