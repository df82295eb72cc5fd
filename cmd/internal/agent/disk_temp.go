package agent

import (
	"errors"
	"os"
	"sync/atomic"
	"syscall"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
	"github.com/orrery-scheduler/orrery/internal/health"
)

// tempHealth tracks whether the temporary directory is full or hangs. Jobs write their results there, and it is often
// on another file system than the data-dir. A missing or read-only directory is no trouble, because many members never
// need one.
type tempHealth struct {
	probes disk.Writes
	full   atomic.Bool
}

func (t *tempHealth) probe() {
	err := t.probes.Do(func() error { return disk.Writable(os.TempDir()) })
	t.full.Store(errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT))
}

func (t *tempHealth) state() health.State {
	switch {
	case t.probes.Age() >= health.Stall:
		return health.State{Trouble: health.TempFails, Cause: "does not respond"}
	case t.full.Load():
		return health.State{Trouble: health.TempFails, Cause: "is full"}
	}
	return health.State{}
}
