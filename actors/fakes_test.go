package actors

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// newFakeEnv returns the world for one actor of a member.
func newFakeEnv(self string) *actortest.Env { return actortest.NewEnv(self, Knobs) }

// fakeSupervisor runs processes that are nothing but a record of when they ran. It
// keeps the lease by the boot-time clock of its member, whatever the agent does.
type fakeSupervisor struct {
	boot      func() time.Duration
	processes map[execution.Fence]*fakeProcess // not forgotten
	every     []*fakeProcess                   // ever begun, in order
	until     time.Duration
	answers   []any // on their way to the Executor
	endCalls  int   // how often End was called
	onBegin   func(*fakeProcess)
	onEnd     func(*fakeProcess)
}

type fakeProcess struct {
	fence    execution.Fence
	start    StartProcess
	leased   bool
	began    time.Duration
	termAt   time.Duration // when End was called; 0: it was not
	why      execution.Reason
	stubborn bool // it ignores TERM
	ended    bool
	killed   bool // by a power loss: its result is unknown
	result   execution.Result
}

func newFakeSupervisor(boot func() time.Duration) *fakeSupervisor {
	return &fakeSupervisor{
		boot: boot, processes: make(map[execution.Fence]*fakeProcess),
		onBegin: func(*fakeProcess) {}, onEnd: func(*fakeProcess) {},
	}
}

func (s *fakeSupervisor) Start(p StartProcess) {
	fence := execution.Fence(p.Run.GetAttempt().GetFence())
	known := s.processes[fence]
	if known == nil {
		known = &fakeProcess{fence: fence, start: p, leased: p.Leased, began: s.boot()}
		s.processes[fence] = known
		s.every = append(s.every, known)
		s.onBegin(known)
	}
	if known.ended {
		s.answers = append(s.answers, ProcessEnded{fence, known.result})
	} else {
		s.answers = append(s.answers, ProcessStarted{fence})
	}
	s.keepLease()
}

func (s *fakeSupervisor) End(fence execution.Fence, reason execution.Reason) {
	s.endCalls++
	if p := s.processes[fence]; p != nil && !p.ended && p.termAt == 0 {
		p.termAt = s.boot()
		p.why = reason
	}
}

func (s *fakeSupervisor) SetLease(until time.Duration) { s.until = until }

func (s *fakeSupervisor) SetLeased(fence execution.Fence, leased bool) {
	if p := s.processes[fence]; p != nil {
		p.leased = leased
	}
}

func (s *fakeSupervisor) Forget(fence execution.Fence) {
	if p := s.processes[fence]; p != nil && !p.ended {
		panic(fmt.Sprintf("fence %d was forgotten while its process runs", fence))
	}
	delete(s.processes, fence)
}

// keepLease ends what the lease and kill graces end, as of now. It is to be called
// whenever time has passed.
func (s *fakeSupervisor) keepLease() {
	now := s.boot()
	for _, p := range s.running() {
		if p.leased && now >= s.until-p.start.Grace && p.termAt == 0 {
			p.termAt = now
			p.why = execution.ReasonCutOff
		}
		switch {
		case p.leased && now >= s.until:
			s.end(p, execution.Result{Reason: execution.ReasonCutOff})
		case p.termAt != 0 && (!p.stubborn || now >= p.termAt+p.start.Grace):
			s.end(p, execution.Result{Reason: p.why})
		}
	}
}

func (s *fakeSupervisor) end(p *fakeProcess, result execution.Result) {
	p.ended = true
	p.result = result
	s.answers = append(s.answers, ProcessEnded{p.fence, result})
	s.onEnd(p)
}

func (s *fakeSupervisor) running() []*fakeProcess {
	var running []*fakeProcess
	for _, fence := range slices.Sorted(maps.Keys(s.processes)) {
		if p := s.processes[fence]; !p.ended {
			running = append(running, p)
		}
	}
	return running
}

// crash ends the agent: pending answers are lost. The next agent finds ended processes at its boot.
func (s *fakeSupervisor) crash() { s.answers = nil }

// powerLoss ends every process, without a result. Earlier results are kept.
func (s *fakeSupervisor) powerLoss() {
	s.answers = nil
	s.until = 0
	for _, p := range s.running() {
		p.ended = true
		p.killed = true
		delete(s.processes, p.fence)
		s.onEnd(p)
	}
}

// found returns the processes that the next agent boots with.
func (s *fakeSupervisor) found() []ProcessFound {
	var all []ProcessFound
	for _, fence := range slices.Sorted(maps.Keys(s.processes)) {
		p := s.processes[fence]
		f := ProcessFound{Run: p.start.Run}
		if p.ended {
			f.Ended = &p.result
		}
		all = append(all, f)
	}
	return all
}

// verdict records the first violated property of a test world.
type verdict struct {
	broken error // nil: all hold
}

func (v *verdict) breach(format string, args ...any) {
	if v.broken == nil {
		v.broken = fmt.Errorf(format, args...)
	}
}
