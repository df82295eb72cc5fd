package dues

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A ping may claim a due time a minute before it comes. The job is then decided up to a time in the future, as after a
// step back, although no clock of the cluster was wrong. If an edit adds due times before that one, they overtake it.

// hasClaim reports whether the last decided due time of a job is ahead because of a ping. Members may run the job by
// now.
func hasClaim(tx *txn.Tx, j *txn.Job) bool {
	return tx.Has(feature.Claims) && schedule.Claimed(j.LastDecidedNs, j.PingNs, tx.At)
}

// MayHaveClaim is like hasClaim, but also holds for any job elsewhere that is decided at most a minute ahead.
func MayHaveClaim(tx *txn.Tx, j *txn.Job) bool {
	return hasClaim(tx, j) || (j.Def.Job.Elsewhere() && j.LastDecidedNs-tx.At <= int64(time.Minute))
}

// PrecedesClaim reports whether a due time is between now and one that a ping has claimed.
func PrecedesClaim(tx *txn.Tx, j *txn.Job, due int64) bool {
	return tx.At < due && due < j.LastDecidedNs && hasClaim(tx, j)
}

// overtakeClaim makes the future undecided again. The claimed due time has fired, so the head will pass over it.
func overtakeClaim(tx *txn.Tx, j *txn.Job) {
	knowFired(tx, j)
	for _, x := range decidedAhead(tx, j) {
		x.Overtaken = true
		tx.Save(x)
	}
	j.LastDecidedNs = tx.At
}
