package edits

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// leaveScope is called before a job moves to another scope. Its executions stay behind. The pause of its pause_after
// is deleted: it would hold nothing any more, and never end.
func leaveScope(tx *txn.Tx, j *txn.Job) {
	history.DisownCut(tx, j.Cut)
	if tx.Has(feature.Reach) && tx.State.Catalog.Scoped() {
		j.Moved = j.Moved || tx.State.Catalog.Scope(j.Scope) != nil
		catalog.EndFailurePause(tx, j)
	}
}
