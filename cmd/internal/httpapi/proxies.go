package httpapi

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

// SetTrustedProxies replaces the networks whose X-Forwarded-For is believed.
func (a *Authenticator) SetTrustedProxies(networks []netip.Prefix) { a.proxies.Store(&networks) }

type fromKey struct{}

// resolveClient returns the request with the client's address as its RemoteAddr: the last one in X-Forwarded-For that
// a trusted proxy added. What an untrusted peer claims only appears in the audit log.
func (a *Authenticator) resolveClient(r *http.Request) *http.Request {
	header := strings.Join(r.Header.Values("X-Forwarded-For"), ",")
	peer, err := netip.ParseAddr(auth.HostOf(r.RemoteAddr))
	if header == "" || err != nil {
		return r
	}
	client, claim := peer, ""
	for _, hop := range slices.Backward(strings.Split(header, ",")) {
		next, err := netip.ParseAddr(auth.HostOf(strings.TrimSpace(hop)))
		if err != nil {
			break
		}
		if !slices.ContainsFunc(*a.proxies.Load(), func(p netip.Prefix) bool {
			return p.Contains(client.Unmap().WithZone(""))
		}) {
			claim = ", which claims " + next.WithZone("").String()
			break
		}
		client = next.WithZone("")
	}
	from := client.String()
	if client != peer {
		from += " via " + peer.String()
	}
	r = r.WithContext(context.WithValue(r.Context(), fromKey{}, from+claim))
	if client != peer {
		r.RemoteAddr = netip.AddrPortFrom(client, 0).String()
	}
	return r
}

// proxiedFrom describes the client and the proxy of a request for the audit log, or returns "" if it names no proxy.
func (c *call) proxiedFrom() string {
	from, _ := c.r.Context().Value(fromKey{}).(string)
	return from
}
