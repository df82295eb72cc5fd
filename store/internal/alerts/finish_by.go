package alerts

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// RenewCheck updates a job's check after a change of its definition or due times.
func RenewCheck(tx *txn.Tx, j *txn.Job) {
	switch wanted := !j.Deleted && !j.Disabled && j.Def.Job.FinishBy != ""; {
	case wanted && j.Finish == nil:
		tx.SetCheck(j, &orrerypb.FinishCheck{AfterNs: tx.At})
	case !wanted && j.Finish != nil:
		tx.SetCheck(j, nil)
	}
	tx.CheckSoon(j, 0)
}

// CheckAll has the leader check all promises at a time.
func CheckAll(tx *txn.Tx, at int64) {
	var uids []uint64
	tx.KV.Scan(records.Timers.Prefix, "", func(key, value string) bool {
		if timer := index.ParseTimer(key, value); timer.Kind == index.TimerFinishBy {
			uids = append(uids, uint64(timer.Execution))
		}
		return uint64(len(uids)) < tx.Meta.FinishChecks
	})
	for _, uid := range uids {
		tx.CheckAt(tx.Job(uid), at)
	}
}
