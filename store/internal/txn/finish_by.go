package txn

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
)

// A job with finish_by promises to have finished by a certain time. Its check, JobState.Finish, says when the leader
// must next forecast whether the job can keep that promise.

// SetFinishCheck replaces a job's finish_by check and the check's timer, and saves the job. A nil check only removes
// the old check.
func (tx *Tx) SetFinishCheck(j *Job, check *orrerypb.FinishCheck) {
	if j.Finish != nil {
		tx.Meta.FinishChecks--
		tx.KV.Del(index.FinishCheckTimer(j.JobState).Key)
	}
	j.Finish = check
	tx.SaveJob(j)
	if check == nil {
		return
	}
	tx.Meta.FinishChecks++
	// The new number invalidates any verdict that the leader has computed for a check of an earlier entry.
	check.N = tx.Index
	timer := index.FinishCheckTimer(j.JobState)
	tx.KV.Put(timer.Key, timer.Value)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.FinishWatched, NextNs: check.AtNs, Date: check.Date})
}

// RescheduleFinishCheck reschedules a job's finish_by check for the instant at. The job must have a check.
func (tx *Tx) RescheduleFinishCheck(j *Job, at int64) {
	was := j.Finish
	tx.SetFinishCheck(j, &orrerypb.FinishCheck{
		AtNs:    at,
		AfterNs: was.AfterNs,
		DueNs:   was.DueNs,
		Date:    was.Date,
		SetNs:   was.SetNs,
	})
}

// RecheckFinishBy makes the finish_by checks of j, and of all jobs that depend on j, due now. Call it when something
// has happened to j that may delay those jobs. If date is not 0, only the checks for that date are affected.
func (tx *Tx) RecheckFinishBy(j *Job, date int32) {
	if tx.Meta.FinishChecks == 0 || j.Deleted {
		return
	}
	for _, uid := range tx.Descendants(j, load.EdgeAny) {
		if dependent := tx.Job(uid); dependent.Finish != nil && (date == 0 || date == dependent.Finish.Date) {
			tx.RescheduleFinishCheck(dependent, tx.At)
		}
	}
}
