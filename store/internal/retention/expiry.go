package retention

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Only states before version 3 delete jobs through Forget. From version 3 on, the index of expiries is empty: package
// life ends an ephemeral job at its first success, and a job past its expires_at is kept.

// expiredBatch is the most expired jobs that one Forget command names.
const expiredBatch = 100

// expiredJobs returns the ephemeral jobs that have succeeded and can now be deleted. It leaves out jobs that are
// merely past their expires_at, as later versions keep them, although a leader of version 2 would delete them. Jobs
// that cannot be deleted yet are examined again by each call, which is cheap because they are few.
func expiredJobs(s *txn.State, t *kv.Tx, now int64) []*orrerypb.ExpiredJob {
	var found []*orrerypb.ExpiredJob
	t.Scan(records.Expiries.Prefix, "", func(key, _ string) bool {
		if records.Expiries.Time(key) > now || len(found) == expiredBatch {
			return false
		}
		j := load.Job(t, records.LastNumber(key))
		done := j.SuccessCount > 0 && s.Definition(t, j.Uid, j.Version).Record.Job.Ephemeral
		if !done && !s.Knobs["expiry-deletes"] {
			return true
		}
		if mayExpire(t, j, records.Expiries.Time(key), now) {
			found = append(found, &orrerypb.ExpiredJob{Uid: j.Uid, Version: j.Version})
		}
		return true
	})
	return found
}

// deleteExpired deletes a job that the leader found expired, and reports whether it did. The job stays if it was
// edited since, or no longer passes [mayExpire].
func deleteExpired(tx *txn.Tx, planned *orrerypb.ExpiredJob) bool {
	j := tx.Job(planned.Uid)
	if j == nil || j.Version != planned.Version ||
		!mayExpire(tx.KV, j.JobState, index.ExpiryOf(j.JobState, j.Def, tx.KeepsExpired()), tx.At) {
		return false
	}
	life.RemoveJob(tx, j, execution.ReasonDeleted)
	return true
}

// mayExpire reports whether a job is past its expiry, and has no open execution, no overdue due time and no dependent
// job. Times are in Unix nanoseconds, and an expiry of 0 means never.
func mayExpire(t *kv.Tx, j *orrerypb.JobState, expiry, now int64) bool {
	due := facts.NextDue(j)
	if expiry == 0 || expiry > now || j.Open > 0 || (due != 0 && due <= now) {
		return false
	}
	_, needed := records.FirstID(t, records.Edges.Of(j.Name))
	return !needed
}
