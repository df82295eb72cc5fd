package process

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	ms = time.Millisecond
	s  = time.Second
)

// machine is a clock with timers for one supervisor. It records what really happened and what the agent received.
type machine struct {
	worldtest.Clock // the machine was switched on at 0
	sup             *Supervisor
	plans           map[execution.Fence]Plan
	asked           map[execution.Fence]int // how often a plan was asked for

	began     map[execution.Fence][]time.Duration
	died      map[execution.Fence]time.Duration // by the first Ended
	lost      map[execution.Fence]bool          // by a later Ended
	delivered []any                             // what the agent got
	down      bool                              // the agent
}

// epoch is the wall clock when the machine was switched on.
var epoch = time.Date(2026, time.March, 2, 12, 0, 0, 0, time.UTC)

func newMachine(seed uint64) *machine {
	m := &machine{
		plans: map[execution.Fence]Plan{},
		asked: map[execution.Fence]int{},
		began: map[execution.Fence][]time.Duration{},
		died:  map[execution.Fence]time.Duration{},
		lost:  map[execution.Fence]bool{},
	}
	m.sup = New(m, netsim.Stream(seed, "process"), func(run *orrerypb.RunAttempt) Plan {
		fence := execution.Fence(run.GetAttempt().GetFence())
		m.asked[fence]++
		return m.plans[fence]
	})
	return m
}

func (m *machine) Boot() time.Duration { return m.Now }
func (m *machine) Wall() time.Time     { return epoch.Add(m.Now) }

func (m *machine) Deliver(msg any) {
	if !m.down {
		m.delivered = append(m.delivered, msg)
	}
}

func (m *machine) Started(p *Process) { m.began[p.fence] = append(m.began[p.fence], m.Now) }

func (m *machine) Ended(p *Process) {
	if _, again := m.died[p.fence]; again {
		m.lost[p.fence] = p.PowerLost
		return
	}
	m.died[p.fence] = m.Now
}

// until advances the clock to an instant.
func (m *machine) until(moment time.Duration) {
	m.Pass(max(0, moment-m.Now))
}

// order starts a process under a fence.
func (m *machine) order(fence execution.Fence, plan Plan, o actors.StartProcess) {
	m.plans[fence] = plan
	o.Run = &orrerypb.RunAttempt{Attempt: &orrerypb.AttemptRef{Fence: uint64(fence)}}
	m.sup.Start(o)
}

// powerLoss cuts and restores the power.
func (m *machine) powerLoss() {
	m.sup.PowerLoss()
	m.Clock = worldtest.Clock{}
}

// heard renders the agent's messages: "started 1, ended 1 exit 3".
func (m *machine) heard() string {
	var b []string
	for _, msg := range m.delivered {
		switch msg := msg.(type) {
		case actors.ProcessStarted:
			b = append(b, fmt.Sprintf("started %d", msg.Fence))
		case actors.ProcessEnded:
			b = append(b, fmt.Sprintf("ended %d %s", msg.Fence, resultText(msg.Result)))
		}
	}
	return strings.Join(b, ", ")
}

func resultText(r execution.Result) string {
	if r.Succeeded {
		return "ok"
	}
	return fmt.Sprintf("%s %d", r.Reason, r.ExitCode)
}

// found renders what an agent that boots now finds.
func (m *machine) found() string {
	var b []string
	for _, f := range m.sup.Found() {
		text := fmt.Sprintf("%d runs", f.Run.GetAttempt().GetFence())
		if f.Ended != nil {
			text = fmt.Sprintf("%d %s", f.Run.GetAttempt().GetFence(), resultText(*f.Ended))
		}
		b = append(b, text)
	}
	return strings.Join(b, ", ")
}
