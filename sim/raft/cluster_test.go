package raft

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
	"github.com/orrery-scheduler/orrery/sim/disk"
)

// cluster is a minimal world for servers: one clock, one queue, a network, and a disk per server. It passes the
// nodes' deliveries and events to its owner.
type cluster struct {
	*worldtest.Net
	t       worldtest.T
	seed    uint64
	servers []*server

	buggify func(what string) bool
	deliver func(s *server, actor string, msg any)
	noted   func(s *server, e Event)
	probes  map[string]int
}

// server is one machine.
type server struct {
	worldtest.Agent
	c     *cluster
	index int
	name  string
	cfg   Config
	disk  *disk.Disk
	node  *Node
}

// newCluster returns a cluster of n servers that are down. tune may change their Config.
func newCluster(
	t worldtest.T, seed uint64, n int, weather netsim.Config, drive disk.Config, tune func(*Config),
) *cluster {
	c := &cluster{
		t: t, seed: seed, Net: worldtest.NewNet(seed, weather),
		buggify: func(string) bool { return false },
		deliver: func(*server, string, any) {},
		noted:   func(*server, Event) {},
		probes:  make(map[string]int),
	}
	var names []string
	for i := range n {
		names = append(names, fmt.Sprintf("s%d", i+1))
	}
	for i, name := range names {
		s := &server{c: c, index: i, name: name, cfg: DefaultConfig()}
		s.cfg.Self = name
		s.cfg.Servers = names
		tune(&s.cfg)
		s.disk = disk.New(c, netsim.Stream(seed, "disk/"+name), drive)
		c.servers = append(c.servers, s)
	}
	c.Receive = func(to, from string, frame []byte) {
		for _, s := range c.servers {
			if s.name == to {
				s.Guard(s.Life, func() { s.node.Receive(from, frame) })
			}
		}
	}
	return c
}

// until advances the clock until cond is true, for at most d, and reports whether it is.
func (c *cluster) until(d time.Duration, cond func() bool) bool {
	for limit := c.Now + d; !cond(); {
		if !c.Step(limit) {
			c.Now = limit
			return cond()
		}
	}
	return true
}

func (c *cluster) start() {
	for _, s := range c.servers {
		s.start()
	}
}

// leader returns the leader with the highest term, or nil.
func (c *cluster) leader() *server {
	var best *server
	var highest uint64
	for _, s := range c.servers {
		if s.Life == 0 {
			continue
		}
		if term, ok := s.node.Leading(); ok && term > highest {
			best, highest = s, term
		}
	}
	return best
}

func (c *cluster) mustLeader() *server {
	c.t.Helper()
	if !c.until(10*time.Second, func() bool { return c.leader() != nil }) {
		c.t.Fatalf("seed %d: no leader after 10 s", c.seed)
	}
	return c.leader()
}

func (s *server) start() {
	s.Begin()
	s.c.Up(s.name)
	stream := netsim.Stream(s.c.seed, fmt.Sprintf("raft/%s/%d", s.name, s.Life))
	s.node = New(host{s, s.Life}, stream, s.cfg, s.disk.Records("raft/"))
	s.node.Start()
}

func (s *server) crash() {
	s.c.Down(s.name)
	s.End()
	s.node = nil
}

func (s *server) powerLoss() {
	s.crash()
	s.disk.PowerLoss()
}

// host is the world of one life of a server.
type host struct {
	s    *server
	life int
}

func (h host) Now() time.Duration { return h.s.c.Now }

func (h host) After(d time.Duration, f func()) func() {
	return h.s.c.After(d, func() { h.s.Guard(h.life, f) })
}

func (h host) Send(to string, frame []byte, bulk bool) {
	h.s.c.Transmit(netsim.Frame{From: h.s.name, To: to, Bulk: bulk, Bytes: frame})
}

func (h host) Deliver(actor string, msg any) { h.s.c.deliver(h.s, actor, msg) }

func (h host) Write(records []disk.Record, done func(err string)) {
	h.s.disk.Write(records, func(err string) { h.s.Guard(h.life, func() { done(err) }) })
}

func (h host) Records() []disk.Record { return h.s.disk.Records("raft/") }

func (h host) Note(e Event) { h.s.c.noted(h.s, e) }

func (h host) Probe(name string) { h.s.c.probes[name]++ }

func (h host) Chance(what string) bool { return h.s.c.buggify(what) }
