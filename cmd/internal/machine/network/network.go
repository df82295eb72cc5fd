// Package network abstracts sockets. The agent listens and dials only through a [Network], so it also runs
// where sockets are not those of the operating system.
package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
)

// Network opens sockets. Addresses have the form "host:port". An empty host means all addresses of the
// machine, and port 0 any free port.
type Network interface {
	// Listen accepts connections. The error contains the address and advice.
	Listen(ctx context.Context, address string) (net.Listener, error)

	// Dial connects. It gives up when ctx ends.
	Dial(ctx context.Context, address string) (net.Conn, error)

	// ListenPacket opens a socket for packets.
	ListenPacket(ctx context.Context, address string) (net.PacketConn, error)
}

// explain adds advice to an error about an address that cannot be used.
func explain(protocol, address string, err error) error {
	hint := ""
	_, port, _ := net.SplitHostPort(address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		hint = fmt.Sprintf(
			"; another program uses it (see `ss -lnp 'sport = :%s'`): stop that program or configure another port",
			port,
		)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		hint = "; no interface of this machine has this address: configure one listed by `ip address`"
	case errors.Is(err, syscall.EACCES):
		hint = "; ports below 1024 need special privileges: configure a higher port"
	}
	return fmt.Errorf("listen for %s on %s: %w%s", protocol, address, err, hint)
}

type checkKey struct{}

// WithCheck returns a context in which [System] dials only the addresses that allow accepts. It asks once a name is
// resolved, so no answer of DNS can get around it.
func WithCheck(ctx context.Context, allow func(netip.AddrPort) error) context.Context {
	return context.WithValue(ctx, checkKey{}, allow)
}
