package agent

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/lineage"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// An agent cannot tell a data directory that was moved from one that was copied. So it assumes that the original still
// runs its attempts: it neither ends them, nor says that they have ended. The leader treats them as orphans.

// unsentDir has the notes of the output that the archive lacks, in the data directory.
const unsentDir = "unsent"

// openIncarnation starts an incarnation, and a new lineage if the data directory has come from elsewhere.
func (m *member) openIncarnation(context.Context) (err error) {
	if m.cfg.IsRemote() {
		m.dir.Spread()
	}
	why, disowned := m.dir.Displaced(), false
	if why != "" {
		disowned, err = supervisor.Disown(m.cfg.DataDir, m.file.get().Name)
	}
	switch {
	case err != nil:
		return fmt.Errorf("data-dir %s was copied or moved: %w", m.cfg.DataDir, err)
	case disowned:
		m.warnDisplaced(why)
		m.incarnation, err = m.dir.Rehome(time.Now())
	default:
		m.incarnation, err = m.dir.Incarnation(time.Now())
	}
	return err
}

// rehome starts a new lineage because the servers say so. It returns why unless that fails.
func (m *member) rehome(why error) error {
	m.warnDisplaced(why.Error())
	_, err := m.dir.Rehome(time.Now())
	return cmp.Or(err, why)
}

func (m *member) warnDisplaced(why string) {
	m.log.Warn("the data-dir was copied or moved: attempts from before count as another machine's",
		"data_dir", m.cfg.DataDir, "why", why)
}

// dropForeign drops what the supervisors conclude from not having an attempt of another machine: that it was killed,
// or has never started. Real results are true anywhere, and stay.
func (m *member) dropForeign() {
	m.former = slices.DeleteFunc(slices.Clone(m.former), m.dir.IsForeign)
	var own []actors.ProcessFound
	foreign := map[execution.AttemptID]execution.Fence{}
	for _, p := range m.found {
		if isPresumedLost(p) && m.dir.IsForeign(p.Run.GetIncarnation()) {
			id, fence := wire.ToAttempt(p.Run.GetAttempt())
			foreign[id] = fence
		} else {
			own = append(own, p)
		}
	}
	if len(foreign) == 0 {
		return
	}
	m.found = own
	if err := offload.Disown(filepath.Join(m.cfg.DataDir, unsentDir), foreign); err != nil {
		m.log.Warn("the archive may get incomplete output of another machine's attempts", "error", err)
	}
	for _, fence := range foreign {
		m.executor.Forget(fence)
	}
}

// isPresumedLost reports whether an attempt has ended only because its supervisor has. The loss of a pod that a
// supervisor has followed, which gives its result a start, was reported by Kubernetes.
func isPresumedLost(p actors.ProcessFound) bool {
	if p.Ended == nil || p.Ended.Reason != execution.ReasonRestarted {
		return false
	}
	return p.Run.GetExecutor() != option.ExecutorKubernetes || p.Ended.Started.IsZero()
}

// settlingSupervisor is a Supervisor that settles the data directory with its first lease, before any attempt starts.
type settlingSupervisor struct {
	actors.Supervisor
	m *member
}

func (s settlingSupervisor) SetLease(until time.Duration) {
	s.Supervisor.SetLease(until)
	if until <= system.Boot() {
		return
	}
	if err := s.m.dir.Settle(); err != nil {
		s.m.log.Warn("after a restart the data-dir will count as moved again", "error", err)
	}
}

// origin returns what describes the data directory to the servers.
func (m *remoteWorker) origin() func() lineage.Origin {
	admitted := m.file.get().Admission != 0
	return func() lineage.Origin {
		o := m.dir.Origin()
		o.Moved = o.Moved && admitted // otherwise there is no original to wait for
		return o
	}
}
