package dues

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job that runs outside Orrery reports its runs by pings. A ping at 11:59:30 may claim the due time 12:00:00. The
// job is then decided up to a future time, just as after a step back, although no clock of the cluster was wrong. If
// an edit now adds the due time 11:59:45, the new due time overtakes the claim.

// PrecedesClaim reports whether due, in Unix nanoseconds, lies strictly between the present and a future due time that
// a ping has claimed.
func PrecedesClaim(tx *txn.Tx, j *txn.Job, due int64) bool {
	return tx.At < due && due < j.LastDecidedNs && hasClaim(tx, j)
}

// MayHaveClaim reports whether a ping, rather than a wrong clock, may be why the job's last decided time is in the
// future. That holds for a known claim, and for any job that runs elsewhere and is decided at most a minute ahead.
func MayHaveClaim(tx *txn.Tx, j *txn.Job) bool {
	return hasClaim(tx, j) || (j.Def.Job.Elsewhere() && j.LastDecidedNs-tx.At <= int64(time.Minute))
}

// hasClaim reports whether the job's last decided due time is in the future because a ping has claimed it. It does not
// ask whether the job runs elsewhere, because an edit since the ping may have changed that.
func hasClaim(tx *txn.Tx, j *txn.Job) bool {
	return tx.Has(feature.Claims) && schedule.Claimed(j.LastDecidedNs, j.PingNs, tx.At)
}

// overtakeClaim moves the job's last decided time back to the present, and marks the executions of claimed due times
// as Overtaken. A claimed due time stays in the fired set, so it does not fire again.
func overtakeClaim(tx *txn.Tx, j *txn.Job) {
	initFired(tx, j)
	for _, x := range decidedAhead(tx, j) {
		x.Overtaken = true
		tx.SaveExecution(x)
	}
	j.LastDecidedNs = tx.At
}
