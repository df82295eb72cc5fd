//go:build !wasip1

package network

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"syscall"
)

// System returns the TCP and UDP sockets of the operating system.
func System() Network { return system{} }

type system struct{}

func (system) Listen(ctx context.Context, address string) (net.Listener, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, explain("TCP", address, err)
	}
	return l, nil
}

func (system) Dial(ctx context.Context, address string) (net.Conn, error) {
	var d net.Dialer
	if allow, ok := ctx.Value(checkKey{}).(func(netip.AddrPort) error); ok {
		d.Control = func(_, resolved string, _ syscall.RawConn) error {
			to, err := netip.ParseAddrPort(resolved)
			return cmp.Or(err, allow(to))
		}
	}
	return d.DialContext(ctx, "tcp", address)
}

func (system) ListenPacket(ctx context.Context, address string) (net.PacketConn, error) {
	p, err := new(net.ListenConfig).ListenPacket(ctx, "udp", address)
	if err != nil {
		return nil, explain("UDP", address, err)
	}
	return p, nil
}
