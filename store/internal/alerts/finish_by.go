package alerts

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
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
		after := promisesAfter(tx, j)
		j.PromisedDueNs = 0
		tx.SetFinishCheck(j, &orrerypb.FinishCheck{AfterNs: after})
	case !wanted && j.Finish != nil:
		if j.Disabled && j.Finish.DueNs <= tx.At {
			j.PromisedDueNs = j.Finish.DueNs
		}
		tx.SetFinishCheck(j, nil)
	}
	tx.RecheckFinishBy(j, 0)
}

// promisesAfter returns the time after which the due times of a job count for its finish_by, once it has one and is
// enabled. That is now, unless the job was disabled between a due time and a finish_by that is still ahead.
func promisesAfter(tx *txn.Tx, j *txn.Job) int64 {
	if due := j.PromisedDueNs; due != 0 && j.Def.Job.FinishAfter(wire.Time(due), tx.State.Config()).UnixNano() > tx.At {
		return due - 1
	}
	return tx.At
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
		tx.RescheduleFinishCheck(tx.Job(uid), at)
	}
}

// ReportLate records that a job will miss its finish_by, emits the event, and queues the notifications: one for the
// job's own webhook and one for the receivers that the members have configured, if they subscribe to late jobs.
func ReportLate(tx *txn.Tx, j *txn.Job, late *orrerypb.Forecast) {
	j.Late = late
	j.ReportedByNs = late.ByNs
	// An earlier acknowledgement of lateness was for another promise, and must not silence this report.
	Unacknowledge(j, func(kind attention.Kind) bool { return kind == attention.Late })
	addTrouble(tx, j, job.NewsLate)
	tx.EmitJob(j, &orrerypb.Event{
		Kind:   event.Late,
		Date:   late.Date,
		DueNs:  late.ByNs,
		NextNs: late.ExpectedNs,
		Reason: late.Path[0],
	})
	own, members := j.Def.Job.Notify.Receivers(Subscriptions(tx, j.Scope), job.Occasion{News: job.NewsLate})
	if own {
		Outbox(tx).Add(&orrerypb.Notification{
			Kind:     NotificationLate,
			Job:      j.Name,
			Uid:      j.Uid,
			Scope:    j.Scope,
			Forecast: late,
			Webhook:  j.Def.Record.Job.Notify.After,
			Admin:    j.Def.Record.Admin,
		})
	}
	if members != job.AudienceNone {
		Outbox(tx).Add(&orrerypb.Notification{
			Kind:     NotificationLate,
			Job:      j.Name,
			Uid:      j.Uid,
			Scope:    j.Scope,
			Forecast: late,
			Audience: uint32(members),
		})
	}
}
