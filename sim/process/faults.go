package process

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/message"
)

// Faults are the faults of a machine that keep its supervisor from starting processes. Running processes continue.
type Faults struct {
	DiskHangs  bool // a start waits for the disk, and is refused after 3 s
	StartsHang bool // a start gets no answer, and is refused after 3.5 s
	StartsFail bool // a start is refused at once
}

const (
	// recheckEvery is how often a start that hangs looks whether its fault is over.
	recheckEvery = 100 * time.Millisecond

	// withdrawAfter is when a real agent takes a start back from a silent supervisor. It counts the silence from its
	// next ping.
	withdrawAfter = health.Stall + 500*time.Millisecond
)

// SetFaults replaces the faults of the machine. Starts that hang and were not refused continue when their fault ends.
func (s *Supervisor) SetFaults(f Faults) {
	s.faults = f
	if s.silent && !f.StartsHang {
		s.silent = false
		s.send(message.HealthObserved{Source: health.Supervisor})
	}
}

// Faults returns the current faults of the machine.
func (s *Supervisor) Faults() Faults { return s.faults }

// obstruct refuses or delays the start of p, as the machine's faults demand.
func (s *Supervisor) obstruct(p *Process) {
	stalled := p.stuckFor >= health.Stall
	if s.faults.StartsHang && stalled && !s.silent {
		s.silent = true
		s.send(message.HealthObserved{Source: health.Supervisor, State: health.State{Trouble: health.StartsHang}})
	}
	switch {
	case s.faults.StartsFail:
		s.refuse(p, "too many open files")
	case s.faults.DiskHangs && stalled:
		s.refuse(p, "a write does not return")
	case p.stuckFor >= withdrawAfter:
		s.refuse(p, "the supervisor does not respond")
	default:
		p.stuckFor += recheckEvery
		p.at(s.host, recheckEvery, func() { s.begin(p) })
	}
}

// refuse ends a process that has not started because of its machine.
func (s *Supervisor) refuse(p *Process, cause string) {
	p.Result.Output = []byte(cause)
	s.end(p, execution.ReasonRefused, exitNotStarted)
}
