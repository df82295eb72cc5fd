package owed

import (
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MissesMembers reports whether members were away at the start of a closed execution's roll, and still lack their turn.
func MissesMembers(x *orrerypb.ExecutionRecord) bool { return items.Count(x.Others, items.Away.Is) > 0 }

// leaveAwayUndone lists a roll that has succeeded without some members as missed.
func leaveAwayUndone(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if MissesMembers(x.ExecutionRecord) && !x.Gone {
		u := undoneBy(tx, j, x)
		u.Reason = items.ReasonAway
		leaveUndone(tx, j, u)
	}
}
