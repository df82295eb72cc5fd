package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Expected returns the execution of a job that waits for a ping, or nil. There is at most one.
func Expected(tx *txn.Tx, j *txn.Job) *txn.Execution {
	if j.Open == 0 {
		return nil
	}
	id, _ := records.FirstID(tx.KV, records.Expected.Of(j.Uid))
	return tx.Execution(id)
}

// admitElsewhere is the part of admit for pings, and reports whether it has dealt with the execution.
// A new due time ends the wait for the previous due time's ping, even if members run the job by now.
func admitElsewhere(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if former := Expected(tx, j); former != nil && txn.HasDueTime(x) {
		SkipLate(tx, former)
	}
	switch {
	case !x.Elsewhere:
		return false
	case orrery.CauseKind(x.Cause) != orrery.CauseScheduled: // a catch-up, or what was pending before an edit
		Skip(tx, x, orrery.ReasonElsewhere, 0)
	default:
		x.Ready = true
		tx.Save(x)
	}
	return true
}

// EndElsewhere ends the attempt of a running execution, and with it the execution.
func EndElsewhere(tx *txn.Tx, x *txn.Execution, how orrery.Outcome, reason orrery.Reason) {
	a := facts.LastAttempt(x.Slots[0])
	a.EndedNs = tx.At
	a.Outcome = uint32(how)
	a.Reason = string(reason)
	tx.EmitAttempt(x, 0, a, &orrerypb.Event{
		Kind: pick.If(how == orrery.OutcomeLost, event.AttemptLost, event.AttemptEnded),
	})
	AfterAttempt(tx, x, 0, how)
}
