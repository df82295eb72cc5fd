package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// SkipLate closes an execution that did not start in time.
func SkipLate(tx *txn.Tx, x *txn.Execution) {
	if x.Progress != nil {
		attempts.CloseWaiting(tx, x, orrery.OutcomeSkipped)
		tx.Gather(x)
	}
	reason := orrery.ReasonStartDeadline
	switch {
	case x.Elsewhere:
		reason = orrery.ReasonNoPing
	case facts.AwaitsJobs(x.ExecutionRecord):
		reason = orrery.ReasonUnmet
	case gate.AwaitsApproval(x.ExecutionRecord):
		reason = orrery.ReasonUnapproved
	}
	alerts.ReportMissed(tx, tx.Job(x.Uid), x, reason)
	Skip(tx, x, reason, 0)
}
