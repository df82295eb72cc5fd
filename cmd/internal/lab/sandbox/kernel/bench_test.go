package kernel

import (
	"testing"
	"time"
)

// BenchmarkWake measures the smallest step: a guest that keeps sleeping for a millisecond.
func BenchmarkWake(b *testing.B) {
	m := newWorld(1).machine()
	m.start(b, "tick")
	m.Pass(100 * time.Millisecond)
	m.wakes = 0
	b.ReportAllocs()
	b.ResetTimer()
	m.Pass(time.Duration(b.N) * time.Millisecond)
	b.StopTimer()
	b.ReportMetric(float64(m.wakes)/float64(b.N), "wakes/op")
}

// BenchmarkEcho measures one byte's round trip between two guests.
func BenchmarkEcho(b *testing.B) {
	w := newWorld(1)
	server, client := w.machine(), w.machine()
	server.start(b, "echo", ":7", "quiet")
	client.start(b, "pingpong", "m1:7")
	w.Pass(time.Second)
	client.wakes = 0
	b.ReportAllocs()
	b.ResetTimer()
	for client.wakes < b.N {
		w.Step(time.Hour * 1e4)
	}
}

// BenchmarkStart starts a guest, runs it to its first wait, and kills it.
func BenchmarkStart(b *testing.B) {
	for b.Loop() {
		m := newWorld(1).machine()
		m.start(b, "forever")
		m.process.Kill()
	}
}

// BenchmarkKill kills a waiting guest.
func BenchmarkKill(b *testing.B) {
	m := newWorld(1).machine()
	for b.Loop() {
		b.StopTimer()
		m.start(b, "forever")
		b.StartTimer()
		m.process.Kill()
	}
}
