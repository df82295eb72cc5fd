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
func (g *Gate) SetTrustedProxies(networks []netip.Prefix) { g.proxies.Store(&networks) }

type fromKey struct{}

// resolveClient returns the request with the client's address as its RemoteAddr: the last one in X-Forwarded-For that
// a trusted proxy added. What an untrusted peer claims only appears in the audit log.
func (g *Gate) resolveClient(r *http.Request) *http.Request {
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
		if !slices.ContainsFunc(*g.proxies.Load(), func(p netip.Prefix) bool { return p.Contains(client.Unmap().WithZone("")) }) {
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

// The headers in which a proxy, such as oauth2-proxy or Authelia, names the person that it has authenticated. They
// only count with a token of the role proxy. An address would prove nothing: jobs call from it too.
const (
	headerUser   = "Remote-User"
	headerGroups = "Remote-Groups"
)

// behindProxy returns the person for whom a proxy calls. A request that names nobody is refused, or else a path that
// the proxy leaves open would have the rights of its token.
func (g *Gate) behindProxy(c *call, proxy caller) (caller, error) {
	users := c.r.Header.Values(headerUser)
	if len(users) != 1 || users[0] == "" {
		return caller{}, statusError(http.StatusUnauthorized, "token %q has the role proxy: expected one header %s with the person that the proxy has authenticated", proxy.Name, headerUser)
	}
	if err := g.sameSite(c.r); err != nil { // the proxy's own cookie accompanies the requests of any page
		return caller{}, err
	}
	var groups []string
	for group := range strings.SplitSeq(strings.Join(c.r.Header.Values(headerGroups), ","), ",") {
		if group = strings.TrimSpace(group); group != "" {
			groups = append(groups, group)
		}
	}
	if strings.Contains(users[0], "@") { // a user name must not pass for a group
		groups = append(groups, users[0])
	}
	c.w.Header().Set("Cache-Control", "private, no-cache") // all people share the token
	who, err := g.vouchedFor(c.r.Context(), users[0], groups)
	who.expires = proxy.expires
	return who, err
}
