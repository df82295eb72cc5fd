package dues

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job that runs outside Orrery reports its runs by HTTP requests, called pings. A slightly early ping, at 11:59:30,
// may count as the run for the due time 12:00:00: the ping "claims" that due time. The job's LastDecidedNs, up to which
// all due times have been handled, is then in the future, as if the cluster's clock had been set back. If an edit now
// adds the due time 11:59:45, that due time must still be handled: it "overtakes" the claim.

// PrecedesClaim reports whether the given due time, in Unix nanoseconds, lies strictly between the present and a future
// due time for which an external job has already reported its run.
func PrecedesClaim(tx *txn.Tx, j *txn.Job, due int64) bool {
	return tx.At < due && due < j.LastDecidedNs && hasClaim(tx, j)
}

// MayHaveClaim reports whether an early report, rather than a wrong clock, may explain why the job's latest handled due
// time is in the future. A job that runs outside Orrery can report at 11:59:30, and so claim the due time 12:00:00. The
// result is true if such a report is on record, or if the job is external and the due time is at most a minute ahead.
func MayHaveClaim(tx *txn.Tx, j *txn.Job) bool {
	return hasClaim(tx, j) || (j.Def.Job.Elsewhere() && j.LastDecidedNs-tx.At <= int64(time.Minute))
}

// hasClaim reports whether the job's latest handled due time is in the future because a run outside Orrery was reported
// slightly early. It does not check that the job is still external: an edit since the report may have changed that.
func hasClaim(tx *txn.Tx, j *txn.Job) bool {
	return schedule.Claimed(j.LastDecidedNs, j.PingNs, tx.At)
}

// overtakeClaim lets a job handle a new due time that precedes one for which an external run was reported early. It
// moves LastDecidedNs back to the present, and marks the executions of the early reports as Overtaken. Their due times
// remain recorded as fired, so they do not fire again.
func overtakeClaim(tx *txn.Tx, j *txn.Job) {
	for _, x := range decidedAhead(tx, j) {
		x.Overtaken = true
		tx.SaveExecution(x)
	}
	j.LastDecidedNs = tx.At
}
