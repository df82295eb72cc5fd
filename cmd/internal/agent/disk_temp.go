package agent

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"syscall"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/message"
)

// watchTemp reports whether the temporary directory is full or hangs, until ctx ends. Jobs write their results there,
// and it is often on another file system than the data-dir. A missing or read-only directory is no trouble, because
// many members never need one.
func (m *member) watchTemp(ctx context.Context) {
	var probes disk.Writes
	var full atomic.Bool
	probe := func() {
		err := probes.Do(func() error { return disk.Writable(os.TempDir()) })
		full.Store(errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT))
	}
	m.loops.Go(func() { repeatEvery(ctx, probeInterval, probe) }) // a probe may never return

	var reported health.State
	repeatEvery(ctx, reportInterval, func() {
		var state health.State
		if probes.Age() >= health.Stall {
			state = health.State{Trouble: health.TempFails, Cause: "does not respond"}
		} else if full.Load() {
			state = health.State{Trouble: health.TempFails, Cause: "is full"}
		}
		if state != reported {
			reported = state
			m.host.Post(actors.ExecutorName, message.HealthObserved{Source: health.Temp, State: state})
		}
	})
}
