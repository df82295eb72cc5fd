package gossip

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// ErrSameIncarnation is passed to [Config.Failed] if the member that has the name also has this incarnation, as when
// both started within one second. If this one took the name over later, nobody could tell their attempts apart.
var ErrSameIncarnation = errors.New("two members started with the same name and incarnation")

// claim tracks whether the other members accept this member's name. The name is not accepted at
// first, nor after a restart at another address until the old address is considered failed. It is
// never accepted if another member had it first. Until it is accepted, the others silently ignore
// this member's updates.
//
// It is memberlist's delegate for alive messages.
type claim struct {
	name       string
	addr       []byte // ip and port of this member
	onConflict func()

	mu               sync.Mutex
	accepted         chan struct{}  // closed while other members confirm the name
	disputedSince    time.Time      // when the name was first reported at another address; zero: it is not
	rivalAliveSince  time.Time      // since when that address has answered every ping; zero: it does not
	rival            netip.AddrPort // that address
	rivalIncarnation uint64         // the incarnation reported there
	elsewhere        bool           // reported at another address since the last query
	here             bool           // reported at this address since the last query
	gaveUp           bool           // final, as later reports may originate from this member
}

func (c *claim) init(name string, addr netip.AddrPort, onConflict func()) {
	c.addr = addressBytes(addr)
	c.name = name
	c.onConflict = onConflict
	c.accepted = make(chan struct{})
}

func addressBytes(a netip.AddrPort) []byte {
	return append(a.Addr().Unmap().AsSlice(), byte(a.Port()>>8), byte(a.Port()))
}

// NotifyAlive handles reports about any member. It is called with memberlist's lock held.
func (c *claim) NotifyAlive(m *memberlist.Node) error {
	if m.Name != c.name {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	ip, _ := netip.AddrFromSlice(m.Addr)
	at := netip.AddrPortFrom(ip.Unmap(), m.Port)
	if bytes.Equal(addressBytes(at), c.addr) {
		c.here = true
		return nil
	}
	c.elsewhere = true
	c.rival, c.rivalIncarnation = at, incarnationOf(m.Meta)
	if c.disputedSince.IsZero() {
		c.disputedSince = time.Now()
		c.onConflict()
	}
	return nil
}

// other returns the address of another member with this name, if there is one.
func (c *claim) other() (at netip.AddrPort, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rival, !c.disputedSince.IsZero()
}

// confirmed reports whether the name is accepted. The lock must be held.
func (c *claim) confirmed() bool {
	select {
	case <-c.accepted:
		return true
	default:
		return false
	}
}

// unsettled reports whether the name is unconfirmed or disputed.
func (c *claim) unsettled() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.confirmed() || !c.disputedSince.IsZero()
}

// lostError returns an error while another member has the name instead of this one.
func (c *claim) lostError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.gaveUp && (c.confirmed() || c.disputedSince.IsZero()) {
		return nil
	}
	return c.takenError()
}

func (c *claim) takenError() error {
	return fmt.Errorf("another member at %s has the name %q: names must be unique: "+
		"give this member another node-name, or stop the other one", c.rival, c.name)
}

// wait waits until the name is accepted, or returns why it is not.
func (c *claim) wait(ctx context.Context) error {
	c.mu.Lock()
	accepted := c.accepted
	c.mu.Unlock()
	select {
	case <-accepted:
		return nil
	default:
	}
	select {
	case <-accepted:
		return nil
	case <-ctx.Done():
		return cmp.Or(c.lostError(), fmt.Errorf("no other member has confirmed the name %q yet", c.name))
	}
}

// ask calls f, which queries one member, and returns at which address that member knows the name.
// Both results are false if it considers the name failed or suspect.
func (c *claim) ask(f func()) (elsewhere, here bool) {
	c.mu.Lock()
	c.elsewhere = false
	c.here = false
	c.mu.Unlock()
	f()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.elsewhere && !c.here, c.here
}

// votes are the results of one round of queries.
type votes struct {
	elsewhere, here int  // members that know the name at another address, or at this one
	answers         bool // a member with the name answers elsewhere
}

// settle evaluates a round. This member owns the name if more members know it here than elsewhere,
// or on a tie if it is older. Otherwise it gives up permanently. If the other address answers, it
// gives up soon. If not, it waits for limit, since that address may belong to its own previous
// incarnation, which is not yet considered failed. With the same incarnation it gives up at once.
func (c *claim) settle(v votes, incarnation uint64, limit time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !v.answers {
		c.rivalAliveSince = time.Time{}
	} else if c.rivalAliveSince.IsZero() {
		c.rivalAliveSince = time.Now()
	}
	tie := v.here == v.elsewhere && (v.here > 0 || v.answers)
	old := !c.disputedSince.IsZero() && time.Since(c.disputedSince) > limit
	switch {
	case c.gaveUp:
		return nil
	case v.here > v.elsewhere, tie && c.isOlder(incarnation):
		if !c.confirmed() {
			close(c.accepted)
		}
		c.disputedSince = time.Time{}
		c.rivalAliveSince = time.Time{}
		return nil
	case v.elsewhere == 0 && !v.answers:
		if old {
			c.disputedSince = time.Time{} // the dispute has expired
		}
		return nil
	}
	if c.confirmed() {
		c.accepted = make(chan struct{})
	}
	if incarnation == c.rivalIncarnation {
		c.gaveUp = true
		return fmt.Errorf("%w: %w", ErrSameIncarnation, c.takenError())
	}
	if old || (v.answers && time.Since(c.rivalAliveSince) > min(limit, shutdownGrace)) {
		c.gaveUp = true
		return c.takenError()
	}
	return nil
}

// shutdownGrace is how long two members may share a name: a member that moves may still be shutting
// down at its old address.
const shutdownGrace = 10 * time.Second

// isOlder reports whether this member was there before the other one.
func (c *claim) isOlder(incarnation uint64) bool {
	return cmp.Or(cmp.Compare(incarnation, c.rivalIncarnation), bytes.Compare(c.addr, addressBytes(c.rival))) < 0
}

// An exchange with a suspended member blocks until it times out, and exchanges run one at a time.
// So members that answer a ping are tried first.

// pingAll yields addresses as their pings complete: with true if they answer, and with false if
// they refuse connections or, last, accept them but stay silent.
func (g *Gossip) pingAll(addresses []string) iter.Seq2[string, bool] {
	return func(yield func(address string, answers bool) bool) {
		if len(addresses) == 1 { // there is no order
			yield(addresses[0], true)
			return
		}
		type result struct {
			address string
			answers bool
		}
		results := make(chan result, len(addresses))
		for _, address := range addresses {
			go func() { results <- result{address, g.responds(address)} }()
		}
		for range addresses {
			if r := <-results; !yield(r.address, r.answers) {
				return
			}
		}
	}
}

// responds reports whether the member at an address answers a ping. It returns early if the port is closed.
func (g *Gossip) responds(address string) bool {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return false
	}
	ping := make(chan bool, 1)
	go func() { ping <- g.ping("", to) }()
	timeout := profiles[g.cfg.Profile].memberlist().ProbeTimeout
	select {
	case answers := <-ping:
		return answers
	case <-time.After(timeout / 25): // usually the port is closed
	}
	if !g.listens(address, timeout) {
		return false
	}
	return <-ping
}

// listens reports whether a connection to an address is possible.
func (g *Gossip) listens(address string, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(g.ctx, within)
	defer cancel()
	conn, err := g.cfg.Network.Dial(ctx, address)
	if err != nil {
		return false
	}
	_ = conn.SetDeadline(time.Now().Add(within))
	_ = memberlist.AddLabelHeaderToStream(conn, label) // or the member logs a warning
	_ = conn.Close()
	return true
}

// ping reports whether the member at an address answers and has the name; "" is any name.
func (g *Gossip) ping(name string, at netip.AddrPort) bool {
	_, err := g.serf.Memberlist().Ping(name, net.UDPAddrFromAddrPort(at))
	return err == nil
}
