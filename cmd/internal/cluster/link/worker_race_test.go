package link

import (
	"context"
	"log/slog"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// balancer is a path on which some connections lead through a member that is frozen.
type balancer struct {
	path
	unlucky func(n int64) bool // whether the n-th connection does, from 1
	dials   atomic.Int64
	thawed  chan struct{}
}

func (b *balancer) Dial(ctx context.Context, address string) (net.Conn, error) {
	if !b.unlucky(b.dials.Add(1)) {
		return b.path.Dial(ctx, address)
	}
	own, member := net.Pipe()
	go func() {
		request := make([]byte, maxHTTPHeaders)
		n, _ := member.Read(request)
		<-b.thawed
		if far, err := b.path.Dial(context.Background(), address); err == nil {
			_, _ = far.Write(request[:n])
			time.Sleep(time.Minute) // it is slow to notice that the worker has gone
			far.Close()
		}
	}()
	return own, nil
}

// startBehind runs w1 behind a balancer. thaw makes the frozen member pass on the requests that it has.
func (w *world) startBehind(b *balancer) (a *agent, thaw func()) {
	b.Memory = w.net
	b.thawed = make(chan struct{})
	thaw = sync.OnceFunc(func() { close(b.thawed) })
	w.Cleanup(thaw)
	a = &agent{Worker: NewWorker(WorkerConfig{
		URL: &url.URL{Scheme: "http", Host: w.address}, Network: b, Log: slog.New(slog.DiscardHandler),
		Name: "w1", Incarnation: 1, Key: testKey,
		Token: func() (string, error) { return "valid", nil }, Post: func(string, any) {},
	})}
	go a.Run(w.Context())
	return a, thaw
}

// wantNoGap fails if s2 has ever reported the worker as failed.
func (w *world) wantNoGap() {
	w.Helper()
	w.posted.mu.Lock()
	defer w.posted.mu.Unlock()
	for _, msg := range w.posted.all {
		if change, is := msg.(actors.LinkChanged); is && !change.Up {
			w.Error("the worker counted as failed")
		}
	}
}

func TestAFrozenMemberDelaysEachStepOfAnAdmissionByASecond(t *testing.T) {
	inWorld(t, func(w *world) {
		w.setWorkers()
		w.startBehind(&balancer{unlucky: func(n int64) bool { return n%2 == 1 }})
		w.within(2*minStagger+minPause, "an application", func() bool { return w.applied.Load() == 1 })
	})
}

func TestDialsThatAThawedMemberPassesOnReplaceNoLink(t *testing.T) {
	inWorld(t, func(w *world) {
		a, thaw := w.startBehind(&balancer{unlucky: func(n int64) bool { return n >= 2 && n <= 7 }})
		w.within(7*minStagger, "links", a.linked)
		time.Sleep(time.Minute)
		thaw()
		time.Sleep(deadAfter + time.Second)
		if a.Stats().Opened != 2 || w.s1.Stats().Opened != 1 || w.s2.Stats().Opened != 1 || w.relay.Open() != 1 {
			w.Errorf("the worker: %+v, s2: %+v, %d are relayed", a.Stats(), w.s2.Stats(), w.relay.Open())
		}
		w.wantNoGap()
	})
}

func TestHeartbeatsSoonGetAroundAFrozenRelay(t *testing.T) {
	for at := 5 * time.Second; at < 8*time.Second; at += 130 * time.Millisecond {
		inWorld(t, func(w *world) {
			a := w.connect(1, &path{})
			time.AfterFunc(at, func() { w.between.flushes.Add(1) })
			const beats = 30
			for range beats {
				a.Send(dispatcher, heartbeat)
				w.s2.Send(actors.Address{Member: "w1", Actor: actors.RosterName}, &orrerypb.LeaderKnown{})
				time.Sleep(time.Second)
			}
			if lost := beats - count[*orrerypb.Heartbeat](&w.posted); lost > 3 || a.Stats().Opened != 3 {
				w.Errorf("frozen at %v: %d heartbeats were lost, %+v", at, lost, a.Stats())
			}
			w.wantNoGap()
		})
	}
}

func TestAHiccupOfTheLineReplacesNoLink(t *testing.T) {
	inWorld(t, func(w *world) {
		line := &path{}
		a := w.connect(1, line)
		line.limp.Store(int64(time.Second))
		time.Sleep(probeEvery + 2*time.Second)
		line.limp.Store(0)
		time.Sleep(time.Minute)
		if a.Stats().Opened != 2 {
			w.Errorf("%+v", a.Stats())
		}
	})
}

func TestALineOnWhichADialTakesSevenSecondsConnects(t *testing.T) {
	inWorld(t, func(w *world) {
		line := &path{}
		line.limp.Store(int64(7 * time.Second / 4))
		a := w.start(1, line)
		time.Sleep(5 * time.Minute)
		if a.Stats().Opened != 2 || !a.linked() {
			w.Errorf("%+v\n%s", a.Stats(), a.log.String())
		}
	})
}

func TestCopiesDoNotKeepANarrowLineFull(t *testing.T) {
	inWorld(t, func(w *world) {
		var sharing atomic.Int64
		try := func(ctx context.Context) (bool, *refusal) {
			sharing.Add(1)
			defer sharing.Add(-1)
			for left := 5 * time.Second; left > 0; left -= time.Millisecond / time.Duration(sharing.Load()) {
				time.Sleep(time.Millisecond)
				if ctx.Err() != nil {
					return false, diagnoseError(ctx.Err())
				}
			}
			return true, nil
		}
		var s stagger
		for i, want := range []bool{false, true, true} {
			if got, _ := race(w.Context(), &s, try, func(bool) {}); got != want {
				w.Errorf("request %d has succeeded: %v", i+1, got)
			}
		}
	})
}
