package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/tlssession"
)

// The leader sends every scope's notifications, and a scope has no rights on that machine. So the webhooks and receivers of
// a scope must not reach what trusts the machine itself: services on loopback, and a cloud's metadata, which is link-local.

// Exception is a local address that the webhooks and receivers of scopes may reach.
type Exception struct {
	network netip.Prefix
	port    uint16 // 0: any
}

// ParseExceptions reads addresses, with or without a port, and networks.
func ParseExceptions(texts []string) (all []Exception, _ error) {
	for _, text := range texts {
		var e Exception
		if to, err := netip.ParseAddrPort(text); err == nil {
			e = Exception{netip.PrefixFrom(to.Addr(), to.Addr().BitLen()), to.Port()}
		} else if address, err := netip.ParseAddr(text); err == nil {
			e.network = netip.PrefixFrom(address, address.BitLen())
		} else if e.network, err = netip.ParsePrefix(text); err != nil {
			return nil, fmt.Errorf("%q: expected an address such as 127.0.0.1:9093, or a network such as 127.0.0.0/8", text)
		}
		all = append(all, e)
	}
	return all, nil
}

// errLocal names no address, which may be secret.
var errLocal = errors.New("a scope may not notify a loopback or link-local address: an admin can list it in the servers' scope-notify-allow")

// checkAddress refuses a local address, unless it is an exception.
func (s *Sender) checkAddress(to netip.AddrPort) error {
	ip := to.Addr().Unmap().WithZone("")
	isLocal := ip.IsLoopback() || ip.IsLinkLocalUnicast() || ip.IsUnspecified() // the last one is dialed as loopback
	if isLocal && !slices.ContainsFunc(s.hooks.Load().ScopesMayReach, func(e Exception) bool {
		return e.network.Contains(ip) && (e.port == 0 || e.port == to.Port())
	}) {
		return errLocal
	}
	return nil
}

// httpClient has its own connections, so a confined one never takes a connection that another has opened.
type httpClient struct {
	client     *http.Client
	transport  *resend.Transport
	confinedBy func(netip.AddrPort) error // nil: it may reach any address
}

func newHTTPClient(cfg Config, confinedBy func(netip.AddrPort) error) httpClient {
	transport := resend.New(&http.Transport{
		Proxy: http.ProxyFromEnvironment,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return cfg.Network.Dial(ctx, address)
		},
		ForceAttemptHTTP2: true, MaxIdleConns: maxInFlight, MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute,
		MaxResponseHeaderBytes: 64 << 10,
		TLSClientConfig:        &tls.Config{ClientSessionCache: new(tlssession.Cache)},
	})
	c := httpClient{transport: transport, confinedBy: confinedBy}
	c.client = &http.Client{CheckRedirect: checkRedirect, Transport: loggingTransport{transport, cfg.Log}}
	return c
}

// do sends a request. Redirects stay on its host. A forward proxy is the admin's choice and may be local, but it resolves
// names itself, so then only an address in the URL can be checked.
func (c httpClient) do(r *http.Request) (*http.Response, error) {
	if c.confinedBy == nil {
		return c.client.Do(r)
	}
	if proxy, _ := http.ProxyFromEnvironment(r); proxy == nil {
		return c.client.Do(r.WithContext(network.WithCheck(r.Context(), c.confinedBy)))
	}
	if to, isAddress := addressIn(r.URL); isAddress && c.confinedBy(to) != nil {
		return nil, errLocal
	}
	return c.client.Do(r)
}

func addressIn(u *url.URL) (to netip.AddrPort, isAddress bool) {
	to, err := netip.ParseAddrPort(net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "0")))
	return to, err == nil
}

// clientFor returns the client for a receiver that a scope has chosen, or an admin.
func (s *Sender) clientFor(isOfScope bool) httpClient {
	if isOfScope {
		return s.confined
	}
	return s.client
}
