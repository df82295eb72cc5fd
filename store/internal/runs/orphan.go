package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An attempt is orphaned if another machine has taken its member's name. The original machine may
// still run it, but can no longer report. The leader declares it lost when its lease has run out.
// With on_lost: wait there is no lease, so it stays open until a person cancels its execution.

var markOrphanCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.MarkOrphan]{
	Since:     feature.Orphans,
	AdminOnly: true,
	Apply:     markOrphan,
	NoAudit:   apply.Internal,
})

func markOrphan(tx *txn.Tx, command *orrerypb.MarkOrphan) *orrerypb.Answer {
	x, i, a := findAttempt(tx, command.Attempt)
	if a == nil || a.Outcome != uint32(orrery.OutcomeNone) || tx.Slot(x, i).Orphaned != command.Undo {
		return apply.Unchanged()
	}
	tx.Slot(x, i).Orphaned = !command.Undo
	tx.SaveSlot(x, i)
	tx.Save(x)
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: pick.If(command.Undo, event.AttemptFound, event.AttemptOrphaned)})
	return apply.Changed()
}

// giveUpOrphans declares orphaned attempts with on_lost: wait lost, after a user has cancelled their execution.
func giveUpOrphans(tx *txn.Tx, x *txn.Execution) (changed bool) {
	for i, slot := range tx.Slots(x) {
		if facts.IsOrphaned(slot) && x.Def.Job.OnLost == orrery.OnLostWait {
			lose(tx, x, i, string(orrery.ReasonSilent))
			changed = true
		}
	}
	return changed
}
