package attempts

import "github.com/orrery-scheduler/orrery/store/internal/txn"

// StopAwaited makes stop_after and a canary count for the items that a closing execution still awaits. The losses that
// have stopped them at an earlier end may have been taken back.
func StopAwaited(tx *txn.Tx, x *txn.Execution) {
	if p := x.Progress; p.Awaited > 0 {
		p.Stopped = (p.Stopped && p.Unstarted > 0) || FailedTooOften(tx, x)
	}
}
