// Package worldtest is a minimal world for tests of simulated components: a clock, a network, and agents that pause
// and crash.
package worldtest

import (
	"cmp"
	"container/heap"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
)

// Clock is a virtual clock. When a test advances it, it jumps from timer to timer. The zero value is a clock at 0.
type Clock struct {
	Now    time.Duration
	timers timers
	seq    int
}

type timer struct {
	at  time.Duration
	seq int
	f   func() // nil if stopped
}

// After calls f after d, unless stop is called first. Timers that are due at the same time fire in
// the order in which they were set.
func (c *Clock) After(d time.Duration, f func()) (stop func()) {
	c.seq++
	t := &timer{c.Now + max(d, 0), c.seq, f}
	heap.Push(&c.timers, t)
	return func() { t.f = nil }
}

// Step fires the next timer. It returns false if none is due up to limit.
func (c *Clock) Step(limit time.Duration) bool {
	for len(c.timers) > 0 && c.timers[0].at <= limit {
		if t := heap.Pop(&c.timers).(*timer); t.f != nil {
			c.Now = t.at
			t.f()
			return true
		}
	}
	return false
}

// Pass advances the clock by d.
func (c *Clock) Pass(d time.Duration) {
	limit := c.Now + d
	for c.Step(limit) {
	}
	c.Now = limit
}

// Waiting returns the number of timers that have neither fired nor been stopped.
func (c *Clock) Waiting() (n int) {
	for _, t := range c.timers {
		if t.f != nil {
			n++
		}
	}
	return n
}

type timers []*timer

func (q timers) Len() int { return len(q) }
func (q timers) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(q[i].at, q[j].at), cmp.Compare(q[i].seq, q[j].seq)) < 0
}
func (q timers) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *timers) Push(t any)   { *q = append(*q, t.(*timer)) }
func (q *timers) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

// Net is a network on a clock.
type Net struct {
	Clock
	*netsim.Net
	Receive func(to, from string, frame []byte) // gets each intact frame that arrives
	Frames  uint64                              // sent so far

	chance  *rand.Rand
	arrived []netsim.Delivery
}

// NewNet returns a network whose randomness depends only on seed.
func NewNet(seed uint64, c netsim.Config) *Net {
	return &Net{Net: netsim.New(c), chance: netsim.Stream(seed, "network")}
}

// Transmit seals the bytes of a frame and sends it.
func (n *Net) Transmit(f netsim.Frame) {
	n.Frames++
	f.ID, f.Bytes = n.Frames, netsim.Seal(append(make([]byte, 0, len(f.Bytes)+4), f.Bytes...))
	var v netsim.Verdict
	n.arrived, v = n.Send(n.arrived[:0], n.Now, n.chance, f)
	if v == netsim.Sent {
		n.File(n.arrived)
	}
}

// File schedules deliveries for when they are due.
func (n *Net) File(deliveries []netsim.Delivery) {
	for _, d := range deliveries {
		n.After(d.At-n.Now, func() {
			again, verdict := n.Arrives(nil, n.Now, d)
			n.File(again)
			if frame, err := netsim.Unseal(d.Frame.Bytes); verdict == netsim.Delivered && err == nil {
				n.Receive(d.Frame.To, d.Frame.From, frame)
			}
		})
	}
}

// EndFault ends a fault.
func (n *Net) EndFault(name string) { n.File(n.Net.EndFault(nil, n.Now, name)) }

// Agent is a process that can pause, crash and restart.
type Agent struct {
	Life   int // from 1; 0 while it is down
	Lives  int // number of lives so far
	Paused bool
	held   []func()
}

// Begin starts the next life.
func (a *Agent) Begin() {
	a.Lives++
	a.Life = a.Lives
}

// End ends the current life and drops its pending calls.
func (a *Agent) End() {
	a.Life = 0
	a.Paused = false
	a.held = nil
}

// Guard calls f during the given life only: now, or after the current pause.
func (a *Agent) Guard(life int, f func()) {
	switch {
	case a.Life != life || life == 0:
	case a.Paused:
		a.held = append(a.held, func() { a.Guard(life, f) })
	default:
		f()
	}
}

// Resume ends a pause.
func (a *Agent) Resume() {
	held := a.held
	a.Paused = false
	a.held = nil
	for _, f := range held {
		f()
	}
}

// T is what *testing.T, *testing.B and *rapid.T have in common.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// SameSeed fails unless run returns the same result for the same seed, and a different one for another seed.
func SameSeed[R any](t T, run func(seed uint64) R) {
	t.Helper()
	first := fmt.Sprint(run(1))
	if fmt.Sprint(run(1)) != first {
		t.Fatalf("the same seed gave different runs")
	}
	if fmt.Sprint(run(2)) == first {
		t.Fatalf("different seeds gave the same run")
	}
}

// Outcomes counts the results of run under 400 seeds.
func Outcomes(run func(seed uint64) string) map[string]int {
	seen := map[string]int{}
	for seed := range uint64(400) {
		seen[run(seed)]++
	}
	return seen
}

// WantOutcomes fails unless exactly the wanted outcomes were seen.
func WantOutcomes(t T, seen map[string]int, want ...string) {
	t.Helper()
	slices.Sort(want)
	if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, want) {
		t.Fatalf("seen\n %s\nwant\n %s", strings.Join(got, "\n "), strings.Join(want, "\n "))
	}
}

// Disk latencies for [SyncsTake], where one sync in four is slow.
var (
	Quick = netsim.Range{Lo: time.Millisecond, Hi: 2 * time.Millisecond}
	Slow  = netsim.Range{Lo: 20 * time.Millisecond, Hi: 50 * time.Millisecond}
)

// SyncsTake checks the latency of syncs, each started by write: a quarter must take as long as
// Slow, the others as long as Quick.
func SyncsTake(t T, c *Clock, write func()) {
	t.Helper()
	slow := 0
	const syncs = 2_000
	for range syncs {
		began := c.Now
		write()
		c.Step(1 << 62)
		switch took := c.Now - began; {
		case took >= Slow.Lo && took <= Slow.Hi:
			slow++
		case took < Quick.Lo || took > Quick.Hi:
			t.Fatalf("a sync took %v", took)
		}
	}
	if slow < syncs/5 || slow > syncs*3/10 {
		t.Fatalf("%d of %d syncs were slow, want a quarter", slow, syncs)
	}
}
