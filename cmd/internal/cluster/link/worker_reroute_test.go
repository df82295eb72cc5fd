package link

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// streakBalancer sends the next connections through one member, and all after those through a prompt one.
type streakBalancer struct {
	path
	member path
	streak atomic.Int64 // how many more go through member; negative once a connection has avoided it
}

func (b *streakBalancer) Dial(ctx context.Context, address string) (net.Conn, error) {
	if b.streak.Add(-1) >= 0 {
		return b.member.Dial(ctx, address)
	}
	return b.path.Dial(ctx, address)
}

func TestAWorkerSoonLeavesASlowMemberThatTheBalancerKeepsChoosing(t *testing.T) {
	for streak := range int64(7) {
		inWorld(t, func(w *world) {
			b := &streakBalancer{member: path{Memory: w.net}}
			b.streak.Store(100)
			a := w.start(1, &b.path, func(c *WorkerConfig) { c.Network = b })
			w.within(time.Second, "links", a.linked)
			b.streak.Store(streak)
			b.member.limp.Store(int64(200 * time.Millisecond))
			w.within(10*time.Second, "a prompt link", func() bool { return b.streak.Load() < 0 })
			time.Sleep(time.Minute)
			if a.Stats().Opened != 3 || !a.linked() {
				w.Errorf("after %d slow dials: %+v", streak, a.Stats())
			}
			w.wantNoGap()
		})
	}
}
