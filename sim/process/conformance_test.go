package process

import (
	"fmt"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/supervisortest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// TestConformance runs the suite of the Supervisor port against the model.
func TestConformance(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			supervisortest.Run(t, func(t *testing.T, test func(*testing.T, supervisortest.Machine)) {
				test(t, &suiteMachine{machine: newMachine(seed)})
			})
		})
	}
}

// suiteMachine adapts a machine to the suite.
type suiteMachine struct {
	*machine
	hear func(msg any)
}

func (m *suiteMachine) Boot(hear func(msg any)) (actors.Supervisor, []actors.ProcessFound) {
	m.down = false
	m.delivered = nil
	m.hear = hear
	return m.sup, m.sup.Found()
}

func (m *suiteMachine) Crash() { m.down = true }

func (m *suiteMachine) PowerLoss() {
	m.down = true
	m.powerLoss()
}

func (m *suiteMachine) Order(fence execution.Fence, p supervisortest.Process) *orrerypb.RunAttempt {
	m.plans[fence] = Plan{
		StartFails:  p.Missing,
		Output:      []byte(p.Output),
		ExitCode:    p.ExitCode,
		Hangs:       p.Hangs,
		IgnoresTERM: p.IgnoresTERM,
	}
	return &orrerypb.RunAttempt{Attempt: &orrerypb.AttemptRef{Fence: uint64(fence)}}
}

func (m *suiteMachine) Began(fence execution.Fence) int { return len(m.began[fence]) }

func (m *suiteMachine) Runs(fence execution.Fence) bool {
	_, died := m.died[fence]
	return len(m.began[fence]) > 0 && !died
}

func (m *suiteMachine) Now() time.Duration  { return m.machine.Now }
func (m *suiteMachine) Late() time.Duration { return 0 }

func (m *suiteMachine) Until(within time.Duration, cond func() bool) bool {
	limit := m.machine.Now + within
	for !cond() {
		if !m.Step(limit) {
			m.machine.Now = limit
			return cond()
		}
		for _, msg := range m.delivered {
			m.hear(msg)
		}
		m.delivered = nil
	}
	return true
}
