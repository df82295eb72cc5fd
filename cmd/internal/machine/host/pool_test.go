package host

import (
	"bytes"
	"runtime/debug"
	"testing"
	"testing/synctest"

	"github.com/asynkron/protoactor-go/actor"
)

// A pool has as many goroutines as were busy at once.
func TestAPoolReusesItsGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool()
		defer p.close()
		names := map[string]bool{}
		for range 10 {
			p.Schedule(func() {
				name, _, _ := bytes.Cut(debug.Stack(), []byte(" ["))
				names[string(name)] = true
			})
			synctest.Wait()
		}
		if len(names) != 1 {
			t.Errorf("%d goroutines did one thing after the other", len(names))
		}
	})
}

// BenchmarkSchedule is the cost of a message that finds an idle actor and needs as much
// stack as the Store does.
func BenchmarkSchedule(b *testing.B) {
	p := newPool()
	defer p.close()
	for name, d := range map[string]actor.Dispatcher{"pool": p, "protoactor's": actor.NewDefaultDispatcher(300)} {
		b.Run(name, func(b *testing.B) {
			done := make(chan int)
			for b.Loop() {
				d.Schedule(func() { done <- deep(40) })
				<-done
			}
		})
	}
}

//go:noinline
func deep(n int) int {
	var frame [256]byte
	if n > 0 {
		frame[n] = byte(deep(n - 1))
	}
	return int(frame[n])
}
