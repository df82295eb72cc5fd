package supervisor

import (
	"errors"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// keeper is the [task.Keeper] of a process on another machine. The supervisor's mu protects it.
type keeper struct {
	s *Supervisor
	p *process

	checkpoint task.Checkpoint
	progress   task.Progress
	since      time.Time                  // when its wait began
	secrets    chan *supervisorpb.Secrets // nil: none are awaited
}

// adopt prepares p for the task of a plan.
func (s *Supervisor) adopt(p *process, plan task.Plan, checkpoint task.Checkpoint) {
	p.cleanUp = plan.CleanUp
	if plan.Remote != nil {
		p.remote = &keeper{s: s, p: p, checkpoint: checkpoint}
		plan.Remote(p.remote)
	}
}

func (k *keeper) Save(c task.Checkpoint) error {
	k.s.mu.Lock()
	k.checkpoint = c
	k.s.mu.Unlock()
	synced := make(chan error, 1)
	err := k.s.writes.Do(func() error { return k.s.writeDetached(k.p) })
	if err != nil {
		return err
	}
	go func() { synced <- k.s.journal.awaitSync() }()
	select {
	case err := <-synced:
		return err
	case <-time.After(health.Stall):
		return diskqueue.ErrHangs
	}
}

func (k *keeper) Saved() task.Checkpoint {
	k.s.mu.Lock()
	defer k.s.mu.Unlock()
	return k.checkpoint
}

func (k *keeper) Report(progress task.Progress) {
	k.s.mu.Lock()
	defer k.s.mu.Unlock()
	if k.progress.Wait == "" {
		k.since = k.s.now()
	}
	k.progress = progress
	k.s.report(k.p.fence)
}

func (k *keeper) Secrets() (map[string]string, error) {
	if len(k.p.run.GetSecrets()) == 0 && len(k.p.run.GetParams().GetSealed()) == 0 {
		return nil, nil
	}
	arrived := make(chan *supervisorpb.Secrets, 1)
	k.s.mu.Lock()
	k.secrets = arrived
	k.s.report(k.p.fence)
	k.s.mu.Unlock()
	secrets := <-arrived
	if secrets.GetError() != "" {
		return nil, errors.New(secrets.GetError())
	}
	return secrets.GetValues(), nil
}

// setSecrets passes secrets to the task that awaits them.
func (s *Supervisor) setSecrets(o *supervisorpb.Secrets) {
	p := s.processes[execution.Fence(o.GetFence())]
	if p != nil && p.remote != nil && p.remote.secrets != nil {
		p.remote.secrets <- o
		p.remote.secrets = nil
	}
}

// state returns the progress for the agent. It is nil for a process on this machine.
func (k *keeper) state() *supervisorpb.Progress {
	if k == nil {
		return nil
	}
	return &supervisorpb.Progress{
		Independent:  k.progress.Independent,
		Wait:         k.progress.Wait,
		SinceNs:      wire.Nanos(k.since),
		NeedsSecrets: k.secrets != nil,
	}
}
