package socket

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/netsim/worldtest"
)

// world has some machines, a clock, and a network that the test controls.
type world struct {
	worldtest.Clock
	t      worldtest.T
	stacks map[string]*Stack
	hash   uint64 // of all that was sent
	sent   int
	// fate returns when the copies of a frame arrive. If it is nil, each arrives once, after a millisecond.
	fate func(from, to string, frame []byte) []time.Duration
}

func newWorld(t worldtest.T, names ...string) *world { return seededWorld(t, 1, names...) }

// connected returns a world of two stacks, and the two ends of a connection between them.
func connected(t worldtest.T) (w *world, a, b *Conn) {
	t.Helper()
	w = newWorld(t, "a", "b")
	a, b = w.pair("a", "b")
	return w, a, b
}

func seededWorld(t worldtest.T, seed uint64, names ...string) *world {
	w := &world{t: t, stacks: map[string]*Stack{}}
	for i, name := range names {
		w.stacks[name] = New(name, machine{w, name}, rand.New(rand.NewPCG(seed, uint64(i))))
	}
	return w
}

// settle runs until nothing is left to do, for an hour at most.
func (w *world) settle() {
	w.t.Helper()
	w.Pass(time.Hour)
	if n := w.Waiting(); n > 0 {
		w.t.Fatalf("%d events are left", n)
	}
}

type machine struct {
	w    *world
	name string
}

func (m machine) Now() time.Duration                     { return m.w.Now }
func (m machine) After(d time.Duration, f func()) func() { return m.w.After(d, f) }
func (m machine) Send(to string, frame []byte) {
	if len(frame) > frameMax {
		m.w.t.Fatalf("a frame of %d bytes", len(frame))
	}
	m.w.sent++
	h := fnv.New64a()
	fmt.Fprint(h, m.w.hash, m.w.Now, m.name, to)
	h.Write(frame)
	m.w.hash = h.Sum64()
	arrivals := []time.Duration{time.Millisecond}
	if m.w.fate != nil {
		arrivals = m.w.fate(m.name, to, frame)
	}
	for _, d := range arrivals {
		m.w.After(d, func() {
			if s := m.w.stacks[to]; s != nil {
				s.Receive(m.name, frame)
			}
		})
	}
}

// pair is a connection from a to port 80 of b.
func (w *world) pair(a, b string) (dialled, accepted *Conn) {
	w.t.Helper()
	l := w.listen(b, 80)
	dialled = w.stacks[a].Dial(Address{b, 80})
	w.Pass(5 * time.Millisecond)
	accepted, err := l.Accept()
	if err != nil || dialled.Connecting() {
		w.t.Fatalf("accepted %v, dialled %v", err, dialled.Err())
	}
	return dialled, accepted
}

func (w *world) listen(name string, port uint16) *Listener {
	w.t.Helper()
	if l := w.stacks[name].listeners[port]; l != nil {
		return l
	}
	l, err := w.stacks[name].Listen(port)
	if err != nil {
		w.t.Fatalf("listen: %v", err)
	}
	return l
}

func write(t testing.TB, c *Conn, text string) {
	t.Helper()
	if n, err := c.Write([]byte(text)); n != len(text) || err != nil {
		t.Fatalf("wrote %d of %d bytes: %v", n, len(text), err)
	}
}

func wantRead(t testing.TB, c *Conn, want string) {
	t.Helper()
	b := make([]byte, len(want)+1)
	n, err := c.Read(b)
	if string(b[:n]) != want {
		t.Fatalf("read %q, %v, want %q", b[:n], err, want)
	}
}

func wantError(t testing.TB, c *Conn, want error) {
	t.Helper()
	if n, err := c.Read(make([]byte, 1)); n != 0 || err != want {
		t.Fatalf("read %d bytes, %v, want %v", n, err, want)
	}
}

// lose loses the next n frames that match.
func (w *world) lose(n int, match func(from string, g segment) bool) {
	w.fate = func(from, _ string, frame []byte) []time.Duration {
		if g, ok := parseSegment(frame); ok && n > 0 && match(from, g) {
			n--
			return nil
		}
		return []time.Duration{time.Millisecond}
	}
}
