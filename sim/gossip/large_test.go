package gossip

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/netsim"
)

// TestLargeCluster_heavy starts 205 members together, stops some, partitions the rest and heals the partition.
func TestLargeCluster_heavy(t *testing.T) {
	heavytest.Only(t)
	w := newWorld(t, 1, 205)
	w.start()
	t.Logf("all know all after %v", w.mustAgree(40*time.Second))
	for _, m := range w.members[100:103] {
		m.crash()
	}
	t.Logf("three crashes are known to all after %v", w.mustAgree(40*time.Second))
	names := w.names()
	w.Partition("split", names[:100], names[100:])
	w.Pass(20 * time.Second)
	w.EndFault("split")
	t.Logf("a partition is healed after %v", w.mustAgree(60*time.Second))
	if w.largest > maxSync {
		t.Errorf("a packet of %d bytes", w.largest)
	}
	before, bytes := w.Frames, w.bytes
	w.Pass(10 * time.Second)
	frames := w.Frames - before
	t.Logf("idle: %d packets, %d bytes a second and member; the largest of all had %d bytes",
		frames/10/205, (w.bytes-bytes)/10/205, w.largest)
	// A ping, its pong, a thirtieth of a full exchange, and reconnects to the three stopped members.
	if most := uint64(205 * 10 * 4); frames > most {
		t.Errorf("%d packets in ten seconds of idleness, want at most %d", frames, most)
	}
}

// BenchmarkIdle runs five converged members for ten virtual minutes. The goal is 60 ms, 10 000 times faster
// than real time.
func BenchmarkIdle(b *testing.B) {
	for b.Loop() {
		w := newWorld(b, 1, 5)
		w.start()
		w.Pass(10 * time.Minute)
	}
}

// BenchmarkLossy is the same with packet loss, which causes suspicions, refutations and indirect pings.
func BenchmarkLossy(b *testing.B) {
	for b.Loop() {
		w := newWorld(b, 1, 5)
		w.Disturb("rain", netsim.Noise{Drop: 200_000, Duplicate: 100_000}, netsim.Everywhere)
		w.start()
		w.Pass(10 * time.Minute)
	}
}
