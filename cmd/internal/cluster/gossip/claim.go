package gossip

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// claim tracks whether the other members accept this member's name, as only they decide that.
// They do not accept it at first, nor for some seconds after a restart at another address,
// until the old one is considered failed; and never if another member had the name first. Until
// then, the others ignore this member's news without telling it.
//
// It is memberlist's delegate for all messages that a member is alive.
type claim struct {
	name string
	home []byte // ip and port of this member
	woke func()

	mu        sync.Mutex
	mine      chan struct{}  // closed while the name is accepted: other members confirmed it when asked
	since     time.Time      // when it was first reported elsewhere; zero: it is not
	answers   time.Time      // since when the member there has always answered; zero: it does not
	by        netip.AddrPort // there
	life      uint64         // its incarnation
	elsewhere bool           // reported since the last question
	here      bool           // likewise
	gaveUp    bool           // for good, whatever is reported later: other reports may originate from this member
}

func (c *claim) own(name string, home netip.AddrPort, woke func()) {
	c.name, c.home, c.woke = name, addressBytes(home), woke
	c.mine = make(chan struct{})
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
	if bytes.Equal(addressBytes(at), c.home) {
		c.here = true
		return nil
	}
	c.elsewhere = true
	c.by, c.life = at, incarnationOf(m.Meta)
	if c.since.IsZero() {
		c.since = time.Now()
		c.woke()
	}
	return nil
}

// other returns the address of another member with this name, if there is one.
func (c *claim) other() (at netip.AddrPort, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.by, !c.since.IsZero()
}

// confirmed reports whether the name is accepted. The lock must be held.
func (c *claim) confirmed() bool {
	select {
	case <-c.mine:
		return true
	default:
		return false
	}
}

// open reports whether to ask the others.
func (c *claim) open() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.confirmed() || !c.since.IsZero()
}

// lost returns an error while another member has the name instead of this one.
func (c *claim) lost() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.gaveUp && (c.confirmed() || c.since.IsZero()) {
		return nil
	}
	return c.taken()
}

func (c *claim) taken() error {
	return fmt.Errorf("another member at %s has the name %q: names are unique in a cluster: "+
		"give this member another node-name, or stop the other one", c.by, c.name)
}

// wait waits until the name is accepted, or returns why it is not.
func (c *claim) wait(ctx context.Context) error {
	c.mu.Lock()
	mine := c.mine
	c.mu.Unlock()
	select {
	case <-mine:
		return nil
	default:
	}
	select {
	case <-mine:
		return nil
	case <-ctx.Done():
		return cmp.Or(c.lost(), fmt.Errorf("no other member has confirmed the name %q yet", c.name))
	}
}

// ask calls f, which asks one member, and returns where that member knows the name. It returns
// nothing for a name that it considers failed or suspect.
func (c *claim) ask(f func()) (elsewhere, here bool) {
	c.mu.Lock()
	c.elsewhere, c.here = false, false
	c.mu.Unlock()
	f()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.elsewhere && !c.here, c.here
}

// votes are the results of one round of questions.
type votes struct {
	elsewhere, here int  // members that know the name there, or here
	answers         bool // a member with the name answers elsewhere
}

// settle evaluates a round. The name belongs to this member if more members know it here, or
// as many and it was here first. Otherwise it gives up for good: soon if the other member
// answers, or after limit if not, as that may be its own previous life that is not considered
// failed yet.
func (c *claim) settle(v votes, incarnation uint64, limit time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !v.answers {
		c.answers = time.Time{}
	} else if c.answers.IsZero() {
		c.answers = time.Now()
	}
	tie := v.here == v.elsewhere && (v.here > 0 || v.answers)
	old := !c.since.IsZero() && time.Since(c.since) > limit
	switch {
	case c.gaveUp:
		return nil
	case v.here > v.elsewhere, tie && c.first(incarnation):
		if !c.confirmed() {
			close(c.mine)
		}
		c.since, c.answers = time.Time{}, time.Time{}
		return nil
	case v.elsewhere == 0 && !v.answers:
		if old {
			c.since = time.Time{} // nobody has said so for long
		}
		return nil
	}
	if c.confirmed() {
		c.mine = make(chan struct{})
	}
	if old || v.answers && time.Since(c.answers) > min(limit, farewell) {
		c.gaveUp = true
		return c.taken()
	}
	return nil
}

// farewell is how long two members may share a name: a member that moves may still be shutting
// down at its old address.
const farewell = 10 * time.Second

// first reports whether this member was there before the other one.
func (c *claim) first(incarnation uint64) bool {
	return cmp.Or(cmp.Compare(incarnation, c.life), bytes.Compare(c.home, addressBytes(c.by))) < 0
}

// An exchange with a member that is suspended lasts until its time-out, and there is only one exchange at a
// time. So those that answer a ping come first.

// answering returns members' addresses in the order in which they answer a ping. In between are those where
// nobody listens, and at the end those that accept connections but do not answer, both with false.
func (g *Gossip) answering(addresses []string) iter.Seq2[string, bool] {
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
			go func() { results <- result{address, g.answers(address)} }()
		}
		for range addresses {
			if r := <-results; !yield(r.address, r.answers) {
				return
			}
		}
	}
}

// answers reports whether the member at an address answers a ping. It returns early if nobody listens there.
func (g *Gossip) answers(address string) bool {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return false
	}
	ping := make(chan bool, 1)
	go func() { ping <- g.ping("", to) }()
	patience := profiles[g.cfg.Profile].memberlist().ProbeTimeout
	select {
	case answers := <-ping:
		return answers
	case <-time.After(patience / 25): // usually nobody is there
	}
	if !g.listens(address, patience) {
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
	_ = memberlist.AddLabelHeaderToStream(conn, label) // or the member reports a stranger
	_ = conn.Close()
	return true
}

// ping reports whether the member at an address answers and has the name; "" is any name.
func (g *Gossip) ping(name string, at netip.AddrPort) bool {
	_, err := g.serf.Memberlist().Ping(name, net.UDPAddrFromAddrPort(at))
	return err == nil
}
