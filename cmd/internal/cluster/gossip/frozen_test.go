package gossip_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// frozen is the network of a member that can be suspended: its machine still accepts connections, and
// nobody answers on them.
type frozen struct {
	network.Network
	yes atomic.Bool
}

func (f *frozen) Dial(ctx context.Context, address string) (net.Conn, error) {
	if f.yes.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return f.Network.Dial(ctx, address)
}

func (f *frozen) Listen(ctx context.Context, address string) (net.Listener, error) {
	l, err := f.Network.Listen(ctx, address)
	return frozenListener{l, f}, err
}

func (f *frozen) ListenPacket(ctx context.Context, address string) (net.PacketConn, error) {
	p, err := f.Network.ListenPacket(ctx, address)
	return frozenPackets{p, f}, err
}

type frozenListener struct {
	net.Listener
	of *frozen
}

func (l frozenListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil || !l.of.yes.Load() {
			return conn, err
		}
		go io.Copy(io.Discard, conn) // as the kernel takes what is sent
	}
}

type frozenPackets struct {
	net.PacketConn
	of *frozen
}

func (p frozenPackets) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		if n, from, err := p.PacketConn.ReadFrom(b); err != nil || !p.of.yes.Load() {
			return n, from, err
		}
	}
}

func (p frozenPackets) WriteTo(b []byte, to net.Addr) (int, error) {
	if p.of.yes.Load() {
		return len(b), nil
	}
	return p.PacketConn.WriteTo(b, to)
}

// The members that answer confirm a name. A suspended member delays nothing, even if it is asked first.
func TestReturnWhileAnotherIsFrozen(t *testing.T) {
	t.Parallel()
	for _, healthy := range []int{1, 3} {
		t.Run(fmt.Sprint(healthy, " others"), func(t *testing.T) {
			apart(t, func(t *world) {
				ice := &frozen{Network: t.net}
				f := t.start("f", 1, func(c *gossip.Config) { c.Network = ice })
				others := []*member{f}
				for i := range healthy {
					others = append(others, t.start(fmt.Sprint("h", i), 1, joining(f)))
				}
				m := t.start("m", 1, joining(others...))
				for _, o := range others {
					o.sees("m", 1, placement.MemberAlive)
					m.sees(o.Self().Name, 1, placement.MemberAlive)
				}
				if err := m.Close(); err != nil {
					t.Fatal(err)
				}
				ice.yes.Store(true)
				began := time.Now()
				m = t.start("m", 2, func(c *gossip.Config) {
					joining(others...)(c)
					c.Bind = m.address()
				})
				within, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if err := m.AwaitName(within); err != nil {
					t.Error(err)
				}
				for _, o := range others[1:] {
					o.sees("m", 2, placement.MemberAlive)
				}
				if took := time.Since(began); took > 2*time.Second {
					t.Errorf("it took %v", took)
				}
				ice.yes.Store(false)
				f.sees("m", 2, placement.MemberAlive)
			})
		})
	}
}
