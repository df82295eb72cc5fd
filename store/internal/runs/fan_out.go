package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// afterWithdrawal decides what becomes of a slot of a fan-out, after its attempt was withdrawn.
func afterWithdrawal(tx *txn.Tx, x *txn.Execution, i int) {
	switch slot := tx.Slot(x, i); {
	case x.Cancelling != "", slot.Cancelling, tx.Job(x.Uid).Deleted:
		attempts.CloseSlot(tx, x, i, facts.StoppedOutcome(x.Cancelling))
	case slot.N > 0:
	case attempts.FailedTooOften(tx, x):
		x.Progress.Stopped = true
		attempts.CloseSlot(tx, x, i, orrery.OutcomeSkipped)
	case x.Progress.Held != "":
		attempts.DeferSlot(tx, x, i)
	default:
		if x.Progress.Items {
			slot.Member = ""
		}
		attempts.MakeDue(tx, x, i)
	}
	life.CloseIfDone(tx, x)
}

// passOver ends the slots whose member has been absent for too long. An assignment names them without a member.
func passOver(tx *txn.Tx, x *txn.Execution, slots []*orrerypb.SlotAssignment) (changed bool) {
	if x.Progress == nil || x.Progress.Items {
		return false
	}
	for _, s := range slots {
		if s.Place.GetMember() == "" && awaitsAttempt(tx, x, s) {
			attempts.GiveUpSlot(tx, x, int(s.Slot))
			changed = true
		}
	}
	if changed {
		life.CloseIfDone(tx, x)
	}
	return changed
}
