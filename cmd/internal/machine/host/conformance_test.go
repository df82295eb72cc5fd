package host_test

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/envtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
)

// TestConformance runs the suite of the Env port against real hosts, whose time is that of a bubble.
func TestConformance(t *testing.T) {
	envtest.Run(t, func(t *testing.T, test func(*testing.T, envtest.Member)) {
		synctest.Test(t, func(t *testing.T) {
			m := &suiteMember{t: t, dir: t.TempDir()}
			defer m.Crash()
			test(t, m)
		})
	})
}

// suiteMember is a member as the suite knows it. The suite's test and its actors share variables,
// but never run at once: the lock shows that to the race detector.
type suiteMember struct {
	t    *testing.T
	dir  string
	host *host.Host
	mu   sync.Mutex
}

// lockedActor is an actor of the suite.
type lockedActor struct {
	actors.Actor
	mu *sync.Mutex
}

func (a lockedActor) Receive(msg any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.Actor.Receive(msg)
}

func (m *suiteMember) Start(all ...actors.Named) {
	m.t.Helper()
	dir, err := disk.Open(m.dir)
	if err != nil {
		m.t.Fatal(err)
	}
	defer dir.Close()
	incarnation, err := dir.Incarnation(time.Now())
	if err != nil {
		m.t.Fatal(err)
	}
	guarded := make([]actors.Named, len(all))
	for i, a := range all {
		guarded[i] = actors.Named{
			Name: a.Name,
			New:  func(env actors.Env) actors.Actor { return lockedActor{a.New(env), &m.mu} },
		}
	}
	m.host = host.New(host.Config{
		Self: "a", Incarnation: incarnation,
		Send:   func(actors.Address, proto.Message) {},
		Actors: func(actors.Ports) []actors.Named { return guarded },
		Failed: func(err error) { m.t.Error(err) },
	})
	if err := m.host.Start(actors.Ports{}); err != nil {
		m.t.Fatal(err)
	}
}

func (m *suiteMember) Crash() {
	m.mu.Lock() // what the test has read comes before what actors still do
	ends := m.host
	m.mu.Unlock()
	ends.Stop()
}

func (*suiteMember) Collect() { runtime.GC() }

func (m *suiteMember) Until(within time.Duration, cond func() bool) bool {
	check := func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return cond()
	}
	for end := time.Now().Add(within); ; time.Sleep(time.Millisecond) {
		synctest.Wait()
		if check() {
			return true
		}
		if !time.Now().Before(end) {
			return false
		}
	}
}
