package supervisor

import (
	"cmp"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// A detached attempt, such as a container, does not die with its supervisor. The journal has all that
// the next one needs to enforce its limits.

// recordChange has p's state recorded, if p is detached and has not ended. It does not wait for the disk.
func (s *Supervisor) recordChange(p *process) {
	if p.cleanUp == nil || p.step >= recording || p.changeQueued {
		return
	}
	p.changeQueued = true
	s.writes.Add(func() {
		if err := s.writeDetached(p); err != nil {
			s.log.Error("cannot record the state of an attempt", "job", p.run.GetJob(), "attempt", p.id, "error", err)
		}
	})
}

// writeDetached writes p's latest state, unless p has ended meanwhile. mu must not be held.
func (s *Supervisor) writeDetached(p *process) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.changeQueued = false
	if p.step < recording {
		d := s.detached(p)
		s.unlocked(func() { err = s.journal.recordDetached(d) })
	}
	return err
}

func (s *Supervisor) detached(p *process) *supervisorpb.Detached {
	d := &supervisorpb.Detached{
		Fence:       uint64(p.fence),
		Settings:    p.settings,
		Leased:      p.leased,
		LeaseBootNs: int64(s.leaseEnd),
		TimeoutNs:   int64(p.timeout),
		GraceNs:     int64(p.grace),
		StartedNs:   wire.Nanos(p.result.Started),
		Reason:      string(p.reason),
		StoppedNs:   wire.Nanos(p.stopped),
	}
	if p.remote != nil {
		d.MayRun = p.remote.checkpoint.MayRun
		d.LogStartNs = wire.Nanos(p.remote.checkpoint.LogStart)
	}
	return d
}

// cleanUp frees what a detached attempt has left, once its result is on disk.
func (s *Supervisor) cleanUp(p *process, f func() error) {
	if err := f(); err != nil {
		s.log.Warn("cannot clean up after an attempt", "job", p.run.GetJob(), "attempt", p.id, "error", err)
	}
}

// isReadableByOthers reports whether a pod has ended by itself. It then stays until the cluster has its result: while the agent is
// away, another member can report it, and a retry can see that the work is done. Any other pod goes at once, because a drain may be
// waiting for it.
func isReadableByOthers(r execution.Result) bool {
	return r.Reason == execution.ReasonNone || r.Reason == execution.ReasonExit || r.Reason == execution.ReasonResults
}

func (s *Supervisor) releaseForgotten(p *process) {
	s.cleanUp(p, p.release)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releasing--
	s.checkIdle()
}

// resume takes over the detached attempts of the previous supervisor, with the plans of planner. If
// the machine has rebooted, those that ran on it are ended as lost. Call it before serving agents.
func (s *Supervisor) resume(planner task.Planner, rebooted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.journal.detached {
		p := s.processes[execution.Fence(d.GetFence())]
		plan, err := planner(p.run, d.GetSettings())
		if err != nil {
			s.log.Error("cannot take over an attempt", "job", p.run.GetJob(), "attempt", p.id, "error", err)
			p.result.Finished = cmp.Or(p.result.Finished, time.Now().Round(0))
			continue
		}
		if p.result.Reason == execution.ReasonRefused && p.result.Started.IsZero() && plan.Remote == nil {
			continue // it has no container, and the attempt that replaces it uses the same name
		}
		if !p.result.Finished.IsZero() && plan.Remote != nil && isReadableByOthers(p.result) {
			p.release = plan.CleanUp
			continue
		}
		if !p.result.Finished.IsZero() { // the previous supervisor may have died before it cleaned up
			go s.cleanUp(p, plan.CleanUp)
			continue
		}
		p.begun = true
		p.settings = d.GetSettings()
		p.leased = d.GetLeased()
		p.timeout = time.Duration(d.GetTimeoutNs())
		p.grace = time.Duration(d.GetGraceNs())
		p.result = execution.Result{Started: wire.Time(d.GetStartedNs())}
		p.reason = execution.Reason(d.GetReason())
		p.stopped = wire.Time(d.GetStoppedNs())
		switch {
		case rebooted && plan.Remote == nil:
			p.reason = execution.ReasonRestarted
			p.stopped = p.result.Started
		case !rebooted && p.leased:
			s.leaseEnd = time.Duration(d.GetLeaseBootNs())
		}
		s.spool.Limit(spoolLimits(p.settings))
		p.out = task.ResumeOutput(s.spool, p.id)
		s.adopt(p, plan, task.Checkpoint{MayRun: d.GetMayRun(), LogStart: wire.Time(d.GetLogStartNs())})
		p.started = make(chan struct{})
		t, err := plan.Start(p.out, func(e task.Exit) { s.exited(p, e) })
		s.started(p, t, err, time.Since(p.result.Started))
		s.recordChange(p) // a lease from before a reboot means nothing
	}
	s.checkIdle()
}
