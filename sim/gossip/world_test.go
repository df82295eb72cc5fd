package gossip

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
)

const ms = time.Millisecond

// world is a minimal world for nodes: one clock, one queue, one network.
type world struct {
	*worldtest.Net
	t       worldtest.T
	seed    uint64
	members []*member
	named   map[string]*member
	largest int // packet
	bytes   int
	tune    func(*Config)
	log     []string // the Rosters' notifications, if enabled
	keep    bool
}

// member is one machine.
type member struct {
	worldtest.Agent
	w      *world
	name   string
	node   *Node
	roster map[string]actors.Member // the latest notification about each member, in this life
	failed map[string]int           // how often each member was reported failed, in this life
	tags   map[string]string
	left   bool
}

// newWorld returns a world of n members that are down.
func newWorld(t worldtest.T, seed uint64, n int) *world {
	w := &world{
		t: t, seed: seed, Net: worldtest.NewNet(seed, netsim.LAN()),
		named: map[string]*member{}, tune: func(*Config) {},
	}
	w.Receive = func(to, from string, packet []byte) {
		m := w.named[to]
		m.Guard(m.Life, func() { m.node.Receive(from, packet) })
	}
	for i := range n {
		m := &member{w: w, name: fmt.Sprintf("m%d", i+1), tags: map[string]string{"rack": fmt.Sprintf("r%d", i%3)}}
		w.members = append(w.members, m)
		w.named[m.name] = m
	}
	return w
}

// startWorld returns a world in which all members run and know each other.
func startWorld(t worldtest.T, seed uint64, n int) *world {
	t.Helper()
	w := newWorld(t, seed, n)
	w.start()
	w.mustAgree(time.Minute)
	return w
}

func (w *world) names() []string {
	var names []string
	for _, m := range w.members {
		names = append(names, m.name)
	}
	return names
}

func (w *world) start() {
	for _, m := range w.members {
		m.start()
	}
}

// until advances the clock until cond is true, for at most d, and returns how long that took. It checks cond often
// where that is cheap.
func (w *world) until(d time.Duration, cond func() bool) (time.Duration, bool) {
	began, pause := w.Now, time.Duration(len(w.members))*5*ms
	for !cond() {
		if w.Now-began >= d {
			return d, false
		}
		w.Pass(pause)
	}
	return w.Now - began, true
}

// mustAgree fails the test unless every running member soon has the correct view.
func (w *world) mustAgree(within time.Duration) time.Duration {
	w.t.Helper()
	took, ok := w.until(within, func() bool { return w.wrong() == "" })
	if !ok {
		w.t.Fatalf("seed %d: %v later, %s", w.seed, within, w.wrong())
	}
	return took
}

// wrong describes a member whose view or latest notification is wrong, or returns "".
func (w *world) wrong() string {
	for _, m := range w.members {
		if m.Life == 0 || m.left {
			continue
		}
		for _, other := range w.members {
			if what := m.wrongOf(other); what != "" {
				return m.name + " takes " + other.name + " for " + what
			}
		}
	}
	return ""
}

func (m *member) wrongOf(other *member) string {
	got, ok := m.roster[other.name]
	switch known := m.node.peers[other.name]; {
	case known == nil && !ok && (other.Life == 0 || other.left): // it was gone before any member knew it
		return ""
	case !ok || known == nil:
		return "unheard of"
	case got.Status != known.Status || got.Incarnation != known.Incarnation || !maps.Equal(got.Tags, known.Tags):
		return fmt.Sprintf("%v and reported %v", known.Member, got)
	case other.left && got.Status != placement.MemberLeft && got.Status != placement.MemberFailed,
		!other.left && other.Life == 0 && got.Status != placement.MemberFailed && got.Status != placement.MemberLeft,
		!other.left && other.Life > 0 && got.Status != placement.MemberAlive:
		return fmt.Sprintf("%v", got)
	case other.Life > 0 && !other.left &&
		(got.Incarnation != uint64(other.Lives) || !maps.Equal(got.Tags, other.tags) || !got.Server):
		return fmt.Sprintf("another: %v", got)
	}
	return ""
}

func (m *member) start() {
	m.Begin()
	m.left = false
	m.roster = map[string]actors.Member{}
	m.failed = map[string]int{}
	m.w.Up(m.name)
	config := Config{
		Self: m.name, Incarnation: uint64(m.Lives), Server: true, Tags: m.tags, Join: m.w.names(),
	}
	m.w.tune(&config)
	m.node = New(host{m, m.Life}, netsim.Stream(m.w.seed, fmt.Sprintf("gossip/%s/%d", m.name, m.Life)), config)
	m.node.Start()
}

func (m *member) crash() {
	m.w.Down(m.name)
	m.End()
}

func (m *member) leave() {
	m.node.Leave()
	m.left = true
}

// host is the world of one life of a member.
type host struct {
	m    *member
	life int
}

func (h host) Now() time.Duration { return h.m.w.Now }

func (h host) After(d time.Duration, f func()) func() {
	return h.m.w.After(d, func() { h.m.Guard(h.life, f) })
}

func (h host) Send(to string, packet []byte) {
	w := h.m.w
	w.largest = max(w.largest, len(packet))
	w.bytes += len(packet)
	w.Transmit(netsim.Frame{From: h.m.name, To: to, Packet: true, Bytes: packet})
}

func (h host) Changed(c actors.Member) {
	if h.m.w.keep {
		h.m.w.log = append(h.m.w.log, fmt.Sprintf("%v %s: %v", h.m.w.Now, h.m.name, c))
	}
	if c.Status == placement.MemberFailed {
		h.m.failed[c.Name]++
	}
	h.m.roster[c.Name] = c
}

// calls lists which members consider which others failed: "m1:m3 m2:m3".
func (w *world) calls() string {
	var b []string
	for _, m := range w.members {
		if m.Life == 0 {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(m.roster)) {
			if m.roster[name].Status == placement.MemberFailed {
				b = append(b, m.name+":"+name)
			}
		}
	}
	return strings.Join(b, " ")
}
