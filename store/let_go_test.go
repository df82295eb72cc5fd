package store

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// leavesWorkUndone reports whether the end of an execution with values of its own leaves a record.
// end sets the outcome.
func leavesWorkUndone(t *testing.T, end func(*txn.Tx, *txn.Execution)) (does bool) {
	p := newPipeline(t, "put invoice", "run invoice")
	p.state.data.KV.Update(func(view *kv.Tx) {
		tx := txn.New(&p.state.data, view)
		tx.At = ns(p.now)
		j, x := tx.JobNamed("invoice"), tx.Execution(1)
		x.Owed = true
		x.Subject = 1
		end(tx, x)
		life.Close(tx, x, execution.Outcome(x.Outcome), execution.Reason(x.Reason))
		does = j.Undone > 0
		tx.Flush()
	})
	return does
}

func TestOnlyKnownReasonsLetWorkGo(t *testing.T) {
	letGo := []execution.Reason{
		execution.ReasonUser,
		execution.ReasonRejected, execution.ReasonPaused, execution.ReasonDeleted,
		execution.ReasonResumed,
	}
	for _, reason := range append([]execution.Reason{"not yet invented"}, execution.Reasons...) {
		isUndone := leavesWorkUndone(t, func(_ *txn.Tx, x *txn.Execution) {
			x.Outcome = uint32(execution.OutcomeSkipped)
			x.Reason = string(reason)
		})
		if isUndone == slices.Contains(letGo, reason) {
			t.Errorf("skipped as %s: undone is %v", reason, isUndone)
		}
	}
}

func TestAWorkerIsMissedOnlyAfterItsExpectedAbsence(t *testing.T) {
	for away, want := range map[time.Duration]bool{time.Minute: false, 2 * time.Hour: true} {
		isUndone := leavesWorkUndone(t, func(tx *txn.Tx, x *txn.Execution) {
			since := tx.At - int64(away)
			auth.PutWorker(tx.KV, &orrerypb.WorkerRecord{Name: "w1", AwayUpToNs: int64(time.Hour), AwaySinceNs: since})
			x.Outcome = uint32(execution.OutcomeSucceeded)
			x.Lacking = []*orrerypb.Item{{Text: "w1"}}
		})
		if isUndone != want {
			t.Errorf("away for %v: undone is %v", away, isUndone)
		}
	}
}
