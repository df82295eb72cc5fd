package sim

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/envtest"
)

// TestEnvConformance runs the suite of the Env port against members of a simulated world.
func TestEnvConformance(t *testing.T) {
	s := load(t, "members 1 server\nlasts 1h")
	for seed := range uint64(5) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			envtest.Run(t, func(t *testing.T, test func(*testing.T, envtest.Member)) {
				m := &suiteMember{}
				w, err := newWorld(s, seed, Options{
					Engine: model{func(string, uint64, actors.Ports) []actors.Named { return m.actors }},
				})
				if err != nil {
					t.Fatal(err)
				}
				defer w.close()
				m.member = w.members[0]
				test(t, m)
				if len(w.history.Panics) > 0 {
					t.Error(w.history.Panics)
				}
			})
		})
	}
}

// suiteMember adapts a member to the suite.
type suiteMember struct {
	*member
	actors []actors.Named
}

func (m *suiteMember) Start(all ...actors.Named) {
	m.actors = all
	m.start()
}

func (m *suiteMember) Crash()   { m.crash() }
func (m *suiteMember) Collect() { runtime.GC() }

func (m *suiteMember) Until(within time.Duration, cond func() bool) bool {
	for end := m.world.now + within; !cond(); {
		if !m.world.step(end) {
			return cond()
		}
	}
	return true
}
