package alerts

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// RenewFinishCheck updates the timer with which the leader checks a job's finish_by deadline. Call it after the job's
// definition or due times have changed. Only an enabled job with finish_by has such a timer. The deadlines of the jobs
// that depend on this job are checked again too.
func RenewFinishCheck(tx *txn.Tx, j *txn.Job) {
	switch wanted := !j.Deleted && !j.Disabled && j.Def.Job.FinishBy != ""; {
	case wanted && j.Finish == nil:
		tx.SetCheck(j, &orrerypb.FinishCheck{AfterNs: tx.At})
	case !wanted && j.Finish != nil:
		tx.SetCheck(j, nil)
	}
	tx.CheckSoon(j, 0)
}

// ScheduleFinishChecks asks the leader to check the finish_by deadlines of all jobs at the given time, in Unix
// nanoseconds.
func ScheduleFinishChecks(tx *txn.Tx, at int64) {
	// Collect the jobs first, because rescheduling writes to the index that is being scanned.
	var uids []uint64
	tx.KV.Scan(records.Timers.Prefix, "", func(key, value string) bool {
		if timer := index.ParseTimer(key, value); timer.Kind == index.TimerFinishBy {
			uids = append(uids, uint64(timer.Execution)) // in a job's timer, this field holds the job's uid
		}
		return uint64(len(uids)) < tx.Meta.FinishChecks
	})
	for _, uid := range uids {
		tx.CheckAt(tx.Job(uid), at)
	}
}
